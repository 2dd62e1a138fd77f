"""Says what becomes of each line that the import did not take."""

from __future__ import annotations

from fnmatch import fnmatchcase

from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.reading import Reading

_MARKED = {
    "static_ipaddress static_rules": "ends with keepalived. Move it to the network settings of the nodes",
    "net_namespace vrf": "has no equal. Make sure that hamgrd can reach the interfaces",
    "*notify_fifo*": "has no equal. Use a hook, or an [alert] with a program",
    "startup_script shutdown_script": "has no equal. Run the script from a systemd unit",
    "track_bfd": "has no equal. Use [ping] to watch a router",
}
"""Patterns of keywords without which the service may break."""

_NOTED = {
    "virtual_server virtual_server_group SSL": "hamgr balances no load. Keep keepalived for this, without VRRP",
    "lvs_sync_daemon*": "hamgr does not copy LVS connections. Run `ipvsadm --start-daemon` at boot",
    "use_vmac* vmac_* use_ipvlan": "hamgr has no virtual MAC address. It announces the address of the real interface",
    "virtual_rules": "hamgr moves no routing rules. Set them on every node at boot, or with a hook",
    "authentication auth_*": "the password is not kept. The cluster's key signs the heartbeats",
    "vrrp_script vrrp_track_* track_file": "no instance tracks this, so it is left out",
    "init_fail": "in hamgr, a check counts as good until it has failed",
    "init_file": "hamgr does not create this file",
    "*garp* *gna_interval": "left out. A vip has `announcements` and `announce_interval`",
    "no_accept vrrp_strict strict_mode vrrp_ip* nftables*": "hamgr adds no firewall rules for the addresses",
    "dont_track_primary": "left out. A vip always watches the carrier of its interface",
    "enable_script_security": "hamgr does not check who can change a script. Let only root write to it",
    "*snmp* enable_traps *dbus* bfd_*": "hamgr has no SNMP, D-Bus or BFD service",
    "notify_deleted notify_master_rx_lower_pri *notify_priority_changes": "hamgr has no such event",
    "router_id lvs_* checker_* smtp_* no_*email* *mcast_* *unicast_src* unicast_ttl old_unicast_checksum version"
    " vrrp_version accept debug *skip_check_adv_addr *_prio_* *_priority* *_no_swap *_bufs* *process_name* linkbeat_*"
    " script_user default_interface dynamic_interfaces promote_secondaries global_tracking sync_group_tracking_weight"
    " vrrp_startup_delay instance use_pid_dir umask reload_* include_check"
    " log_unknown_vrids": "hamgr does not need this",
}

_LISTS = "virtual_ipaddress* virtual_routes static_routes track_script track_process track_interface unicast_peer group"
_ONE_WORD = "state interface nopreempt preempt unicast_src_ip smtp_alert"
_WEIGHTY = "priority nopreempt user notify notify_* virtual_* track_* vrrp_instance*"


def tell(reading: Reading, block: Entry) -> None:
    for entry in block.block:
        line = entry.line
        if entry.taken:
            if _matches(entry, _LISTS) and entry.args:
                reading.wrong(line, "words after the keyword", "a list between `{` and `}`")
            elif _matches(entry, _ONE_WORD) and entry.args[1:]:
                reading.note(line, "the words after the value are left out. Each setting needs its own line")
            if entry.word == "interface" and entry.value.startswith("$"):
                reading.wrong(line, "a template (`$`)", "a rendered file, or a $NAME that the file defines")
            tell(reading, entry)
        elif text := _text(entry, _MARKED):
            reading.mark(line, f"{line.word} {text}")
        elif text := _text(entry, _NOTED):
            reading.note(line, text)
        elif entry.block or _matches(entry, _WEIGHTY):
            reading.mark(line, f"{line.word} is unknown at this place, and is left out. Check its spelling and braces")
        else:
            reading.note(line, "the import does not know this keyword here, and leaves it out")


def _matches(entry: Entry, patterns: str) -> bool:
    return any(fnmatchcase(entry.word, pattern) for pattern in patterns.split())


def _text(entry: Entry, texts: dict[str, str]) -> str:
    return next((text for patterns, text in texts.items() if _matches(entry, patterns)), "")
