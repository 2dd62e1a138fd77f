# Alert rules for hamgr-web's metrics. The scrape job must have the name "hamgr". docs/metrics.md explains them.
# Several nodes may report on one cluster, so the rules merge their reports.
groups:
  - name: hamgr
    rules:
      - record: cluster:hamgr_any_maintenance:max
        expr: max by (cluster) (hamgr_maintenance or hamgr_node_maintenance or hamgr_group_maintenance)

      - alert: HamgrWebDown
        expr: up{job="hamgr"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus can't scrape hamgr-web at {{ $labels.instance }}."
          description: "Check the machine, and run `systemctl status hamgr-web` there."

      - alert: HamgrDown
        expr: count by (cluster, instance) (hamgr_up == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "hamgrd does not answer hamgr-web at {{ $labels.instance }}."
          description: "Run `journalctl -u hamgr-web` there to see why."

      - alert: HamgrNoQuorum
        expr: max by (cluster) (hamgr_quorate) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no quorum."
          description: "Nothing starts. `hamgr status` shows which votes are missing."

      - alert: HamgrGroupDown
        expr: |
          max by (cluster, group) (hamgr_group_state{state="started"}) == 0
            and on (cluster, group) hamgr_group_enabled == 1
            unless on (cluster, group) hamgr_group_maintenance == 1
            unless on (cluster) hamgr_maintenance == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.cluster }} does not run."
          description: "Run `hamgr explain {{ $labels.group }}`."

      - alert: HamgrFencingBlocked
        # The metric is 0 while hamgr tries again.
        expr: |
          max by (cluster, node) (max_over_time(hamgr_node_fencing_blocked[3m])) == 1
            unless on (cluster, node) hamgr_node_state{state=~"fenced|acknowledged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The fencing of {{ $labels.node }} in {{ $labels.cluster }} needs you."
          description: "Its groups can't start elsewhere. `hamgr status` shows the command."

      - alert: HamgrGroupFailed
        expr: count by (cluster, group) (hamgr_group_failed_nodes > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.cluster }} has failed on a node."
          description: "Repair it, then run `hamgr cleanup {{ $labels.group }}`."

      - alert: HamgrNodeDown
        expr: |
          min by (cluster, node) (hamgr_node_state{state="online"}) == 0
            unless on (cluster, node) hamgr_node_maintenance == 1
            unless on (cluster) hamgr_maintenance == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.cluster }} is not online."
          description: "Run `hamgr status` and `hamgr fence history`."

      - alert: HamgrLinkDown
        expr: |
          min by (cluster, node, link) (
            hamgr_link_up and on (instance, cluster, node) hamgr_node_state{state="online"} == 1
          ) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} to {{ $labels.node }} in {{ $labels.cluster }} is down."
          description: "Run `hamgr links`, and check the cable."

      - alert: HamgrArbiterDown
        expr: min by (cluster) (hamgr_arbiter_voting) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The arbiter of {{ $labels.cluster }} does not vote."
          description: "The cluster may not survive the loss of a node. Run `hamgr status`."

      - alert: HamgrFenceDeviceDown
        expr: min by (cluster, device) (hamgr_fence_device_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Fence device {{ $labels.device }} of {{ $labels.cluster }} does not work."
          description: "Repair it, then run `fence-test`."

      - alert: HamgrNeedsAttention
        expr: min by (cluster) (hamgr_well) == 0 unless on (cluster) cluster:hamgr_any_maintenance:max == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is not well."
          description: "The first line of `hamgr status` says why."

      - alert: HamgrLongMaintenance
        expr: cluster:hamgr_any_maintenance:max == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "A maintenance in {{ $labels.cluster }} has lasted four hours."
          description: "`hamgr status` shows the command that ends it."
