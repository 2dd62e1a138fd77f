"""Clean machines, and the package. To keep the downloads between runs, name a directory in HAMGR_SUPPLIES."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import booted
import pytest
import uv
from manual.conftest import page, pytest_runtest_call  # noqa: F401
from manual.image import CLONE
from manual.machines import Machines, needs
from manual.reader import Reader

from hamgr.lab.namespaces import is_rootless
from hamgr.lab.plan import Fencing
from package import supplies


class CleanMachines(Machines):
    _WORLD = "package.clean_room"

    def __init__(self, shared: Path, **options: Any) -> None:
        super().__init__(**options)
        self.environment |= {"HAMGR_SUPPLIES": str(_supplies(shared)), "HAMGR_SHARED": str(shared)}


def _supplies(shared: Path) -> Path:
    return Path(os.environ.get("HAMGR_SUPPLIES") or shared.with_name("supplies")).absolute()


@pytest.fixture(scope="session")
def shared() -> Iterator[Path]:
    """The machines' /srv."""
    if booted.why_not() or is_rootless():
        pytest.skip(booted.why_not() or "a clean root needs CAP_SYS_ADMIN")
    needs("mmdebstrap", "apt-config", "git")
    if not supplies.succeeds("/usr/bin/python3", "-c", "import tomllib"):
        pytest.skip("the package needs /usr/bin/python3 in version 3.11 or later")
    with tempfile.TemporaryDirectory(prefix="hamgr-package-") as work:
        directory = Path(work, "shared")
        supplies.fetch(_supplies(directory))
        supplies.copy_sources(directory)
        shutil.copy(uv.find_uv_bin(), directory)
        yield directory


@pytest.fixture(scope="session")
def deb(shared: Path) -> Path:
    """The package, built on a clean machine as the manual says. Later machines find it in their clone."""
    with CleanMachines(shared, powered=("a",), fencing=Fencing.NONE) as site:
        build = Reader("docs/install.md", "Build the package").take().text
        site["a"].run(f"cd {CLONE}; umask 077; export DEB_COMPRESSION=none\n{build}cp -r dist /srv", timeout=900)
    (package,) = (shared / "dist").rename(shared / "hamgr/dist").iterdir()
    return package


@pytest.fixture
def machines(shared: Path) -> Iterator[Callable[..., Machines]]:
    with ExitStack() as sites:
        yield lambda **options: sites.enter_context(CleanMachines(shared, **options))


@pytest.fixture
def machine(machines: Callable[..., Machines]) -> Machines:
    return machines(powered=("a",), fencing=Fencing.NONE)
