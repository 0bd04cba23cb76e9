"""Test how the reports of a group determine which pod leads."""

from dataclasses import replace

from testbed.rings.model.client import pod, reported, supervisor
from testbed.rings.model.pods import NOW
from webhook.rings.leaders.evidence.votes import Votes, count_votes
from webhook.rings.observation.supervisors import LiveSupervisor

LED_BY_1, LED_BY_2, VOTING = reported(1, 2, 3, leader=1), reported(1, 2, 3, leader=2), reported(1, 2, 3)


def votes(*supervisors: LiveSupervisor, labeled: int = 0, size: int = 3) -> Votes:
    """Return the votes of a group of `size` pods, in which pod number `labeled` has the leader label."""
    pods = [pod(n, leader_label="true" if n == labeled else "") for n in range(1, size + 1)]
    return count_votes(supervisors, pods, NOW)


def test_pod_leads_if_it_reports_so_and_most_of_its_group_agree() -> None:
    assert votes(supervisor(1, LED_BY_1), supervisor(2, LED_BY_1), supervisor(3)).leader == pod(1).uid
    assert votes(supervisor(1), supervisor(2, LED_BY_1), supervisor(3, LED_BY_1)).leader == ""
    for agreeing, size, leader in ((2, 5, ""), (64, 127, pod(1).uid), (64, 128, "")):
        assert votes(*(supervisor(n + 1, LED_BY_1) for n in range(agreeing)), size=size).leader == leader


def test_pod_is_refuted_by_itself_or_by_most_of_the_group() -> None:
    assert (
        pod(1).uid
        in votes(supervisor(1, VOTING), supervisor(2, LED_BY_1), supervisor(3, LED_BY_1), labeled=1).not_leading
    )
    assert (
        pod(1).uid
        in votes(supervisor(1, LED_BY_1), supervisor(2, LED_BY_2), supervisor(3, LED_BY_2), labeled=1).not_leading
    )
    assert (
        pod(1).uid not in votes(supervisor(1, LED_BY_1), supervisor(2, LED_BY_2), supervisor(3), labeled=1).not_leading
    )


def test_unreachable_leader_is_refuted_once_most_of_its_group_hold_an_election() -> None:
    assert pod(1).uid in votes(supervisor(2, VOTING), supervisor(3, VOTING), labeled=1).not_leading
    assert pod(1).uid in votes(*(supervisor(n, VOTING) for n in (2, 3, 4, 5)), labeled=1, size=5).not_leading
    assert pod(1).uid in votes(supervisor(2, LED_BY_2), supervisor(3, LED_BY_2), labeled=1).not_leading
    assert pod(1).uid not in votes(supervisor(2, LED_BY_1), supervisor(3, LED_BY_1), labeled=1).not_leading, (
        "they follow it"
    )
    assert pod(1).uid not in votes(supervisor(2, VOTING), supervisor(3, VOTING), labeled=1, size=5).not_leading, (
        "no majority"
    )


def test_pods_that_have_just_started_or_are_terminating_have_no_vote() -> None:
    new = {"ready": False, "running_since": NOW - 2, "unready_since": NOW - 3}
    pods = [
        pod(1),
        pod(2),
        *(pod(n, **new) for n in (3, 4, 5)),
        pod(6, terminating_or_finished=True),
        pod(7, terminating_or_finished=True),
    ]
    supervisors = [replace(supervisor(p + 1, LED_BY_1 if p < 2 else VOTING), pod=pods[p]) for p in range(5)]
    assert count_votes(supervisors, pods, NOW).leader == pod(1).uid
    late = [replace(p, running_since=NOW - 60) if p.running_since == NOW - 2 else p for p in pods]
    assert count_votes(supervisors, late, NOW).leader == ""


def test_one_report_settles_a_group_whose_leader_has_its_label() -> None:
    assert votes(supervisor(1), supervisor(2, LED_BY_1), supervisor(3), labeled=1).settled
    assert not votes(supervisor(1), supervisor(2, LED_BY_1), supervisor(3)).settled
    assert not votes(supervisor(1), supervisor(2, LED_BY_2), supervisor(3), labeled=1).settled
    assert not votes(supervisor(1), supervisor(2, VOTING), supervisor(3), labeled=1).settled
    assert not votes(supervisor(2, LED_BY_1), supervisor(3, LED_BY_1)).settled, "they follow a dead leader"
