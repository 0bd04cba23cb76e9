"""The policies let the controller and the webhook write only their own Events."""

from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.rights import SERVE, SERVE_ACCOUNT, installed
from tests.deploy.confined import (
    CREATED,
    PASSED,
    Confined,
)

EVENT_TIME = "2026-03-01T12:00:00.000000Z"
SERIES = {"series": {"count": 2, "lastObservedTime": EVENT_TIME}}
OWN = "habitat-webhook-controller may write only its own Events: with the reportingController habitat.sh/(ring|"
REPORTERS = [f"habitat.sh/{part}-controller" for part in ("ring", "certificate", "injection", "follow")]


@pytest.fixture
def events(namespace: str) -> str:
    return f"/apis/events.k8s.io/v1/namespaces/{namespace}/events"


def event(events: str, reporter: str, name: str = "web.1", **parts: Any) -> dict[str, Any]:
    """Return an Event as webhook/common/kube/events.py writes it."""
    namespace = events.split("/")[5]
    return {
        "metadata": {"name": name},
        "eventTime": EVENT_TIME,
        "reportingController": reporter,
        "reportingInstance": "pod-1",
        "action": "Reconcile",
        "reason": "RingHealed",
        "regarding": {"apiVersion": "v1", "kind": "Service", "namespace": namespace, "name": "web"},
        "note": "The ring is whole again.",
        "type": "Normal",
    } | parts


@pytest.mark.parametrize("reporter", REPORTERS)
def test_controller_writes_and_counts_its_own_events(confined: Confined, events: str, reporter: str) -> None:
    assert confined.request("POST", events, event(events, reporter)) == CREATED
    assert confined.request("PATCH", f"{events}/web.1", SERIES) == PASSED
    assert confined.read(f"{events}/web.1")["series"]["count"] == 2


@pytest.mark.parametrize("reporter", ["kubelet", "habitat.sh/webhook", "habitat.sh/ring-controller-2"])
def test_controller_writes_no_event_in_another_name(confined: Confined, events: str, reporter: str) -> None:
    assert OWN in confined.refused("POST", events, event(events, reporter))


def test_events_of_the_core_api_are_held_to_the_same(confined: Confined, events: str) -> None:
    core = events.replace("/apis/events.k8s.io/", "/api/")
    body = {"involvedObject": event(events, "")["regarding"], "metadata": {"name": "web.1"}, "reason": "Killing"}
    forged = {"reportingComponent": REPORTERS[0], "source": {"component": "kubelet"}}
    for names in ({"source": {"component": "kubelet"}}, {"reportingComponent": "kubelet"}, forged):
        assert OWN in confined.refused("POST", core, body | names)
    # This API lets an update change the reporter.
    for before, after in (("kubelet", REPORTERS[0]), (REPORTERS[0], "kubelet")):
        name = confined.create(events, event(events, before, f"web.{len(before)}"))["metadata"]["name"]
        assert OWN in confined.refused("PATCH", f"{core}/{name}", {"reportingComponent": after})


def test_controller_neither_changes_nor_deletes_events_of_others(confined: Confined, events: str) -> None:
    path = f"{events}/web.1"
    before = confined.create(events, event(events, "kubelet"))
    for change in (SERIES, {"metadata": {"labels": {"a": "b"}}}):
        assert OWN in confined.refused("PATCH", path, change)
    for target in (path, events):
        assert confined.refused("DELETE", target).endswith("may only create and update Events")
    assert confined.read(path) == before


def test_webhook_writes_its_own_events_and_no_others(cluster: Cluster, events: str) -> None:
    with installed(cluster, SERVE, account=SERVE_ACCOUNT) as rights:
        webhook = Confined(rights, rights.token(), "", "")
        assert webhook.request("POST", events, event(events, "habitat.sh/webhook")) == CREATED
        assert webhook.request("PATCH", f"{events}/web.1", SERIES) == PASSED
        status, message = webhook.request("POST", events, event(events, REPORTERS[0], "web.2"))
    assert (status, "habitat-webhook may write only its own Events" in message) == (403, True)
