"""By what could a file system be called stopped while its disk is in use? Each answer that was found is a test here."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from loop_disks import Disk, is_mounted, needs_disk, run

from hamgr.machine.disks import number_of
from hamgr.machine.mounts import mounted
from hamgr.resources.filesystem import exclusive
from hamgr.resources.resource import ResourceError, ResourceStatus

RUNNING, STOPPED, FAILED = ResourceStatus.RUNNING, ResourceStatus.STOPPED, ResourceStatus.FAILED

PYTHON = Path(sys.executable).name

pytestmark = [pytest.mark.root, needs_disk]

OWN_NAMESPACE = """
import ctypes, os, sys
libc = ctypes.CDLL(None)
assert libc.unshare(0x20000) == 0
assert libc.mount(b"none", b"/", None, 0x44000, None) == 0, "private, as a container has it"
"""


def is_free(device: str) -> bool:
    """What another machine needs to know."""
    try:
        os.close(os.open(device, os.O_RDONLY | os.O_EXCL))
    except OSError:
        return False
    return True


@pytest.fixture
def link(tmp_path: Path) -> Iterator[Path]:
    """A name below /dev, as udev gives it."""
    directory = Path(f"/dev/hamgr-test-{os.getpid()}")
    directory.mkdir()
    try:
        yield directory / "data"
    finally:
        shutil.rmtree(directory)


@pytest.mark.parametrize("restarted", [False, True])
@pytest.mark.parametrize("changed", ["vanished", "leads to another disk"])
async def test_a_link_that_changed(disk: Disk, link: Path, changed: str, restarted: bool) -> None:
    link.symlink_to(disk.device)
    fs = disk.resource(device=str(link))
    await fs.start()
    link.unlink()
    if changed != "vanished":
        other = run("losetup", "--find", "--show", disk.image)
        link.symlink_to(other)
    try:
        fs = disk.resource(device=str(link)) if restarted else fs
        assert await fs.status() is RUNNING
        await fs.stop()
        assert await fs.status() is STOPPED
        assert not is_mounted(disk.directory)
        assert is_free(disk.device)
    finally:
        if changed != "vanished":
            run("losetup", "--detach", other)


async def test_a_link_that_vanished_and_a_lost_state_directory(disk: Disk, link: Path, tmp_path: Path) -> None:
    link.symlink_to(disk.device)
    await disk.resource(device=str(link)).start()
    link.unlink()
    shutil.rmtree(tmp_path / "state")
    fs = disk.resource(device=str(link))
    assert await fs.status() is FAILED, "nobody knows what is mounted there"
    await fs.stop()
    assert is_free(disk.device)


async def test_a_copy_of_the_mount_in_a_container_that_does_not_use_it(disk: Disk) -> None:
    fs = disk.resource()
    await fs.start()
    container = disk.user(OWN_NAMESPACE)
    run("umount", disk.directory)
    assert await fs.status() is FAILED
    where = f"in the mount namespace of {PYTHON} (pid {container.pid})"
    assert fs.reason.endswith(f"is mounted on {disk.directory} {where}")  # type: ignore[attr-defined]
    await fs.stop()
    assert is_free(disk.device)
    assert container.poll() is None, "it need not end for that"


async def test_a_container_that_uses_it_and_must_not_be_ended(disk: Disk) -> None:
    fs = disk.resource(stop_timeout=3.0, force_unmount=False)
    await fs.start()
    container = disk.user(f"{OWN_NAMESPACE}\nos.chdir(sys.argv[1])")
    with pytest.raises(
        ResourceError, match=rf"in the mount namespace of .* busy; used by {PYTHON} \(pid {container.pid}\)"
    ):
        await fs.stop()
    assert container.poll() is None
    container.kill()
    container.wait()
    await disk.resource().stop()
    assert is_free(disk.device)


async def test_a_container_with_fewer_rights_where_nobody_can_unmount_it(disk: Disk) -> None:
    fs = disk.resource()
    await fs.start()
    container = disk.user("import ctypes; assert ctypes.CDLL(None).unshare(0x10020000) == 0")
    await fs.stop()
    assert await asyncio.to_thread(container.wait, 10) == -15
    assert is_free(disk.device)


async def test_a_program_that_has_the_disk_itself_for_itself(disk: Disk) -> None:
    """As fsck and mkfs do. It may end by itself, and is given time."""
    fs = disk.resource(stop_timeout=8.0)
    holder = disk.user(f"import os; f = os.open({disk.device!r}, os.O_RDONLY | os.O_EXCL)")
    assert await fs.status() is FAILED
    await fs.stop()
    assert await asyncio.to_thread(holder.wait, 10) == -15
    assert await fs.status() is STOPPED


@pytest.mark.parametrize("force", [True, False])
async def test_somebody_unmounted_it_lazily(disk: Disk, force: bool) -> None:
    fs = disk.resource(stop_timeout=5.0, force_unmount=force)
    await fs.start()
    user = disk.user("f = open(__import__('sys').argv[1] + '/file', 'w')")
    run("umount", "--lazy", disk.directory)
    assert await fs.status() is FAILED
    assert fs.reason.endswith(f"it was only detached (umount -l), and is used by {PYTHON} (pid {user.pid})")  # type: ignore[attr-defined]
    if force:
        await fs.stop()
        assert user.wait() == -15
        assert is_free(disk.device)
    else:
        with pytest.raises(ResourceError, match="only detached"):
            await fs.stop()
        assert user.poll() is None


async def test_another_file_system_mounted_over_it(disk: Disk) -> None:
    fs = disk.resource()
    await fs.start()
    run("mount", "-t", "tmpfs", "none", disk.directory)
    await fs.stop()
    assert is_free(disk.device)


@pytest.mark.parametrize("where", ["here", "in a container"])
async def test_an_overlay_whose_layers_lie_on_it(disk: Disk, tmp_path: Path, where: str) -> None:
    """Docker's containers have such roots. The file system below can be unmounted all the same, and stays in use."""
    if "overlay" not in Path("/proc/filesystems").read_text():
        pytest.skip("needs the kernel's overlay file system")
    fs = disk.resource(directory=str(tmp_path / "data"))
    await fs.start()
    for name in ("data/up", "data/work", "data/low", "merged"):
        (tmp_path / name).mkdir()
    layers = f"lowerdir={tmp_path}/data/low,upperdir={tmp_path}/data/up,workdir={tmp_path}/data/work"
    run("mount", "-t", "overlay", "overlay", "-o", layers, tmp_path / "merged")
    if where != "here":
        container = disk.user(f"{OWN_NAMESPACE}\nos.chroot({str(tmp_path / 'merged')!r})")
        run("umount", tmp_path / "merged")
    run("umount", tmp_path / "data")
    assert await fs.status() is FAILED
    await fs.stop()
    assert is_free(disk.device)
    if where != "here":
        assert await asyncio.to_thread(container.wait, 10) == -15


async def test_a_loop_device_over_the_disk(disk: Disk, tmp_path: Path) -> None:
    """It does not hold the disk below, and writes to it all the same."""
    (tmp_path / "elsewhere").mkdir()
    above = run("losetup", "--find", "--show", disk.device)
    try:
        run("mount", above, tmp_path / "elsewhere")
        assert is_free(disk.device)
        fs = disk.resource()
        assert await fs.status() is FAILED
        await fs.stop()
        assert not is_mounted(tmp_path / "elsewhere")
        assert await fs.status() is STOPPED
    finally:
        run("losetup", "--detach", above)


async def test_a_disk_that_is_swap_space(disk: Disk) -> None:
    run("mkswap", disk.device)
    run("swapon", disk.device)
    try:
        fs = disk.resource(stop_timeout=4.0)
        assert await fs.status() is FAILED
        with pytest.raises(ResourceError, match=f"in use as swap space: swapoff {disk.device}"):
            await fs.stop()
    finally:
        run("swapoff", disk.device)
    assert await fs.status() is STOPPED


async def test_a_disk_that_was_seen_in_use_is_not_free_when_the_next_question_times_out(
    disk: Disk, monkeypatch: pytest.MonkeyPatch
) -> None:
    ask, seconds = exclusive.ask, iter([60.0])
    monkeypatch.setattr(exclusive, "ask", lambda disks, path, _, asking: ask(disks, path, next(seconds, 0.0), asking))
    disk.user(f"import os; os.open({disk.device!r}, os.O_RDONLY | os.O_EXCL)")
    with pytest.raises(ResourceError, match="in use"):
        await disk.resource(stop_timeout=2.0, force_unmount=False).stop()


async def test_a_btrfs_of_two_disks_named_by_either(disk: Disk, tmp_path: Path) -> None:
    if shutil.which("mkfs.btrfs") is None:
        pytest.skip("needs mkfs.btrfs: apt-get install btrfs-progs")
    disks = []
    try:
        for name in ("one", "two"):
            with (tmp_path / name).open("wb") as file:
                file.truncate(128 << 20)
            disks.append(run("losetup", "--find", "--show", tmp_path / name))
        run("mkfs.btrfs", "--quiet", "--force", *disks)
        for named in disks:
            fs = disk.resource(device=named, fstype="btrfs")
            assert await fs.status() is STOPPED
            await fs.start()
            assert await disk.resource(device=named, fstype="btrfs").status() is RUNNING, "after a restart of hamgrd"
            container = disk.user(OWN_NAMESPACE)
            await fs.stop()
            assert [is_free(one) for one in disks] == [True, True]
            container.kill()
    finally:
        disk.unmount()
        for one in disks:
            run("losetup", "--detach", one)


# -- what must not count as in use -----------------------------------------------------------------------------------


async def test_a_disk_that_is_not_here(disk: Disk) -> None:
    fs = disk.resource(device="/dev/hamgr/none")
    assert await fs.status() is STOPPED
    await fs.stop()


async def test_a_disk_that_does_not_answer_is_in_doubt_only_where_it_was_mounted(
    disk: Disk, monkeypatch: pytest.MonkeyPatch
) -> None:
    fs = disk.resource(stop_timeout=1.0)
    answering = exclusive.ASK
    monkeypatch.setattr(exclusive, "ASK", "import time; time.sleep(1000)")
    assert await fs.status() is STOPPED, "a reserve node keeps its power"
    await fs.stop()
    await fs.start()
    with pytest.raises(ResourceError, match=r"hamgr can't tell whether it is free: .* does not answer within"):
        await fs.stop()
    assert await disk.resource().status() is FAILED, "after a restart of hamgrd, too"
    monkeypatch.setattr(exclusive, "ASK", answering)
    await disk.resource().stop()
    assert await disk.resource().status() is STOPPED


async def test_another_disk_that_got_the_number_of_ours(disk: Disk, link: Path, tmp_path: Path) -> None:
    """Ours was unmounted by hand, and taken away."""
    link.symlink_to(disk.device)
    await disk.resource(device=str(link)).start()
    run("umount", disk.directory)
    link.unlink()
    run("losetup", "--detach", disk.device)
    (tmp_path / "other").mkdir()
    shutil.copy(disk.image, tmp_path / "other image")
    run("losetup", disk.device, tmp_path / "other image")
    run("mount", disk.device, tmp_path / "other")
    fs = disk.resource(device=str(link))
    assert await fs.status() is STOPPED
    await fs.stop()
    assert is_mounted(tmp_path / "other")


async def test_an_export_that_others_have_mounted_as_well(disk: Disk, tmp_path: Path) -> None:
    """The kernel's list names tmpfs as it is told, so one stands for a server's export."""
    (tmp_path / "home").mkdir()
    run("mount", "-t", "tmpfs", "server:/export", tmp_path / "home")
    fs = disk.resource(device="server:/export", fstype="tmpfs")
    assert await fs.status() is STOPPED
    await fs.start()
    assert await disk.resource(device="server:/export", fstype="tmpfs").status() is RUNNING, "after a restart of hamgrd"
    await fs.stop()
    assert await fs.status() is STOPPED
    assert not is_mounted(disk.directory)
    assert is_mounted(tmp_path / "home")


async def test_who_only_looks_at_the_disk(disk: Disk) -> None:
    """As smartd and multipathd do."""
    disk.user(f"f = open({disk.device!r}, 'rb')")
    fs = disk.resource()
    await fs.start()
    await fs.stop()
    assert await fs.status() is STOPPED
    assert disk.told == []


# -- what has nothing to do with it ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name", ["form\ffeed", "ideographic\u3000space", "carriage\rreturn", "line\u2028end", "bad\udcff"]
)
async def test_a_strange_name_of_somebody_elses_mount(disk: Disk, tmp_path: Path, name: str) -> None:
    strange = tmp_path / name
    strange.mkdir()
    run("mount", "-t", "tmpfs", "none", strange)
    assert is_mounted(strange)
    fs = disk.resource()
    await fs.start()
    assert await fs.status() is RUNNING
    await fs.stop()


async def test_symbolic_links_in_the_path_of_the_directory(disk: Disk, tmp_path: Path) -> None:
    (tmp_path / "real").mkdir()
    (tmp_path / "middle").symlink_to("real/../real")
    (tmp_path / "link").symlink_to(tmp_path / "middle")
    fs = disk.resource(directory=f"{tmp_path}/link/data")
    await fs.start()
    assert is_mounted(tmp_path / "real/data")
    assert await disk.resource(directory=f"{tmp_path}/link/data").status() is RUNNING
    await fs.stop()
    assert disk.told == []
    assert not [one for one in mounted() if one.device == number_of(disk.device)]
