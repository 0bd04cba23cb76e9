"""Compare the simulated Supervisor with real ones: leader elections, including those that hang.

The cases come from testbed/supervisor.md#elections. If a case has measured times, `agree` checks the model's times
against them.
"""

from collections.abc import Callable
from functools import partial

import pytest

from testbed.supervisor.lab import (
    ADDRESSES,
    DEAD,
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
    elected,
    joined,
    labs,
    leader,
    others,
    whole,
)
from testbed.supervisor.running.gossip import ROUND_SECONDS
from testbed.supervisor.running.supervisor import Supervisor

Disruption = Callable[[Lab, Supervisor, list[Supervisor]], None]


def split_leader(ring: list[Supervisor]) -> tuple[Supervisor, list[Supervisor]]:
    """Return the leader and the others."""
    current = next(s for s in ring if s.identity == leader(*ring))
    return current, [s for s in ring if s is not current]


def measure_failover(disrupt: Disruption) -> list[float]:
    """Disrupt the leader of a ring of three, and return the seconds until the others agree on a new one, per run."""
    times = []
    for lab in labs():
        old, followers = split_leader(lab.ring(A, B, C))
        started_at = lab.clock.now
        disrupt(lab, old, followers)
        lab.when(lambda old=old, followers=followers: leader(*followers) not in (None, old.identity), 60)
        times.append(lab.clock.now - started_at)
    return times


@pytest.mark.parametrize("text", [None, "", A, DEAD], ids=["no file", "an empty file", "its own address", "dead"])
def test_election_with_one_member_never_ends_and_the_service_stays_down(text: str | None) -> None:
    for lab in labs():
        a = lab.start(A, text, leads=True)
        lab.wait(120)
        assert a.butterfly()["election"]["list"]["web.default"]["election"]["status"] == "NoQuorum"
        assert not a.healthy
        assert not a.services()[0]["initialized"]


def test_election_of_three_makes_them_ready_after_seven_to_eight_seconds() -> None:
    conditions = (joined, whole, lambda *ring: all(s.healthy for s in ring))
    times = []
    for lab in labs():
        ring = [lab.start(address, others(address, (A, B, C)), leads=True) for address in (A, B, C)]
        times.append([lab.clock.now + lab.when(partial(condition, *ring), 15) for condition in conditions])
    joining, electing, ready = zip(*times, strict=True)
    agree(joining, 3.9, 4.9, slack=1)
    agree(electing, 5.0, 6.0, slack=1.5)
    agree(ready, 7.1, 8.1, slack=1.5)


def test_leader_is_replaced_three_seconds_after_sigterm() -> None:
    agree(measure_failover(lambda lab, old, followers: old.terminate()), 3.0, 4.3, 5.2, slack=2)


def test_leader_is_replaced_nineteen_seconds_after_sigkill() -> None:
    times = measure_failover(lambda lab, old, followers: old.kill())
    agree(times, 19.0, slack=6)
    assert min(times) > 12


def test_leader_of_two_leaves_no_quorum_after_sigkill() -> None:
    for lab in labs():
        old, (followers,) = split_leader(lab.ring(A, B))
        old.kill()
        lab.wait(60)
        assert leader(followers) is None
        assert followers.healthy  # Its service keeps running.


def test_leader_killed_and_reported_with_its_successor_is_replaced_within_a_second() -> None:
    def appoint(lab: Lab, old: Supervisor, followers: list[Supervisor]) -> None:
        old.kill()
        for survivor in followers:
            lab.tell(survivor, departed(old))
            lab.tell(survivor, elected(followers[0].identity, survivor))

    agree(measure_failover(appoint), 0.93, slack=1)


def test_appointment_takes_one_or_two_seconds_and_opens_no_election() -> None:
    times = []
    for lab in labs():
        ring = lab.ring(A, B, C)
        _, (new, recipient) = split_leader(ring)
        lab.tell(recipient, elected(new.identity, recipient))

        def agreed(ring: list[Supervisor] = ring, new: Supervisor = new) -> bool:
            assert all(map(leader, ring)), "an election is open"
            return leader(*ring) == new.identity

        times.append(lab.when(agreed, 10))
        lab.wait(25)
        assert agreed()
    agree(times, 0.95, 1.8, slack=1)


def test_appointment_of_an_unknown_member_is_followed_by_an_ordinary_election() -> None:
    times = []
    for lab in labs(40):
        ring = lab.ring(A, B, C)
        started_at = lab.clock.now
        lab.tell(ring[0], elected("nobody", ring[0]))
        lab.when(lambda ring=ring: leader(ring[0]) in (None, "nobody"), 3)
        lab.when(lambda ring=ring: whole(*ring), 10)
        times.append(lab.clock.now - started_at)
    agree(times, 4.0)


def test_appointment_in_a_higher_term_is_ignored() -> None:
    for lab in labs():
        ring = lab.ring(A, B, C)
        old, followers = split_leader(ring)
        for recipient in followers:
            lab.tell(recipient, elected(followers[0].identity, recipient, terms_ahead=1))
        lab.wait(20)
        assert leader(*ring) == old.identity


def after_a_re_election(lab: Lab) -> list[Supervisor]:
    """Return a ring of three whose leader has been replaced, so that its term is at least 1."""
    old, followers = split_leader(lab.ring(A, B, C))
    old.terminate()
    lab.wait(5)
    ring = [*followers, lab.start(old.address, others(old.address, (A, B, C)), leads=True)]
    lab.when(lambda: whole(*ring), 20)
    lab.wait(20)
    assert ring[0].elections["web.default"].term > 0
    return ring


# habitat #5264 and #5188: new members that hold an election among themselves ignore the ring's result.


def start_three_more(lab: Lab, *, listed: bool) -> list[Supervisor]:
    return [lab.start(a, others(a, ADDRESSES) if listed else "", leads=True) for a in (D, E, F)]


def test_new_members_that_join_by_their_files_may_stay_in_an_election_of_their_own() -> None:
    hanging = 0
    for lab in labs(40):
        ring = after_a_re_election(lab)
        new = start_three_more(lab, listed=True)
        lab.wait(120)
        assert joined(*ring, *new)
        assert all(s.healthy for s in ring)
        stuck = [s for s in new if not s.healthy]
        assert all(s.elections["web.default"].term == 0 for s in stuck)
        hanging += bool(stuck)
    assert 10 <= hanging <= 35  # Out of 40. Real Supervisors hung in 2 of 4 runs, and in 3 of 3 on a kubelet.


def test_new_members_accept_an_election_result_only_in_their_own_term() -> None:
    times = []
    for lab in labs():
        ring = after_a_re_election(lab)
        new = start_three_more(lab, listed=True)
        lab.wait(30)
        stuck = [s for s in new if not s.healthy]
        if not stuck:
            continue
        current_leader = leader(*ring)
        assert current_leader is not None
        for recipient in stuck:
            lab.tell(recipient, elected(current_leader, recipient, terms_ahead=1))
        lab.wait(30)
        assert not any(s.healthy for s in stuck)
        for recipient in stuck:
            lab.tell(recipient, elected(current_leader, recipient))
        times.append(lab.when(lambda stuck=stuck: all(s.healthy for s in stuck), 10))
        lab.when(lambda ring=ring, new=new: whole(*ring, *new), 10)
    assert max(times) <= 4.8  # Observed on a kubelet, where the probes add to the service's own delay.


def test_new_members_that_are_introduced_to_the_leader_at_once_never_hang() -> None:
    times = []
    for lab in labs():
        ring = after_a_re_election(lab)
        current_leader, _ = split_leader(ring)
        new = start_three_more(lab, listed=False)
        lab.when(lambda new=new: all(s.listening for s in new), 2)
        for member in new:
            lab.tell(current_leader, alive(member))
        times.append(lab.when(lambda ring=ring, new=new: whole(*ring, *new), 30))
        lab.when(lambda new=new: all(s.healthy for s in new), 5)
    agree(times, 1.6, 3.0, slack=ROUND_SECONDS)
