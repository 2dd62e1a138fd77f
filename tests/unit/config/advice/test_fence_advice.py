"""Fence devices that are allowed and will not do what somebody counts on."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.config.advice.warnings import warnings
from hamgr.config.toml import load

EXAMPLE = (Path(__file__).parents[4] / "docs" / "example.toml").read_text()
BMC_B = "[fence.bmc-b]\n"


def told(tmp_path: Path, *devices: str, cluster: str = "", behind: str = "") -> list[str]:
    """The warnings of devices of b. behind: of one that stands in the file behind the power switch of level 1."""
    path = tmp_path / "hamgr.toml"
    own = "".join(f'[fence.more{number}]\nnode = "b"\n{keys}\n' for number, keys in enumerate(devices))
    last = f'[fence.last]\nnode = "b"\n{behind}\n[group.web]' if behind else "[group.web]"
    text = EXAMPLE.replace(BMC_B, own + BMC_B).replace("[group.web]", last, 1)
    path.write_text(text.replace("[cluster]", f"[cluster]\n{cluster}"))
    return [str(warning).removeprefix(f"{path}: fence.") for warning in warnings(load(path))]


PING = 'agent = "fence_heuristics_ping"\noptions = { ping_targets = "10.0.0.254" }'


def test_a_ping_is_of_use_before_the_switch_that_it_holds_back(tmp_path: Path) -> None:
    assert told(tmp_path, PING) == []
    (behind,) = told(tmp_path, behind=PING)
    assert "it has no effect. Put it before the others" in behind
    (alone,) = told(tmp_path, f"level = 2\n{PING}")
    assert alone.startswith("more0.agent: warning: fence_heuristics_ping proves nothing about node b")
    assert alone.endswith("This level can never fence the node. Add a power switch")


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ('agent = "fence_dummy"', "more0.agent: warning: fence_dummy turns nothing off, but reports success"),
        (
            'agent = "fence_virsh"\noptions = { ip = "10.0.9.5", missing_as_off = true }',
            "more0.options.missing_as_off: warning: with this option, the agent reports an unknown",
        ),
        ('agent = "fence_brocade"', "b stays shut out until you let it in (with unfence = true, it does that itself)"),
    ],
)
def test_what_proves_less_than_it_says_is_told_of(tmp_path: Path, keys: str, said: str) -> None:
    (found,) = told(tmp_path, f"level = 2\n{keys}")
    assert said in found


def test_a_pill_switches_nothing_on(tmp_path: Path) -> None:
    pill = 'level = 2\nagent = "fence_sbd"\noptions = { devices = "/dev/sdx", plug = "b" }'
    (found,) = told(tmp_path, pill, cluster='fence_action = "reboot"')
    assert 'fence_action = "reboot" switches nothing on with fence_sbd' in found
    assert told(tmp_path, pill.replace("level = 2\n", ""), cluster='fence_action = "reboot"') == []


@pytest.mark.parametrize(("keys", "unfence"), [("", True), ("unfence = false\n", False)])
def test_fence_scsi_lets_its_node_in_unless_the_file_forbids_it(tmp_path: Path, keys: str, unfence: bool) -> None:
    told(tmp_path, f'level = 2\n{keys}agent = "fence_scsi"')
    (device,) = load(tmp_path / "hamgr.toml").devices("b", 1)
    assert device.unfence is unfence
    assert bool(device.unfence_check) is unfence
