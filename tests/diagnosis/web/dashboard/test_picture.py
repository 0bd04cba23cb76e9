"""What the dashboard says about rings and their pods."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import pytest

from testbed.samples.clusters import picture_of, sample_event, sample_ring
from testbed.samples.ring_pods import a_ring_pod, labeled_pod, stored
from webhook import controller
from webhook.common.findings import writes
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.cluster.connection import connection_arguments
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.startup import UnreadyContainer
from webhook.diagnosis.web.dashboard.events import CONTROLLERS, newest_first, parse_event
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod


def part(name: str, *members: RingPod, **more: Any) -> dict[str, Any]:
    return dict(json.loads(picture_of(members, **more)[name]))


def last_member(*members: RingPod, **more: Any) -> dict[str, Any]:
    """Return the JSON of the last pod of the ring."""
    groups = part("shop/default", *members, **more)["groups"]
    return next(dict(m) for group in groups for m in group["members"] if m["id"] == f"shop/{members[-1].name}")


def pair(name: str, **facts: Any) -> tuple[RingPod, RingPod]:
    """Return two pods that are each other's peers. The arguments describe the second."""
    first = a_ring_pod("web-0", "10.0.0.1", ring_key="none", peers=["10.0.0.2"])
    return first, a_ring_pod(name, "10.0.0.2", ring_key="none", peers=["10.0.0.1"], **facts)


def test_ring_has_its_groups_with_their_leaders() -> None:
    result = part(
        "shop/default", *sample_ring(redis=3, web=2), a_ring_pod("db-0", "10.9.9.9", ring_key="none", service="db")
    )
    assert [(group["name"], group["leader"], len(group["members"])) for group in result["groups"]] == [
        ("db.default", None, 1),
        ("redis.default", "shop/redis-0", 3),
        ("web.default", "shop/web-0", 2),
    ]
    assert result["summary"] == "6 pods"
    (group,) = part("shop/default", *sample_ring(redis=3, leads=False))["groups"]
    assert (group["leader"], group["election"]) == (None, "no leader, election in progress")


CASES = {
    "ready": ({}, "ready", "The pod is Ready.", "kubectl logs web-1 -n shop --tail=50"),
    "new": (
        {"running": False},
        "waiting",
        "Its Supervisor has not started yet. No problem is known. A new pod needs a few seconds.",
        "kubectl describe pod web-1 -n shop",
    ),
    "ended": (
        {"going": True},
        "going",
        "The pod is terminating, or has finished.",
        "kubectl describe pod web-1 -n shop",
    ),
    "crashing": (
        {"running": False, "started": True},
        "waiting",
        "Its Supervisor has exited, and is being restarted. No problem is known. A new pod needs a few seconds.",
        "kubectl logs web-1 -n shop -c web --tail=50 --previous",
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_member_has_a_description_and_a_next_command(case: str) -> None:
    facts, look, description, command = CASES[case]
    pods = pair("web-1", **facts)
    crashed = UnreadyContainer("web", 0.0, None, None, 1, "", restarts=True)
    result = last_member(*pods, containers={pods[1].uid: crashed} if case == "crashing" else {})
    assert (result["look"], result["said"], result["command"]) == (look, description, command)
    assert "x; reboot" in shlex.split(last_member(*pair("x; reboot", **facts))["command"]), "it is safe to paste"


def test_commands_lead_to_the_cluster_of_the_dashboard() -> None:
    """A copied command would otherwise use the current context."""
    connection = connection_arguments(Path("my clusters/prod"), "prod")
    assert connection == " --kubeconfig 'my clusters/prod' --context prod"
    result = last_member(*sample_ring(redis=2), connection=connection)
    assert result["command"] == f"kubectl logs redis-1 -n shop --tail=50{connection}"
    assert part("overview", connection=connection)["connection"] == connection
    assert connection_arguments(None, "") == ""


def test_finding_about_a_pod_is_its_reason() -> None:
    reason = UnreadyReason(Cause.MISSING_BIND, "the package requires the bind database")
    pods = sample_ring(redis=3, broken=1)
    result = last_member(*pods, reasons={"redis-2": reason})
    assert (result["look"], result["state"], result["findings"]) == ("error", "not ready", ["MissingBind"])
    assert part("shop/default", *pods, reasons={"redis-2": reason})["worst"] == "error"


def test_repairable_finding_leads_to_the_controller() -> None:
    lone = a_ring_pod("web-1", "10.0.0.2", ring_key="none", peers=["192.0.2.1"])
    assert last_member(*sample_ring(web=1), lone)["command"] == "habitat-webhook check"


def test_pod_that_was_labelled_by_hand_leads_to_an_explanation() -> None:
    result = last_member(*sample_ring(redis=2), ring_pod(stored(labeled_pod("hand"), "10.0.0.9")))
    assert result["command"] == "habitat-webhook explain pod/hand -n shop"


def test_labels_are_the_last_part_of_a_name_where_that_is_unique() -> None:
    names = ("redis-6bbf8fd879-b9t9q", "redis-6bbf8fd879-wfm85", "a-0", "long-name-of-a-set-0", "other-name-of-a-set-0")
    pods = [a_ring_pod(name, f"10.0.0.{i}", ring_key="none", age=100 - i) for i, name in enumerate(names)]
    (group,) = part("shop/default", *pods)["groups"]
    assert [m["label"] for m in group["members"]] == ["…b9t9q", "…wfm85", "a-0", *names[3:]]


def test_event_about_a_ring_is_shown_once() -> None:
    event = {
        "reason": "RingHealed",
        "message": "The ring is whole.",
        "type": "Normal",
        "eventTime": "2026-03-01T12:00:00.000000Z",
        "involvedObject": {"kind": "Service", "name": "habitat-ring-default", "namespace": "shop"},
    }
    owner = event | {"involvedObject": {"kind": "ReplicaSet", "name": "web", "namespace": "shop"}}
    repeated = event | {"message": "Again.", "series": {"lastObservedTime": "2026-03-01T12:05:00.000000Z"}}
    (newest, healed) = newest_first(map(parse_event, (event, owner, repeated)))
    assert (healed.ring, healed.note) == ("shop/default", "The ring is whole.")
    assert newest.at - healed.at == 300


def test_events_of_every_part_of_the_controller_are_shown() -> None:
    sources = (path.read_text() for path in (*Path(controller.__file__).parent.rglob("*.py"), Path(writes.__file__)))
    assert set(re.findall(r'"(habitat.sh/.+?-controller)"', "".join(sources))) == set(CONTROLLERS)


def test_ring_has_its_own_actions_only_if_the_overview_is_full() -> None:
    few = [sample_event("one"), sample_event("other", ring="else/default")]
    assert len(part("overview", *sample_ring(redis=1), events=few)["actions"]) == 2
    assert part("shop/default", *sample_ring(redis=1), events=few)["actions"] == []
    many = [sample_event("one", ago=1000), *(sample_event(f"other {i}", ring="else/default") for i in range(500))]
    assert len(part("overview", *sample_ring(redis=1), events=many)["actions"]) < 20
    assert [a["note"] for a in part("shop/default", *sample_ring(redis=1), events=many)["actions"]] == ["one"]
