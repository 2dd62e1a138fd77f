"""Whether this machine could do its part of the cluster's work now: `hamgr check --node` says it.

hamgrd asks each hour, by `python -m hamgr.health.node_check`, for it must not wait for any of this. That process reads
from its standard input what `hamgr.health.readiness` wrote (pickle: both ends are one program), and prints what is
wrong as JSON.
"""

from __future__ import annotations

import base64
import json
import os
import pickle
import sys
import time
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime

from hamgr.config.local import check_local, examine_local, examine_warnings, local_warnings, resources_here
from hamgr.config.model import Config
from hamgr.config.problems import ConfigWarning, Problem
from hamgr.config.toml import known_node
from hamgr.links.keys import KeyFileError, load_keys

ELSEWHERE = ("filesystem", "mount", "drbd", "lvm", "volume", "zfs", "raid", "iscsi")
"""What brings a disk to the node where its group runs: the agents of others miss there what lies on it."""

SEEN_BY_HAMGRD = ("link.", "node.", "arbiter.address")
"""Keys whose warnings hamgrd knows by itself, and better."""

LAST_KILLED = 1000
"""oom_score_adj of the first that dies when memory is short (proc(5))."""


def mistakes(config: Config, node: str) -> list[Problem]:
    """What keeps this machine from doing its part."""
    if (unknown := known_node(config, node)) is not None:
        return [unknown]
    quick = _at_once(config, node)
    return [*quick, *_after_asking(config, node, _faulty(quick))]


def warnings(config: Config, node: str) -> list[ConfigWarning]:
    """What will hurt here."""
    from hamgr.resources.kinds import RESOURCE_KINDS
    from hamgr.resources.systemd import unit_timeouts

    return [
        *local_warnings(config, node),
        *(ConfigWarning(config.path, *facts) for facts in (*_endings(config, node), *_admin_port(config, node))),
        *examine_warnings(config, node, RESOURCE_KINDS, unit_timeouts.daemons),
    ]


def pushed(config: Config, node: str) -> list[str]:
    """The warnings for `hamgr config push`, with the mistakes for which a push is not refused."""
    missing = (*_credentials(config, node), *_password_files(config, node))
    return [*(f"{one.key}: {_said(one)}" for one in missing), *(f"{w.key}: {w.text}" for w in warnings(config, node))]


def unready(config: Config, node: str, speaks: int) -> dict[str, str]:
    """Place in the configuration -> what is wrong with it on this machine, as far as somebody should mend it now.

    speaks: the print of the key that hamgrd seals with.
    """
    found: dict[str, list[str]] = {}
    quick = _at_once(config, node)
    # A node does not use its own devices.
    left_out = [f"fence.{device.name}." for device in config.fence_devices if device.node == node]
    asked = _after_asking(config, node, (*_faulty(quick), *left_out))
    for problem in (*quick, *(one for one in asked if not _on_another_node(config, one.key))):
        found.setdefault(problem.key, []).append(_said(problem))
    facts = [(warning.key, warning.text) for warning in local_warnings(config, node)]
    facts += [(key, text) for key, text in _units(config, node) if not _on_another_node(config, key)]
    for key, text in (*facts, *_endings(config, node), *_other_key(config, speaks)):
        if key not in found and not key.startswith(SEEN_BY_HAMGRD):
            found[key] = [text]
    disabled = tuple(f"group.{group.name}." for group in config.spec.groups if not group.enabled)
    return {key: "; ".join(dict.fromkeys(texts)) for key, texts in found.items() if not key.startswith(disabled)}


def missing_files(config: Config, node: str) -> dict[str, str]:
    """The part of `unready` that runs no program and loads no library."""
    found = {one.key: one.text for one in local_warnings(config, node) if not one.key.startswith(SEEN_BY_HAMGRD)}
    return found | {problem.key: _said(problem) for problem in _password_files(config, node)}


def _said(problem: Problem) -> str:
    return f"found {problem.found}, allowed {problem.allowed}"


def _at_once(config: Config, node: str) -> list[Problem]:
    from hamgr.resources.kinds import RESOURCE_KINDS

    found = check_local(config, node, RESOURCE_KINDS)
    credentials = [
        one for one in _credentials(config, node) if not any(problem.key.startswith(one.key) for problem in found)
    ]
    return [*found, *credentials, *_password_files(config, node)]


def _faulty(found: Iterable[Problem]) -> tuple[str, ...]:
    """The tables with a mistake, as beginnings of keys: what is not there can't be asked."""
    return tuple(problem.key.rpartition(".")[0] + "." for problem in found)


def _after_asking(config: Config, node: str, left_out: tuple[str, ...]) -> list[Problem]:
    """What agents object to, and a disk that is an arbiter. left_out: beginnings of keys that are not looked at."""
    from hamgr.fencing.examine import examine
    from hamgr.health import arbiter_disk
    from hamgr.resources.kinds import RESOURCE_KINDS

    found = [*examine_local(config, node, RESOURCE_KINDS, examine), *arbiter_disk.problems(config, node)]
    return [problem for problem in found if not problem.key.startswith(left_out)]


def _credentials(config: Config, node: str) -> Iterator[Problem]:
    """The key file and the certificates, read as hamgrd reads them."""
    try:
        load_keys(config.key_file)
    except KeyFileError as error:
        yield Problem(config.path, "cluster.key_file", error.found, error.allowed)
    if config.tls is None:
        return
    from hamgr.links.tls import TlsError, read_certificates

    try:
        read_certificates(config.tls, node, datetime.now(UTC))
    except TlsError as error:
        found, _, allowed = str(error).replace(": found ", ": ", 1).rpartition(", allowed ")
        yield Problem(config.path, "tls", found, allowed)


def _password_files(config: Config, node: str) -> Iterator[Problem]:
    """Those of the fence devices that this node would use."""
    from hamgr.fencing.trial import bad_files

    for device in config.fence_devices:
        if device.node != node:
            for fault in bad_files(device):
                yield Problem(config.path, f"fence.{device.name}.options", fault, "a file that only hamgrd can read")


def _endings(config: Config, node: str) -> Iterator[tuple[str, str]]:
    """Certificates that end soon."""
    identity = config.arbiter.identity if config.arbiter is not None else None
    if identity is not None:
        from hamgr.links.identity import fault_of

        if fault := fault_of(identity, config.spec.name, node, time.time()):
            yield "arbiter.identity", fault
    if config.tls is not None:
        from hamgr.links.tls import ends_soon

        if fault := ends_soon(config.tls, node, datetime.now(UTC)):
            yield "tls.certificate", fault


def _admin_port(config: Config, node: str) -> Iterator[tuple[str, str]]:
    if config.admin is not None:
        from hamgr.health import admin_port

        yield from admin_port.faults(config, node)


def _units(config: Config, node: str) -> Iterator[tuple[str, str]]:
    """Units of systemd that lack their program."""
    from hamgr.resources.systemd.kind import missing_program

    for prefix, resource in resources_here(config, node):
        if resource.kind == "systemd" and (missing := missing_program(resource.options)):
            yield f"{prefix}.unit", missing


def _other_key(config: Config, speaks: int) -> Iterable[tuple[str, str]]:
    try:
        keys = load_keys(config.key_file).keys.values()
    except KeyFileError:
        return
    if speaks not in [key.print() for key in keys]:
        yield (
            "cluster.key_file",
            f"{config.key_file} lacks the key that hamgrd uses now. After a restart, no other node would hear this"
            " one. Copy the file from another node",
        )


def _on_another_node(config: Config, key: str) -> bool:
    """Whether an agent may have missed only what lies on a disk that is where the group runs."""
    group = next((one for one in config.groups if key.startswith(f"group.{one.name}.")), None)
    resources = group.resources if group is not None else ()
    kinds = (f"{one.kind} {one.options.get('agent')} {one.options.get('unit')}".lower() for one in resources)
    return any(word in kind for kind in kinds for word in ELSEWHERE)


def _give_way() -> None:
    """To hamgrd and to the services, in memory too."""
    os.nice(19)
    try:
        with open("/proc/self/oom_score_adj", "w") as file:
            file.write(str(LAST_KILLED))
    except OSError:
        return


def main() -> int:
    facts = pickle.loads(base64.b64decode(sys.stdin.buffer.read()))
    if sys.argv[1:] == ["pushed"]:  # an administrator waits for it
        print(json.dumps(pushed(*facts)))
    else:
        _give_way()
        print(json.dumps(unready(*facts)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
