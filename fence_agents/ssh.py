"""fence_hamgr_ssh: tells a machine over SSH to end at once, and believes it when it has booted, or answers nowhere.

The victim itself says that it dies, which is weaker than a power switch. So its word counts only with a second proof:
it lets us in again with a boot that is younger than the order; or its session and all of its addresses stay silent for
a time. A machine that can't be logged in to is not fenced.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Mapping
from dataclasses import dataclass

from fence_agents.agent import Agent, FenceError, OutcomeUnknown, Power, UsageError, Warn, run_from_process
from fence_agents.options import Action, Option, OptionKind
from fence_agents.silence import Address, Watch, parse_addresses
from fence_agents.ssh_login import FAILED, READY, Login, Session

_TOLD, _ALIVE = "hamgr-told", "hamgr-alive"
_ORDER = "hamgr-die"
BEAT = 0.2
"""Seconds between two signs of life that the victim sends until it is dead."""

SHORTEST_PROOF = 1.0
"""Seconds. A machine may well say nothing for less."""

SECOND_LOOK = 1.0
"""Seconds that the victim must still be silent after a witness has answered."""

RESET_TAKES = 1.0
"""Seconds in which a reset has surely ended a machine."""


@dataclass(frozen=True, slots=True)
class Method:
    """Shell commands: whether it can be done, and how. orderly: it shuts devices down first."""

    possible: str
    die: str
    orderly: bool


_METHODS = {
    # The kernel resets the machine at once, and shuts nothing down before ("b" in sysrq.rst of its documentation). If
    # that should fail, the network works on, and there is no silence. Root may always write there, whatever
    # kernel.sysrq says.
    "sysrq": Method("[ -w /proc/sysrq-trigger ]", "echo b >/proc/sysrq-trigger", orderly=False),
    # Twice --force: without stopping anything, without unmounting (systemctl(1)). But the kernel shuts down one device
    # after the other, and programs run on meanwhile: if the network is gone and the next device hangs, a silent machine
    # goes on writing. So one of these programs, loaded before, resets it after a time.
    "poweroff": Method(
        "command -v systemctl >/dev/null && [ -w /proc/sysrq-trigger ]",
        "exec 3>/proc/sysrq-trigger; (trap '' HUP PIPE; sleep {reset_after:g}; echo b >&3) & "
        "systemctl poweroff --force --force",
        orderly=True,
    ),
}

_BOOT = "$(cat /proc/sys/kernel/random/boot_id /proc/uptime 2>/dev/null)"
_HELLO = "{possible} && echo {ready} {boot} || echo {failed} {method} is not possible for user $(id -un)"
_DIE = (
    "{possible} || {{ echo {failed} {method} is not possible for user $(id -un); exit 1; }}; "
    # The word is on its way before the machine is not any more.
    'echo {ready} {boot}; read -r order; [ "$order" = {order} ] || exit 1; echo {told}; sleep {beat}; '
    "{{ {die}; }} 2>&1 || {{ echo {failed} {method} ended with $?; exit 1; }}; "
    "while echo {alive}; do sleep {beat}; done"
)


@dataclass(frozen=True, slots=True)
class Boot:
    """Of a machine: the kernel's id of it, and how many seconds ago it was."""

    name: str
    age: float

    @classmethod
    def told(cls, words: str) -> Boot | None:
        """None where a machine does not say it."""
        try:
            name, age, *_ = words.split()
            return cls(name, float(age))
        except ValueError:
            return None


class Victim:
    """The machine at the other end of SSH."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self._proof_time = float(values["proof_time"])
        if self._proof_time < SHORTEST_PROOF:
            raise UsageError(f"option proof_time: found {self._proof_time:g}; allowed: {SHORTEST_PROOF:g} or more")
        self._login = Login(values)
        self._ip, self._sshd = self._login.ip, Address(self._login.ip, self._login.port)
        more = parse_addresses("proof_addresses", values.get("proof_addresses", ""))
        self._addresses = tuple(dict.fromkeys((self._sshd, Address(self._ip), *more)))
        self._witnesses = parse_addresses("witness_addresses", values.get("witness_addresses", ""))
        self._method = values["method"]
        self._power_timeout = float(values["power_timeout"])
        self._reset_after = max(self._power_timeout - RESET_TAKES, self._power_timeout / 2)
        self._word_at: float | None = None
        """When it said that it ends."""
        self._went = False
        """Its sshd did not answer any more, once."""

    def status(self) -> Power:
        """ON if it can be logged in to. OFF never: a machine that does not answer may be dead, or only far away."""
        self.monitor()
        return Power.ON

    def monitor(self) -> None:
        asyncio.run(self._test())

    def on(self) -> None:
        raise AssertionError("not an action of this agent")

    def reboot(self, warn: Warn) -> str:
        raise AssertionError("not an action of this agent")

    def off(self) -> str:
        return asyncio.run(self._kill())

    def _script(self, template: str) -> str:
        method = _METHODS[self._method]
        return template.format(
            possible=method.possible, die=method.die.format(reset_after=self._reset_after), method=self._method,
            boot=_BOOT, ready=READY, told=_TOLD, alive=_ALIVE, failed=FAILED, order=_ORDER, beat=BEAT,
        )  # fmt: skip

    async def _test(self) -> None:
        async with self._login.run(self._script(_HELLO)):
            pass
        # Also what the proof will need: the right to ping.
        async with Watch(self._addresses) as watch:
            await watch.until_known()

    async def _kill(self) -> str:
        async with Watch(self._addresses) as watch, self._login.run(self._script(_DIE)) as session:
            await watch.until_known()
            # Silence says nothing of an address that was silent before.
            telling = watch.answered()
            if not telling:
                raise FenceError(
                    f"{self._ip} accepts the login, but answers neither pings nor connections; no command was sent"
                )
            told = time.monotonic()
            await session.say(_ORDER)
            listening = asyncio.create_task(self._listen(session, watch))
            silence = asyncio.create_task(self._doubts(watch))
            booted = asyncio.create_task(self._until_booted(watch, Boot.told(session.said), told))
            try:
                await asyncio.wait({silence, listening, booted}, return_when=asyncio.FIRST_COMPLETED)
                if listening.done():
                    listening.result()
                await asyncio.wait({silence, booted}, return_when=asyncio.FIRST_COMPLETED)
                if not booted.done() and (doubts := silence.result()):
                    # What answers may be its next boot, which lets us in a little later.
                    last = told + self._power_timeout + self._proof_time
                    await asyncio.wait({booted}, timeout=max(0.0, last - time.monotonic()) if self._went else 0.0)
                    if not booted.done():
                        raise OutcomeUnknown(doubts)
                if booted.done():
                    return booted.result()
            finally:
                for task in (listening, silence, booted):
                    task.cancel()
                await asyncio.gather(listening, silence, booted, return_exceptions=True)
        proved = ", ".join(map(str, telling))
        return f"acknowledged, then silent for {self._proof_time:g} s: {proved} and its session"

    async def _listen(self, session: Session, watch: Watch) -> None:
        """Until the session is gone. Raises FenceError when it is the victim that ends it: then it is not dead."""
        while line := await session.line():
            watch.sign_of_life()
            if line == _TOLD:
                self._word_at = time.monotonic()
            elif line.startswith(FAILED):
                raise FenceError(f"{self._ip} could not reset or power off: {line.removeprefix(FAILED).strip()}")

    async def _until_booted(self, watch: Watch, before: Boot | None, told: float) -> str:
        """Until it lets us in with a boot that is younger than the order: all that ran there has ended.

        Another boot id alone does not say so: a virtual machine that is put back to a snapshot has one too.
        """
        await watch.until_unheard(self._sshd)
        self._went = True
        while True:
            await watch.until_heard(self._sshd)
            with contextlib.suppress(FenceError):
                async with self._login.run(self._script(_HELLO)) as session:
                    now = Boot.told(session.said)
                    if before and now and now.name != before.name and now.age < time.monotonic() - told:
                        return f"acknowledged, and it has booted since, {now.age:g} s ago"
            await asyncio.sleep(BEAT)

    async def _doubts(self, watch: Watch) -> str:
        """Why its silence does not prove that it is dead; "" if it does."""
        if not await watch.until_silent(self._proof_time, self._power_timeout):
            still = ", ".join(map(str, watch.not_silent())) or "its session"
            return f"{self._ip} got the command, but still runs after {self._power_timeout:g} s: {still} answers"
        if self._word_at is None:
            return f"{self._ip} fell silent before it acknowledged the command"
        if _METHODS[self._method].orderly:
            await asyncio.sleep(self._word_at + BEAT + self._reset_after + RESET_TAKES - time.monotonic())
        if self._witnesses:
            # Whether it is we who heard nobody. A network that is back by now must bring back a victim that lives.
            async with Watch(self._witnesses) as witnesses:
                await witnesses.until_known()
                if not witnesses.answered():
                    nobody = ", ".join(map(str, self._witnesses))
                    return f"{self._ip} is silent, but so is {nobody}: this node's own network may be down"
            if not await watch.until_silent(SECOND_LOOK, within=0.0):
                return f"{self._ip} was silent, and answers again"
        return ""


AGENT = Agent(
    name="fence_hamgr_ssh",
    shortdesc="Tells a machine over SSH to reset or to power itself off; weaker than a power switch",
    longdesc=(
        "Logs in to the machine and tells it to reset or power off at once. The machine's answer is not enough. The"
        " agent must also log in again and find a new boot, or the session and all proof_addresses must stay silent"
        " for proof_time. With method sysrq, the machine boots again by itself. With poweroff, it stays off. This"
        " agent can't fence a frozen or unreachable machine, so add a device that works without the machine's help."
        " The action status reports on, or fails, because a silent machine may still be running."
    ),
    options=(
        Option(
            "ip", OptionKind.STRING, "Address of the machine", ("-a", "--ip"), required=True, aliases=("ipaddr",)
        ),
        Option(
            "ipport", OptionKind.INTEGER, "TCP port of its sshd", ("-u", "--ipport"), default="22", lowest=1,
            highest=65535,
        ),
        Option(
            "username", OptionKind.STRING, "Login name", ("-l", "--username"), default="root", aliases=("login",)
        ),
        Option(
            "identity_file", OptionKind.STRING, "Private key for the login", ("-k", "--identity-file"), required=True
        ),
        Option(
            "host_key", OptionKind.STRING, "The machine's host key: a line of ssh_host_*_key.pub, or SHA256:...",
            ("--host-key",),
        ),
        Option("known_hosts", OptionKind.STRING, "A known_hosts file, instead of host_key", ("--known-hosts",)),
        Option(
            "method", OptionKind.SELECT,
            "sysrq: resets it at once. poweroff: systemctl poweroff -ff, or a reset if that hangs",
            ("-m", "--method"), default="sysrq", choices=tuple(_METHODS),
        ),
        Option(
            "proof_addresses", OptionKind.STRING,
            "All other addresses of the machine on every link, separated by commas: IP (ping) or IP:PORT (TCP)",
            ("--proof-addresses",),
        ),
        Option(
            "proof_time", OptionKind.SECOND,
            "Seconds of silence after which the machine counts as off", ("--proof-time",), default="4",
        ),
        Option(
            "witness_addresses", OptionKind.STRING,
            "Addresses of other machines; one must answer after the silence, to show that the network works",
            ("--witness-addresses",),
        ),
        Option("login_timeout", OptionKind.SECOND, "Seconds for the login", ("--login-timeout",), default="3"),
        Option(
            "power_timeout", OptionKind.SECOND, "Seconds for the machine to fall silent", ("--power-timeout",),
            default="8",
        ),
    ),
    actions=(Action.OFF, Action.STATUS, Action.MONITOR, Action.METADATA, Action.VALIDATE_ALL),
    open=Victim,
)  # fmt: skip


def main() -> int:
    return run_from_process(AGENT)
