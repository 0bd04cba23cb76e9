"""Test how the records of leader groups get onto the ring's Service, and stay there."""

import pytest

from testbed.rings.model.client import GROUP, pod
from testbed.rings.model.pods import RING
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness
from tests.rings.leaders.groups import state
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.leaders.staleness import read_claim
from webhook.rings.core import service
from webhook.rings.leaders import record
from webhook.rings.leaders.state import Leadership, Notice


def decided(harness: Harness, **fields) -> list[str]:
    """Reconcile a ring after a round with this result, and return the writes to its Service."""
    harness.api.calls.clear()
    harness.watch(pod(1))
    harness.rings.leaders.records.observe(RING, {GROUP: Leadership(**fields)})
    harness.reconcile(pod(1))
    return [call for call in harness.api.calls if call.startswith("replace services")]


def test_record_is_written_only_when_it_has_changed_or_the_service_has_lost_it(harness: Harness) -> None:
    harness.api.add_service(RING)
    assert [len(decided(harness, record=r)) for r in (state().record, state().record, None, state(1).record)] == [
        1,
        0,
        0,
        1,
    ]
    harness.api.add_service(RING)
    assert decided(harness, record=state(1).record)
    assert record.from_text(harness.api.annotation(RING, service.LEADER_RECORDS)) == {GROUP: state(1).record}


def test_service_of_an_empty_ring_stays_while_claims_have_its_data(harness: Harness, clock: Clock) -> None:
    for claims in (True, False):
        named = Ring("shop", "named")
        harness.api.add_service(named, {service.LEADER_RECORDS: record.to_text({GROUP: state(claims=claims).record})})
        for _ in range(2):
            harness.reconcile(ring=named)
            clock.now += 86400
        assert bool(harness.api.objects["services"]) is claims


def test_notice_is_a_warning_on_the_service_and_the_workload(harness: Harness) -> None:
    harness.api.add_service(RING)
    decided(harness, notices=[Notice(RingCode.DATA_LOST, "It starts empty.")])
    assert [event[:3] for event in harness.events] == [
        (kind, "Warning", "DataLost") for kind in ("Service", "ReplicaSet")
    ]


def test_claim_counts_as_deleted_only_if_the_api_server_says_so(harness: Harness) -> None:
    api, client = harness.api, harness.client
    api.objects["persistentvolumeclaims"]["shop/data-0"] = {"metadata": {"creationTimestamp": "1970-01-01T00:01:00Z"}}
    api.refusals["data-2"] = ApiError(403, "Forbidden", "no")
    times = dict.fromkeys(("creationTimestamp", "deletionTimestamp"), "1970-01-01T00:01:00Z")
    api.objects["persistentvolumeclaims"]["shop/data-3"] = {"metadata": times}
    assert [read_claim(client, harness.log, "shop", f"data-{n}").created for n in range(4)] == [60, None, 0, None]


def test_record_of_an_appointment_is_stored_at_once(harness: Harness) -> None:
    store = harness.rings.leaders.records.store
    assert store(RING, GROUP, state(1).record), "a ring without a Service still fails over"
    harness.api.add_service(RING)
    harness.watch(pod(1))
    assert store(RING, GROUP, state(2).record)
    assert record.from_text(harness.api.annotation(RING, service.LEADER_RECORDS)) == {GROUP: state(2).record}


@pytest.mark.parametrize(("status", "may_appoint"), [(503, False), (403, True)])
def test_appointment_waits_for_the_api_server_but_not_for_a_permission(harness: Harness, status, may_appoint) -> None:
    harness.api.add_service(RING)
    harness.watch(pod(1))
    harness.api.refusals[RING.service] = ApiError(status, "", "no")
    assert harness.rings.leaders.records.store(RING, GROUP, state().record) is may_appoint
