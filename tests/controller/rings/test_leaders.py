"""The label of a leader: who may keep it, and the steps by which a pod gets it. tests/.../test_model.py runs them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import Any

import jsonpatch
import pytest

from tests.controller.rings.members import member
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.standing import Standing
from webhook.controller.rings.leaders import (
    LEADER_COST,
    Claim,
    Mark,
    Read,
    Step,
    Write,
    label,
    read_claims,
    unlabelled,
    waits,
    withdrawn,
)
from webhook.controller.rings.pods import DELETION_COST, LEADER_MANAGER, Member
from webhook.controller.rings.pods import member as projected
from webhook.inject.membership import LEADER_LABEL


def leading(number: int, **fields: object) -> Member:
    return member(number, **({"leader": True, "mark": "true", "costs": True, "costs_for_us": True} | fields))


def taken_from(*pods: Member, said: Standing | None = None) -> list[str]:
    return [mark.name for mark in withdrawn(pods, said or Standing())]


@pytest.mark.parametrize("state", [{"gone": True}, {"running_since": None}], ids=["deleted", "killed"])
def test_pod_that_ends_loses_the_label_before_anybody_is_asked(state: dict[str, object]) -> None:
    assert taken_from(leading(1, **state), member(2)) == ["web-1"]
    assert unlabelled([leading(1, mark="", **state)], Standing(leader=member(1).uid)) is None


def test_of_two_labels_that_somebody_has_written_the_leader_keeps_its_own() -> None:
    """Such as in the template of a Deployment."""
    assert taken_from(leading(1), leading(2)) == ["web-1", "web-2"]
    assert taken_from(leading(1), leading(2), said=Standing(leader=member(2).uid)) == ["web-1"]


def test_older_pods_of_a_workload_have_their_leader_labeled_though_another_ring_has_one() -> None:
    old, old_too, new, newer = member(1), member(2), member(3), member(4)
    assert waits(new, [new, newer], [old, replace(old_too, gone=True)])
    assert not waits(old_too, [old_too], [new]), "the last old pod"
    assert not waits(new, [new], [replace(old, gone=True)])
    assert waits(new, [new], [leading(4)]), "the rollout was undone, and the old ring had its turn"


def test_writes_can_be_repeated_and_leave_a_cost_of_the_user_alone() -> None:
    metadata = {"uid": "u00001", "resourceVersion": "7", "labels": {"app": "web"}, "annotations": {DELETION_COST: "5"}}
    named = ("shop", "web-1", "u00001")
    marked = jsonpatch.apply_patch({"metadata": metadata}, Mark(*named, "true", version=7).operations())
    assert marked["metadata"]["labels"] == {"app": "web", LEADER_LABEL: "true"}
    for _ in range(2):
        marked = jsonpatch.apply_patch(marked, Mark(*named, "").operations())
        assert marked == {"metadata": metadata}
    with pytest.raises(jsonpatch.JsonPatchTestFailed):
        jsonpatch.apply_patch(marked, Mark(*named, "true", version=6).operations())


def test_cost_that_the_user_has_set_stays_though_it_is_the_controllers_own_value() -> None:
    cost = {DELETION_COST: LEADER_COST}
    theirs = read({"annotations": cost, "managedFields": [wrote("kubectl")]})
    assert taken_from(theirs) == []
    (mark,) = withdrawn([read({"annotations": cost, "labels": {LEADER_LABEL: "true"}})], Standing())
    assert mark.cost is None
    (mark,) = withdrawn([read({"annotations": cost, "managedFields": [wrote(LEADER_MANAGER)]})], Standing())
    assert mark.cost == ""


@pytest.mark.parametrize(("costs", "cost"), [(False, LEADER_COST), (True, None)])
def test_label_comes_with_a_deletion_cost_unless_the_pod_has_one(costs: bool, cost: str | None) -> None:
    steps = label(member(1, costs=costs), "1", GROUPS)
    *_, mark = map(steps.send, (None, {}, True))
    assert mark.cost == cost


def read(metadata: dict[str, Any]) -> Member:
    return projected({"metadata": {"name": "web-1", "uid": "u1"} | metadata})


def wrote(manager: str) -> dict[str, Any]:
    return {"manager": manager, "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{DELETION_COST}": {}}}}}


ELSEWHERE = '{"web.default": {"namespace": "shop", "name": "../../other/pods/db", "uid": "u", "number": "1"}}'


@pytest.mark.parametrize(
    "text", ["", "no JSON", "[]", '{"web.default": 7}', '{"web.default": {"uid": "u"}}', ELSEWHERE]
)
def test_claims_that_the_controller_has_not_written_are_none(text: str) -> None:
    assert read_claims(text) == {}


@dataclass
class Server:
    """Two pods and the Services of their rings. A write is compared with its own object only."""

    marks: dict[str, str] = field(default_factory=lambda: {"web-1": "", "web-2": ""})
    versions: dict[str, int] = field(default_factory=lambda: {"web-1": 1, "web-2": 1})
    claims: dict[Ring | None, list[Claim]] = field(default_factory=lambda: defaultdict(list))

    def answer(self, ring: Ring | None, step: Step, read_at: list[int]) -> Any:
        claims = self.claims[ring]
        if isinstance(step, Read):
            read_at[:] = [len(claims)]
            return {"web.default": claims[-1]} if claims else {}
        if isinstance(step, Write):
            if read_at != [len(claims)]:
                return False
            claims.append(step.claim)
            return True
        if step.version not in (0, self.versions[step.name]):
            return False
        self.marks[step.name], self.versions[step.name] = step.value, self.versions[step.name] + 1
        assert list(self.marks.values()).count("true") < 2
        return True


def labelled(server: Server, pod: Member, *apart: Member) -> Iterator[None]:
    """Stop after each step has been asked for, before the server has it: so long a write can be under way."""
    steps = label(pod, pod.uid, GROUPS, apart)
    answer, read_at = None, [0]
    while True:
        try:
            step = steps.send(answer)
        except StopIteration:
            return
        yield
        answer = server.answer(pod.ring, step, read_at)


MOST_STEPS = 7
GROUPS = ("web.default",)


@pytest.mark.parametrize("earlier", ["", "web-1", "web-2"], ids=["first", "one again", "two again"])
def test_two_controllers_never_label_two_pods_however_their_writes_mix(earlier: str) -> None:
    """One has lost its leadership without knowing it. Every order of their steps is tried."""
    for of_one in combinations(range(2 * MOST_STEPS), MOST_STEPS):
        server = Server()
        if earlier:
            list(labelled(server, member(int(earlier[-1]), version=1)))
        runs = [labelled(server, member(n, version=server.versions[f"web-{n}"])) for n in (1, 2)]
        for turn in range(2 * MOST_STEPS):
            next(runs[turn not in of_one], None)


def test_two_rings_of_one_workload_never_label_two_pods_however_their_writes_mix() -> None:
    """A rollout that changes the ring was undone, and both rings have had their turn."""
    for of_one in combinations(range(2 * MOST_STEPS), MOST_STEPS):
        server = Server()
        one, two = member(1, version=1), member(2, version=1, ring=Ring("shop", "new"))
        runs = [labelled(server, one, two), labelled(server, two, one)]
        for turn in range(2 * MOST_STEPS):
            next(runs[turn not in of_one], None)
