"""Test which pod gets the label habitat.sh/leader and when, and that two never have it. See also test_model.py."""

import re
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import Any

import jsonpatch
import pytest

from testbed.rings.model.pods import RING, numbered_pod
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness
from webhook.common.kube.client import ApiError
from webhook.common.kube.election import NotLeadingError
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.leaders.labels import MAX_REPORT_AGE_SECONDS
from webhook.inject.membership import LEADER_LABEL
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import DELETION_COST, LEADER_MANAGER, RingPod
from webhook.rings.leaders.effects.labels import (
    LEADER_COST,
    LEADS,
    LabelChange,
    LabelClaim,
    ReadClaims,
    Step,
    WriteClaim,
    claims_text,
    label_steps,
    labels_to_remove,
    parse_label_claims,
    waits_for_older_pods,
)
from webhook.rings.leaders.record import Copy
from webhook.rings.leaders.state import Change, ChangeReason, Leadership

GROUP = "web.default"
ONE, TWO, THREE = (
    numbered_pod(n, has_leader_topology=True, has_peers_file=False, resource_version=n) for n in (1, 2, 3)
)


def as_leader(pod: RingPod, **fields: Any) -> RingPod:
    return replace(pod, leader_label=LEADS, **fields)


def replaced(former: RingPod, reason: ChangeReason, **fields: Any) -> Change:
    return Change(former=Copy.of(former, "id", 0, 0), reason=reason, decided_at=0, **fields)


@pytest.fixture
def harness(harness: Harness) -> Harness:
    harness.api.add_service(RING)
    return harness


def report(harness: Harness, *pods: RingPod, leader: RingPod | None = None, **fields: Any) -> Reconciliation:
    """Record the leadership that the Supervisors of these pods report, and reconcile their ring."""
    harness.rings.leaders.labels.observe(
        pods[0].ring, {GROUP: Leadership(leader.uid if leader else "", **fields)}, pods
    )
    return harness.reconcile(*pods)


def label_writes(harness: Harness) -> list[tuple[str, str]]:
    """Return the pod and the value of each write of the label since the last call."""
    patches, harness.api.patches = harness.api.patches, []
    writes = ((name, operation) for name, operations in patches for operation in operations)
    return [
        (name, operation["value"])
        for name, operation in writes
        if operation["op"] == "add" and operation["path"].endswith("~1leader")
    ]


def test_label_goes_to_the_first_leader_and_is_removed_before_the_next_gets_it(harness: Harness) -> None:
    metadata = {"uid": ONE.uid, "labels": {}, "annotations": {}, "resourceVersion": "17"}  # an update that rings ignore
    harness.api.objects["pods"]["shop/web-1"] = {"metadata": metadata}
    assert (report(harness, ONE, TWO).requeue_after, label_writes(harness), harness.metric("leaderless_groups")) == (
        None,
        [],
        1,
    )
    report(harness, ONE, TWO, leader=ONE)
    assert (label_writes(harness), harness.metric("leaderless_groups")) == ([("web-1", LEADS)], 0)
    assert harness.api.objects["pods"]["shop/web-1"]["metadata"]["labels"] == {LEADER_LABEL: LEADS}
    report(harness, as_leader(ONE), TWO, leader=TWO, change=replaced(ONE, ChangeReason.SWITCHOVER, is_handover=True))
    assert label_writes(harness) == [("web-1", ""), ("web-1", "false"), ("web-2", LEADS), ("web-1", "")]
    clause = ChangeReason.SWITCHOVER.clause
    assert [event[2:4] for event in harness.service_events()] == [
        ("LeaderElected", "web-1 leads web.default."),
        (
            "LeaderHandedOver",
            f"web-2 leads web.default after web-1, {clause}. No pod had the leader label for 0.0 seconds.",
        ),
    ]
    harness.rings.leaders.labels.observe(RING, {}, [])
    assert not harness.rings.leaders.labels._reported


@pytest.mark.parametrize(
    ("pods", "leader", "removed"),
    [
        ([as_leader(ONE, terminating_or_finished=True), TWO], None, ["web-1"]),
        ([as_leader(ONE, running_since=None), TWO], None, ["web-1"]),
        ([replace(ONE, terminating_or_finished=True), TWO], ONE, []),
        ([replace(ONE, running_since=None), TWO], ONE, []),
        ([as_leader(ONE), as_leader(TWO)], None, ["web-1", "web-2"]),  # such as from the template of a Deployment
        ([as_leader(ONE), as_leader(TWO)], TWO, ["web-1"]),
    ],
)
def test_label_is_removed_from_an_ending_pod_and_from_duplicates(
    harness: Harness, pods: list[RingPod], leader: RingPod | None, removed: list[str]
) -> None:
    report(harness, *pods, leader=leader)
    assert label_writes(harness) == [(name, "") for name in removed]


@pytest.mark.parametrize(
    ("cause", "reason"),
    [
        (ChangeReason.POD_DELETED, "LeaderHandedOver"),
        (ChangeReason.POD_DELETED, "LeaderElected"),
        (ChangeReason.CONTAINER_ENDED, "LeaderElected"),
    ],
)
def test_event_says_why_the_leader_has_changed(harness: Harness, cause: ChangeReason, reason: str) -> None:
    report(harness, as_leader(ONE), TWO, not_leading={ONE.uid})
    report(harness, ONE, TWO, leader=TWO, change=replaced(ONE, cause, is_handover=reason == "LeaderHandedOver"))
    [event] = harness.service_events()
    assert (event.reason, f"after web-1, {cause.clause}." in event.note) == (reason, True)


def test_event_says_that_a_leader_has_its_label_again_after_a_failed_handover(harness: Harness) -> None:
    report(harness, as_leader(ONE), TWO, not_leading={ONE.uid})
    report(harness, ONE, TWO, leader=ONE)
    [event] = harness.service_events()
    assert event.note == "web-1 leads web.default again. No pod had the leader label for 0.0 seconds."


@pytest.mark.parametrize("returned", [ONE, replace(ONE, uid="recreated")], ids=["restarted", "recreated"])
def test_event_says_that_the_same_pod_leads_again(harness: Harness, returned: RingPod) -> None:
    report(harness, as_leader(ONE), TWO, not_leading={ONE.uid})
    report(harness, returned, TWO, leader=returned, change=replaced(ONE, ChangeReason.CONTAINER_ENDED))
    [event] = harness.service_events()
    assert event.note.startswith(
        "web-1 leads web.default again. It had lost the leader label as a leader whose container"
    )


def test_event_about_a_lost_node_has_the_time_since_the_leader_last_answered(harness: Harness) -> None:
    change = replaced(ONE, ChangeReason.UNREACHABLE, unreachable_since=time.time() - 3600)
    report(harness, as_leader(ONE), TWO, leader=TWO, not_leading={ONE.uid}, change=change)
    [event] = harness.service_events()
    assert re.search(r"That pod, on node n1, last answered 36\d\d seconds ago", event.note)


def test_leader_of_a_new_ring_waits_until_the_last_old_pod_is_deleted(harness: Harness) -> None:
    """A user's Service selects the pods of both rings."""
    new, probed = replace(THREE, ring=Ring("shop", "renamed")), list[Ring]()
    harness.api.add_service(new.ring)
    harness.rings.leaders.labels.request_round = probed.append
    report(harness, ONE, TWO, leader=ONE)
    report(harness, new, leader=new)
    report(harness, as_leader(ONE, terminating_or_finished=True), TWO)
    report(harness, new, leader=new)
    assert (label_writes(harness), harness.metric("leaderless_groups")) == ([("web-1", LEADS), ("web-1", "")], 1)
    report(harness, as_leader(TWO, terminating_or_finished=True))
    assert probed.count(new.ring) == 2
    harness.watch(replace(TWO, terminating_or_finished=True))
    report(harness, new, leader=new)
    assert label_writes(harness) == [("web-2", ""), ("web-3", LEADS)]


def test_leader_of_the_old_ring_waits_only_while_the_new_ring_has_the_label() -> None:
    assert not waits_for_older_pods(TWO, [TWO], [THREE])
    assert waits_for_older_pods(TWO, [TWO], [as_leader(THREE)]), "the rollout was undone"


def test_forced_leader_of_a_new_ring_does_not_wait_for_the_old_pods() -> None:
    assert not waits_for_older_pods(replace(THREE, switchover="force:web-3"), [THREE], [as_leader(ONE), TWO])


def test_label_that_cannot_be_removed_holds_up_only_its_own_group(harness: Harness) -> None:
    """In a shared ring, the other group may belong to another tenant."""
    other = replace(THREE, service_group="db.default", owner=replace(THREE.owner, name="db-1"))
    pods = [as_leader(ONE, terminating_or_finished=True), TWO, other]
    harness.api.refusals["web-1"] = ApiError(500, "", "no")
    harness.rings.leaders.labels.observe(
        RING, {GROUP: Leadership(TWO.uid), other.service_group: Leadership(other.uid)}, pods
    )
    assert str(harness.reconcile(*pods).error).endswith("/pods/web-1: 500 InternalServerError: no")
    assert label_writes(harness) == [("web-3", LEADS)]


DENIALS = {
    "admission policy": ApiError(422, "Invalid", "ValidatingAdmissionPolicy 'team' denied request", causes=("",)),
    "forbidden": ApiError(403, "Forbidden", "ValidatingAdmissionPolicy 'team' denied request"),
    **{
        f"webhook with {status}": ApiError(status, "", 'admission webhook "team.example.com" denied the request: no')
        for status in (404, 409, 422)
    },
}


@pytest.mark.parametrize("denial", DENIALS.values(), ids=DENIALS)
@pytest.mark.parametrize("refused", ["web-1", "web-2"], ids=["old leader", "new leader"])
def test_refused_label_is_reported_and_retried_with_backoff_and_never_doubled(
    harness: Harness, clock: Clock, denial: ApiError, refused: str
) -> None:
    harness.api.refusals[f"patch pods shop/{refused}"] = denial
    old = (
        as_leader(ONE, terminating_or_finished=True)
        if refused == "web-1"
        else replace(ONE, terminating_or_finished=True)
    )
    for _ in range(300):
        report(harness, old, TWO, leader=TWO)
        clock.now += 0.2
    assert ("web-2", LEADS) not in label_writes(harness)
    assert harness.api.calls.count(f"patch pods shop/{refused}") <= 10
    event = next(event for event in harness.events if event.reason == "PodUpdateDenied")
    assert refused in event.note
    assert denial.message in event.note


def test_backoff_ends_when_the_pod_that_keeps_the_label_is_gone(harness: Harness, clock: Clock) -> None:
    harness.api.refusals["patch pods shop/web-1"] = DENIALS["admission policy"]
    for _ in range(8):
        clock.now += 60
        report(harness, as_leader(ONE, terminating_or_finished=True), TWO, leader=TWO)
    report(harness, TWO, leader=TWO)
    assert label_writes(harness) == [("web-2", LEADS)]


def test_label_needs_the_lease_a_service_and_a_fresh_report(harness: Harness, clock: Clock) -> None:
    harness.leading = False
    with pytest.raises(NotLeadingError):
        report(harness, as_leader(ONE, terminating_or_finished=True), TWO, leader=TWO)
    harness.leading, probed = True, list[Ring]()
    harness.rings.leaders.labels.request_round = probed.append
    clock.now += MAX_REPORT_AGE_SECONDS + 1
    harness.reconcile(TWO)
    assert probed == [RING]
    harness.api.objects["services"].clear()
    assert (report(harness, TWO, leader=TWO).requeue_after, label_writes(harness)) == (10, [])


def test_label_is_removed_if_gossip_is_off() -> None:
    harness = Harness(gossip="none")
    harness.reconcile(as_leader(ONE), TWO)
    assert label_writes(harness) == [("web-1", "")]


def test_claims_are_forgotten_with_their_pods_and_never_reach_other_namespaces(harness: Harness) -> None:
    """Anyone who may change Services could otherwise take the label from the leaders of others."""
    old = {
        "gone.default": LabelClaim("shop", "gone-1", "u8", "1"),
        "late.default": LabelClaim("shop", "late-1", "u9", "1"),
    }
    harness.api.add_service(
        RING, {service.LEADER_CLAIMS: claims_text(old | {GROUP: LabelClaim("bank", "db-1", "u7", "1")})}
    )
    harness.api.refusals["gone-1"] = ApiError(404, "NotFound", "")
    report(harness, ONE, TWO, leader=ONE)
    assert parse_label_claims(harness.api.annotation(RING, service.LEADER_CLAIMS)).keys() == {GROUP, "late.default"}
    assert label_writes(harness) == [("late-1", ""), ("web-1", LEADS)], "a late write may have labeled it"


@pytest.mark.parametrize(("costs", "cost"), [(False, LEADER_COST), (True, None)])
def test_label_comes_with_a_deletion_cost_unless_the_pod_has_one(costs: bool, cost: str | None) -> None:
    *_, change = map(label_steps(numbered_pod(1, has_deletion_cost=costs), "1", [GROUP]).send, (None, {}, True))
    assert change.cost == cost


def test_writes_can_be_repeated_and_leave_a_cost_of_the_user_alone() -> None:
    metadata = {"uid": "u00001", "resourceVersion": "7", "labels": {"app": "web"}, "annotations": {DELETION_COST: "5"}}
    named = ("shop", "web-1", "u00001")
    patched = jsonpatch.apply_patch(
        {"metadata": metadata}, LabelChange(*named, "true", resource_version=7).operations()
    )
    assert patched["metadata"]["labels"] == {"app": "web", LEADER_LABEL: "true"}
    for _ in range(2):
        patched = jsonpatch.apply_patch(patched, LabelChange(*named, "").operations())
        assert patched == {"metadata": metadata}
    with pytest.raises(jsonpatch.JsonPatchTestFailed):
        jsonpatch.apply_patch(patched, LabelChange(*named, "true", resource_version=6).operations())


@pytest.mark.parametrize(
    ("fields", "not_leading"),
    [({"has_stray_label": True}, ()), ({"leader_label": LEADS}, [TWO.uid])],
    ids=["fenced by the last controller", "former leader in a stale list"],
)
def test_leader_keeps_its_label_while_it_is_removed_from_a_pod_that_cannot_lead(fields, not_leading) -> None:
    changes = labels_to_remove([as_leader(ONE), replace(TWO, **fields)], Leadership(not_leading=frozenset(not_leading)))
    assert [change.uid for change in changes] == [TWO.uid]


@pytest.mark.parametrize(
    ("manager", "label", "costs"), [("kubectl", "", []), ("kubectl", LEADS, [None]), (LEADER_MANAGER, "", [""])]
)
def test_cost_is_removed_only_if_the_controller_has_set_it(manager: str, label: str, costs: list[str | None]) -> None:
    managed_fields = {"manager": manager, "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{DELETION_COST}": {}}}}}
    metadata = {
        "annotations": {DELETION_COST: LEADER_COST},
        "labels": {LEADER_LABEL: label},
        "managedFields": [managed_fields],
    }
    assert [change.cost for change in labels_to_remove([ring_pod({"metadata": metadata})], Leadership())] == costs


ELSEWHERE = '{"web.default": {"namespace": "shop", "name": "../../other/pods/db", "uid": "u", "number": "1"}}'


@pytest.mark.parametrize(
    "text", ["", "no JSON", "[]", '{"web.default": 7}', '{"web.default": {"uid": "u"}}', ELSEWHERE]
)
def test_claims_that_the_controller_has_not_written_are_ignored(text: str) -> None:
    assert parse_label_claims(text) == {}


@dataclass
class Server:
    """Two pods and the Services of their rings. A write has preconditions on its own object only."""

    labels: dict[str, str] = field(default_factory=lambda: {"web-1": "", "web-2": ""})
    versions: dict[str, int] = field(default_factory=lambda: {"web-1": 1, "web-2": 1})
    claims: dict[Ring | None, list[LabelClaim]] = field(default_factory=lambda: defaultdict(list))

    def apply(self, ring: Ring | None, step: Step, read_at: list[int]) -> Any:
        claims = self.claims[ring]
        if isinstance(step, ReadClaims):
            read_at[:] = [len(claims)]
            return {"web.default": claims[-1]} if claims else {}
        if isinstance(step, WriteClaim):
            if read_at != [len(claims)]:
                return False
            claims.append(step.claim)
            return True
        if step.resource_version not in (0, self.versions[step.name]):
            return False
        self.labels[step.name], self.versions[step.name] = step.value, self.versions[step.name] + 1
        assert list(self.labels.values()).count("true") < 2
        return True


def labeling_steps(server: Server, pod: RingPod, *electing_separately: RingPod) -> Iterator[None]:
    """Label a pod, and yield before each step reaches the server, so that other writes can come in between."""
    steps = label_steps(pod, pod.uid, [GROUP], electing_separately)
    result, read_at = None, [0]
    while True:
        try:
            step = steps.send(result)
        except StopIteration:
            return
        yield
        result = server.apply(pod.ring, step, read_at)


MAX_STEPS = 7


@pytest.mark.parametrize("earlier", [0, 1, 2, None], ids=["first", "one again", "two again", "two rings"])
def test_label_is_never_on_two_pods_however_the_writes_of_two_controllers_interleave(earlier: int | None) -> None:
    """One controller has lost its Lease without noticing. Two rings occur when a rollout to a new ring is undone."""
    for turns_of_first in combinations(range(2 * MAX_STEPS), MAX_STEPS):
        server = Server()
        if earlier:
            list(labeling_steps(server, numbered_pod(earlier, resource_version=1)))
        first = replace(ONE, resource_version=server.versions["web-1"])
        second = replace(
            TWO, resource_version=server.versions["web-2"], ring=Ring("shop", "new") if earlier is None else RING
        )
        runs = [
            labeling_steps(server, a, *[b] * a.elects_separately_from(b)) for a, b in ((first, second), (second, first))
        ]
        for turn in range(2 * MAX_STEPS):
            next(runs[turn not in turns_of_first], None)
