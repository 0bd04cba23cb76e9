"""Test the loop that heals many rings concurrently."""

import contextlib
import queue
import threading
import time
from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.rings.model.client import ScriptedClient, pod, reported
from testbed.rings.model.pods import RING, numbered_pod
from webhook.common.names.rings import Ring
from webhook.common.runtime.log import Log
from webhook.controller.rounds import loop, workers
from webhook.controller.rounds.limiter import NamespaceLimiter
from webhook.controller.rounds.loop import RoundLoop
from webhook.controller.rounds.workers import WORKERS
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.observation.client import ProbeError

TIMEOUT_SECONDS = 30.0


@contextlib.contextmanager
def running(
    identify: Any, *, pods: int = 1, allowed: Any = lambda: True, **fields: Any
) -> Iterator[tuple[RoundLoop, threading.Event]]:
    """Run a loop whose rings have `pods` pods each. The event is set when RING has been healed."""
    healed = threading.Event()
    healing = RoundLoop(
        Mock(identify=identify),
        lambda ring: [numbered_pod(n, namespace=ring.namespace, ring=ring, **fields) for n in range(pods)],
        allowed=allowed,
        on_round=lambda ring, _: healed.set() if ring == RING else None,
        log=Log("error"),
    )
    healing.workers.start()
    try:
        yield healing, healed
    finally:
        healing.workers.stop()


@pytest.mark.parametrize(
    ("namespaces", "rings", "pods", "waiting"), [(60, 1, 4, 240), (1, 2 * WORKERS, 1, 16), (1, 1, 300, 64)]
)
def test_ring_is_healed_while_the_probes_of_other_namespaces_hang(
    namespaces: int, rings: int, pods: int, waiting: int
) -> None:
    probes, finished = threading.Semaphore(0), threading.Event()

    def identify(pod: RingPod) -> ProbeError:
        if pod.namespace != RING.namespace:
            probes.release()
            finished.wait()
        return ProbeError.UNREACHABLE

    with running(identify, pods=pods) as (healing, healed), contextlib.ExitStack() as stack:
        stack.callback(finished.set)
        for namespace, ring in product(range(namespaces), range(rings)):
            healing.enqueue(Ring(f"slow-{namespace}", f"ring-{ring}"))
        assert all(probes.acquire(timeout=TIMEOUT_SECONDS) for _ in range(waiting))
        healing.enqueue(RING)
        assert healed.wait(TIMEOUT_SECONDS)
        assert not probes.acquire(blocking=False), "a namespace has more than its share"


def test_rings_of_a_busy_namespace_take_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each ring wants its next round at once, as after the failure of a node with many groups."""
    monkeypatch.setattr(workers, "_MAX_WORKERS_PER_NAMESPACE", 1)
    rings = [Ring(RING.namespace, f"ring-{n}") for n in range(10)]
    rounds, all_queued = queue.Queue[Ring](), threading.Event()

    def run_round(_: RoundLoop, ring: Ring, *__: object, **___: object) -> float:
        all_queued.wait()
        rounds.put(ring)
        time.sleep(0.01)
        return 0.0

    monkeypatch.setattr(RoundLoop, "_run_round", run_round)
    with running(None) as (healing, _):
        for ring in rings:
            healing.enqueue(ring)
        all_queued.set()
        assert {rounds.get(timeout=TIMEOUT_SECONDS) for _ in range(4 * len(rings))} == set(rings)


def test_ring_is_healed_after_a_late_renewal_of_the_lease(monkeypatch: pytest.MonkeyPatch) -> None:
    """The controller has remained the leader, so nothing else queues the ring again."""
    monkeypatch.setattr(loop, "_SWEEP_SECONDS", 0.01)
    with running(lambda _: ProbeError.CLOSED, allowed=partial(next, iter([False]), True)) as (healing, healed):
        healing.enqueue(RING)
        assert healed.wait(TIMEOUT_SECONDS)


def test_standby_probes_a_quiet_group_only_after_a_change_or_while_the_lease_is_vacant() -> None:
    client, vacant = Mock(wraps=ScriptedClient(reported(1, 2, 3, leader=1))), []
    client.identify.side_effect = lambda target: SupervisorIdentity(f"id{int(target.uid[1:])}", hooks=frozenset())
    pods = [pod(1, leader_label="true"), pod(2), pod(3)]
    healing = RoundLoop(
        client, lambda _: pods, lambda: False, Mock(), Log("error"), lease_is_vacant=lambda: bool(vacant)
    )
    healing._connections = Mock(pop_closed=lambda _: {})

    def probes() -> bool:
        client.reset_mock()
        healing._run_if_needed(RING)
        return client.fetch_state.called

    assert any(not probes() for _ in range(5))
    healing.enqueue(RING)
    assert [probes(), probes()] == [True, False]
    vacant.append(True)
    assert probes()
    assert not healing.on_round.called


@pytest.mark.parametrize("has_bind", [False, True])
@pytest.mark.parametrize("is_vacant", [False, True])
def test_standby_probes_consumers_only_while_the_lease_is_vacant(has_bind: bool, is_vacant: bool) -> None:
    client = Mock(wraps=ScriptedClient(reported(1)))
    pods = [numbered_pod(1, service_binds=(ServiceBind("backend", "web", "shop"),) * has_bind)]
    healing = RoundLoop(client, lambda _: pods, lambda: False, Mock(), Log("error"), lease_is_vacant=lambda: is_vacant)
    healing._run_if_needed(RING)
    assert client.identify.called is (has_bind and is_vacant)


def test_supervisor_that_starts_is_probed_again_though_the_clock_was_set_back(monkeypatch: pytest.MonkeyPatch) -> None:
    probes = threading.Semaphore(0)
    monkeypatch.setattr(loop, "time", Mock(time=partial(next, iter([numbered_pod(0).running_since]), 0.0)))
    with running(lambda _: probes.release() or ProbeError.CLOSED) as (healing, _):
        healing.enqueue(RING)
        assert all(probes.acquire(timeout=TIMEOUT_SECONDS) for _ in range(2))


def test_idle_namespaces_are_forgotten() -> None:
    """A controller runs for months, while namespaces are created and deleted."""
    limiter = NamespaceLimiter(1)
    for number in range(100):
        with limiter.semaphore(f"review-{number}"):
            pass
    assert len(limiter._semaphores) == 0
