"""The reconciler of the label: what it writes and says, and what it does when a write fails."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from tests.controller.rings.members import RING, member
from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.gossip.standing import Standing
from webhook.controller.rings.index import Index
from webhook.controller.rings.leaders import LEADS, Claim, claims_text, read_claims
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile import leaders
from webhook.controller.rings.reconcile.leaders import Leaders
from webhook.controller.rings.reconcile.steps import Steps
from webhook.controller.rings.reconcile.writes import NotLeadingError
from webhook.kube.client import ApiError

GROUP = "web.default"
ONE, TWO, THREE = (member(n, leader=True, version=n) for n in (1, 2, 3))


@dataclass
class Server:
    """Stands for the API client and for `Services`.

    versions: of pods that have changed since the watch showed them. refuses: the status of each answer to a patch, 0
    for none. refused: the pods whose patches alone are refused.
    """

    versions: dict[str, str] = field(default_factory=dict)
    marks: list[tuple[str, str]] = field(default_factory=list)
    services: dict[Ring, dict[str, Any] | None] = field(default_factory=dict)
    refuses: int = 0
    refused: Collection[str] = ()
    gone: Collection[str] = ()

    def list(self, _: str, *, fields: str, **_options: bool) -> Iterator[tuple[Sequence[dict[str, Any]], str]]:
        version = self.versions.get(fields.removeprefix("metadata.name="))
        yield [{"metadata": {"resourceVersion": version}}] if version else [], ""

    def patch(self, path: str, operations: Sequence[Mapping[str, Any]], **_: str) -> dict[str, Any]:
        if self.refuses or path.rpartition("/")[2] in self.refused:
            raise ApiError(self.refuses or 403, "Refused", "")
        version = self.versions.get(path.rpartition("/")[2])
        if any(o["path"] == "/metadata/resourceVersion" and o["value"] != version for o in operations if version):
            raise ApiError(422, "Invalid", "")
        if path.rpartition("/")[2] in self.gone:
            raise ApiError(404, "NotFound", "")
        label = [o for o in operations if o["path"].startswith("/metadata/labels/")]
        self.marks.append((path.rpartition("/")[2], "" if label[-1]["op"] == "remove" else label[-1]["value"]))
        return {}

    def read(self, ring: Ring) -> dict[str, Any] | None:
        return self.services.setdefault(ring, service.desired(ring))

    of = read

    def replace(self, ring: Ring, changed: dict[str, Any]) -> bool:
        self.services[ring] = changed
        return True


class Trial:
    def __init__(self, *, follows: bool = True) -> None:
        self.server, self.metrics, self.leads = Server(), ControllerMetrics(), True
        self.events: list[tuple[str, str]] = []
        self.asked: list[Ring] = []
        self.index = Index(frozenset())
        self.leaders = Leaders(
            self.server,  # type: ignore[arg-type]
            self.server,  # type: ignore[arg-type]
            self.index,
            follows=follows,
            ask=self.asked.append,
            allowed=lambda: self.leads,
            metrics=self.metrics,
            tell=lambda ring, pods, kind, reason, note: self.events.append((reason, note)),
        )

    def reconcile(self, *pods: Member, leader: Member | None = None, **known: frozenset[str]) -> float | None:
        """Have the Supervisors of these pods, which are in one ring, say who leads, and look."""
        for pod in pods:
            self.index.put(pod)
        ring = pods[0].ring or RING
        self.leaders.heard(ring, {GROUP: Standing(leader.uid if leader else "", **known)}, pods)
        steps = Steps()
        self.leaders.reconcile(ring, pods, steps)
        if steps.errors:
            raise steps.errors[0]
        return min(steps.times, default=None)

    def leaderless(self) -> float | None:
        self.leaders.count()
        return self.metrics.exposition.registry.get_sample_value("habitat_webhook_leaderless_groups")


def led(pod: Member, **fields: Any) -> Member:
    return replace(pod, mark=LEADS, **fields)


def test_first_leader_gets_the_label() -> None:
    trial = Trial()
    assert trial.reconcile(ONE, TWO) is None
    assert (trial.server.marks, trial.leaderless()) == ([], 1)
    trial.reconcile(ONE, TWO, leader=ONE)
    assert (trial.server.marks, trial.leaderless()) == ([("web-1", LEADS)], 0)
    assert trial.events == [("LeaderElected", "web-1 leads web.default.")]


def test_leader_gets_the_label_though_the_watch_ignores_an_update_of_its_pod() -> None:
    """Such as an annotation of a user, or the restart of a sidecar."""
    trial = Trial()
    trial.server.versions = {"web-1": "17"}
    assert trial.reconcile(ONE, TWO, leader=ONE) is None
    assert trial.server.marks == [("web-1", LEADS)]


def test_label_is_taken_away_before_another_pod_has_it() -> None:
    trial = Trial()
    trial.reconcile(ONE, TWO, leader=ONE)
    trial.server.marks.clear()
    trial.reconcile(led(ONE), TWO, leader=TWO)
    assert [mark for mark in trial.server.marks if mark[1] != "false"] == [
        ("web-1", ""),
        ("web-2", LEADS),
        ("web-1", ""),
    ]
    reason, note = trial.events[-1]
    assert reason == "LeaderHandedOver"
    assert note == "web-2 leads web.default after web-1. The group had no leader for 0.0 seconds."


@pytest.mark.parametrize(
    ("state", "reason", "why"),
    [
        ({"gone": True}, "LeaderHandedOver", "web-1, whose pod is being deleted."),
        ({"running_since": None}, "LeaderElected", "web-1, whose container has ended."),
        ({"ready": False}, "LeaderHandedOver", "web-1, which was not Ready."),
    ],
)
def test_event_says_why_the_leader_is_another_one(state: dict[str, Any], reason: str, why: str) -> None:
    trial = Trial()
    trial.reconcile(led(ONE, **state), TWO, leader=TWO)
    assert trial.events[0][0] == reason
    assert why in trial.events[0][1]


def test_event_reports_a_crash_that_is_noticed_after_the_label_was_removed() -> None:
    """The restarted Supervisor reports that it does not lead before the controller reads its new member id."""
    trial = Trial()
    trial.reconcile(led(ONE), TWO, refuted=frozenset({ONE.uid}))
    trial.reconcile(ONE, TWO, leader=TWO, ended=frozenset({ONE.uid}))
    [(reason, note)] = trial.events
    assert reason == "LeaderElected"
    assert "after web-1, whose container has ended." in note


def test_leader_of_a_new_ring_waits_until_the_last_old_pod_is_deleted() -> None:
    """A user's Service selects the pods of both rings."""
    trial, renamed = Trial(), Ring("shop", "renamed")
    new = replace(THREE, ring=renamed)
    trial.reconcile(ONE, TWO, leader=ONE)
    trial.reconcile(new, leader=new)
    trial.reconcile(led(ONE, gone=True), TWO)
    trial.reconcile(new, leader=new)
    assert trial.server.marks == [("web-1", LEADS), ("web-1", "")]
    assert trial.leaderless() == 1, "the old ring elects"
    trial.asked.clear()
    trial.reconcile(led(TWO, gone=True))
    assert trial.asked == [renamed]
    for old in (ONE, TWO):  # the watch shows that their labels have gone
        trial.index.put(replace(old, gone=True))
    trial.reconcile(new, leader=new)
    assert trial.server.marks[2:] == [("web-2", ""), ("web-3", LEADS)]


def test_label_is_not_set_until_the_last_leader_loses_it() -> None:
    trial = Trial()
    trial.server.refuses = 500
    with pytest.raises(ApiError):
        trial.reconcile(led(ONE, gone=True), TWO, leader=TWO)
    trial.server.refuses = 0
    trial.leads = False
    with pytest.raises(NotLeadingError):
        trial.reconcile(led(ONE, gone=True), TWO, leader=TWO)
    assert trial.server.marks == []


def test_group_whose_pods_cannot_be_changed_keeps_no_other_group_from_its_label() -> None:
    """In a shared ring it may belong to another tenant."""
    trial = Trial()
    trial.server.refused = {"web-1"}
    other = replace(THREE, service="db.default", owner=replace(THREE.owner, name="db-1"))
    pods, steps = [led(ONE, gone=True), TWO, other], Steps()
    for pod in pods:
        trial.index.put(pod)
    trial.leaders.heard(RING, {GROUP: Standing(TWO.uid), other.service: Standing(other.uid)}, pods)
    trial.leaders.reconcile(RING, pods, steps)
    assert trial.server.marks == [("web-3", LEADS)]
    assert list(steps.failed) == [f"leader of {GROUP}"]


def test_without_a_service_of_the_ring_nobody_gets_the_label() -> None:
    trial = Trial()
    trial.server.services[RING] = None
    assert trial.reconcile(ONE, TWO, leader=ONE) == 10
    assert trial.server.marks == []


def test_leader_that_was_heard_of_long_ago_is_asked_again(monkeypatch: pytest.MonkeyPatch) -> None:
    trial = Trial()
    monkeypatch.setattr(leaders, "FRESH_SECONDS", -1.0)
    trial.reconcile(ONE, TWO, leader=ONE)
    assert (trial.server.marks, trial.asked) == ([], [RING])


def test_controller_that_asks_no_supervisors_leaves_no_label() -> None:
    trial = Trial(follows=False)
    trial.leaders.reconcile(RING, [led(ONE), TWO, THREE], Steps())
    assert trial.server.marks == [("web-1", "")]


def test_claim_that_names_a_pod_of_another_namespace_is_ignored() -> None:
    """Anyone who may change Services could otherwise take the label from the leaders of others."""
    trial = Trial()
    claims = claims_text({GROUP: Claim("bank", "db-1", "u9", "1")})
    trial.server.services[RING] = service.with_leader_claims(service.desired(RING), claims)
    trial.reconcile(ONE, TWO, leader=ONE)
    assert trial.server.marks == [("web-1", LEADS)]


def test_claims_of_groups_without_pods_are_forgotten_once_their_pods_are_gone() -> None:
    trial = Trial()
    old = {"gone.default": Claim("shop", "gone-1", "u8", "1"), "late.default": Claim("shop", "late-1", "u9", "1")}
    trial.server.services[RING] = service.with_leader_claims(service.desired(RING), claims_text(old))
    trial.server.gone = {"gone-1"}
    trial.reconcile(ONE, TWO, leader=ONE)
    found = trial.server.services[RING]
    assert found is not None
    assert read_claims(service.leader_claims(found)).keys() == {GROUP, "late.default"}
    assert trial.server.marks == [("late-1", ""), ("web-1", LEADS)], "a late write may have labeled it"


def test_ring_without_groups_is_not_remembered() -> None:
    trial = Trial()
    trial.reconcile(ONE, leader=ONE)
    trial.leaders.heard(RING, {}, [])
    assert not trial.leaders._said
