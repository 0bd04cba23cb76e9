"""A large response gives the same answers as a small one, in bounded memory."""

import contextlib
import tracemalloc

import orjson
import pytest

from testbed.supervisor.age import former_members
from testbed.supervisor.lab import A, B, C, D, Lab
from webhook.rings.gossip.large_response import decode_census_identity, decode_census_leader, parse_large_state
from webhook.rings.gossip.reported import Focus, parse_reported_state
from webhook.rings.gossip.rumors import Health

GROUP = "web.default"


def test_large_response_leaves_out_only_the_members_that_cannot_matter():
    lab = Lab(1)
    reporter, _, killed, ended = lab.ring(A, B, C, D)
    ended.terminate()
    killed.kill()
    lab.run(40)
    for rumor in former_members(300):
        lab.tell(reporter, rumor)
    lab.run(2)
    focus = Focus(reporter.identity, (GROUP, "former.default"), addresses={A, B, D}, ring_groups={GROUP})
    small = parse_reported_state(reporter.butterfly(), focus)
    large = parse_large_state(memoryview(orjson.dumps(reporter.butterfly())), focus)
    assert large.members == {i: entry for i, entry in small.members.items() if entry.address in (A, B, C, D)}
    assert large.voters(GROUP) == small.voters(GROUP)
    assert large.voters(GROUP)[killed.identity] is Health.CONFIRMED
    assert (large.age, large.age.members, large.age.groups) == (small.age, 302, 601)
    assert large.services[GROUP] == small.services[GROUP]
    assert large.services["former.default"].first == small.services["former.default"].first

    census = memoryview(orjson.dumps(reporter.census()))
    assert decode_census_identity(census).member_id == reporter.identity
    assert decode_census_leader(census, "other.default") == ""


def test_large_response_keeps_the_departure_that_a_supervisor_has_saved_at_its_former_address():
    lab = Lab(1)
    before, _ = lab.ring(A, B, leads=False)
    lab.listening[B].kill()
    before.terminate()
    after = lab.start(C, saved=before.saved)
    lab.run(2)
    large = parse_large_state(memoryview(orjson.dumps(after.butterfly())), Focus(after.identity, addresses={C}))
    assert large.members[after.identity].health is Health.DEPARTED


def test_leader_is_read_from_a_large_census():
    group = {"election_status": "ElectionFinished", "leader_id": "id1", "population": {"id1": {}}}
    census = {"census_groups": {"other.default": {"leader_id": None}, "web.default@acme": group}}
    assert decode_census_leader(memoryview(orjson.dumps(census)), "web.default@acme") == "id1"


def keys():
    return map("{:x}".format, range(145_000))


MEMBER = {"address": "10.0.0.1", "gossip_port": 1, "incarnation": 0, "health": "Alive"}
EMPTY = {"membership": {}, "service": {"list": {}}, "election": {"list": {}}}
HOSTILE = {
    "members": lambda: {"membership": dict.fromkeys(keys(), MEMBER)},
    "groups": lambda: {"service": {"list": {key: {} for key in keys()}}},
    "rumors": lambda: {"service": {"list": {GROUP: {key: {"cfg": 0, "sys": 0, "package": "ab"} for key in keys()}}}},
    "scalars": lambda: {"membership": dict.fromkeys(map(str, range(1_000_000)), 0)},
    "exports": lambda: {"service": {"list": {GROUP: {"id": {"cfg": [0] * 5_000_000}}}}},
}


@pytest.mark.parametrize("name", HOSTILE)
def test_invented_response_takes_limited_memory(name):
    body = memoryview(orjson.dumps(EMPTY | HOSTILE[name]()))
    tracemalloc.start()
    try:
        with contextlib.suppress(ValueError):
            parse_large_state(body, Focus("id", (GROUP,)))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 64 * 2**20
