"""When a step of the change-over is safe."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from hamgr.core.status import runs_another
from hamgr.state.changeover import Step
from hamgr.v1 import admin_pb2 as pb

Nodes = Sequence[pb.ChangeoverOfNode]


def against_cluster(status: pb.ClusterStatus, digest: str) -> Iterator[str]:
    """digest: of the configuration file here. Waiting may help with these."""
    for node in status.nodes:
        if node.state not in ("self", "online"):
            yield f"hamgrd on {node.name} is not online. Run `hamgr changeover prepare` there, and check `hamgr links`"
        elif runs_another(node.config, digest):
            yield f"hamgrd on {node.name} runs another configuration than the file here. Copy the file, restart hamgrd"
    if not status.quorate:
        yield "hamgr has no quorum. Look at `hamgr status`"


def against_retiring(nodes: Nodes, me: str, groups: Collection[str]) -> Iterator[str]:
    yield from _against_any(nodes, groups)
    if active(nodes) == [me]:
        yield f"{me} is the active node. Retire the other nodes, then run `hamgr changeover finish` here"


def against_finishing(nodes: Nodes, me: str, groups: Collection[str]) -> Iterator[str]:
    yield from _against_any(nodes, groups)
    if len(owners := active(nodes)) == 1 and owners != [me]:
        yield f"{me} is a standby node. The last step runs on {owners[0]}"
    else:
        yield from _not_retired(nodes, me)


def against_ending(nodes: Nodes, me: str) -> Iterator[str]:
    """The last old manager may end only when no other one can come back."""
    for node in nodes:
        if node.problem:
            yield f"{node.node}: {node.problem}"
        elif node.node != me and node.step != Step.NONE:
            yield f"the old manager may run on {node.node}. Run `hamgr changeover prepare` and `retire` there"


def _partial(nodes: Nodes) -> Iterator[str]:
    """hamgr would stop or restart such a group at the end of the maintenance."""
    for node in nodes:
        for group, detail in sorted(node.partial.items()):
            yield (
                f"{group} runs only in part on {node.node}: {detail}. All its resources must run on the active node,"
                " and none on a standby node"
            )


def others_can_go_back(nodes: Nodes, me: str) -> bool:
    return all(node.step in (Step.PREPARED, Step.RETIRED) for node in nodes if node.node != me)


def what_next(nodes: Nodes, groups: Collection[str]) -> list[str]:
    if begun := [node.node for node in nodes if node.step in (Step.FINISHING, Step.TAKEN)]:
        return [f"Next: `hamgr changeover finish` on {begun[0]}"]
    if reasons := list(_against_any(nodes, groups)):
        return [f"Not ready: {reason}" for reason in reasons]
    if standby := [node.node for node in nodes if node.step == Step.PREPARED and not node.running]:
        return [f"Next: `hamgr changeover retire` on {' and '.join(standby)}"]
    return [f"Next: `hamgr changeover finish` on {owner}" for owner in active(nodes)]


def active(nodes: Nodes) -> list[str]:
    return [node.node for node in nodes if node.running]


def _not_retired(nodes: Nodes, me: str) -> Iterator[str]:
    for node in nodes:
        if node.node != me and node.step == Step.PREPARED:
            yield f"the old manager on {node.node} would take over. Run `hamgr changeover retire` there first"


def _against_any(nodes: Nodes, groups: Collection[str]) -> Iterator[str]:
    # The last step leaves a retired node without a step. A third node may have gone back just before that.
    finishing = any(node.step == Step.FINISHING for node in nodes)
    for node in nodes:
        if node.problem:
            yield f"{node.node}: {node.problem}"
        elif node.step == Step.BACK or (node.step == Step.NONE and not finishing):
            yield f"{node.node} is not prepared. Run `hamgr changeover prepare` there"
    yield from _partial(nodes)
    if not groups:
        yield "the configuration has no group, so hamgr would take nothing over"
    for group in groups:
        if not any(node.problem or group in node.running or group in node.partial for node in nodes):
            yield f"{group} runs on no node. Compare its resources with the old manager's files"
    if len(owners := active(nodes)) > 1:
        yield (
            f"groups run on {' and '.join(owners)}. Move them all to one node with the old manager first"
            " (`systemctl stop keepalived`, or Heartbeat's own hb_standby)"
        )
