"""Create and remove the cgroup below which a kubelet keeps its pods, and limit a container, with cgroup v1 or v2."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

from testbed.controlplane.client import wait_for

CGROUPS = Path("/sys/fs/cgroup")


def create(name: str) -> None:
    for hierarchy in _hierarchies():
        (hierarchy / name).mkdir(exist_ok=True)
    # With cgroup v2, a cgroup has only the controllers that its parent passes on, and the kubelet needs most of them.
    if (controllers := CGROUPS / "cgroup.controllers").exists():
        (CGROUPS / "cgroup.subtree_control").write_text(" ".join(f"+{c}" for c in controllers.read_text().split()))
    # A new cpuset of cgroup v1 is empty, and accepts no process.
    for setting in ("cpuset.cpus", "cpuset.mems"):
        if (inherited := CGROUPS / "cpuset" / setting).exists():
            (CGROUPS / "cpuset" / name / setting).write_text(inherited.read_text())


def remove(name: str) -> None:
    """Remove a cgroup and all cgroups below it. The kernel refuses that until it has released their last process."""

    def removed() -> bool:
        cgroups = [hierarchy / name for hierarchy in _hierarchies()]
        for cgroup in cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                with contextlib.suppress(OSError):
                    Path(folder).rmdir()
        return not any(cgroup.exists() for cgroup in cgroups)

    wait_for(f"the removal of the cgroup {name}", removed)


@contextlib.contextmanager
def cpu_limit(pid: int, millicores: int) -> Iterator[None]:
    """Limit the cgroup of a process during the block. The period is a second, so the limit can be one millicore."""
    entries = (line.split(":", 2) for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    paths = {controller: path.lstrip("/") for _, names, path in entries for controller in names.split(",")}
    quota, period = millicores * 1000, 1_000_000
    if "cpu" in paths:
        folder = CGROUPS / "cpu" / paths["cpu"]
        limits = {folder / "cpu.cfs_period_us": str(period), folder / "cpu.cfs_quota_us": str(quota)}
    else:
        limits = {CGROUPS / paths[""] / "cpu.max": f"{quota} {period}"}

    def restore(file: Path, value: str) -> None:
        with contextlib.suppress(FileNotFoundError):  # The container has ended.
            file.write_text(value)

    with contextlib.ExitStack() as cleanup:
        for file, value in limits.items():
            cleanup.callback(restore, file, file.read_text())
            file.write_text(value)
        yield


def _hierarchies() -> list[Path]:
    if (CGROUPS / "cgroup.controllers").exists():
        return [CGROUPS]
    return [folder for folder in CGROUPS.iterdir() if (folder / "cgroup.procs").exists() and not folder.is_symlink()]
