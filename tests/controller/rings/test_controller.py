"""Test the controller as a whole: its queue, and how it writes Services and peers."""

import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from unittest.mock import Mock

import pytest

from testbed.rings.model.pods import RING, SHARED, keyed_pod, numbered_pod
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import FOREIGN_RETRY_SECONDS
from webhook.controller.core.writes import AnnotationChange
from webhook.rings.core.pods import UNKNOWN
from webhook.rings.core.service import KEY_REVISION

POD = numbered_pod(1)
QUOTA = ApiError(403, "Forbidden", "exceeded quota")


@pytest.mark.parametrize(("has_key", "attempts"), [(True, range(10, 21)), (False, range(40, 56))])
def test_controller_backs_off_from_a_refused_secret_although_the_ring_changes(
    harness: Harness, clock: Clock, has_key: bool, attempts: range
) -> None:
    if has_key:
        harness.api.add_service(SHARED, {KEY_REVISION: "shared.infra-20250101000000"})
    harness.api.refusals["probe secrets"] = QUOTA
    harness.watch(keyed_pod(), ring=SHARED)
    for step in range(2400):  # ten minutes
        clock.now += 0.25
        if step % 40 == 0:
            harness.queue.add(SHARED)
        if ring := harness.queue.get(0):
            harness.controller._reconcile(ring)
            harness.queue.done(ring)
    assert sum("probe secrets" in call for call in harness.api.calls) in attempts


def test_controller_retries_a_ring_after_a_late_renewal_of_the_lease(harness: Harness, clock: Clock) -> None:
    """Leadership has not ended, so `on_started_leading` does not queue all rings again."""
    harness.controller._index.put(POD)
    harness.leading = False
    harness.controller._reconcile(RING)
    clock.now += 0.5
    assert (harness.queue.get(0), harness.api.calls) == (RING, [])


def test_new_leader_reconciles_all_rings_also_those_with_only_a_service(harness: Harness) -> None:
    harness.api.add_service(SHARED)
    harness.watch()
    harness.controller._index.put(POD)
    harness.controller.on_started_leading()
    assert {harness.queue.get(0), harness.queue.get(0)} == {RING, SHARED}


def test_service_name_that_is_taken_is_checked_once_a_minute(harness: Harness, clock: Clock) -> None:
    harness.api.add_service(RING)["metadata"]["labels"] = {}
    for _ in range(50):
        assert 0 < harness.reconcile(POD).requeue_after <= FOREIGN_RETRY_SECONDS
        clock.now += 0.5
    assert len(harness.api.calls) == 2  # create and list
    clock.now += FOREIGN_RETRY_SECONDS
    harness.reconcile(POD)
    assert (len(harness.api.calls), harness.metric("foreign_services")) == (4, 1)
    harness.controller.on_stopped_leading()
    assert harness.metric("foreign_services") == 0


def test_service_error_about_a_missing_namespace_is_raised(harness: Harness) -> None:
    harness.api.refusals["create"] = ApiError(404, "NotFound", 'namespaces "shop" not found', details_kind="namespaces")
    with pytest.raises(ApiError, match="namespaces"):
        harness.reconciler.services.ensure(RING, [], None)


def test_ring_that_is_not_shared_gets_an_event_and_no_peers(harness: Harness) -> None:
    harness.reconcile(*(numbered_pod(n, ring=Ring("infra", "hidden"), ring_label="hidden.infra") for n in (2, 3)))
    assert (harness.api.calls, [event[1:3] for event in harness.events]) == ([], [("Warning", "RingNotShared")])


PODS = [
    *(numbered_pod(n, peers=tuple(f"10.0.0.{seed}" for seed in (1, 2, 3) if seed != n)) for n in range(2, 22)),
    numbered_pod(22),
]
"""Twenty pods whose lists name a dead pod, and a young one without a list."""
CHANGES = [AnnotationChange(pod, peers=("10.0.0.99",)) for pod in PODS]


def test_peers_are_written_first_to_a_pod_without_any_unless_its_last_write_has_failed(clock: Clock) -> None:
    harness = Harness(workers=1)
    harness.api.refusals["web-22"] = QUOTA
    for position, succeeded in ((0, False), (-1, True), (0, True)):
        harness.reconciler.peers.reconcile(run := Reconciliation(RING, PODS))
        assert harness.api.calls[position] == "patch pods shop/web-22"
        assert (run.pods_written, run.requeue_after, len(harness.api.calls)) == (succeeded, None, 21)
        harness.api.calls, harness.api.refusals = [], {}


def test_peers_seconds_counts_only_first_lists(harness: Harness) -> None:
    """A former standby has seen the addresses of pods whose first peers another controller has written."""
    harness.watch(*(replace(pod, peers=None) for pod in PODS))
    harness.reconcile(*PODS)
    assert harness.metric("peers_written_seconds_count") == 1


@pytest.mark.parametrize("refusals", [{}, {"web-2": QUOTA}])
def test_writer_stops_when_time_is_up_and_continues_only_after_a_success(refusals: dict[str, ApiError]) -> None:
    harness = Harness(workers=1)
    harness.api.refusals = refusals
    batch = harness.reconciler.writer.write(CHANGES, seconds=0)
    assert (len(batch.results), batch.remaining, batch.succeeded, batch.should_continue) == (
        1,
        20,
        not refusals,
        not refusals,
    )


def test_writer_keeps_no_ring_waiting_for_the_slow_writes_of_another() -> None:
    """No write ends before two of each ring are in progress."""
    started = threading.Barrier(4, timeout=60)
    writer = Harness(Mock(patch=lambda *_, **__: {"number": started.wait()}), workers=2).reconciler.writer
    with ThreadPoolExecutor(2) as rings:
        assert all(batch.succeeded for batch in rings.map(writer.write, (CHANGES[:2], CHANGES[2:4])))
    writer.stop()


def test_change_replaces_an_oversized_list_without_testing_its_value() -> None:
    operations = AnnotationChange(numbered_pod(1, peers=(UNKNOWN,)), peers=()).operations()
    assert [o["path"] for o in operations if o["op"] == "test"] == ["/metadata/uid"]
