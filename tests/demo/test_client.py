"""The simulated client routes as kube-proxy does, and counts what really happens."""

import pytest

from testbed.demo.client import PROXY_SYNC_SECONDS, Counts, Route, Stream, WriteLedger
from testbed.samples.clusters import sample_ring
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.service import HEALTHY, Service


def service_with(*entries: int) -> Service:
    service = Service(Clock(), HEALTHY, "member", "redis.default", lambda _: None, lambda *_: None)
    service.entries = set(entries)
    return service


def test_ledger_counts_each_write_that_the_next_leader_lacks_once() -> None:
    ledger, first = WriteLedger(), service_with(1, 2, 3)
    assert [ledger.add(entry, first) for entry in (1, 2, 3)] == [0, 0, 0]
    assert ledger.add(4, service_with(1, 4)) == 2
    assert ledger.add(5, service_with(1, 4, 5)) == 0


def test_route_applies_a_second_change_of_endpoints_only_after_a_delay() -> None:
    first, second = sample_ring(redis=2)
    route = Route()
    assert route.next_endpoint([first], 0) is first
    assert route.next_endpoint([], 5) is None
    assert route.next_endpoint([second], 5.1) is None
    assert route.next_endpoint([second], 5 + PROXY_SYNC_SECONDS) is second


def test_stream_measures_an_outage_from_its_failures() -> None:
    [pod] = sample_ring(redis=1)
    stream = Stream("Writes", "leader")
    for tick in range(100):
        served = not 20 <= tick < 60
        stream.record(pod if served else None, tick / 20, served=served)
    assert (stream.counts, stream.is_failing) == (Counts(60, 40), False)
    assert stream.outages == [pytest.approx(2.0)]
    assert stream.to_json()["history"] == [[20, 0], [0, 20], [0, 20], [20, 0], [20, 0]]
