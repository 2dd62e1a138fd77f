"""Each life of a simulated daemon comes out the same from its recording. Only a step changes a node."""

from __future__ import annotations

import re
from dataclasses import replace

from hamgr.core.node import Node
from hamgr.core.undo import Memory
from hamgr.sim.cli import main
from hamgr.sim.replays import Lives, other_processes, replay
from hamgr.sim.run import plan, run
from hamgr.sim.shape import Wanted


def test_seeds_replay_to_identical_hashes_and_recording_changes_no_run(capsys) -> None:
    assert main(["--seeds", "3", "--jobs", "1", "--replay"]) == 0
    recorded = capsys.readouterr().out
    lives, checkpoints = map(int, re.findall(r"(\d+) (?:lives of daemons|checkpoints)", recorded))
    assert checkpoints > lives > 3
    assert f"{lives} lives replay to identical hashes, 0 do not" in recorded
    assert main(["--seeds", "3", "--jobs", "1"]) == 0
    assert recorded.splitlines()[-1] in capsys.readouterr().out


def test_the_other_process_hashes_in_another_way() -> None:
    with other_processes(1) as pool:
        assert pool.apply(hash, ["a"]) != hash("a")


def test_a_life_that_comes_out_otherwise_is_noticed(monkeypatch) -> None:
    lives = Lives()
    run(plan(1, Wanted(nodes=2), 5.0), recording=lives.record)
    life = lives.recorded()[0]
    assert replay(life).wrong == ""
    assert replay(replace(life, data=life.data[:-100])).wrong.endswith("another hash")
    monkeypatch.setattr("hamgr.core.heartbeats.REVISION", 99)
    assert "step 1 differs" in replay(life).wrong


def test_a_question_changes_nothing_in_a_node() -> None:
    """A recording has only the steps. So nothing else may leave a trace, not even in a cache."""

    def held(memory: Memory, parts: list[object]) -> list[object]:
        return [memory.content(one) if isinstance(one, dict | list | set) else memory.fields(one) for one in parts]

    def asking(node: Node):
        def step(now, event):
            effects = node.step(now, event)
            if len(effects) > 2:
                before, later = Memory(node), now + 0.5
                node.status(later), node.overview(later), node.without_reserve(), node.balance(())
                for group in node.spec.groups:
                    node.may_mend(later, group.name), node.is_reserve(group.name)
                parts = list(before._seen.values())
                assert held(before, parts) == held(Memory(node), parts)
            return effects

        return step

    for seed in (1, 2):
        assert run(plan(seed, Wanted(nodes=3, voters=True), 30.0), recording=asking).failure is None
