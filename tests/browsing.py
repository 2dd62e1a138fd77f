"""Starts hamgr-web and the system's Chromium for a test."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, Page, expect, sync_playwright

HAMGR_WEB = str(Path(sys.executable).with_name("hamgr-web"))
DESK, TELEPHONE = {"width": 900, "height": 700}, {"width": 320, "height": 640}
PATIENCE_MS = 60_000

# All events look alike, and axe-core is slow.
_VIOLATIONS = """async () => {
  const rest = {exclude: "#events li:nth-child(n+4)"};
  const {violations} = await axe.run(rest, {resultTypes: ["violations"], preload: false});
  return violations.flatMap((rule) => rule.nodes.map((node) => `${rule.id}: ${node.html} ${node.failureSummary}`));
}"""

needs_chromium = pytest.mark.skipif(shutil.which("chromium") is None, reason="missing chromium")


@contextmanager
def hamgr_web(*options: str | Path, listen: str = "127.0.0.1:0") -> Iterator[tuple[str, subprocess.Popen[str]]]:
    """Its URL and its process. It must end cleanly."""
    with subprocess.Popen([HAMGR_WEB, "--listen", listen, *options], stderr=subprocess.PIPE, text=True) as process:
        try:
            first = process.stderr.readline()
            assert "the page is at" in first, first
            yield first.split()[-1], process
            process.terminate()
            log = process.communicate(timeout=60)[1]
            assert (process.returncode, "Traceback" in log) == (0, False), log
        finally:
            process.kill()


@contextmanager
def chromium(program: Path | None = None) -> Iterator[Browser]:
    expect.set_options(timeout=PATIENCE_MS)
    offline = ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
    plain = ["--disable-gpu", "--disable-software-rasterizer", "--disable-lcd-text"]
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program or shutil.which("chromium"), args=[*offline, *plain])


@contextmanager
def opened(browser: Browser, url: str, **options: object) -> Iterator[Page]:
    """An error of a script, a breach of the content security policy or a foreign resource fails the test."""
    faults: list[object] = []
    with browser.new_context(viewport=DESK, locale="en-GB", **options) as context:
        context.set_default_timeout(PATIENCE_MS)
        page = context.new_page()
        page.on("pageerror", lambda error: faults.append(error))
        page.on("console", lambda line: "Content Security Policy" in line.text and faults.append(line.text))
        page.on("request", lambda request: request.url.startswith(url) or faults.append(request.url))
        page.goto(url)
        yield page
    assert faults == []


def assert_accessible(page: Page) -> None:
    """axe-core finds nothing, and nobody has to scroll sideways."""
    page.evaluate(Axe().axe_script)
    assert page.evaluate(_VIOLATIONS) == []
    assert page.evaluate("document.documentElement.scrollWidth") <= page.viewport_size["width"]
