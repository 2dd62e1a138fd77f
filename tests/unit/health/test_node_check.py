"""What somebody should mend on a machine before it is needed, found in its real files and programs."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from hamgr.config.toml import load
from hamgr.health.node_check import unready
from hamgr.links.keyfile import write_key_file
from hamgr.links.keys import load_keys
from hamgr.resources.kinds import RESOURCE_KINDS

CONFIG = """
[cluster]
name = "t"
key_file = "{dir}/key"
state_dir = "{dir}/state"
[tls]
ca = "{dir}/node.pem"
certificate = "{dir}/node.pem"
key = "{dir}/node.key"
[link.one]
kind = "udp"
[link.two]
kind = "grpc"
port = 5411
[node.a]
address = {{ one = "127.0.0.1", two = "127.0.0.1" }}
[node.b]
address = {{ one = "127.0.0.2", two = "127.0.0.2" }}
[fence.b]
node = "b"
agent = "{dir}/agent"
options = {{ password_file = "{dir}/password" }}
[group.web]
[[group.web.resource]]
kind = "lsb"
script = "{dir}/script"
[[group.web.resource]]
kind = "ocf"
agent = "test:db"
ocf_root = "{dir}"
"""
AGENT = """#!/bin/sh
cat <<END
<resource-agent name="agent">
<parameters><parameter name="password_file"><content type="string"/></parameter></parameters>
<actions><action name="off"/><action name="metadata"/><action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/></actions>
</resource-agent>
END
"""


def certify(directory: Path, days: int) -> None:
    """A certificate of node a, which vouches for itself, and ends then."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "a")])
    now = datetime.now(UTC)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, now - timedelta(9), now + timedelta(days))
    pem = serialization.Encoding.PEM
    (directory / "node.pem").write_bytes(made.sign(key, hashes.SHA256()).public_bytes(pem))
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (directory / "node.key").write_bytes(secret)
    (directory / "node.key").chmod(0o600)


@pytest.fixture
def machine(tmp_path: Path) -> Path:
    write_key_file(tmp_path / "key")
    certify(tmp_path, days=90)
    (tmp_path / "password").write_text("secret")
    (tmp_path / "password").chmod(0o600)
    (tmp_path / "resource.d/test").mkdir(parents=True)
    for program in ("agent", "script", "resource.d/test/db"):
        (tmp_path / program).write_text(AGENT)
        (tmp_path / program).chmod(0o755)
    return tmp_path


def found(machine: Path, speaks: int | None = None, group: str = "") -> dict[str, str]:
    """group: more lines of its table."""
    path = machine / "hamgr.toml"
    path.write_text(CONFIG.format(dir=machine).replace("[group.web]", f"[group.web]\n{group}"))
    return unready(load(path, RESOURCE_KINDS), "a", speaks or load_keys(machine / "key").keys[1].print())


def test_a_machine_that_has_all_is_ready(machine: Path) -> None:
    assert found(machine) == {}


@pytest.mark.parametrize(
    ("spoil", "key", "told"),
    [
        (lambda at: certify(at, days=7), "tls.certificate", "renew it"),
        (lambda at: certify(at, days=-1), "tls", "allowed one that is valid now"),
        (lambda at: (at / "node.key").unlink(), "tls.key", "No such file"),
        (lambda at: (at / "key").write_text("hello"), "cluster.key_file", "line 1"),
        (lambda at: (at / "password").unlink(), "fence.b.options", "No such file"),
        (lambda at: (at / "agent").unlink(), "fence.b.agent", "an executable"),
        (lambda at: (at / "script").chmod(0o644), "group.web.resource.lsb.script", "can be executed"),
        (lambda at: (at / "resource.d/test/db").unlink(), "group.web.resource.ocf.agent", "an agent of this machine"),
    ],
    ids=[
        "a certificate that ends", "one that ended", "a certificate's key is gone", "no key", "no password file",
        "no fence agent", "a script that is none", "no resource agent",
    ],
)  # fmt: skip
def test_what_is_wrong_is_said_once_with_its_place(
    machine: Path, spoil: Callable[[Path], object], key: str, told: str
) -> None:
    speaks = load_keys(machine / "key").keys[1].print()
    spoil(machine)
    everything = found(machine, speaks)
    assert list(everything) == [key]
    assert told in everything[key]


def test_a_key_file_without_the_key_that_is_spoken_with_is_told(machine: Path) -> None:
    speaks = load_keys(machine / "key").keys[1].print()
    (machine / "key").write_text(f"1 {secrets.token_hex(32)}\n")
    assert "After a restart, no other node would hear this one" in found(machine, speaks)["cluster.key_file"]


def test_what_a_disabled_group_lacks_is_no_news(machine: Path) -> None:
    (machine / "script").unlink()
    assert list(found(machine)) == ["group.web.resource.lsb.script"]
    assert found(machine, group="enabled = false") == {}
