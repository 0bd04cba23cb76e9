"""The model of the Supervisor against what was seen on real ones: leaders, and elections that hang.

The rows are those of docs/notes/supervisor.md#elections. Where a row has the times of a few runs, `agree` holds
the model to them.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.supervisor.lab import (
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
from tests.supervisor.running.gossip import ROUND_SECONDS
from tests.supervisor.running.supervisor import Supervisor

Act = Callable[[Lab, Supervisor, list[Supervisor]], None]


def leading(ring: list[Supervisor]) -> tuple[Supervisor, list[Supervisor]]:
    """Return the leader and the others."""
    found = next(s for s in ring if s.identity == leader(*ring))
    return found, [s for s in ring if s is not found]


def until_another_leads(act: Act) -> list[float]:
    """Do something to the leader of a ring of three, and measure until the other two agree on another one."""
    times = []
    for lab in labs():
        old, rest = leading(lab.ring(A, B, C))
        began = lab.clock.now
        act(lab, old, rest)
        lab.when(lambda old=old, rest=rest: leader(*rest) not in (None, old.identity), 60)
        times.append(lab.clock.now - began)
    return times


class TestTheFirstElection:
    @pytest.mark.parametrize("text", [None, "", A, DEAD], ids=["no file", "an empty file", "its own address", "dead"])
    def test_one_alone_never_elects_itself_and_its_service_stays_down(self, text: str | None) -> None:
        for lab in labs():
            a = lab.start(A, text, leads=True)
            lab.wait(120)
            assert a.butterfly()["election"]["list"]["web.default"]["election"]["status"] == "NoQuorum"
            assert not a.healthy
            assert not a.services()[0]["initialized"]

    def test_three_with_the_files_there_are_ready_after_seven_to_eight_seconds(self) -> None:
        joining, electing, ready = [], [], []
        for lab in labs():
            ring = [lab.start(address, others(address, (A, B, C)), leads=True) for address in (A, B, C)]
            for times, holds in (
                (joining, lambda ring=ring: joined(*ring)),
                (electing, lambda ring=ring: whole(*ring)),
                (ready, lambda ring=ring: all(s.healthy for s in ring)),
            ):
                lab.when(holds, 15)
                times.append(lab.clock.now)
        agree(joining, 3.9, 4.9, slack=1)
        agree(electing, 5.0, 6.0, slack=1.5)
        agree(ready, 7.1, 8.1, slack=1.5)


class TestALeaderThatGoes:
    def test_after_its_sigterm_another_leads_in_three_seconds(self) -> None:
        agree(until_another_leads(lambda lab, old, rest: old.terminate()), 3.0, 4.3, 5.2, slack=2)

    def test_after_its_sigkill_it_takes_nineteen(self) -> None:
        times = until_another_leads(lambda lab, old, rest: old.kill())
        agree(times, 19.0, slack=6)
        assert min(times) > 12

    def test_of_two_the_one_left_by_a_sigkill_has_no_quorum(self) -> None:
        for lab in labs():
            old, (rest,) = leading(lab.ring(A, B))
            old.kill()
            lab.wait(60)
            assert leader(rest) is None
            assert rest.healthy  # its service runs on

    def test_killed_and_reported_with_its_successor_it_is_replaced_within_a_second(self) -> None:
        def appoint(lab: Lab, old: Supervisor, rest: list[Supervisor]) -> None:
            old.kill()
            for survivor in rest:
                lab.tell(survivor, departed(old))
                lab.tell(survivor, elected(rest[0].identity, survivor, rest))

        agree(until_another_leads(appoint), 0.93, slack=1)


class TestAppointingALeader:
    def test_everybody_agrees_after_one_or_two_seconds_and_nobody_sees_an_open_election(self) -> None:
        times = []
        for lab in labs():
            ring = lab.ring(A, B, C)
            _, (new, told) = leading(ring)
            lab.tell(told, elected(new.identity, told, ring))
            open_elections = []

            def agreed(ring: list[Supervisor] = ring, new: Supervisor = new, seen: list[bool] = open_elections) -> bool:
                seen += [leader(s) is None for s in ring]
                return leader(*ring) == new.identity

            times.append(lab.when(agreed, 10))
            lab.wait(25)
            assert agreed()
            assert not any(open_elections)
        agree(times, 0.95, 1.8, slack=1)

    def test_one_that_does_not_exist_is_replaced_by_an_ordinary_election(self) -> None:
        times = []
        for lab in labs(40):
            ring = lab.ring(A, B, C)
            began = lab.clock.now
            lab.tell(ring[0], elected("nobody", ring[0], ring))
            lab.when(lambda ring=ring: leader(ring[0]) in (None, "nobody"), 3)
            lab.when(lambda ring=ring: whole(*ring), 10)
            times.append(lab.clock.now - began)
        agree(times, 4.0)

    def test_in_a_higher_term_it_is_ignored(self) -> None:
        for lab in labs():
            ring = lab.ring(A, B, C)
            old, rest = leading(ring)
            for told in rest:
                lab.tell(told, elected(rest[0].identity, told, ring, terms_ahead=1))
            lab.wait(20)
            assert leader(*ring) == old.identity


def after_a_re_election(lab: Lab) -> list[Supervisor]:
    """A ring of three whose leader has been replaced, so that its term is 1."""
    old, rest = leading(lab.ring(A, B, C))
    old.terminate()
    lab.wait(5)
    ring = [*rest, lab.start(old.address, others(old.address, (A, B, C)), leads=True)]
    lab.when(lambda: whole(*ring), 20)
    lab.wait(20)
    assert ring[0].elections["web.default"].term > 0
    return ring


class TestSeveralNewMembersAtOnce:
    """habitat #5264 and #5188: what they agree on among themselves keeps them from hearing the ring."""

    def three_more(self, lab: Lab, *, listed: bool) -> list[Supervisor]:
        return [lab.start(a, others(a, ADDRESSES) if listed else "", leads=True) for a in (D, E, F)]

    def test_by_their_files_some_stay_in_an_election_of_their_own(self) -> None:
        hanging = 0
        for lab in labs(40):
            ring = after_a_re_election(lab)
            new = self.three_more(lab, listed=True)
            lab.wait(120)
            assert joined(*ring, *new)
            assert all(s.healthy for s in ring)
            stuck = [s for s in new if not s.healthy]
            assert all(s.elections["web.default"].term == 0 for s in stuck)
            hanging += bool(stuck)
        assert 10 <= hanging <= 35  # of 40; seen: 2 of 4, and 3 of 3 on a kubelet

    def test_the_rings_result_in_their_own_term_frees_them_and_in_the_rings_term_it_is_ignored(self) -> None:
        times = []
        for lab in labs():
            ring = after_a_re_election(lab)
            new = self.three_more(lab, listed=True)
            lab.wait(30)
            stuck = [s for s in new if not s.healthy]
            if not stuck:
                continue
            first = leader(*ring)
            assert first is not None
            for told in stuck:
                lab.tell(told, elected(first, told, ring, terms_ahead=1))
            lab.wait(30)
            assert not any(s.healthy for s in stuck)
            for told in stuck:
                lab.tell(told, elected(first, told, ring))
            times.append(lab.when(lambda stuck=stuck: all(s.healthy for s in stuck), 10))
            lab.when(lambda ring=ring, new=new: whole(*ring, *new), 10)
        assert max(times) <= 4.8  # seen on a kubelet, whose probes come after the service

    def test_told_to_the_leader_as_soon_as_they_answer_they_never_hang(self) -> None:
        times = []
        for lab in labs():
            ring = after_a_re_election(lab)
            first, _ = leading(ring)
            new = self.three_more(lab, listed=False)
            lab.when(lambda new=new: all(s.listening for s in new), 2)
            for member in new:
                lab.tell(first, alive(member))
            times.append(lab.when(lambda ring=ring, new=new: whole(*ring, *new), 30))
            lab.when(lambda new=new: all(s.healthy for s in new), 5)
        agree(times, 1.6, 3.0, slack=ROUND_SECONDS)
