"""keepalived's mail settings as [alert.mail]."""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.nodes import Node
from hamgr.config.keepalived.reading import Question, Reading, Values
from hamgr.config.linuxha.lines import Line
from hamgr.config.tables.alerts import check_mailbox


def read(reading: Reading, nodes: Sequence[Node]) -> None:
    if not (found := [one for node in nodes if (one := _settings(reading, node))]):
        return
    line, smtp = found[0]
    for other_line, other in found[1:]:
        if other != smtp:
            reading.note(other_line, f"all nodes now use the server and sender of {line.file}, and all recipients")
    table: Values = {"smtp": smtp}
    reading.put(line, "alert", "mail", value=table)

    def whole(address: str, role: str, option: str) -> str:
        if not check_mailbox(address):
            return address
        if not (answer := reading.ask(Question(f"Whole mail address for the {role} {address}", option, check_mailbox))):
            reading.mark(line, f"write the {role} {address} as a whole mail address ({option})", table)
        return answer or address

    smtp["from"] = whole(smtp["from"], "sender", "--mail-from")
    recipients = dict.fromkeys(address for _, one in found for address in one["to"])
    smtp["to"] = [whole(address, "recipient", "--mail-to") for address in recipients]


def _settings(reading: Reading, node: Node) -> tuple[Line, Values] | None:
    settings = node.settings
    server, sender = settings.one("smtp_server"), settings.one("notification_email_from")
    to = [word.strip("<>,;") for item in settings.items("notification_email") for word in (item.word, *item.args)]
    general = settings.one("smtp_alert")
    default = settings.one("smtp_alert_vrrp") or general
    switches = [block.one("smtp_alert") or default for block in node.root.all("vrrp_instance", "vrrp_sync_group")]
    switch = next((one for one in switches if one and one.is_on), None)
    if not (server and to and switch):
        if some := server or sender or switch or settings.one("notification_email"):
            lacking = "smtp_alert" if not switch else "notification_email" if server else "smtp_server"
            reading.note(some.line, f"VRRP sent no mail without {lacking}, so hamgr gets no [alert]")
        return None
    port = (
        {"port": int(reading.number(Entry(server.line, "", server.args[1:]), 25, 1, 65535))} if server.args[1:] else {}
    )
    return server.line, {"host": server.value, **port, "from": sender.value if sender else "keepalived", "to": to}
