"""Keep the state of each cluster in a folder of its own, and remove everything that a cluster leaves behind."""

import re
import shutil
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.cache import cache_root
from testbed.controlplane.locks import FileLock
from testbed.node import cgroups
from testbed.node.machine import Machine, NodeError


@dataclass(frozen=True, slots=True)
class State:
    """The folder of a cluster. It has a folder for each node, with its configuration, its logs, and its disk."""

    folder: Path

    @classmethod
    def named(cls, name: str) -> State:
        if not re.fullmatch(r"[a-z0-9][a-z0-9-]{0,39}", name):
            raise NodeError(
                f"{name!r} is not a valid cluster name; use up to 40 lowercase letters, digits, and hyphens"
            )
        return cls(_clusters_folder() / name)

    @property
    def kept(self) -> bool:
        """Return whether the cluster outlives the process that has started it."""
        return (self.folder / "kept").exists()

    @property
    def workers(self) -> int:
        return len(list(self.folder.glob("worker-*")))

    @property
    def access(self) -> Path:
        """Return the file that describes how to connect. It is written last, when the cluster is ready."""
        return self.folder / "access.json"

    @property
    def sandbox_image(self) -> Path:
        return self.folder / "pause.tar"

    def machine(self, number: int) -> Machine:
        return Machine(self.folder / (f"worker-{number}" if number else "control-plane"))

    def cgroup(self, machine: Machine) -> str:
        return f"habitat-webhook.{self.folder.name}.{machine.folder.name}"

    def program(self, name: str) -> Path:
        return self.folder / "bin" / name

    def lock(self) -> FileLock:
        """Return the lock that a process holds while it starts, owns, or removes the cluster."""
        return FileLock(self.folder.with_suffix(".lock"))

    def is_left_running(self) -> bool:
        return self.kept and self.access.exists() and self.machine(0).running

    def create(self, workers: int, programs: dict[str, Path], *, keep: bool) -> None:
        self.folder.mkdir(mode=0o700)
        for folder in ("bin", "pki", *(self.machine(number).folder for number in range(workers + 1))):
            (self.folder / folder).mkdir()
        for name, path in programs.items():
            self.program(name).symlink_to(path)
        if keep:
            (self.folder / "kept").touch()

    def power_off(self, machine: Machine) -> None:
        machine.power_off()
        cgroups.remove(self.cgroup(machine))

    def remove(self) -> None:
        """Power off all nodes, and delete their cgroups and the folder. This is idempotent."""
        if self.folder.exists():
            for folder in [*self.folder.glob("worker-*"), self.machine(0).folder]:
                self.power_off(Machine(folder))
            shutil.rmtree(self.folder)


def remove_abandoned() -> None:
    """Remove the clusters whose owner was killed before it could do that."""
    for state in map(State, filter(Path.is_dir, _clusters_folder().iterdir())):
        lock = state.lock()
        if lock.try_acquire():
            try:
                if not state.is_left_running():
                    state.remove()
            finally:
                lock.release()


def _clusters_folder() -> Path:
    folder = cache_root().with_name("clusters")
    folder.mkdir(exist_ok=True)
    return folder
