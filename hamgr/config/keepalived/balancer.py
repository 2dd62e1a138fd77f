"""virtual_server: keepalived stays to balance the load, and hamgr moves the address."""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.config.keepalived.nodes import Node
from hamgr.config.keepalived.reading import Question, Reading, name_for


def read(reading: Reading, nodes: Sequence[Node]) -> None:
    if not (servers := [one for node in nodes for one in node.root.block if one.word == "virtual_server"]):
        return
    line = servers[0].line
    table = {"command": ["/usr/bin/killall", "-0", "keepalived"], "interval": "2s"}
    name = name_for("balancer", reading.tables.get("health", ()))
    reading.put(line, "health", name, value=table)
    reading.note(line, f"the new check {name} moves the addresses when keepalived ends. It needs killall (psmisc)")
    reals = [real for server in servers for real in server.all("real_server")]
    for down in (one for real in reals for one in real.all("notify_down")):
        text = "if notify_down stops keepalived to move the address, a [health] check of the service is better"
        reading.note(down.line, text)
    if not any(one.text("lb_kind", "lvs_method") in ("DR", "TUN") for one in (*servers, *reals)):
        return
    question = "Are the nodes real servers too, with the shared address on lo (yes or no)"
    answer = reading.ask(Question(question, "--on-loopback", lambda word: "" if word in ("yes", "no") else "yes or no"))
    if answer != "no":
        text = "no node may have the shared address on lo, or it seems to run the group. Check that (--on-loopback no)"
        reading.mark(line, text)
