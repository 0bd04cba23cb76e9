"""The bytes that go to a gossip port, read by the model of a Supervisor (docs/notes/supervisor.md#gossip)."""

from __future__ import annotations

import os

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.supervisor.running.election import Election, Status
from tests.supervisor.running.frames import read
from tests.supervisor.running.gossip import Known
from webhook.controller.rings.gossip.message import ElectionRumor, Health, MemberRumor, frame

KEYS = [None, bytes(range(32))]
TEXT = st.text(st.characters(codec="ascii", categories=("L", "N")), min_size=1, max_size=64)
NUMBER = st.integers(0, 2**64 - 1)


def test_bytes_are_those_that_real_supervisors_take() -> None:
    rumor = MemberRumor("ab", "10.0.0.1", 1, Health.ALIVE)
    assert frame(rumor).hex() == "1a2208011a026162221a0a160a02616210011a0831302e302e302e3120a64b28a64b1001"


@pytest.mark.parametrize("key", KEYS)
@given(member=TEXT, incarnation=NUMBER, health=st.sampled_from(Health), port=st.integers(1, 65535))
def test_supervisor_reads_who_lives(
    member: str, incarnation: int, health: Health, port: int, key: bytes | None
) -> None:
    at = "10.1.2.3" if port == 9638 else f"10.1.2.3:{port}"
    said = frame(MemberRumor(member, at, incarnation, health), key)
    assert read(said, key) == (member, Known(at, health - 1, incarnation))


@pytest.mark.parametrize("key", KEYS)
@given(leader=TEXT, term=NUMBER, votes=st.lists(TEXT, max_size=9).map(tuple))
def test_supervisor_reads_who_leads(leader: str, term: int, votes: tuple[str, ...], key: bytes | None) -> None:
    said = frame(ElectionRumor(leader, "web.default@acme", term, votes), key)
    assert read(said, key) == Election(leader, "web.default@acme", term, 0, Status.FINISHED, votes)


def test_without_the_key_a_sealed_message_says_nothing() -> None:
    rumor = MemberRumor("ab", "10.0.0.1", 1, Health.ALIVE)
    sealed = frame(rumor, os.urandom(32))
    assert read(sealed, os.urandom(32)) is None
    assert read(sealed, None) is None
    assert read(frame(rumor), os.urandom(32)) is None


def test_no_two_sealed_messages_are_alike() -> None:
    rumor, key = MemberRumor("ab", "10.0.0.1", 1, Health.ALIVE), os.urandom(32)
    assert frame(rumor, key) != frame(rumor, key)
