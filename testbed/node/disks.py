"""Create file systems on loop devices, and make them slow or stop them. This needs root."""

import contextlib
import os
import subprocess
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from testbed.node import machine
from testbed.node.cgroups import CGROUPS

SHORT_EXTENTS = ("-b", "1024", "-g", "1024", "-O", "^flex_bg,^resize_inode")
"""Options of a file system whose writes have at most 1 MB. `throttled` holds back a whole write, and newer kernels
submit 8 MB at once. The device would then store nothing for a long time, unlike a slow one."""


@contextlib.contextmanager
def file_system(
    folder: Path,
    image: Path,
    size: str,
    machines: Sequence[Callable[..., object]] = (machine.run,),
    *,
    options: Sequence[str] = (),
) -> Iterator[None]:
    """Mount a new file system during the block. Each of `machines` runs a command where the mount is needed."""
    machine.run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0", *options, image, size)
    device = machine.run("losetup", "--find", "--show", image).strip()
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(machine.run, "losetup", "--detach", device)  # The kernel waits for the last user.
        for execute in machines:
            execute("mount", "--no-mtab", device, folder)
            cleanup.callback(execute, "umount", "--no-mtab", "--lazy", folder)
        yield


@contextlib.contextmanager
def frozen(folder: Path) -> Iterator[None]:
    """Block all writes. No signal ends a blocked process, so the thaw does not depend on this process."""
    _device(folder)
    script = 'fsfreeze --freeze "$0" && echo frozen && { read -r _; fsfreeze --unfreeze "$0"; }'
    command = ["sh", "-c", script, str(folder)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as freezer:
        assert freezer.stdout is not None
        assert freezer.stdout.readline(), f"cannot freeze {folder}"
        yield


@contextlib.contextmanager
def throttled(folder: Path, pid: int, bytes_per_second: int) -> Iterator[None]:
    """Limit the reads and the writes of a process's cgroup on a file system, with cgroup v1 or v2."""
    device = _device(folder)
    entries = (line.split(":", 2) for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    paths = {names: path.lstrip("/") for _, names, path in entries}

    def limit(rate: int) -> None:
        if "blkio" not in paths:
            (CGROUPS / paths[""] / "io.max").write_text(f"{device} rbps={rate or 'max'} wbps={rate or 'max'}")
            return
        # With cgroup v1, the kernel's own writeback belongs to the root.
        for cgroup in {"", paths["blkio"]}:
            for kind in ("read", "write"):
                (CGROUPS / "blkio" / cgroup / f"blkio.throttle.{kind}_bps_device").write_text(f"{device} {rate}")

    try:
        limit(bytes_per_second)
        yield
    finally:
        limit(0)


def _device(folder: Path) -> str:
    """Return MAJOR:MINOR of a mount of `file_system`. Any other folder may be on the disk of this machine."""
    number = folder.stat().st_dev
    device = f"{os.major(number)}:{os.minor(number)}"
    assert folder.is_mount(), f"{folder} is not a mount point"
    assert Path("/sys/dev/block", device, "loop").exists(), f"{folder} is not on a loop device"
    return device
