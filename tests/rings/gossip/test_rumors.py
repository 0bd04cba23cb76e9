"""Test that a simulated Supervisor decodes the messages for its gossip port (testbed/supervisor.md#gossip)."""

import os

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from testbed.supervisor.running.election import Election, Status
from testbed.supervisor.running.frames import read
from testbed.supervisor.running.gossip import Known
from webhook.rings.gossip.rumors import ElectionRumor, Health, MemberRumor, ServiceRumor, SysInfo, frame

KEYS = [None, bytes(range(32))]
TEXT = st.text(st.characters(codec="ascii", categories=("L", "N")), min_size=1, max_size=64)
NUMBER = st.integers(0, 2**64 - 1)


@pytest.mark.parametrize("key", KEYS, ids=["plain", "sealed"])
@given(name=TEXT, incarnation=NUMBER, health=st.sampled_from(Health), port=st.integers(1, 65535))
def test_supervisor_decodes_a_member_rumor(
    name: str, incarnation: int, health: Health, port: int, key: bytes | None
) -> None:
    address = "10.1.2.3" if port == 9638 else f"10.1.2.3:{port}"
    encoded = frame(MemberRumor(name, address, incarnation, health), key)
    assert read(encoded, key) == (name, Known(address, health - 1, incarnation))
    assert all(read(encoded, other) is None for other in {None, bytes(32)} - {key})


@pytest.mark.parametrize("key", KEYS, ids=["plain", "sealed"])
@given(candidate=TEXT, term=NUMBER)
def test_supervisor_decodes_an_election_rumor(candidate: str, term: int, key: bytes | None) -> None:
    group = "web.default@acme"
    result, opened = (frame(ElectionRumor(candidate, group, term, finished), key) for finished in (True, False))
    assert read(result, key) == Election(candidate, group, term, 0, Status.FINISHED, (candidate,))
    assert read(opened, key) == Election(candidate, group, term, 2**64 - 1, Status.RUNNING, ())


def test_no_two_sealed_messages_are_alike() -> None:
    rumor, key = MemberRumor("ab", "10.0.0.1", 1, Health.ALIVE), os.urandom(32)
    assert frame(rumor, key) != frame(rumor, key)


@pytest.mark.parametrize(
    "exports",
    [
        {},
        {"port": 8080, "ratio": 1.0, "huge": 1e300, "on": True, "port as text": "80"},
        {"table": {"b": [1, {"c": []}], "": {}}, "after": "a table"},
        {"text": "quotes \" ' \\ \n \t \x00 \x7f é 🙂", 'odd."key"\n': 1},
    ],
)
def test_service_rumor_has_its_exports_as_toml_in_the_same_order(exports):
    rumor = ServiceRumor("id1", "web.default", 2, "acme/web", SysInfo("10.0.0.1", "web-1"), orjson.dumps(exports))
    assert orjson.dumps(read(frame(rumor), None).exports) == rumor.exports
