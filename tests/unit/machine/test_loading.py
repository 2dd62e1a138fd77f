"""Large modules load beside the event loop."""

from __future__ import annotations

import sys
import threading

import pytest

from hamgr.machine.loading import load_beside


async def test_an_import_that_failed_is_tried_again_beside_the_loop(tmp_path, monkeypatch) -> None:
    needed = tmp_path / "needed"
    (tmp_path / "large.py").write_text(f"import os, threading\nos.stat('{needed}')\nTHREAD = threading.get_ident()")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(FileNotFoundError):
        await load_beside("large")
    needed.touch()
    await load_beside("large")
    assert threading.get_ident() != sys.modules.pop("large").THREAD
