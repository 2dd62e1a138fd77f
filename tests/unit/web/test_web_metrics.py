"""The metrics against promtool, the manual and contrib/. tests/manual/test_web_pages.py has Prometheus scrape them."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from scripted_daemon import HOSTILE, troubled, well

from hamgr.client.values import status_from_proto
from hamgr.machine.lateness import Lateness
from hamgr.v1 import admin_pb2 as pb
from hamgr.web.metrics import METRICS, exposition
from hamgr.web.snapshot import Snapshot

ROOT = Path(__file__).parents[3]
MANUAL = (ROOT / "docs/metrics.md").read_text()
RULES = ROOT / "contrib/prometheus/hamgr-alerts.yml"
NAMES = {metric.name for metric in METRICS}


def scrape(status: pb.ClusterStatus, **links: object) -> str:
    seen = Snapshot(1_800_000_000.25, status_from_proto(status), pb.LinksReport(node=status.node, **links))
    return exposition([(status.cluster, seen), ("away", None)])


def promtool(*words: str | Path, stdin: str = "") -> None:
    if shutil.which("promtool") is None:
        pytest.skip("missing promtool (prometheus)")
    done = subprocess.run(["promtool", *words], input=stdin, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_promtool_accepts_every_metric_with_hostile_names() -> None:
    peer = {"peer": HOSTILE, "link": HOSTILE, "up": True, "loss": 0.5, "round_trip": 1e-5}
    text = scrape(troubled(HOSTILE), peers=[peer], links=[{"link": HOSTILE}])
    assert set(re.findall(r"(?m)^\w+", text)) == NAMES
    promtool("check", "metrics", stdin=text)


def test_the_values_are_those_of_the_status() -> None:
    late = Lateness()
    for seconds in (0.001, 0.0099, 0.011, 60):
        late.note(seconds)
    assert set(scrape(troubled("x"), lateness={"counts": late.counts}).splitlines()) >= {
        'hamgr_up{cluster="x"} 1',
        'hamgr_up{cluster="away"} 0',
        'hamgr_well{cluster="x"} 0',
        'hamgr_status_timestamp_seconds{cluster="x"} 1800000000.25',
        'hamgr_group_state{cluster="x",group="x",state="failed"} 1',
        'hamgr_group_state{cluster="x",group="x",state="started"} 0',
        'hamgr_node_fencing_blocked{cluster="x",node="x"} 1',
        'hamgr_late_heartbeats_total{cluster="x",reporter="x"} 2',
    }


def test_an_unknown_value_is_left_out() -> None:
    status = well()
    status.role = "follower"
    text = scrape(status, peers=[{"peer": "b", "link": "lan", "up": True}])
    unknown = ('standby{cluster="office",node="b"', "fencing_blocked{", "arbiter_voting{", "round_trip_seconds{")
    assert [one for one in unknown if one in text] == []


def test_the_manual_has_the_declared_table() -> None:
    rows = [f"| `{one.name}` | {one.type} | {', '.join(one.labels)} | {one.help} |" for one in METRICS]
    assert re.findall(r"(?m)^\| `hamgr_.*", MANUAL) == rows


def test_the_rules_and_the_dashboard_use_declared_metrics() -> None:
    for file in (RULES, ROOT / "contrib/grafana/hamgr-dashboard.json"):
        assert set(re.findall(r"(?<!:)hamgr_\w+", file.read_text())) <= NAMES


def test_each_alert_is_documented_and_passes_its_test() -> None:
    tests, alerts = RULES.with_suffix(".test.yml"), re.findall(r"alert: (\w+)", RULES.read_text())
    assert re.findall(r"(?m)^\| `(Hamgr\w+)", MANUAL) == alerts
    assert re.findall(r"- alertname: (\w+)", tests.read_text()) == alerts
    promtool("test", "rules", tests)
