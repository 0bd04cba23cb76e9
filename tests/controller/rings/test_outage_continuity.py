"""Test that `status` reports an outage without a gap, until a client can write again."""

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from itertools import cycle, product

import pytest

from testbed.rings.faults.clients import WRITE_SECONDS, Clients
from testbed.rings.faults.facts import Facts
from testbed.rings.model.cluster import PROXY_SECONDS
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from testbed.supervisor.running.service import HEALTHY
from tests.controller.rings.test_status_in_failures import STATEFUL, Watched
from tests.support.nightly import nightly

FAULT_SECONDS = 100

PACKAGES = {
    "asynchronous": HEALTHY,
    "needs a follower": replace(HEALTHY, fenced_after=12),
    "synchronous": replace(FENCED_BY_FOLLOWERS, fenced_by_followers=False),
    "fencing": FENCED_BY_FOLLOWERS,
}
RECOVERIES: dict[str, Callable[[list], list]] = {
    "no pod is replaced": lambda _: [],
    "one pod is replaced": lambda pods: pods[:1],
    "all pods are replaced": lambda pods: pods,
}
SAMPLE = set(zip(PACKAGES, cycle(RECOVERIES)))
"""The cases that run for each commit have each package and each recovery."""


@pytest.mark.parametrize(
    ("package", "recovery"), [case if case in SAMPLE else nightly(*case) for case in product(PACKAGES, RECOVERIES)]
)
def test_outage_is_reported_until_a_write_succeeds(package: str, recovery: str) -> None:
    watched = Watched(replace(STATEFUL, package=replace(PACKAGES[package], copy_seconds=13)))
    with closing(watched.cluster) as cluster:
        clients = Clients(cluster, Facts(cluster.setup.package, cluster.setup.controllers, []))
        assert cluster.wait(lambda: cluster.workload.is_available)
        cluster.run(20)
        for pod in cluster.workload.pods:
            watched.actions.crash_loop(pod, FAULT_SECONDS)
        cluster.run(FAULT_SECONDS - 1)
        assert "NotServing" in watched.codes()
        for pod in RECOVERIES[recovery](list(cluster.workload.pods)):
            cluster.workload.delete(pod)

        silent_seconds, deadline = 0.0, cluster.clock.now + 300
        while not clients.is_served:
            assert cluster.clock.now < deadline, "the group does not recover"
            if cluster.workload.pods and "NotServing" not in watched.codes():
                silent_seconds += WRITE_SECONDS
            cluster.run(WRITE_SECONDS)
            clients.act()
        assert silent_seconds <= PROXY_SECONDS + WRITE_SECONDS

        assert cluster.wait(lambda: cluster.workload.is_available)
        assert "NotServing" not in watched.run(5)
