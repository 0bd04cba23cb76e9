"""What a look at the Supervisors of a ring says of it, as a short text that can be read again."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.ring_pods import NOW, a_member
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.healer import HealResult
from webhook.controller.rings.gossip.message import Health
from webhook.controller.rings.gossip.repairs import LiveSupervisor
from webhook.controller.rings.gossip.reported import Election, Known, ReportedState
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.view import Names, View, from_text, to_text, view
from webhook.controller.rings.pods import Member
from webhook.controller.rings.service import STATE_LENGTH

RING = Ring("shop", "default")
LATER = NOW.timestamp() + 60
GROUP = "web.default"


def pods(count: int, **facts: object) -> list[Member]:
    return [a_member(f"web-{n}", f"10.0.0.{n}", topology="leader", **facts) for n in range(count)]


def reported(living: Iterable[Member], dead: Iterable[Member] = (), leader: str | None = "id-web-0") -> ReportedState:
    """What a Supervisor reports, in a group that has elected a leader, or None."""
    health = dict.fromkeys(living, Health.ALIVE) | dict.fromkeys(dead, Health.CONFIRMED)
    members = {f"id-{m.name}": Known(m.address, 0, state) for m, state in health.items()}
    return ReportedState(members, {GROUP: Election(GROUP, 0, leader or "id-web-0", finished=leader is not None)})


def look(
    members: Iterable[Member], *heard: ReportedState | None, silent: Mapping[str, ProbeError] | None = None
) -> HealResult:
    """A look at which the first Supervisors said what they know, if not None."""
    reports = [*heard, *[None] * 100]
    supervisors = [LiveSupervisor(m, f"id-{m.name}", reported=b) for m, b in zip(members, reports, strict=False)]
    return HealResult(supervisors, silent=silent or {})


def seen(members: Iterable[Member], found: HealResult, *others: Member, now: float = LATER) -> View:
    """others: pods of other rings that have merged with this one."""
    merged = {(f"id-{m.name}", m.address) for m in others}
    return view(RING, members, found, merged.intersection, now)


def test_supervisor_counts_itself_though_it_is_not_in_its_own_list() -> None:
    every = pods(3)
    found = seen(every, look(every, reported(every[1:])))
    assert (found.members, found.lost) == (3, Names())


def test_smaller_part_of_a_split_ring_is_lost_whoever_is_asked_first() -> None:
    every = pods(5)
    large, small = reported(every[:3], every[3:]), reported(every[3:], every[:3])
    found = {seen(every, look(every, *heard)).lost for heard in ([large, small], [small, large])}
    assert found == {Names(2, ("web-3", "web-4"))}


def test_pod_that_has_just_started_is_not_missed() -> None:
    every = pods(3)
    found = look(every, reported(every[:2]))
    assert not seen(every, found, now=NOW.timestamp() + 5).unmet
    assert seen(every, found, now=NOW.timestamp() + 11) == View(2, {GROUP: "web-0"}, unmet=Names(1, ("web-2",)))


def test_silent_pod_is_missed_only_if_no_member_has_its_address() -> None:
    every = pods(3)
    silent = {"uid-shop-web-2": ProbeError.TOKEN}
    known = seen(every, look(every[:2], reported(every), silent=silent))
    assert (known.unmet, known.silent) == (Names(), {ProbeError.TOKEN: Names(1, ("web-2",))})
    assert seen(every, look(every[:2], reported(every[:2]), silent=silent)).unmet == Names(1, ("web-2",))


def test_silence_of_a_starting_pod_says_nothing_for_half_a_minute() -> None:
    every = pods(1, ready=False)
    found = look([], silent={every[0].uid: ProbeError.CLOSED})
    assert seen(every, found, now=NOW.timestamp() + 20) == View()
    assert seen(every, found, now=NOW.timestamp() + 31).silent == {ProbeError.CLOSED: Names(1, ("web-0",))}


def test_member_is_outside_unless_it_is_a_pod_of_another_ring() -> None:
    every, stranger, machine = pods(2), a_member("redis-0", "10.0.0.9", "tight"), a_member("machine", "192.168.0.7")
    found = seen(every, look(every, reported([*every, stranger, machine], leader="id-redis-0")), stranger)
    assert (found.merged, found.outside) == (Names(1, ("10.0.0.9",)), Names(1, ("192.168.0.7",)))
    assert found.leaders == {GROUP: "10.0.0.9"}


@pytest.mark.parametrize("second", [None, "id-web-1"])
def test_group_has_no_leader_while_its_members_do_not_agree(second: str | None) -> None:
    every = pods(3)
    found = seen(every, look(every, reported(every), reported(every, leader=second)))
    assert found.leaders == {GROUP: ""}


def test_pod_that_is_alone_and_answers_is_a_ring_of_one() -> None:
    every = pods(1)
    assert seen(every, look(every)) == View(1)
    assert seen(every, look(every, silent={every[0].uid: ProbeError.KEY})).members == 1
    assert seen(every, look(every, silent={every[0].uid: ProbeError.UNREACHABLE})).members == 0


WORDS = st.text("abc-./:0", min_size=1, max_size=90).map(lambda word: "x" + word)
SOME = st.lists(WORDS, max_size=3).flatmap(
    lambda first: st.integers(len(first), 5000 if first else 0).map(lambda count: Names(count, tuple(first)))
)
VIEWS = st.builds(
    View,
    members=st.integers(0, 5000),
    leaders=st.dictionaries(WORDS, WORDS | st.just(""), max_size=9),
    lost=SOME,
    merged=SOME,
    outside=SOME,
    silent=st.dictionaries(st.sampled_from(ProbeError), SOME.filter(bool)),
)


@given(VIEWS)
def test_text_is_short_and_keeps_every_number(found: View) -> None:
    text = to_text(found)
    assert len(text) <= STATE_LENGTH
    again = from_text(text)
    assert again is not None
    assert (again.members, again.lost.count, again.merged.count) == (
        found.members,
        found.lost.count,
        found.merged.count,
    )
    assert {why: names.count for why, names in again.silent.items()} == {
        why: names.count for why, names in found.silent.items()
    }


def test_text_of_a_usual_ring_is_read_as_it_was() -> None:
    found = View(6, {GROUP: "web-0"}, lost=Names(4, ("a", "b", "c")), silent={ProbeError.TOKEN: Names(1, ("web-1",))})
    assert from_text(to_text(found)) == found


JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=9),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=9), inner, max_size=4),
    max_leaves=8,
)
PARTS = st.sampled_from(["members", "leaders", "lost", "unmet", "merged", "outside", "silent"])


@given(st.dictionaries(PARTS, JSON | st.fixed_dictionaries({"count": JSON, "first": JSON})))
def test_text_of_a_stranger_is_read_without_harm(said: dict[str, object]) -> None:
    found = from_text(json.dumps(said))
    if found is not None:
        words = [*found.leaders, *found.leaders.values(), *found.lost.first, *found.merged.first, *found.outside.first]
        assert all(word.isascii() and word.isprintable() for word in words)


@pytest.mark.parametrize("text", ["", "{", "[]", "1", "x" * 2000, '{"members": "\x1b[2J"}'])
def test_text_that_is_no_state_says_nothing(text: str) -> None:
    assert from_text(text) is None
