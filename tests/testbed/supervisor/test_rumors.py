"""Compare the simulated Supervisor with real ones: gossip messages that are sent from outside the ring.

The cases come from testbed/supervisor.md#gossip. If a case has measured times, `agree` checks the model's times
against them.
"""

from unittest.mock import ANY

import pytest

from testbed.supervisor.lab import (
    ADDRESSES,
    A,
    B,
    C,
    D,
    E,
    F,
    Lab,
    agree,
    alive,
    departed,
    health,
    joined,
    labs,
    leader,
    others,
    strangers,
    whole,
)
from testbed.supervisor.running.gossip import ALIVE, DEPARTED
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.gossip.reported import (
    SupervisorIdentity,
    parse_identity,
    parse_identity_from_census,
    parse_reported_state,
)

KEY = b"1" * 32


def incarnation(member: Supervisor, seen_by: Supervisor) -> int:
    return seen_by.members[member.identity].incarnation


@pytest.mark.parametrize("key", [None, KEY], ids=["plain", "sealed"])
def test_two_isolated_members_join_after_one_introduction(key: bytes | None) -> None:
    times = []
    for lab in labs():
        a, b = lab.start(A, key=key), lab.start(B, key=key)
        lab.wait(10)
        assert strangers(a, b)
        lab.tell(a, alive(b))
        times.append(lab.when(lambda a=a, b=b: whole(a, b), 20))
    agree(times, 2.9, 4.0)


def test_controller_can_parse_the_gateway_responses() -> None:
    a, b = Lab(0).ring(A, B)
    state = parse_reported_state(a.butterfly())
    assert {identity: entry.address for identity, entry in state.members.items()} == {a.identity: A, b.identity: B}
    assert state.elections["web.default"].leader == leader(a, b)
    assert parse_identity(a.services()) == SupervisorIdentity(a.identity, hooks=frozenset(), process=ANY)
    assert parse_identity_from_census(a.census()) == SupervisorIdentity(a.identity)


def test_one_message_merges_two_rings_that_have_leaders() -> None:
    times = []
    for lab in labs():
        first, other = lab.ring(A, B, C), lab.ring(D, E, F)
        assert leader(*first) != leader(*other)
        lab.tell(first[0], alive(other[0]))
        times.append(lab.when(lambda ring=(*first, *other): whole(*ring), 20))
    agree(times, 2.3, slack=2)


def test_member_believed_dead_needs_a_higher_incarnation() -> None:
    for lab in labs():
        a, b, _ = lab.ring(A, B, C)
        b.kill()
        lab.wait(30)
        dead = health(b, a)
        lab.tell(a, alive(b, incarnation(b, a)))
        assert health(b, a) == dead
        lab.tell(a, alive(b, incarnation(b, a) + 1))
        assert health(b, a) == ALIVE


# A ring of six is partitioned into two halves.


def partitioned_ring(lab: Lab, seconds: float) -> list[Supervisor]:
    ring = lab.ring(*ADDRESSES)
    restore_network = lab.cut((A, B, C), (D, E, F))
    lab.run(seconds)
    restore_network()
    return ring


def heals_by_itself(seconds: float) -> list[bool]:
    healed = []
    for lab in labs(30):
        ring = partitioned_ring(lab, seconds)
        lab.run(60)
        healed.append(whole(*ring))
    return healed


def test_partition_of_ten_seconds_heals_by_itself() -> None:
    assert all(heals_by_itself(10))


def test_partition_of_thirty_seconds_may_heal_while_members_are_still_being_verified() -> None:
    """With real Supervisors, it healed in one of four trials, after 14.6 s."""
    assert 3 <= sum(heals_by_itself(30)) <= 25


def test_partition_of_sixty_seconds_never_heals_and_the_pods_stay_ready() -> None:
    for lab in labs():
        ring = partitioned_ring(lab, 60)
        lab.run(120)
        assert not any(first.sees(other) for first in ring[:3] for other in ring[3:])
        assert leader(*ring[:3]) is leader(*ring[3:]) is None
        assert all(supervisor.healthy for supervisor in ring)


def test_partition_of_sixty_seconds_is_healed_by_one_message() -> None:
    times = []
    for lab in labs():
        ring = partitioned_ring(lab, 60)
        lab.wait(10)
        recipient, other = ring[0], ring[3]
        lab.tell(recipient, alive(other, incarnation(other, recipient) + 1))
        times.append(lab.when(lambda ring=ring: whole(*ring), 30))
    agree(times, 11.4, 13.1, 13.9, 14.0, slack=10)


def test_partition_members_are_not_suspected_while_others_reach_them() -> None:
    for lab in labs():
        ring = lab.ring(A, B, C)
        lab.cut([A], [B])
        lab.run(120)
        assert joined(*ring)


def test_wrong_departure_of_one_member_heals_by_itself() -> None:
    times = []
    for lab in labs():
        ring = lab.ring(A, B, C)
        misreported, recipient = (s for s in ring if s.identity != leader(*ring))
        lab.tell(recipient, departed(misreported))
        times.append(lab.when(lambda ring=ring, misreported=misreported: refuted(misreported, ring), 15))
    agree(times, 4.0, 5.0, slack=4)


def refuted(misreported: Supervisor, ring: list[Supervisor]) -> bool:
    return whole(*ring) and all(incarnation(misreported, other) > 0 for other in ring if other is not misreported)


def test_wrong_departure_of_all_members_splits_the_ring_until_they_are_reintroduced() -> None:
    times = []
    for lab in labs():
        ring = lab.ring(A, B, C, D, E)
        pairs = [(recipient, other) for recipient in ring for other in ring if recipient is not other]
        for recipient, other in pairs:
            lab.tell(recipient, departed(other, incarnation(other, recipient)))
        lab.run(120)
        assert all(health(other, recipient) == DEPARTED for recipient, other in pairs)
        assert leader(*ring) is None
        for recipient, other in pairs:
            lab.tell(recipient, alive(other, incarnation(other, recipient) + 1))
        times.append(lab.when(lambda ring=ring: whole(*ring), 20))
    agree(times, 2.6)


# Observed with real Supervisors in network namespaces.


def test_stopping_member_gossips_to_the_new_owner_of_a_dead_members_address() -> None:
    """Two unrelated rings merge, although the first has not used that address for a minute."""
    for lab in labs():
        a, b, c = lab.ring(A, B, C)
        c.kill()
        lab.wait(60)
        d = lab.start(D, others(D, (A, B)), leads=True)
        foreign = [lab.start(E, leads=True), lab.start(C, E, leads=True)]
        lab.wait(30)
        assert all(strangers(a, f) for f in foreign)
        a.terminate()
        lab.when(lambda ring=(b, d, *foreign): joined(*ring), 30)
