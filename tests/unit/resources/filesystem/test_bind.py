"""Real bind mounts."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from loop_disks import Disk, is_mounted, needs_disk, run

from hamgr.config.model import ResourceConfig
from hamgr.guard import ending
from hamgr.resources.filesystem.bind import Bind
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings

pytestmark = [pytest.mark.root, needs_disk]

MAPS = "import mmap; file = open({!r}); kept = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)"


@pytest.fixture
async def www(disk: Disk) -> Path:
    """Where the directory www of the mounted disk shall appear."""
    await disk.resource().start()
    (disk.directory / "www").mkdir()
    (disk.directory / "www/index").write_text("shared")
    return disk.directory.with_name("var www")


def bind(disk: Disk, www: Path, **options: str) -> Bind:
    given = {"source": str(disk.directory / "www"), "directory": str(www), **options}
    return Bind(ResourceConfig("www", "bind", given), Surroundings(group="g", state_dir=www.with_name("state")))


async def test_it_is_mounted_once_and_a_restarted_daemon_finds_it(disk: Disk, www: Path) -> None:
    for _ in range(2):
        await bind(disk, www, options="ro").start()
    assert run("findmnt", "-no", "FSROOT", www) == "/www"
    with pytest.raises(OSError, match="Read-only"):
        (www / "index").write_text("")
    assert await bind(disk, www).status() is await disk.resource().status() is ResourceStatus.RUNNING
    for _ in range(2):
        await bind(disk, www).stop()
    assert await bind(disk, www).status() is ResourceStatus.STOPPED
    assert (is_mounted(www), is_mounted(disk.directory)) == (False, True)


async def test_a_stop_ends_its_users_and_spares_other_users_of_the_disk(disk: Disk, www: Path) -> None:
    await bind(disk, www).start()
    inside, outside = (disk.user(MAPS.format(str(one / "index"))) for one in (www, disk.directory / "www"))
    await bind(disk, www).stop()
    assert inside.wait(30) < 0
    assert outside.poll() is None


@pytest.mark.parametrize("by_guard", [False, True])
async def test_it_is_removed_after_its_source_is_gone_and_a_partition_under_it_stays(
    disk: Disk, www: Path, by_guard: bool
) -> None:
    www.mkdir()
    run("mount", "-t", "tmpfs", "own", www)
    assert await bind(disk, www).status() is ResourceStatus.STOPPED
    await bind(disk, www).start()
    run("umount", disk.directory)
    assert await bind(disk, www).status() is ResourceStatus.FAILED
    await (asyncio.to_thread(ending.end, bind(disk, www).emergency()) if by_guard else bind(disk, www).stop())
    assert run("findmnt", "-no", "SOURCE", www) == "own"


@pytest.mark.parametrize("by_guard", [False, True])
async def test_the_stop_of_an_rbind_leaves_the_mounts_below_the_source(disk: Disk, www: Path, by_guard: bool) -> None:
    run("mount", "--make-shared", disk.directory)
    (inner := disk.directory / "www/inner").mkdir()
    run("mount", "-t", "tmpfs", "none", inner)
    await bind(disk, www, options="rbind").start()
    assert is_mounted(www / "inner")
    await (asyncio.to_thread(ending.end, bind(disk, www).emergency()) if by_guard else bind(disk, www).stop())
    assert (is_mounted(www), is_mounted(inner)) == (False, True)


async def test_a_missing_source_is_not_created(disk: Disk, www: Path) -> None:
    with pytest.raises(ResourceError, match="does not exist"):
        await bind(disk, www, source=str(disk.directory / "none")).start()


async def test_a_mount_is_not_taken_for_a_bind_mount_of_itself(disk: Disk, www: Path) -> None:
    wrong = bind(disk, disk.directory, source=str(disk.directory))
    with pytest.raises(ResourceError, match="would hide its own source"):
        await wrong.start()
    await wrong.stop()
    assert is_mounted(disk.directory)
