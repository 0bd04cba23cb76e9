"""Test `habitat-webhook switchover` without a controller. tests/controller/rings/simulated runs it with one."""

import re
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from testbed.processes.command_line import error_message
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer
from webhook.cli.commands import switchover as command
from webhook.common.names.keys import CHECKS_REPLICATION, SWITCHOVER, SWITCHOVER_REFUSED
from webhook.common.objects.owners import ARGO_HASH
from webhook.diagnosis.switchover import GapTimer, SwitchoverError, successor
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.service import LEADER_RECORDS
from webhook.rings.leaders.record import Copy, Record, to_text
from webhook.rings.leaders.switchover import Refusal

LEADS = {"habitat.sh/leader": "true"}


def pod(number: int, labels: dict[str, str] | None = None, topology: str = "leader", **state: Any) -> dict[str, Any]:
    raw = injected_pod(f"web-{number}", topology=topology)
    labels = {"pod-template-hash": "6d8f"} | (labels or {})
    return stored(raw, f"10.0.0.{number}", owner="web-6d8f", labels=dict(labels), **state)


def annotated(raw: dict[str, Any], name: str, value: str) -> dict[str, Any]:
    return raw | {"metadata": raw["metadata"] | {"annotations": raw["metadata"]["annotations"] | {name: value}}}


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    """Enable watches, on pods that never change."""
    api.watches = True
    return api


LEADER, FOLLOWER, UNREADY = pod(1, LEADS), pod(2), pod(3, ready=False)
REFUSED = {
    "target not Ready": ([LEADER, FOLLOWER, UNREADY], "web-3", "may not have the data.* Ready followers: web-2."),
    "target leads": ([LEADER, FOLLOWER], "pod/web-1", "web-1 already leads"),
    "target unknown": ([LEADER, FOLLOWER], "db-0", '"db-0" is not a running member of the group web.default'),
    "target deleted": ([LEADER, pod(2, going=True)], "web-2", "not a running member"),
    "no Ready follower": ([LEADER, UNREADY], "any", "No other member of the group is Ready"),
    "no leader": ([FOLLOWER], "any", "No pod of its group in this namespace has the label"),
    "standalone": ([pod(1, topology="standalone")], "any", "elect no leader"),
    "leader deleted": ([pod(1, LEADS, going=True), FOLLOWER], "any", "web-1 is being deleted"),
    "members elect": ([pod(1, LEADS | {"habitat.sh/leader-appointment": "none"}), FOLLOWER], "any", "only its members"),
    "pending": ([annotated(LEADER, SWITCHOVER, "any"), FOLLOWER], "any", "annotate pod web-1 habitat.sh/switchover-"),
}


@pytest.mark.parametrize(("pods", "target", "reason"), REFUSED.values(), ids=REFUSED)
def test_switchover_refuses_before_it_patches(pods: list[Any], target: str, reason: str, api: FakeApiServer) -> None:
    api["pods"] = pods
    result = api.run("switchover", "deploy", "web", "--to", target)
    assert (result.exit_code, api.patches) == (1, [])
    assert re.search(reason, result.stderr), result.stderr


@pytest.mark.parametrize(
    ("workload", "message"),
    [("web", "Write KIND/NAME"), ("job/web", "Write KIND/NAME"), ("sts/web", 'StatefulSet "web" has no injected pods')],
)
def test_switchover_needs_a_workload_with_pods(workload: str, message: str, api: FakeApiServer) -> None:
    api["pods"] = [LEADER, FOLLOWER]
    assert message in error_message(api.run("switchover", workload))


@pytest.mark.parametrize("forbidden", ["pods", "pods/web-1"])
def test_switchover_names_the_permissions_that_it_needs(forbidden: str, api: FakeApiServer) -> None:
    api.update({"pods": [LEADER, FOLLOWER]} | {forbidden: 403})
    assert "may get, list, watch and patch pods" in error_message(api.run("switchover", "deployment/web"))


@pytest.mark.parametrize("status", [1, 130], ids=["timeout", "Ctrl-C"])
def test_switchover_withdraws_an_unanswered_request(
    status: int, api: FakeApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    if status == 130:
        monkeypatch.setattr(command, "successor", interrupt)
    api.update({"pods": [LEADER, FOLLOWER], "pods/web-1": annotated(LEADER, SWITCHOVER, "any")})
    result = api.run("switchover", "deployment/web", "--timeout=1")
    assert result.exit_code == status
    assert "The request was withdrawn. web-1 still leads. Check that a controller runs" in result.stderr
    assert [body["metadata"]["annotations"] for _, body in api.patches] == [
        {SWITCHOVER: "any", SWITCHOVER_REFUSED: None},
        {SWITCHOVER: None},
    ]


def copy_of(raw: dict[str, Any], since: float = 0) -> Copy:
    return Copy.of(ring_pod(raw), "id", 0, since)


@pytest.mark.parametrize(
    ("record", "loss"),
    [
        (None, "All data that web-3 does not have is lost"),
        (
            Record(in_sync=(copy_of(LEADER),)),
            "never been in sync. It may be empty, and its data replaces that of pod web-1",
        ),
        (
            Record(in_sync=(copy_of(LEADER),), behind=(copy_of(UNREADY, 60),)),
            "fell behind at about 1970-01-01 00:01:00 UTC",
        ),
        (Record(in_sync=(copy_of(LEADER), copy_of(UNREADY))), "web-3 was in sync"),
    ],
)
def test_forced_switchover_needs_no_leader_and_says_what_is_lost(
    record: Record | None, loss: str, api: FakeApiServer
) -> None:
    ring_service = {"metadata": {"annotations": {LEADER_RECORDS: to_text({"web.default": record} if record else {})}}}
    vouched = annotated(UNREADY, CHECKS_REPLICATION, "true")
    api.update({"pods": [vouched], "pods/web-3": vouched, "services/habitat-ring-default": ring_service})
    assert loss in api.run("switchover", "deployment/web", "--to=web-3", "--force", "--timeout=1").stderr
    assert api.patches[0][1]["metadata"]["annotations"][SWITCHOVER] == "force:web-3"


def test_forced_switchover_does_not_call_an_unchecked_copy_in_sync(api: FakeApiServer) -> None:
    records = to_text({"web.default": Record(in_sync=(copy_of(UNREADY),))})
    ring_service = {"metadata": {"annotations": {LEADER_RECORDS: records}}}
    api.update({"pods": [UNREADY], "pods/web-3": UNREADY, "services/habitat-ring-default": ring_service})
    output = api.run("switchover", "deployment/web", "--to=web-3", "--force", "--timeout=1").stderr
    assert ("in sync" in output, CHECKS_REPLICATION in output) == (False, True)


@pytest.mark.parametrize(("is_terminal", "answer", "acts"), [(False, "", True), (True, "y", True), (True, "n", False)])
def test_switchover_warns_before_it_changes_the_leader_of_a_plan_that_fails(
    is_terminal: bool, answer: str, acts: bool, api: FakeApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(command, "sys", SimpleNamespace(stdin=SimpleNamespace(isatty=lambda: is_terminal)))
    monkeypatch.setattr(command, "successor", lambda *_: ring_pod(FOLLOWER))
    leader, follower = (pod(number, role | {"habitat.sh/service": "mysql"}) for number, role in ((1, LEADS), (2, {})))
    leader["spec"]["containers"][0]["image"] = "core/mysql:5.7.35-20260101000000"
    api.update({"pods": [leader, follower], "pods/web-1": leader})
    result = api.run("switchover", "deployment/web", stdin=answer)
    assert result.stderr.startswith("warning: core/mysql does not work as a leader group")
    assert (result.exit_code, bool(api.patches)) == (0 if acts else 1, acts)


@pytest.mark.parametrize(
    ("target", "known", "warns"),
    [
        ("web-2", {}, True),
        ("any", {}, False),
        ("web-2", {"synchronous": True}, False),
        ("web-2", {"min_position": 7}, False),
    ],
)
def test_switchover_says_that_it_cannot_see_the_lag_of_a_named_pod(target, known, warns, api, monkeypatch) -> None:
    monkeypatch.setattr(command, "successor", lambda *_: ring_pod(FOLLOWER))
    records = to_text({"web.default": Record(in_sync=(copy_of(LEADER),), **known)})
    ring_service = {"metadata": {"annotations": {LEADER_RECORDS: records}}}
    api.update({"pods": [LEADER, FOLLOWER], "pods/web-1": LEADER, "services/habitat-ring-default": ring_service})
    result = api.run("switchover", "deployment/web", f"--to={target}")
    assert (result.exit_code, "cannot see whether web-2 has caught up" in result.stderr) == (0, warns)


def test_forced_switchover_needs_a_running_target(api: FakeApiServer) -> None:
    api["pods"] = [pod(1, running=False), UNREADY]
    assert "--force needs --to POD" in error_message(api.run("switchover", "deployment/web", "--force"))
    result = api.run("switchover", "deployment/web", "--force", "--to=web-1")
    assert (result.exit_code, "Running members: web-3." in result.stderr, api.patches) == (1, True, [])


def test_forced_switchover_is_complete_when_its_own_pod_serves() -> None:
    requested = replace(ring_pod(FOLLOWER), switchover="force:web-2")
    assert successor(requested, [ring_pod(LEADER), ring_pod(FOLLOWER)]) is None
    assert successor(requested, [ring_pod(pod(2, LEADS))]).name == "web-2"


def test_successor_ignores_the_refusal_of_an_earlier_request() -> None:
    refused = ring_pod(annotated(LEADER, SWITCHOVER_REFUSED, Refusal.TARGET_CRASHES.code))
    requested = replace(ring_pod(LEADER), switchover="any", resource_version=refused.resource_version + 1)
    assert successor(requested, [refused]) is None
    with pytest.raises(SwitchoverError, match="keeps restarting"):
        successor(requested, [replace(refused, resource_version=requested.resource_version + 1)])


def test_successor_is_ready_and_the_request_is_removed() -> None:
    former, new = ring_pod(pod(1)), ring_pod(pod(2, LEADS))
    requested = replace(former, switchover="any")
    assert successor(requested, [requested, new]) is None
    assert successor(requested, [former, replace(new, ready=False)]) is None
    assert successor(requested, [former, new]) == new
    assert successor(requested, [replace(requested, terminating_or_finished=True), new]) == new


def test_gap_timer_adds_up_the_time_without_a_ready_leader() -> None:
    gap = GapTimer(ring_pod(LEADER))
    steps = {0: [LEADER], 10: [pod(1)], 12: [pod(2, LEADS, ready=False)], 13: [pod(2, LEADS)], 20: [pod(2, LEADS)]}
    for now, pods in steps.items():
        gap.observe([ring_pod(raw) for raw in pods], now)
    assert gap.seconds == 3


@pytest.mark.parametrize(("owner", "workload"), [("ReplicaSet", "rollout/web"), ("CloneSet", "cloneset/web-77f")])
def test_switchover_finds_the_pods_of_custom_kinds(owner: str, workload: str, api: FakeApiServer) -> None:
    api["pods"] = [leader := pod(1, LEADS | {ARGO_HASH: "77f"})]
    leader["metadata"]["ownerReferences"][0] |= {"kind": owner, "name": "web-77f"}
    assert api.run("switchover", workload).exit_code == 1, "the group was found, and has no follower"
