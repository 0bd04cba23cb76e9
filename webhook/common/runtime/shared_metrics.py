"""Let several worker processes add to the same metrics.

Each process writes to its own row in shared memory, so no lock between processes is needed, and a scrape returns the
sum of each column. A replacement worker takes over the row of its predecessor, so counters never decrease.
"""

import contextlib
import itertools
import threading
import time
from collections.abc import Iterator
from mmap import PAGESIZE, mmap
from pathlib import Path
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Gauge, values

_MAX_VALUES = 1024
"""The number of columns. `serve` uses about 130."""


class SharedMetricStorage:
    """A row of values for each worker. Create it before the workers are forked."""

    def __init__(self, workers: int) -> None:
        self.rows = [memoryview(mmap(-1, 8 * _MAX_VALUES)).cast("d") for _ in range(workers)]
        self.own_row = self.rows[0]
        self._columns = itertools.count()

    def select_row(self, row: int) -> None:
        """Write to the given row from now on. Each worker must select a different one."""
        self.own_row = self.rows[row]

    @contextlib.contextmanager
    def sharing(self) -> Iterator[None]:
        """Keep the values of all metrics that are created within this block in shared memory."""
        # prometheus_client's own multiprocess mode replaces its storage through the same variable. It is not
        # documented, so pyproject.toml has an upper bound. tests/admission/server/test_multiple_workers.py checks it.
        original = values.ValueClass
        values.ValueClass = lambda *_args, **_options: SharedValue(self, next(self._columns))
        try:
            yield
        finally:
            values.ValueClass = original


class SharedUsage:
    """The memory and the CPU time of all workers, under the names that the metrics of a single process have."""

    def __init__(self, storage: SharedMetricStorage, registry: CollectorRegistry) -> None:
        with storage.sharing():
            self._cpu = Counter("process_cpu_seconds", "CPU time of all workers in seconds.", registry=registry)
            self._memory = Gauge("process_resident_memory_bytes", "Resident memory of all workers.", registry=registry)
        self._counted_seconds = 0.0

    def refresh(self) -> None:
        """Publish the share of this process. Call this only in workers, whose CPU time starts at 0."""
        seconds = time.process_time()
        self._cpu.inc(max(0.0, seconds - self._counted_seconds))
        self._counted_seconds = seconds
        with contextlib.suppress(FileNotFoundError):  # Only Linux has it.
            self._memory.set(int(Path("/proc/self/statm").read_bytes().split()[1]) * PAGESIZE)


class SharedValue:
    """The value of a counter, a gauge or a bucket. The methods are those of `prometheus_client.values.MutexValue`."""

    def __init__(self, storage: SharedMetricStorage, column: int) -> None:
        self._storage = storage
        self._column = column
        self._lock = threading.Lock()  # Only the threads of this process write to its row.

    def inc(self, amount: float) -> None:
        with self._lock:
            self._storage.own_row[self._column] += amount

    def set(self, value: float, timestamp: float | None = None) -> None:  # noqa: ARG002 - prometheus_client's signature
        self._storage.own_row[self._column] = value

    def get(self) -> float:
        return sum(row[self._column] for row in self._storage.rows)

    def set_exemplar(self, exemplar: Any) -> None:
        """Do nothing, because the text format has no exemplars."""

    def get_exemplar(self) -> None:
        return None
