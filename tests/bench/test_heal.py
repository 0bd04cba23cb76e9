"""Test the benchmark of healing: its fake Supervisors are realistic, and a trial that never ends is reported."""

import select
import urllib.request

import orjson

from bench.heal import pods, trials
from bench.heal.gateway import Gateway, butterfly, member_id_at
from bench.heal.gossip_port import GossipPort
from bench.rings.scale import Scale
from testbed.rings.trials import Outcome
from webhook.controller.rounds.zmtp import connect, push
from webhook.rings.gossip.reported import parse_identity, parse_reported_state


def test_gateway_responds_as_the_address_that_was_called() -> None:
    with Gateway() as gateway:
        gateway.add_rings("web.default", [["127.0.0.1", "127.0.0.2"], ["127.0.0.3"]])

        def get(address: str, path: str) -> object:
            with urllib.request.urlopen(f"http://{address}:{gateway.port}{path}", timeout=5) as response:
                return orjson.loads(response.read())

        supervisor = parse_identity(get("127.0.0.2", "/services"))
        assert supervisor is not None
        assert supervisor.member_id == member_id_at("127.0.0.2")
        state = parse_reported_state(get("127.0.0.2", "/butterfly"))
        assert [member.address for member in state.members.values()] == ["127.0.0.1", "127.0.0.2"]
        assert state.elections["web.default"].leader == member_id_at("127.0.0.1")
        assert gateway.requests_by_path == {"/services": 1, "/butterfly": 1}


def test_gossip_port_keeps_an_idle_connection_open_and_notes_only_messages() -> None:
    with GossipPort() as gossip_port, connect(("127.0.0.2", gossip_port.port), timeout=5) as idle:
        push(("127.0.0.3", gossip_port.port), b"a message", timeout=5)
        assert gossip_port.recipients == {"127.0.0.3"}
        closed, _, _ = select.select([idle], [], [], 0)
        assert not closed


def test_responses_are_as_large_as_those_of_a_real_ring() -> None:
    addresses = pods.rings(Scale(1000))["ring-0"]
    assert 1_300_000 < len(orjson.dumps(butterfly("redis.default", addresses))) < 1_500_000


def test_every_pod_has_its_own_address() -> None:
    results = pods.rings(Scale(5000, 500))
    assert {len(addresses) for addresses in results.values()} == {10}
    assert len({address for addresses in results.values() for address in addresses}) == 5000


def test_trial_that_does_not_end_is_reported_and_misses_its_target() -> None:
    ends, hangs = Outcome(3.0, ()), Outcome(60.0, ("redis-1 is not ready",))
    results = {
        "managed": {trial.name: [ends] * 3 for trial in trials.TRIALS},
        "none": {trial.name: [ends, ends, hangs] for trial in trials.TRIALS},
    }
    section = trials.section(results)
    assert section.rows[0][1:] == ["3.0", "3.0", "3.0", "never (1 of 3)"]
    assert section.verdicts[0][0].met
    assert section.data[0]["none"] == [3.0, 3.0, None]
    assert not trials.section(results | {"managed": results["none"]}).verdicts[0][0].met
