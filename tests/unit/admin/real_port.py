"""A real hamgrd with an admin port, alone on the loopback interface, and certificates for its clients."""

from __future__ import annotations

import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from datetime import timedelta
from pathlib import Path
from typing import Any

import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from hamgr.cli.main import main
from hamgr.links.issuing import certificate_for, named, new_secret, private_pem, public_pem
from hamgr.machine.files import replace_file
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1.admin_pb2_grpc import AdminStub

PATIENCE = 60.0

CONFIG = """
cluster.name = "office"
cluster.key_file = "{here}/key"
cluster.state_dir = "{here}/state"
cluster.admin_socket = "{here}/sock"
cluster.self_fence = "none"
cluster.realtime = false
link.lan = {{ kind = "udp", port = {port} }}
node.a.address.lan = "127.0.0.1"
node.b.address.lan = "127.0.0.2"
node.c.address.lan = "127.0.0.3"
[admin]
listen = "127.0.0.1:{port}"
ca = "{here}/ca.pem"
certificate = "{here}/a.pem"
key = "{here}/a.key"
operators = ["Carol Jones"]
viewers = ["demoted"]
revoked = ["Mallory", "serial={stolen:X}"]
"""


def until(holds: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        with suppress(grpc.RpcError):
            if holds():
                return
        time.sleep(0.05)
    assert holds()


class Node:
    """It has no quorum, so it refuses what would change the cluster."""

    def __init__(self, here: Path, stack: ExitStack) -> None:
        self.here, self._stack = here, stack
        # While this socket is bound, the kernel gives the port to no other test. It does not listen.
        self.reserved = stack.enter_context(socket.socket())
        self.reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.reserved.bind(("127.0.0.1", 0))
        self.port = self.reserved.getsockname()[1]
        assert main(["key", "new", str(here / "key")]) == main(["tls", "ca", str(here)]) == 0
        self.issue("a")
        for role in ("viewer", "operator", "admin"):
            self.issue(role, "--role", role)
        self.issue("stolen", "--role", "admin")
        stolen = x509.load_pem_x509_certificate(self.read("stolen.pem")).serial_number
        self.config = here / "hamgr.toml"
        self.config.write_text(CONFIG.format(here=here, port=self.port, stolen=stolen))

    def start(self) -> None:
        command = [sys.executable, "-m", "hamgr.daemon", "--config", self.config, "--node", "a"]
        with (self.here / "log").open("a") as log:
            self.daemon = self._stack.enter_context(subprocess.Popen(command, stderr=log))
        self._stack.callback(self.daemon.kill)

    def read(self, name: str) -> bytes:
        return (self.here / name).read_bytes()

    def issue(self, name: str, *options: str) -> str:
        assert main(["tls", "issue", str(self.here), name, *options]) == 0
        return name

    def sign(self, name: str, *others: x509.GeneralName, seconds: float = 1e7) -> str:
        """As a company's authority does it."""
        issuer, secret = x509.load_pem_x509_certificate(self.read("ca.pem")).subject, new_secret()
        builder = certificate_for(named(name), issuer, secret.public_key(), timedelta(seconds=seconds))
        if others:
            builder = builder.add_extension(x509.SubjectAlternativeName(others), critical=False)
        signed = builder.sign(serialization.load_pem_private_key(self.read("ca.key"), None), hashes.SHA256())
        replace_file(self.here / f"{name}.pem", public_pem(signed), 0o644)
        replace_file(self.here / f"{name}.key", private_pem(secret), 0o600)
        return name

    def channel(self, name: str | None) -> grpc.Channel:
        """A new connection with this certificate."""
        own = (self.read(f"{name}.key"), self.read(f"{name}.pem")) if name else ()
        credentials = grpc.ssl_channel_credentials(self.read("ca.pem"), *own)
        options = {"ssl_target_name_override": "a", "use_local_subchannel_pool": 1, "enable_http_proxy": 0}
        listed = [(f"grpc.{key}", value) for key, value in options.items()]
        return self._stack.enter_context(grpc.secure_channel(f"127.0.0.1:{self.port}", credentials, listed))

    def stub(self, name: str | None) -> Any:
        return AdminStub(self.channel(name))

    def describe(self, name: str | None = "viewer") -> pb.Description:
        with self.channel(name) as channel:
            return AdminStub(channel).Describe(pb.DescribeRequest(), timeout=PATIENCE)

    def warnings(self) -> str:
        with grpc.insecure_channel(f"unix:{self.here}/sock") as channel:
            found = AdminStub(channel).GetStatus(pb.StatusRequest(), timeout=PATIENCE).warnings
        return "\n".join(one for one in found if "admin port" in one)

    def port_process(self) -> int:
        tasks = Path(f"/proc/{self.daemon.pid}/task")
        for pid in (tasks / str(self.daemon.pid) / "children").read_text().split():
            with suppress(OSError):
                if "hamgr.admin.port" in Path(f"/proc/{pid}/cmdline").read_text():
                    return int(pid)
        raise AssertionError("the port has no process")


@contextmanager
def prepared(here: Path) -> Iterator[Node]:
    with ExitStack() as stack:
        yield Node(here, stack)
