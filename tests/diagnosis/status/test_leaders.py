"""Test the findings about leader groups and nodes that need no history."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import RING
from testbed.samples.clusters import with_ring_state
from testbed.samples.ring_pods import NOW, with_fields
from tests.diagnosis.status.test_rules import pod
from tests.support.notes import other_notes
from webhook.cli.output.ring_tree import Style
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import render
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.report import Scope
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core import service
from webhook.rings.leaders import record
from webhook.rings.leaders.record import Copy, Obstacle, Origin, Phase, Record
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import to_text

LATER = NOW.timestamp() + 600
GROUP = "web.default"
HEALTH = RingHealth(3, {GROUP: "a"})
A, B, C = (pod(name, "abc".replace(name, ""), node=f"node-{name}", topology="leader") for name in "abc")
LEADER = with_fields(A, leader_label="true")
COPIES = tuple(Copy.of(member, "", 0, NOW.timestamp()) for member in (A, B, C))
LEADING = Record(leader=COPIES[0], in_sync=COPIES[:2], behind=COPIES[2:], phase=Phase.LEADING)


def report(*pods, health=HEALTH, stored=None, nodes=None, summary=None, **evidence):
    ring_service = with_ring_state(service.desired_service(RING), to_text(health) if health else "")
    if summary:
        ring_service = service.with_annotation(
            ring_service, service.SERVICE_STATE, service_state.to_text({GROUP: summary})
        )
    text = record.to_text({GROUP: stored} if stored else {})
    services = [service.with_annotation(ring_service, service.LEADER_RECORDS, text)]
    known = Evidence(now=LATER, nodes=nodes and frozenset(nodes), **evidence)
    return build_report(pods, services, {}, Scope("shop"), known)


def codes(result):
    return [finding.kind.code for finding in result.all_findings]


@pytest.mark.parametrize("stored", [None, LEADING])
def test_group_without_the_label_is_an_error_and_has_no_leader(stored):
    result = report(with_fields(A, switchover="any"), B, C, stored=stored)
    assert (codes(result), result.rings[0].health.leaders) == (["NoLeader"], {GROUP: ""})
    assert not result.all_findings[0].kind.status_only


@pytest.mark.parametrize(
    "stored",
    [
        None,
        LEADING,
        replace(LEADING, phase=Phase.HANDING_OVER),
        replace(LEADING, phase=Phase.HELD, obstacle=Obstacle.LEADER_TERMINATING),
    ],
)
@pytest.mark.parametrize(("grace_left", "is_ok"), [(10, True), (-10, False)])
def test_terminating_leader_explains_a_missing_one_only_during_its_grace_period(stored, grace_left, is_ok):
    terminating = with_fields(A, terminating_or_finished=True, deletion_deadline=LATER + grace_left)
    others = (with_fields(B, peers=(C.address,)), with_fields(C, peers=(B.address,)))
    assert as_json(report(terminating, *others, stored=stored), LATER)["ok"] is is_ok


@pytest.mark.parametrize(("age", "expected"), [(10, "RingChanging"), (20, "NoLeader")])
def test_new_pods_explain_a_missing_leader_only_for_the_time_of_an_appointment(age, expected):
    pods = (with_fields(member, created=LATER - age, running_since=LATER - age) for member in (A, B, C))
    assert codes(report(*pods)) == [expected]


def test_service_in_the_wrong_role_is_an_error():
    assert codes(report(LEADER, B, C, stored=replace(LEADING, wrong_roles=(B.uid,)))) == ["WrongRole"]


def test_rollout_that_an_edit_has_stalled_is_an_error_that_names_the_edit():
    waiting = replace(LEADING, phase=Phase.WAITING, obstacle=Obstacle.DATA_ELSEWHERE)
    [finding] = report(A, B, C, stored=replace(waiting, moved_from=Origin(str(RING), "web.old", ("x",)))).all_findings
    assert (finding.kind.code, "from web.old to web.default" in finding.message) == ("DataInAnotherGroup", True)


def test_group_without_room_for_its_record_gets_a_note():
    text = record.to_text({f"other{number}.default": LEADING for number in range(1000)})
    ring_service = with_ring_state(service.desired_service(RING), to_text(HEALTH))
    services = [service.with_annotation(ring_service, service.LEADER_RECORDS, text)]
    assert codes(build_report((LEADER, B, C), services, {}, Scope("shop"), Evidence(now=LATER))) == ["TooManyGroups"]


def test_group_needs_no_label_if_the_controller_cannot_know_its_leader():
    assert codes(report(A, B, C, health=None)) == []
    guarded = RingHealth(unreachable={ProbeError.TOKEN: NameSample(3, ("a", "b", "c"))})
    assert codes(report(A, B, C, health=guarded)) == ["GatewayGuarded"]


def test_waiting_group_is_not_told_to_force_a_pod_that_does_not_answer():
    waiting = replace(LEADING, in_sync=COPIES[:1], behind=COPIES[1:], phase=Phase.WAITING, obstacle=Obstacle.NO_DATA)
    health = replace(HEALTH, lost_nodes=NameSample(1, ("node-a",)), stopped=NameSample(1, ("b",)))
    result = report(LEADER, B, C, health=health, stored=waiting)
    assert codes(result) == ["NodeLost", "WaitingForData", "NoAnswer"]
    assert result.all_findings[1].advice.endswith("--to c --force")


def test_copies_of_the_data_are_in_text_and_json():
    result = report(LEADER, B, C, stored=LEADING)
    assert "presumed to have it: a and b; behind: c" in render(result, Style(LATER))
    [group] = as_json(result, LATER)["rings"][0]["groups"]
    assert (group["phase"], group["behind"]) == ("Leading", [{"pod": "shop/c", "node": "node-c", "claim": None}])


@pytest.mark.parametrize(("hours", "expected"), [(23, ["DataLost"]), (25, []), (-(10**12), [])])
def test_loss_of_data_is_a_note_for_a_day(hours, expected):
    result = report(LEADER, B, C, stored=replace(LEADING, data_lost_at=LATER - hours * 3600))
    assert codes(result) == expected
    assert as_json(result, LATER)["ok"]


@pytest.mark.parametrize("discovery", ["managed", "none"])
def test_mark_of_kubernetes_shows_a_lost_node_without_a_controller(discovery):
    marked = with_fields(pod("a", node="node-a", ready=False, discovery=discovery), node_lost=True)
    result = report(marked, health=None)
    findings = result.findings if discovery == "none" else result.all_findings
    outage, finding = (finding for finding in findings if finding.kind.code not in other_notes("EvictedFromLostNode"))
    assert (outage.kind.code, finding.kind.code, finding.pods) == ("NotServing", "NodeLost", ("shop/a",))


def test_stale_report_about_a_lost_node_is_dropped():
    only_c = NameSample(1, ("c",))
    health = replace(HEALTH, never_joined=only_c, unreachable={ProbeError.UNREACHABLE: only_c})
    assert codes(report(LEADER, B, with_fields(C, ready=False, node_lost=True), health=health)) == ["NodeLost"]


@pytest.mark.parametrize(
    ("node_of_c", "nodes", "is_noted"),
    [
        ("node-a", None, False),
        ("node-a", ["node-a"], False),
        ("node-c", ["node-a", "node-c"], False),
        ("node-c", None, True),
        ("node-a", ["node-a", "node-b", "node-c"], True),
    ],
)
def test_majority_on_one_node_is_noted_only_if_pods_can_move(node_of_c, nodes, is_noted):
    result = report(LEADER, with_fields(B, node="node-a"), with_fields(C, node=node_of_c), nodes=nodes)
    assert codes(result) == ["MajorityOnOneNode"] * is_noted
    assert all("kubectl delete pod b -n shop" in finding.advice for finding in result.all_findings)


@pytest.mark.parametrize("obstacle", [Obstacle.NO_MAJORITY, Obstacle.NO_DATA, Obstacle.LEADER_HANGS])
def test_slow_pods_are_no_reason_to_force_a_leader(obstacle):
    health = replace(HEALTH, unreachable={ProbeError.SLOW: NameSample(2, ("a", "b"))})
    stored = replace(LEADING, phase=Phase.WAITING, obstacle=obstacle)
    advice = [finding.advice for finding in report(LEADER, B, C, health=health, stored=stored).all_findings]
    assert (bool(advice), "--force" in " ".join(advice)) == (True, False)
