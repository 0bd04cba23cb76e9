"""Schedule tests that share an expensive fixture on the same pytest-xdist worker.

The mark xdist_group does not work for this. `--dist loadgroup` writes it into the test IDs, which pytest 9.2 no longer
allows, and then silently spreads the tests (pytest-xdist issue 1386, open at version 3.8.0).
"""

import os
from typing import TYPE_CHECKING

from xdist.scheduler import LoadScopeScheduling

if TYPE_CHECKING:
    from xdist.workermanage import WorkerController

REAL_TIME = ("tests/controller/rings/simulated/", "tests/demo/", "tests/controller/rings/live/")
"""Simulated Supervisors and Leases have real timeouts, so these tests need an API server that answers promptly."""

CLUSTERS = (
    *REAL_TIME,
    "tests/deploy/",
    "tests/image/",
    "tests/controller/certificates/live/",
    "tests/controller/follow/",
    "tests/docs/",
    "tests/admission/server/",
)
"""Folders whose files share a cluster of their own, an installation or an image. The slowest are first."""

INDEPENDENT = ("tests/packages/hooks/postgresql/", "tests/stored/test_postgresql.py")
"""These long tests share nothing. As units of their own, they keep all workers busy until the end."""

SERVERS = (
    "tests/golden/",
    "tests/diagnosis/web/playground/",
    "tests/diagnosis/web/dashboard/",
    "tests/demo/test_page.py",
    "tests/admission/server/test_http_protocol.py",
    "tests/admission/server/test_observability.py",
    "tests/admission/server/test_slow_clients.py",
)
"""Tests of `make test` that share a server or a browser."""

LONG_TESTS = (
    "tests/compatibility/",
    "tests/controller/rings/",
    "tests/diagnosis/web/playground/",
    "tests/diagnosis/web/dashboard/",
    "tests/demo/test_page.py",
)
"""The folders and files with the longest other units. xdist would leave a test with one case for the end."""


_LOWER_PRIORITY = os.nice(0) + 5


def yield_to_real_time_tests(nodeid: str) -> None:
    """Lower the priority of a worker, and of what it starts, at its first other test. It cannot be raised again."""
    if not nodeid.startswith(REAL_TIME):
        os.setpriority(os.PRIO_PROCESS, 0, _LOWER_PRIORITY)
        if hasattr(os, "SCHED_BATCH"):  # Its wakeups then preempt nothing (sched(7)).
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


class SharedFixtureScheduling(LoadScopeScheduling):
    """In `make test`, the cases of one test form a unit. With a cluster, the tests of one file do."""

    def _split_scope(self, nodeid: str) -> str:
        if nodeid.startswith(INDEPENDENT):
            return nodeid
        without_cluster = self.config.option.markexpr.startswith("not cluster")
        shared = next((path for path in (SERVERS if without_cluster else CLUSTERS) if nodeid.startswith(path)), None)
        return shared or nodeid.partition("[" if without_cluster else "::")[0]

    def _assign_work_unit(self, node: WorkerController) -> None:
        """Start with the folders that take longest, so that no worker is busy with one at the end."""
        long_units = (scope for scope in self.workqueue if scope.startswith(LONG_TESTS))
        if slowest := next((path for path in CLUSTERS if path in self.workqueue), None) or next(long_units, None):
            self.workqueue.move_to_end(slowest, last=False)
        super()._assign_work_unit(node)

    def mark_test_complete(self, node: WorkerController, item_index: int, duration: float = 0) -> None:
        """Forget units that are done. Otherwise, each test would take longer to schedule than the one before."""
        super().mark_test_complete(node, item_index, duration)
        units = self.assigned_work[node]
        for scope in [scope for scope, tests in units.items() if all(tests.values())]:
            del units[scope]
