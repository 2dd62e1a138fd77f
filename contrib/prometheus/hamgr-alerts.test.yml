# Run with: promtool test rules hamgr-alerts.test.yml
# In the test of each alert, the fault begins after the alert's own waiting time has passed once.
rule_files: [hamgr-alerts.yml]
evaluation_interval: 1m
tests:
  - name: HamgrWebDown
    interval: 1m
    input_series:
      - {series: 'up{job="hamgr",instance="a"}', values: 1+0x2 0+0x2}
    alert_rule_test:
      - {alertname: HamgrWebDown, eval_time: 4m, exp_alerts: []}
      - alertname: HamgrWebDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: hamgr, instance: a}
            exp_annotations:
              summary: "Prometheus can't scrape hamgr-web at a."
              description: "Check the machine, and run `systemctl status hamgr-web` there."

  - name: HamgrDown
    interval: 1m
    input_series:
      - {series: 'hamgr_up{cluster="office",instance="a"}', values: 1+0x1 0+0x1}
    alert_rule_test:
      - {alertname: HamgrDown, eval_time: 2m, exp_alerts: []}
      - alertname: HamgrDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: office, instance: a}
            exp_annotations:
              summary: "hamgrd does not answer hamgr-web at a."
              description: "Run `journalctl -u hamgr-web` there to see why."

  - name: HamgrNoQuorum
    interval: 1m
    input_series:
      - {series: 'hamgr_quorate{cluster="office"}', values: 1+0x1 0+0x1}
    alert_rule_test:
      - {alertname: HamgrNoQuorum, eval_time: 2m, exp_alerts: []}
      - alertname: HamgrNoQuorum
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: office}
            exp_annotations:
              summary: "Cluster office has no quorum."
              description: "Nothing starts. `hamgr status` shows which votes are missing."

  - name: HamgrGroupDown
    interval: 1m
    input_series:
      - {series: 'hamgr_group_state{cluster="office",group="web",state="started"}', values: 1+0x1 0+0x1}
      - {series: 'hamgr_group_enabled{cluster="office",group="web"}', values: 1+0x1 1+0x1}
    alert_rule_test:
      - {alertname: HamgrGroupDown, eval_time: 2m, exp_alerts: []}
      - alertname: HamgrGroupDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: office, group: web}
            exp_annotations:
              summary: "Group web of office does not run."
              description: "Run `hamgr explain web`."

  - name: HamgrFencingBlocked
    interval: 1m
    input_series:
      - {series: 'hamgr_node_fencing_blocked{cluster="office",node="b"}', values: 0 0 1 0}
      - {series: 'hamgr_node_fencing_blocked{cluster="office",node="c"}', values: 0 0 1 0}
      - {series: 'hamgr_node_state{cluster="office",node="c",state="fenced"}', values: 0 0 0 1}
    alert_rule_test:
      - {alertname: HamgrFencingBlocked, eval_time: 2m, exp_alerts: []}
      - alertname: HamgrFencingBlocked
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: office, node: b}
            exp_annotations:
              summary: "The fencing of b in office needs you."
              description: "Its groups can't start elsewhere. `hamgr status` shows the command."

  - name: HamgrGroupFailed
    interval: 1m
    input_series:
      - {series: 'hamgr_group_failed_nodes{cluster="office",group="web"}', values: 0+0x1 1+0x1}
    alert_rule_test:
      - {alertname: HamgrGroupFailed, eval_time: 2m, exp_alerts: []}
      - alertname: HamgrGroupFailed
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office, group: web}
            exp_annotations:
              summary: "Group web of office has failed on a node."
              description: "Repair it, then run `hamgr cleanup web`."

  - name: HamgrNodeDown
    interval: 1m
    input_series:
      - {series: 'hamgr_node_state{cluster="office",node="b",state="online"}', values: 1+0x2 0+0x2}
    alert_rule_test:
      - {alertname: HamgrNodeDown, eval_time: 4m, exp_alerts: []}
      - alertname: HamgrNodeDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office, node: b}
            exp_annotations:
              summary: "Node b of office is not online."
              description: "Run `hamgr status` and `hamgr fence history`."

  - name: HamgrLinkDown
    interval: 1m
    input_series:
      - {series: 'hamgr_link_up{cluster="office",node="b",link="lan"}', values: 1+0x2 0+0x2}
      - {series: 'hamgr_node_state{cluster="office",node="b",state="online"}', values: 1+0x2 1+0x2}
    alert_rule_test:
      - {alertname: HamgrLinkDown, eval_time: 4m, exp_alerts: []}
      - alertname: HamgrLinkDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office, node: b, link: lan}
            exp_annotations:
              summary: "Link lan to b in office is down."
              description: "Run `hamgr links`, and check the cable."

  - name: HamgrArbiterDown
    interval: 1m
    input_series:
      - {series: 'hamgr_arbiter_voting{cluster="office"}', values: 1+0x5 0+0x5}
    alert_rule_test:
      - {alertname: HamgrArbiterDown, eval_time: 10m, exp_alerts: []}
      - alertname: HamgrArbiterDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office}
            exp_annotations:
              summary: "The arbiter of office does not vote."
              description: "The cluster may not survive the loss of a node. Run `hamgr status`."

  - name: HamgrFenceDeviceDown
    interval: 1m
    input_series:
      - {series: 'hamgr_fence_device_up{cluster="office",device="bmc-b"}', values: 1+0x5 0+0x5}
    alert_rule_test:
      - {alertname: HamgrFenceDeviceDown, eval_time: 10m, exp_alerts: []}
      - alertname: HamgrFenceDeviceDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office, device: bmc-b}
            exp_annotations:
              summary: "Fence device bmc-b of office does not work."
              description: "Repair it, then run `fence-test`."

  - name: HamgrNeedsAttention
    interval: 1m
    input_series:
      - {series: 'hamgr_well{cluster="office"}', values: 1+0x15 0+0x15}
    alert_rule_test:
      - {alertname: HamgrNeedsAttention, eval_time: 30m, exp_alerts: []}
      - alertname: HamgrNeedsAttention
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office}
            exp_annotations:
              summary: "Cluster office is not well."
              description: "The first line of `hamgr status` says why."

  - name: HamgrLongMaintenance
    interval: 1m
    input_series:
      - {series: 'hamgr_maintenance{cluster="office"}', values: 0+0x240 1+0x240}
    alert_rule_test:
      - {alertname: HamgrLongMaintenance, eval_time: 480m, exp_alerts: []}
      - alertname: HamgrLongMaintenance
        eval_time: 481m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: office}
            exp_annotations:
              summary: "A maintenance in office has lasted four hours."
              description: "`hamgr status` shows the command that ends it."

  - name: planned work and a disabled group wake nobody
    interval: 1m
    input_series:
      - {series: 'hamgr_well{cluster="office"}', values: 0+0x20}
      - {series: 'hamgr_group_state{cluster="office",group="old",state="started"}', values: 0+0x20}
      - {series: 'hamgr_group_enabled{cluster="office",group="old"}', values: 0+0x20}
      - {series: 'hamgr_group_state{cluster="office",group="web",state="started"}', values: 0+0x20}
      - {series: 'hamgr_group_enabled{cluster="office",group="web"}', values: 1+0x20}
      - {series: 'hamgr_group_maintenance{cluster="office",group="web"}', values: 1+0x20}
      - {series: 'hamgr_node_state{cluster="office",node="b",state="online"}', values: 0+0x20}
      - {series: 'hamgr_node_maintenance{cluster="office",node="b"}', values: 1+0x20}
      - {series: 'hamgr_link_up{cluster="office",node="b",link="lan"}', values: 0+0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m, exp_samples: []}
