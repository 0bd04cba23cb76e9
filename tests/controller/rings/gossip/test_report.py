"""What the controller accounts for at each look: the state of a ring, its splits, and the numbers for Prometheus."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from tests.controller.rings.gossip.test_view import GROUP, look, pods, reported
from tests.support.ring_pods import a_member
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip import report
from webhook.controller.rings.gossip.healer import HealResult
from webhook.controller.rings.gossip.line import KeyUnknownError
from webhook.controller.rings.gossip.report import Reports
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.view import Names, from_text
from webhook.controller.rings.index import Index
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.runtime.log import Log

RING = Ring("shop", "default")


class Clock:
    now = 1_800_000_000.0

    def time(self) -> float:
        return self.now


class Accounts:
    """Reports about one ring, with all that they tell."""

    def __init__(self, members: Sequence[Member], *, key_known: bool = True) -> None:
        index = Index(frozenset())
        for m in members:
            index.put(m)
        self.index, self.key_known = index, key_known
        self.metrics = ControllerMetrics()
        self.events: list[tuple[str, str]] = []
        self.changes: list[Ring] = []
        self.reports = Reports(
            index, self._key, changed=self.changes.append, tell=self._tell, metrics=self.metrics, log=Log("error")
        )

    def _key(self, _: Member) -> None:
        if not self.key_known:
            raise KeyUnknownError

    def _tell(self, _ring: Ring, _members: Sequence[Member], _kind: str, reason: str, note: str) -> None:
        self.events.append((reason, note))

    def sample(self, name: str, **labels: str) -> float | None:
        self.reports.count()
        return self.metrics.exposition.registry.get_sample_value(f"habitat_webhook_{name}", labels)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    made = Clock()
    monkeypatch.setattr(report, "time", made)
    return made


def test_split_is_counted_once_and_told_when_it_has_healed(clock: Clock) -> None:
    every = pods(4)
    accounts = Accounts(every)
    split, whole = look(every, reported(every[:2], every[2:])), look(every, reported(every))
    for found in (whole, split, split, HealResult(), whole):  # at the fourth look nobody answers
        accounts.reports.looked(RING, found)
        clock.now += 10
    assert (accounts.sample("ring_splits_total"), accounts.sample("split_rings")) == (1, 1)
    assert accounts.events == []
    clock.now += 10
    accounts.reports.looked(RING, whole)
    assert accounts.events == [("RingHealed", f"The ring {RING} was split, and is whole again after 30 seconds.")]
    assert accounts.sample("ring_heal_seconds_sum") == 30
    assert accounts.sample("split_rings") == 0


def test_ring_that_looks_whole_for_a_moment_is_still_split(clock: Clock) -> None:
    """Members that are introduced across a broken network count as living until they have missed some pings."""
    every = pods(4)
    accounts = Accounts(every)
    states = set()
    for _ in range(5):
        for found in (look(every, reported(every[:2], every[2:])), look(every, reported(every))):
            accounts.reports.looked(RING, found)
            seen = from_text(accounts.reports.state(RING) or "")
            states.add(seen.lost if seen else None)
            clock.now += 7
    assert states == {Names(2, ("web-2", "web-3"))}
    assert accounts.sample("ring_splits_total") == 1
    assert accounts.events == []


def test_only_a_change_of_the_state_asks_for_a_reconciliation() -> None:
    every = pods(3)
    accounts = Accounts(every)
    for _ in range(3):
        accounts.reports.looked(RING, look(every, reported(every)))
    assert accounts.changes == [RING]


def test_state_is_the_same_after_a_restart() -> None:
    every = pods(3)
    first, second = Accounts(every), Accounts(every[::-1])
    first.reports.looked(RING, look(every, reported(every[:2], every[2:])))
    second.reports.looked(RING, look(every[::-1], None, reported(every[:2], every[2:])))
    assert first.reports.state(RING) == second.reports.state(RING)


def test_ring_with_a_key_that_is_not_known_is_silent_though_it_answers() -> None:
    every = pods(2)
    accounts = Accounts(every, key_known=False)
    accounts.reports.looked(RING, look(every, reported(every)))
    seen = from_text(accounts.reports.state(RING) or "")
    assert seen is not None
    assert seen.silent == {ProbeError.KEY: Names(2, ("web-0", "web-1"))}
    assert accounts.sample("silent_rings", reason="key") == 1


@pytest.mark.parametrize("facts", [{"ring_key": "none"}, {}, {"discovery": "external", "peer": "10.0.0.1"}])
def test_invented_members_do_not_show_whose_addresses_they_have(facts: dict[str, str]) -> None:
    """The same is reported whether another tenant's pod has the address or no pod does."""
    every, invented = pods(2), a_member("invented", "10.0.0.9")
    victim = a_member("payments-0", "10.0.0.9", "bank", **facts)
    states = []
    for others in ([], [victim]):
        accounts = Accounts([*every, *others])
        for other in others:
            accounts.reports.looked(other.ring or Ring("bank", ""), look(others))
        accounts.reports.looked(RING, look(every, reported([*every, invented], leader="id-invented")))
        states.append((accounts.reports.state(RING), accounts.sample("merged_rings")))
    assert states[0] == states[1]


def test_rings_that_know_each_other_s_supervisors_have_merged() -> None:
    every, stranger = pods(2), a_member("redis-0", "10.0.0.9", "tight", ring_key="none")
    accounts = Accounts([*every, stranger])
    accounts.reports.looked(Ring("tight", "default"), look([stranger]))
    accounts.reports.looked(RING, look(every, reported([*every, stranger], leader="id-redis-0")))
    seen = from_text(accounts.reports.state(RING) or "")
    assert seen is not None
    assert (seen.merged, seen.leaders, seen.outside) == (Names(1, ("10.0.0.9",)), {GROUP: "10.0.0.9"}, Names())
    assert accounts.sample("merged_rings") == 1


def test_nothing_is_said_of_a_ring_before_somebody_answers_and_after_its_last_pod() -> None:
    every = pods(1)
    accounts = Accounts(every)
    accounts.reports.looked(RING, HealResult())
    assert accounts.reports.state(RING) is None
    accounts.reports.looked(RING, look(every, reported(every)))
    assert accounts.reports.state(RING) is not None
    accounts.index.remove(every[0])
    accounts.reports.looked(RING, HealResult())
    assert accounts.reports.state(RING) is None
