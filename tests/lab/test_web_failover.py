"""The page in Chromium through a real failover. Both run on the client machine, with a viewer's certificate.

`make pictures` runs this test with HAMGR_PICTURES, the directory for the pictures of docs/web.md.
"""

from __future__ import annotations

import os
import shlex
import shutil
import signal
from collections.abc import Callable
from pathlib import Path

import pytest
from browsing import DESK, TELEPHONE, assert_accessible, chromium, needs_chromium, opened
from clusters import insist
from playwright.sync_api import Page, expect

from hamgr.lab.lab import Lab
from hamgr.lab.plan import CLIENT, VIP, node_address

pytestmark = [pytest.mark.lab, needs_chromium, pytest.mark.timeout(400)]

TIMES = {"warntime": "1500ms", "deadtime": "4s", "lease": "12s", "initdead": "12s"}
"""Chromium shares the processor with the daemons."""


def picture(page: Page, name: str, last: str = "#safety", first: str = "body") -> None:
    if directory := os.environ.get("HAMGR_PICTURES"):
        page.mouse.move(0, 0)
        page.evaluate("scrollTo(0, 0)")
        top, end = max(0, page.locator(first).bounding_box()["y"] - 16), page.locator(last).bounding_box()
        clip = {"x": 0, "y": top, "width": page.viewport_size["width"], "height": end["y"] + end["height"] + 16 - top}
        page.screenshot(path=f"{directory}/web-{name}.png", full_page=True, clip=clip, caret="initial")


def start_hamgr_web(cluster: Lab) -> None:
    """It knows the lab, and a cluster `branch` where no hamgrd listens."""
    home = cluster.layout.disk(CLIENT)

    def run(script: str, check: bool = True) -> int:
        command = ["sh", "-ec", f"cd {home}; export XDG_CONFIG_HOME={home}; {script}"]
        return cluster.client.exec(command, check=check, timeout=60).returncode

    cluster.wait(lambda: run(f"hamgr login {node_address('a', 'lan')} viewer.pem", False) == 0, 60, "the login")
    run("cd hamgr/clusters; cp -a lab branch; sed -i s/:5414/:5499/g branch/cluster.toml")
    log = cluster.layout.log("hamgr-web")
    log.touch()
    run(f"setsid hamgr-web --all </dev/null >>{log} 2>&1 &")
    cluster.wait(lambda: "the page is at" in log.read_text(), 60, "hamgr-web")


def test_the_page_follows_a_failover(lab: Callable[..., Lab], tmp_path: Path) -> None:
    cluster = lab(admin=True, reserve=True, fence_check_interval="6s", **TIMES)
    cluster.wait_for_owner("a", 60)
    start_hamgr_web(cluster)
    program = tmp_path / "chromium"
    program.write_text(f'#!/bin/sh\nexec {shlex.join(cluster.client.command([shutil.which("chromium")]))} "$@"\n')
    program.chmod(0o755)
    with chromium(program) as browser, opened(browser, "http://127.0.0.1:5416/") as page:
        verdict, web = page.get_by_role("status"), page.locator("#groups summary", has_text=VIP)
        expect(verdict).to_contain_text("1 of 2 needs attention")
        assert_accessible(page)
        picture(page, "clusters", "#content")

        page.get_by_role("link", name="lab").click()
        expect(verdict).to_have_text("lab All is well")
        expect(web).to_contain_text("started on a")
        expect(page.locator("#safety")).to_contain_text("ready")
        picture(page, "well")

        cluster.wait(lambda: cluster.status("b")["arbiter"]["voter"], 60, "b to reach the arbiter")
        cluster.bmc("a").refuse()
        cluster.node("a").kill_daemon(signal.SIGSTOP)
        expect(page.locator("#attention code", has_text="hamgr fence ack a").first).to_be_visible()
        expect(verdict).to_contain_text("1 group is down")
        picture(page, "waiting")

        cluster.bmc("a").normal()
        expect(web).to_contain_text("started on b")
        expect(verdict).to_contain_text("node a is fenced")
        expect(page.locator("#events")).to_contain_text("fence-confirmed")
        assert cluster.owners() == ["b"]
        page.emulate_media(color_scheme="dark")
        picture(page, "taken-over")
        page.locator("#timeline summary", has_text="group web").first.click()
        expect(page.locator("#timeline details[open] .periods > li")).to_contain_text(["on b", "fenc", "on a"])
        assert_accessible(page)
        page.emulate_media(color_scheme="light")
        picture(page, "timeline", "#events", "#timeline")

        cluster.node("a").power_on()
        expect(web).to_contain_text("started on a")
        expect(verdict).to_have_text("lab All is well")
        insist(cluster, "b", "maintenance", "on", "--node", "b")
        insist(cluster, "b", "maintenance", "on", "--group", "web")
        expect(web).to_contain_text("maintenance")
        expect(page.locator("#nodes .tile").last).to_contain_text("maintenance")
        expect(verdict).to_contain_text("In maintenance")
        page.set_viewport_size(TELEPHONE)
        assert_accessible(page)
        picture(page, "telephone", "#nodes")

        page.set_viewport_size(DESK)
        for name in "ab":
            cluster.node(name).kill()
        expect(page.get_by_role("alert")).to_contain_text("This page is not live")
        picture(page, "stale", "#groups")
