"""Test that data belongs to the workload, whichever ring or group an edit moves its pods to (rule 6)."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import GROUP, pod, reported
from testbed.rings.model.pods import NOW, RING
from tests.rings.leaders.groups import ended, group, leader_of, member, names, new, on_claim, sent, state, view
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import ARGO_HASH
from webhook.rings.core.pods import Owner
from webhook.rings.leaders.data import edits, restores
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import NO_RECORD, Followers, Obstacle, Phase, from_text, to_text
from webhook.rings.leaders.standby import stand_by
from webhook.rings.leaders.state import GroupState

OLD_RING = Ring("shop", "old")
WEB = {"owner": Owner("apps/v1", "StatefulSet", "web", "u-web"), "keeps_data": True}
OLD_PODS = [pod(n, ring=OLD_RING, **WEB, **on_claim(n)) for n in (1, 2)]
OLD_RECORDS = {(OLD_RING, GROUP): state(1, 2, behind=[3], claims=True).record}
ALONE, HELD = reported(3, candidate=3), view(1, 2, 3, leader=None)


def moved(number: int, report=ALONE, **fields):
    return new(number, report, **(WEB | on_claim(number) | fields))


def decided(*members, others=OLD_PODS, records=OLD_RECORDS, before=None, **fields):
    observed, before = group(*members, **fields), before or GroupState()
    if edits.may_have_predecessor(observed, before.record):
        observed.predecessor = edits.find_predecessor(observed, before.record, others, records)
    return decide(observed, before)


def test_moved_pod_waits_and_names_the_edit_and_the_three_ways_out() -> None:
    decision = decided(moved(3))
    record, [notice] = decision.state.record, decision.notices
    assert (record.phase, record.obstacle, sent(decision)) == (Phase.WAITING, Obstacle.DATA_ELSEWHERE, ["3 is held"])
    assert from_text(to_text({GROUP: record})) == {GROUP: record}
    for text in (
        "the ring from old.shop to default.shop",
        "kubectl rollout undo statefulset/web -n shop",
        "kubectl delete pod web-1 web-2 -n shop",
        "habitat-webhook switchover statefulset/web -n shop --to web-3 --force",
    ):
        assert text in notice.note


def test_moved_pod_of_an_argo_rollout_is_told_the_commands_for_a_rollout() -> None:
    owner = Owner("apps/v1", "ReplicaSet", "web-5d8", "u")
    [notice] = decided(moved(3, owner=owner, template_label=ARGO_HASH, template_hash="5d8")).notices
    assert "kubectl argo rollouts undo web -n shop" in notice.note
    assert "habitat-webhook switchover rollout/web -n shop" in notice.note


def test_moved_pod_waits_even_if_its_own_claim_was_in_sync() -> None:
    records = {(OLD_RING, GROUP): state(1, 2, 3, claims=True).record}
    assert decided(moved(3), records=records).state.record.obstacle is Obstacle.DATA_ELSEWHERE


@pytest.mark.parametrize("fields", [None, {"in_sync": ()}, {"followers": Followers.PASSIVE}], ids=str)
def test_moved_pod_keeps_waiting_whatever_becomes_of_the_old_record(fields) -> None:
    old = state(1, 2, 3, claims=True).record
    held = decided(moved(3), records={(OLD_RING, GROUP): old}).state
    records = {} if fields is None else {(OLD_RING, GROUP): replace(old, **fields)}
    assert decided(moved(3, HELD), records=records, before=held).state.record.obstacle is Obstacle.DATA_ELSEWHERE


def test_pod_that_has_moved_twice_names_the_group_with_the_data_and_not_the_one_that_waits() -> None:
    between = Ring("shop", "between")
    records = {(between, GROUP): decided(moved(3)).state.record} | OLD_RECORDS
    decision = decided(moved(3), others=[pod(4, ring=between, **WEB), *OLD_PODS], records=records)
    assert decision.state.record.moved_from.ring == str(OLD_RING)


@pytest.mark.parametrize(("data_lost_at", "waits"), [(NOW - 3, True), (0, False)], ids=["after a loss", "never Ready"])
def test_only_one_group_of_a_workload_starts_empty_after_a_loss(data_lost_at: float, waits: bool) -> None:
    starting = replace(state(1).record, in_sync=(), data_lost_at=data_lost_at)
    decision = decided(moved(3), records={(OLD_RING, GROUP): starting})
    assert (decision.state.record.obstacle is Obstacle.DATA_ELSEWHERE) is waits


def test_claim_of_the_last_leader_leads_once_the_old_pods_are_gone() -> None:
    decision = decided(*(moved(n, HELD) for n in (3, 2, 1)), others=[])
    assert (leader_of(decision), decision.state.record.moved_from, decision.notices) == (1, None, ())


def test_group_that_moves_back_does_not_use_its_outdated_record() -> None:
    outdated = state(3, leader=3, claims=True)
    outdated = replace(
        outdated, record=replace(outdated.record, leader=replace(outdated.record.leader, since=NOW - 900))
    )
    assert leader_of(decided(*(moved(n, HELD) for n in (1, 2, 3)), others=[], before=outdated)) == 1


def test_old_group_does_not_wait_for_the_pods_that_wait_for_it() -> None:
    records = {(OLD_RING, GROUP): decided(moved(3)).state.record}
    decision = decided(*(moved(n, HELD) for n in (1, 2)), records=records, before=state(1, 2, claims=True))
    assert decision.state.record.phase is Phase.LEADING


def test_forced_pod_leads_and_the_loss_is_reported() -> None:
    decision = decided(moved(3, switchover="force:web-3"), before=decided(moved(3)).state)
    assert (leader_of(decision), [notice.kind.code for notice in decision.notices]) == (3, ["DataLost"])


def test_loss_is_reported_if_old_pods_without_claims_are_gone_before_the_new_ones_start() -> None:
    decision = decided(moved(1, HELD, data_volume=None), others=[], records={(OLD_RING, GROUP): state(1).record})
    assert [notice.kind.code for notice in decision.notices] == ["DataLost"]


@pytest.mark.parametrize("fields", [{"stateless": True, "keeps_data": False}, {"keeps_data": False}])
def test_group_without_evidence_of_data_starts_as_usual(fields) -> None:
    others = [replace(old, keeps_data="stateless" in fields) for old in OLD_PODS]
    assert decided(moved(3, **fields), others=others).state.record.phase is Phase.STARTING


def test_running_group_is_never_held() -> None:
    running = member(3, view(3, leader=3), leader_label="true", **WEB)
    assert decided(running).leader == running.pod.uid


def test_standalone_pod_has_the_data_of_the_leader_group_that_its_workload_becomes() -> None:
    standalone = pod(1, has_leader_topology=False, **WEB, **on_claim(1))
    stalled = decided(moved(2, HELD), moved(3, HELD), others=[standalone], records={})
    assert "from standalone to leader" in stalled.notices[0].note
    assert leader_of(decided(*(moved(n, HELD) for n in (3, 2, 1)), others=[], records={}, before=stalled.state)) == 1


def test_standalone_pod_is_held_before_the_first_moved_pod_can_win_with_its_vote() -> None:
    standalone = member(1, None, has_leader_topology=False, **WEB, **on_claim(1))
    fields = {"others": [standalone.pod], "records": {}, "ring": {standalone.pod.uid: standalone.supervisor}}
    assert sent(decided(ended(2, **WEB), **fields)) == ["1 is held"]
    assert sent(decided(moved(3), **fields)) == ["3 is held"]


def test_claim_that_is_older_than_its_pod_leads_before_new_ones() -> None:
    created = {("shop", f"data-{n}"): NOW - (9000 if n == 2 else 41) for n in (1, 2, 3)}
    members = [moved(n, HELD) for n in (1, 2, 3)]
    assert leader_of(decided(*members, others=[], records={}, claims_created=created)) == 2


def test_unlabeled_claim_of_the_leader_counts_in_a_namespace_of_another_name() -> None:
    record = state(2, leader=2, behind=[1], claims=True).record
    assert restores.in_namespace(record, RING.namespace, NOW, lambda *_: restores.Claim()) is record
    record = restores.in_namespace(record, "copy", NOW, lambda *_: restores.Claim())
    members, created = [moved(n, HELD, namespace="copy") for n in (1, 2, 3)], {("copy", "data-2"): NOW - 60}
    decision = decide(group(*members, claims_created=created), GroupState(record=record))
    assert (leader_of(decision), names(decision.state.record.in_sync), decision.notices) == (2, [2], ())


def test_standby_holds_moved_pods_that_have_no_record_yet() -> None:
    observed = group(moved(3))
    observed.predecessor = edits.find_predecessor(observed, NO_RECORD, OLD_PODS, OLD_RECORDS)
    assert sent(stand_by(observed, NO_RECORD)) == ["3 is held"]


def test_earlier_loss_is_not_reported_again_when_a_group_inherits_a_record() -> None:
    before = state(4, leader=4, data_lost_at=NOW - 100)
    labeled = [replace(old, leader_label="true") for old in OLD_PODS[:1]]
    decision = decided(moved(3), others=labeled, before=before)
    assert [notice.kind.code for notice in decision.notices] == ["DataInAnotherGroup"]
