"""Read the CPU time and the memory of a process and all of its descendants. This works only on Linux."""

import time
from dataclasses import dataclass
from pathlib import Path

PROC = Path("/proc")


class ProcessGoneError(RuntimeError):
    """A process ended while it was being measured."""


@dataclass(frozen=True, slots=True)
class Memory:
    """MiB, summed over the processes of a tree.

    `resident` counts a page once for every process that maps it. `proportional` divides it among them (Pss in proc(5)),
    and is None if the kernel does not report it, as for the processes of other users.
    """

    resident: float
    proportional: float | None


def process_tree(pid: int) -> frozenset[int]:
    """Return the pids of a process and its descendants. Raises ProcessGoneError."""
    children: dict[int, list[int]] = {}
    for entry in PROC.iterdir():
        if entry.name.isdigit() and (parent := _parent(entry)) is not None:
            children.setdefault(parent, []).append(int(entry.name))
    if not (PROC / str(pid)).exists():
        raise ProcessGoneError(f"there is no process {pid}; has the server ended?")
    pids, pending = set[int](), [pid]
    while pending:
        pids.add(member := pending.pop())
        pending += children.get(member, [])
    return frozenset(pids)


def _parent(entry: Path) -> int | None:
    try:
        stat = (entry / "stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return None  # The process ended while /proc was being read.
    return int(stat.rpartition(")")[2].split()[1])


class CpuClock:
    """Measures the CPU time that a process tree uses from now on.

    It reads the kernel's clock of each process (clock_getcpuclockid(3)). That is the same sum of user and system time
    as in /proc/PID/stat, but in nanoseconds instead of hundredths of a second.
    """

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.processes = process_tree(pid)
        self.start_seconds = self._total_seconds()

    def seconds(self) -> float:
        """Return the CPU seconds since the clock was created. Raises ProcessGoneError if the tree has changed."""
        if (current := process_tree(self.pid)) != self.processes:
            raise ProcessGoneError(
                f"the processes of the server changed from {sorted(self.processes)} to {sorted(current)} "
                "while they were measured, so their CPU time is not known; see the server's log for why"
            )
        return self._total_seconds() - self.start_seconds

    def _total_seconds(self) -> float:
        # This is how glibc builds the clock id of a process: ~pid, followed by three bits that select scheduler time.
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.processes)


def memory(pid: int) -> Memory:
    """Return the memory of a process and its descendants. Raises ProcessGoneError."""
    processes = process_tree(pid)
    resident = sum(_kibibytes(PROC / str(member) / "status", "VmRSS:") for member in processes)
    try:
        proportional = sum(_kibibytes(PROC / str(member) / "smaps_rollup", "Pss:") for member in processes)
    except PermissionError:
        return Memory(resident / 1024, None)
    return Memory(resident / 1024, proportional / 1024)


def _kibibytes(file: Path, label: str) -> int:
    for line in file.read_text().splitlines():
        if line.startswith(label):
            return int(line.split()[1])
    raise ProcessGoneError(f"{file} has no {label} line; has the process ended?")


def peak_memory(pid: int) -> float:
    """Return the peak resident memory of one process in MiB. Raises ProcessGoneError."""
    return _kibibytes(PROC / str(pid) / "status", "VmHWM:") / 1024
