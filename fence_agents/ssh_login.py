"""Logs in to a machine with OpenSSH's client and speaks with a command there, line by line.

Only one key of ours is tried, and only one host key is accepted; nothing of the user's own configuration counts.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
import contextlib
import ipaddress
import re
import shlex
import shutil
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path

from fence_agents.agent import FenceError, UsageError
from hamgr.machine.text import plain, read_bytes, read_text

_HOST_KEY = re.compile(r"(?P<type>[a-z0-9@.-]{1,64}) (?P<key>[A-Za-z0-9+/]{16,4096}={0,2})( .*)?")
_FINGERPRINT = re.compile(r"SHA256:[A-Za-z0-9+/]{43}")
_LONGEST_WORDS = 300

READY, FAILED = "hamgr-ready", "hamgr-failed"
"""How the first line of a command begins: it is there; or it can't do what it is for, and why."""


class Session:
    """One command at the other end of OpenSSH's client. said: what it had to say beside that it is there."""

    said = ""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        assert process.stdin is not None
        assert process.stdout is not None
        assert process.stderr is not None
        self._process = process
        self._stdin, self._stdout = process.stdin, process.stdout
        # Read all along: a client that can't write its warnings would stop.
        self._stderr = asyncio.create_task(process.stderr.read())

    async def line(self) -> str:
        """The next line; "" at the end."""
        try:
            return (await self._stdout.readline()).decode(errors="replace").strip()
        except ValueError:  # one that has no end
            return ""

    async def say(self, line: str) -> None:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self._stdin.write(f"{line}\n".encode())
            await self._stdin.drain()

    async def why_ended(self) -> str:
        code = await self._process.wait()
        said = " ".join((await self._stderr).decode(errors="replace").split())
        return said[-_LONGEST_WORDS:] or f"ssh ended with {code}"

    async def close(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            self._process.kill()
        await self._process.wait()
        self._stderr.cancel()
        await asyncio.gather(self._stderr, return_exceptions=True)


class Login:
    """Where to log in, and how. Made of an agent's options; raises UsageError."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self.ip, self.port = values["ip"].removeprefix("[").removesuffix("]"), int(values["ipport"])
        try:
            ipaddress.ip_address(self.ip)
        except ValueError:
            # DNS may be what fails, and the proof is about addresses.
            raise UsageError(f"option ip: found {values['ip']!r}; allowed: an IPv4 or IPv6 address") from None
        self._user = values["username"]
        self._timeout = float(values["login_timeout"])
        self._host_key = _host_key_options(values)
        self._identity = Path(values["identity_file"])
        self._files = [Path(values[name]) for name in ("identity_file", "known_hosts") if values.get(name)]
        if not self._identity.is_file():
            raise UsageError(f"option identity_file: {self._identity} is not there; allowed: a private key of OpenSSH")
        if shutil.which("ssh") is None:
            raise UsageError("ssh is not installed: apt-get install openssh-client")

    @asynccontextmanager
    async def run(self, script: str) -> AsyncIterator[Session]:
        """A shell script there, which has said that it is `READY`. Raises FenceError."""
        pipe = asyncio.subprocess.PIPE
        # Whatever shell the user has there.
        command = [*self._command(), f"exec /bin/sh -c {shlex.quote(script)}"]
        session = Session(await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, stderr=pipe))
        where = f"{self._user}@{self.ip} port {self.port}"
        try:
            try:
                async with asyncio.timeout(self._timeout):
                    line = await session.line()
            except TimeoutError:
                raise FenceError(f"no login to {where} within {self._timeout:g} s; no command was sent") from None
            if line.startswith(FAILED):
                raise FenceError(f"{where}: {line.removeprefix(FAILED).strip()}")
            if not line:
                raise FenceError(f"no login to {where}: {await session.why_ended()}{_misread(self._files)}")
            first, _, session.said = line.partition(" ")
            if first != READY:
                raise FenceError(f"{where} answers {line[:80]!r}: check whether its sshd forces another command")
            yield session
        finally:
            await session.close()

    def _command(self) -> list[str]:
        options = {
            "BatchMode": "yes",
            "StrictHostKeyChecking": "yes",
            "GlobalKnownHostsFile": "none",
            **self._host_key,
            "UpdateHostKeys": "no",
            "CheckHostIP": "no",
            "IdentitiesOnly": "yes",
            "IdentityFile": f'"{self._identity}"',
            "IdentityAgent": "none",
            "PreferredAuthentications": "publickey",
            "ConnectTimeout": str(max(1, round(self._timeout))),
            # The session must not outlive the silence of its victim, nor end it by itself any sooner.
            "ServerAliveInterval": "0",
            "TCPKeepAlive": "no",
            "ControlPath": "none",
            "ClearAllForwardings": "yes",
            "LogLevel": "ERROR",
        }
        flags = [word for name, value in options.items() for word in ("-o", f"{name}={value}")]
        return ["ssh", "-F", "none", "-T", "-x", "-a", *flags, "-p", str(self.port), "-l", self._user, "--", self.ip]


def _misread(files: list[Path]) -> str:
    """ssh reads these files itself, and its message does not name an editor as the cause."""
    for file in files:
        with contextlib.suppress(OSError):
            if read_bytes(file) != plain(read_text(file)).encode():
                return f"; save {file} as plain ASCII, with LF line ends and no byte-order mark"
    return ""


def _host_key_options(values: Mapping[str, str]) -> dict[str, str]:
    """How ssh knows the victim's host key: from a file, or by one key alone. Raises UsageError."""
    pinned, file = values.get("host_key", ""), values.get("known_hosts", "")
    if bool(pinned) == bool(file):
        raise UsageError("set exactly one of the options host_key and known_hosts")
    if file:
        if not Path(file).is_file():
            raise UsageError(f"option known_hosts: {file} is not there; allowed: a file as ~/.ssh/known_hosts")
        return {"UserKnownHostsFile": f'"{file}"'}
    if _FINGERPRINT.fullmatch(pinned):
        # %f is the key that the server shows; only the one that we know is written down as known (ssh_config(5)).
        compare = 'test \\"$1\\" = \\"$2\\" && echo \\"$3 $4 $5\\"; exit 0'
        command = f'/bin/sh -c "{compare}" sh {pinned} %f %H %t %K'
        return {"UserKnownHostsFile": "none", "KnownHostsCommand": command}
    match = _HOST_KEY.fullmatch(pinned)
    with contextlib.suppress(binascii.Error):
        if match and base64.b64decode(match["key"], validate=True)[4:].startswith(match["type"].encode()):
            command = f"/bin/echo %H {match['type']} {match['key']}"
            return {"UserKnownHostsFile": "none", "KnownHostsCommand": command}
    allowed = "a line of ssh_host_*_key.pub, or its fingerprint SHA256:..."
    raise UsageError(f"option host_key: found {pinned[:80]!r}; allowed: {allowed}")
