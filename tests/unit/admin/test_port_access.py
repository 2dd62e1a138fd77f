"""Who may do what over the network, asked of a real hamgrd."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import suppress

import grpc
import pytest
from cryptography import x509
from grpc import StatusCode
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase
from real_port import PATIENCE, Node, prepared, until

from hamgr.admin.calls import SERVICE, metadata_of
from hamgr.admin.port.front import CALLS, LARGEST_REQUEST
from hamgr.admin.roles import METHODS, Caller
from hamgr.cli.main import main
from hamgr.config.model import Role
from hamgr.v1 import admin_pb2 as pb

ADMIN = x509.UniformResourceIdentifier("hamgr:role:admin")
ROLES = ["viewer", "operator", "admin"]
QUICK = {"PlanRebalance": pb.PlanRebalanceRequest(groups=["none"]).SerializeToString()}
"""An empty request would wait for a coordinator."""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with prepared(tmp_path_factory.mktemp("port")) as node:
        node.start()
        until(node.describe)
        yield node
        assert ".py" not in node.read("log").decode()


def call(channel: grpc.Channel, method: str, request: bytes = b"", **more: object) -> list[bytes]:
    return list(channel.unary_stream(f"/hamgr.v1.Admin/{method}")(request, timeout=PATIENCE, **more))


def failure(attempt: Callable[..., object], *args: object, **more: object) -> tuple[StatusCode, dict[str, str]]:
    with pytest.raises(grpc.RpcError) as caught:
        attempt(*args, **more)
    facts = {key.removeprefix("hamgr-"): value for key, value in caught.value.trailing_metadata() or ()}
    assert facts.get("role-needed", "") in caught.value.details()
    return caught.value.code(), facts


@pytest.mark.parametrize("method", SERVICE.methods_by_name)
def test_each_method_needs_its_role(node: Node, method: str) -> None:
    needed = METHODS[method].role
    code, facts = failure(call, node.channel("a"), method)
    assert (code, facts["reason"], facts.get("role-needed")) == (StatusCode.PERMISSION_DENIED, "no-role", needed)
    for role in ROLES:
        with node.channel(role) as channel:
            if needed is None:
                assert failure(call, channel, method) == (StatusCode.PERMISSION_DENIED, {"reason": "local-only"})
            elif ROLES.index(role) < ROLES.index(needed):
                facts = {"reason": "role-too-low", "role": role, "role-needed": needed}
                assert failure(call, channel, method) == (StatusCode.PERMISSION_DENIED, facts)
            elif method != "Leave":  # test_port_life.py ends a daemon
                call(channel, method, QUICK.get(method, b""))


def test_a_client_learns_who_it_is_and_where_it_is(node: Node) -> None:
    found = node.describe(node.issue("alice", "--role", "operator"))
    assert (found.cluster, found.node, found.caller, found.role) == ("office", "a", "alice", "operator")
    assert found.nodes[0].endpoints == [f"127.0.0.1:{node.port}"]
    assert node.stub("admin").GetConfig(pb.ConfigRequest()).text == node.config.read_bytes()


def test_the_configuration_gives_and_lowers_roles_by_name(node: Node) -> None:
    assert node.describe(node.sign("Carol Jones")).role == "operator"
    assert node.describe(node.issue("demoted", "--role", "admin")).role == "viewer"


def test_certificates_without_rights(node: Node) -> None:
    for name, reason in (
        (node.sign("nobody"), "no-role"),
        (node.sign("king", x509.UniformResourceIdentifier("hamgr:role:king")), "no-role"),
        (node.sign("both", ADMIN, x509.DNSName("B")), "no-role"),
        (node.sign("two\nlines", ADMIN), "no-role"),
        (node.issue("mallory", "--role", "admin"), "revoked"),
        ("stolen", "revoked"),
    ):
        assert failure(node.describe, name)[1]["reason"] == reason, name


def test_an_expired_a_foreign_and_a_missing_certificate_get_no_connection(node: Node) -> None:
    main(["tls", "ca", f"{node.here}/other"])
    main(["tls", "issue", f"{node.here}/other", "admin", "--role", "admin"])
    for name in (node.sign("late", ADMIN, seconds=-60), "other/admin", None):
        assert failure(node.describe, name) == (StatusCode.UNAVAILABLE, {})
    with grpc.insecure_channel(f"127.0.0.1:{node.port}", [("grpc.enable_http_proxy", 0)]) as plain:
        assert failure(call, plain, "Describe") == (StatusCode.UNAVAILABLE, {})
    assert node.describe()


def test_rights_end_with_the_certificate_on_an_open_connection(node: Node) -> None:
    for seconds in (2, 20):  # a busy machine may miss the first one
        channel = node.channel(node.sign("brief", ADMIN, seconds=seconds))
        with suppress(grpc.RpcError):
            call(channel, "Describe")
            break
    expired = StatusCode.UNAUTHENTICATED, {"reason": "certificate-expired"}
    assert failure(call, channel, "Watch", pb.WatchRequest(follow=True).SerializeToString()) == expired
    assert failure(call, channel, "ReloadKeys") == expired


def test_name_and_role_come_from_the_certificate_alone(node: Node) -> None:
    claim = metadata_of(Caller("boss", Role.ADMIN))
    stub = node.stub(node.issue("dave", "--role", "admin"))
    assert stub.ReloadKeys(pb.ReloadKeysRequest(operator="boss"), metadata=claim).done
    until(lambda: b"(asked by dave)" in node.read("log"))
    channel = node.channel(node.issue("eve", "--role", "viewer"))
    assert failure(call, channel, "ReloadKeys", metadata=claim)[1]["reason"] == "role-too-low"


def test_bad_requests_have_their_codes(node: Node) -> None:
    channel = node.channel("viewer")
    assert failure(call, channel, "Dance") == (StatusCode.UNIMPLEMENTED, {"reason": "unknown-method"})
    for request in (b"\xff", pb.ExplainRequest(group="x" * LARGEST_REQUEST).SerializeToString()):
        assert failure(call, channel, "Explain", request) == (StatusCode.INVALID_ARGUMENT, {"reason": "bad-request"})


def test_health_and_reflection_need_a_role(node: Node) -> None:
    health, request = health_pb2_grpc.HealthStub(node.channel("viewer")), health_pb2.HealthCheckRequest
    assert health.Check(request()).status == next(health.Watch(request())).status == 1
    assert failure(health.Check, request(service="other"))[0] is StatusCode.NOT_FOUND
    mirror = ProtoReflectionDescriptorDatabase(node.channel("viewer"))
    assert "hamgr.v1.Admin" in mirror.get_services()
    assert mirror.FindFileContainingSymbol("hamgr.v1.Admin").name == "hamgr/v1/admin.proto"
    assert failure(health_pb2_grpc.HealthStub(node.channel("a")).Check, request())[1]["reason"] == "no-role"
    assert failure(ProtoReflectionDescriptorDatabase(node.channel("a")).get_services)[1]["reason"] == "no-role"


def test_too_many_watchers_cost_hamgrd_no_files_and_keep_no_admin_out(node: Node) -> None:
    before = len(os.listdir(f"/proc/{node.daemon.pid}/fd"))
    stubs, watches = [node.stub("operator") for _ in range(120)], []
    try:
        for number in range(CALLS):
            watches.append(stubs[number % len(stubs)].Watch(pb.WatchRequest(follow=True)))
            watches[-1].initial_metadata()
        assert failure(node.describe, "operator") == (StatusCode.RESOURCE_EXHAUSTED, {"reason": "busy"})
        assert node.describe("admin")
        assert node.warnings() == ""
        assert len(os.listdir(f"/proc/{node.daemon.pid}/fd")) < before + 100
    finally:
        for watch in watches:
            watch.cancel()
    until(lambda: node.describe("operator"))
