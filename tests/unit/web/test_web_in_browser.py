"""The page in Chromium, served by the installed hamgr-web. tests/lab/test_web_failover.py has a real cluster."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, build_opener

import pytest
from browsing import TELEPHONE, assert_accessible, chromium, hamgr_web, needs_chromium, opened
from playwright.sync_api import Browser, Page, expect
from scripted_daemon import HOSTILE, ScriptedDaemon, scripted, troubled, well

from hamgr.v1 import admin_pb2 as pb
from hamgr.web.observer import INTERVAL

pytestmark = [needs_chromium, pytest.mark.timeout(300)]

fetch = build_opener(ProxyHandler({})).open


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as running:
        yield running


@pytest.fixture
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedDaemon]:
    with scripted(tmp_path_factory.mktemp("web") / "socket") as running:
        yield running


@pytest.fixture
def page(browser: Browser, daemon: ScriptedDaemon) -> Iterator[Page]:
    with hamgr_web("--socket", daemon.socket) as (url, _), opened(browser, url) as shown:
        expect(shown.get_by_role("status")).to_have_text("office All is well")
        yield shown


def test_hostile_names_and_messages_stay_text_and_fit_a_telephone(page: Page, daemon: ScriptedDaemon) -> None:
    daemon.change(troubled(HOSTILE), HOSTILE)
    for part in ("verdict", "attention", "groups", "nodes", "safety", "timeline", "events"):
        expect(page.locator(f"#{part}")).to_contain_text(HOSTILE)
    assert page.locator("main img, main script").count() == 0
    page.evaluate("document.querySelectorAll('details').forEach((one) => { one.open = true; })")
    page.set_viewport_size(TELEPHONE)
    assert_accessible(page)
    with pytest.raises(Exception, match="TrustedHTML"):
        page.evaluate("document.body.innerHTML = '<b>the policy forbids this</b>'")


def test_focus_and_open_details_survive_an_update(page: Page, daemon: ScriptedDaemon) -> None:
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.locator("#groups").get_by_text("a is its home")).to_be_visible()

    status = well()
    status.role, status.coordinator = "follower", "b"
    status.groups.insert(0, pb.GroupStatus(name="db", state="stopped"))
    status.warnings.append("this adds a section above the groups")
    daemon.change(status)
    expect(page.locator("#attention")).to_be_visible()
    expect(page.locator("#groups details[open]")).to_contain_text("the coordinator's reason")
    expect(page.locator("#groups details[open] summary", has_text="web")).to_be_focused()


def test_the_page_and_the_metrics_say_when_hamgrd_hangs(page: Page, daemon: ScriptedDaemon) -> None:
    daemon.awake.clear()
    daemon.change(well())
    expect(page.get_by_role("alert")).to_contain_text("This page is not live")
    expect(page.get_by_role("status")).to_have_text("office State unknown")
    assert_accessible(page)
    with fetch(f"{page.url}metrics") as reply:
        metrics = reply.read().decode()
    assert 'hamgr_up{cluster="office"} 0' in metrics
    assert "hamgr_well{" not in metrics
    daemon.awake.set()
    expect(page.get_by_role("alert")).to_be_empty()
    expect(page.locator("#timeline")).to_contain_text("no data")


def test_the_page_says_when_hamgr_web_hangs_or_ends(browser: Browser, daemon: ScriptedDaemon) -> None:
    with hamgr_web("--socket", daemon.socket) as (url, process), opened(browser, url) as page:
        page.clock.install()
        page.reload()
        expect(page).to_have_title("All is well · office · hamgr")
        process.send_signal(signal.SIGSTOP)
        page.clock.fast_forward(10_000)
        expect(page.get_by_role("alert")).to_contain_text("hamgr-web does not answer")
        process.send_signal(signal.SIGCONT)
        expect(page.get_by_role("alert")).to_be_empty()
        process.terminate()
        process.wait()
        expect(page).to_have_title("NOT LIVE · office · hamgr")
        with hamgr_web("--socket", daemon.socket, listen=urlsplit(url).netloc):
            expect(page).to_have_title("All is well · office · hamgr")


def test_more_readers_cause_no_more_calls_to_hamgrd(daemon: ScriptedDaemon) -> None:
    began = time.monotonic()
    with hamgr_web("--socket", daemon.socket) as (url, _), ExitStack() as readers:
        for _ in range(50):
            assert b"All is well" in readers.enter_context(fetch(f"{url}events")).readline()
            assert b"hamgr_well{" in readers.enter_context(fetch(f"{url}metrics")).read()
    assert daemon.calls["watch"] <= 1
    assert daemon.calls["status"] <= 1 + (time.monotonic() - began) / INTERVAL
