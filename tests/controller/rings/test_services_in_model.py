"""Test that requests succeed and writes survive, in the model with a service in each Supervisor and a client.

The probes and the preStop hook are those that the real webhook injects. `make test-services` does the same with real
Supervisors and real services. Set MODEL_SEEDS=2000 for a long run.
"""

import os
from collections.abc import Callable
from itertools import count
from typing import Any

import pytest

from testbed.rings.model.cluster import PROXY_SECONDS, WORKERS, Cluster, Setup
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.lab import whole
from testbed.supervisor.running.service import HEALTHY, Package
from testbed.supervisor.running.supervisor import Supervisor
from tests.support.searches import tries
from webhook.common.names.keys import SWITCHOVER

REQUEST_SECONDS = 0.05

SEEDS = range(int(os.environ.get("MODEL_SEEDS") or tries(quick=1, ci=1, thorough=15)))

REDIS = Package(listens_after=1, copy_seconds=8, hooks=frozenset())
"""It restarts for each new leader, and a new follower is healthy long before it has the data."""


class Group(Cluster):
    """A Deployment of three pods, and a client that reaches it through a Service as kube-proxy routes it.

    `served` has the numbers of the successful requests, and `failed` counts the others. `longest_gap` is the longest
    time in seconds between two successful requests.
    """

    def __init__(self, seed: int, package: Package = HEALTHY, **setup: Any) -> None:
        super().__init__(
            Setup(package=package, **({"probes_replication": False, "min_ready_seconds": 0} | setup)), seed
        )
        assert self.wait(self.is_available)
        self.run(20)
        self.served: list[int] = []
        self.failed, self.longest_gap = 0, 0.0
        self._served_at, self._requests = self.clock.now, count()
        self._endpoints, self._synced_at = self._ready_endpoints(), 0.0
        self._connected_to: Supervisor | None = None

    def is_available(self) -> bool:
        return self.workload.is_available and bool(self.labeled or not self.setup.elects_leader)

    def _ready_endpoints(self) -> list[Pod]:
        ready = [pod for pod in self.workload.pods if pod.stored.ready]
        return [pod for pod in ready if pod.stored.is_labeled or not self.setup.elects_leader]

    def send_requests(self) -> None:
        """Send a request every 50 ms from now on: a write to the leader, or a read if the group elects none."""
        now, number = self.clock.now, next(self._requests)
        if self._ready_endpoints() != self._endpoints and now - self._synced_at >= PROXY_SECONDS:
            self._endpoints, self._synced_at = self._ready_endpoints(), now
        process = self._endpoints[number % len(self._endpoints)].running if self._endpoints else None
        process, self._connected_to = self._connected_to or process, None
        if process and (process.service.write(number) if self.setup.elects_leader else process.service.listens):
            self._connected_to = process if self.setup.keeps_connection else None
            self.served.append(number)
            self.longest_gap, self._served_at = max(self.longest_gap, now - self._served_at), now
        else:
            self.failed += 1
        self.clock.after(REQUEST_SECONDS, self.send_requests)

    def lost_writes(self) -> list[int]:
        """Return the acknowledged writes that the leader does not have, once the group has settled."""
        assert self.wait(self.is_available)
        self.run(10)
        return [number for number in self.served if number not in self.labeled.running.service.entries]

    def roll_out(self, package: Package | None = None) -> bool:
        """Start a rollout, and return whether it gets as far as to delete the last old pod."""
        old = set(self.workload.pods)
        self.workload.edit(package=package or self.setup.package)
        return self.wait(lambda: old.isdisjoint(self.workload.pods), step=0.1)

    def drain(self) -> None:
        for node in self.nodes.random.sample(WORKERS, len(WORKERS)):
            self.nodes.draining.add(node)
            assert self.wait(lambda: not self.nodes.draining)

    def delete_leader(self) -> None:
        self.workload.delete(self.labeled)

    def switch_over(self) -> None:
        self.server.update(self.labeled.stored, annotations=self.labeled.stored.annotations | {SWITCHOVER: "any"})
        self.run(8)

    def all_agree(self) -> bool:
        """Return whether every member reports all others as alive, and the same leader."""
        return whole(*(pod.running for pod in self.workload.pods))


def with_client(seed: int, package: Package, **options: Any) -> Group:
    group = Group(seed, package, **options)
    group.send_requests()
    group.run(3)
    return group


@pytest.mark.parametrize("release", [Package(), Package(listens_after=8)], ids=["restart", "slow start"])
def test_rollout_fails_no_request(release: Package) -> None:
    for seed in SEEDS:
        group = with_client(seed, Package(), elects_leader=False)
        assert group.roll_out(release)
        group.run(10)
        assert group.failed == 0, seed


@pytest.mark.parametrize("release", [Package(exits_after=0), Package(listens_after=None, exits_after=4)], ids=repr)
def test_broken_release_stops_the_rollout_and_fails_no_request(release: Package) -> None:
    for seed in SEEDS:
        group = with_client(seed, Package(), elects_leader=False)
        assert (group.roll_out(release), group.failed) == (False, 0), seed


def test_release_that_crashes_after_it_listens_stops_a_rollout_with_min_ready_seconds() -> None:
    for seed in SEEDS:
        assert not Group(seed, elects_leader=False, min_ready_seconds=10).roll_out(Package(exits_after=4)), seed


def test_release_that_never_listens_stops_a_rollout() -> None:
    group = Group(0, elects_leader=False)
    assert (group.roll_out(Package(listens_after=None)), group.failed) == (False, 0)


PLANNED = [Group.roll_out, Group.drain, Group.delete_leader, Group.switch_over]


@pytest.mark.parametrize("operation", PLANNED, ids=lambda operation: operation.__name__)
def test_planned_operation_loses_no_write(operation: Callable[[Group], object]) -> None:
    for seed in SEEDS:
        group = with_client(seed, REDIS, probes_replication=True, min_ready_seconds=10)
        leader = group.labeled
        operation(group)
        assert group.lost_writes() == [], seed
        assert group.labeled is not leader


@pytest.mark.parametrize("operation", PLANNED, ids=lambda operation: operation.__name__)
def test_handover_to_a_service_that_needs_no_restart_has_a_short_gap(operation: Callable[[Group], object]) -> None:
    """The times are virtual. A handover may take 3 s, and each of its steps waits for a watch that lags."""
    for seed in SEEDS:
        group = with_client(seed, Package(lag_seconds=0.3), min_ready_seconds=10)
        operation(group)
        assert (group.lost_writes(), group.longest_gap < 5.5) == ([], True), seed


@pytest.mark.parametrize("operation", PLANNED, ids=lambda operation: operation.__name__)
def test_handover_loses_no_write_on_a_connection_that_stays_open(operation: Callable[[Group], object]) -> None:
    for seed in SEEDS:
        group = with_client(seed, Package(lag_seconds=0), min_ready_seconds=10, keeps_connection=True)
        operation(group)
        assert group.lost_writes() == [], seed


def test_rollout_moves_the_leader_once_and_last() -> None:
    for seed in SEEDS:
        group = Group(seed, REDIS, probes_replication=True)
        history = group.server.leader_history
        before = len(history)
        assert group.roll_out()
        assert len(history) == before
        assert group.wait(group.is_available)
        assert history[before:] == [group.workload.pods[0].stored.uid], seed


def test_killed_leader_loses_only_its_last_writes() -> None:
    for seed in SEEDS:
        group = with_client(seed, REDIS, probes_replication=True)
        replicated = group.served[-3]
        group.nodes.restart(group.labeled, clean=False, downtime=1)
        group.run(5)
        assert all(number > replicated for number in group.lost_writes()), seed


def test_leader_that_is_cut_off_twice_stays_replaced_and_all_members_agree_again() -> None:
    """Rollouts come first, because they leave dead members and reused addresses behind."""
    # The failure that this guards against occurs in one of fifteen partitions.
    for seed in range(max(tries(quick=2, ci=3, thorough=30), len(SEEDS))):
        group = Group(seed)
        group.workload.node_names = nodes = (*WORKERS, "spare")  # Each pod has a node of its own.
        for _ in range(2):
            assert group.roll_out()
            group.run(15)
        for _ in range(2):
            former = group.labeled
            restore = group.nodes.cut([former.stored.node], set(nodes) - {former.stored.node})
            group.run(group.nodes.random.uniform(30, 35))
            restore()
            successor = group.labeled
            assert group.wait(group.all_agree, seconds=15), seed
            group.run(15)
            assert group.all_agree(), seed
            assert group.labeled is successor is not former, seed
