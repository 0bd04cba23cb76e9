"""Test what `habitat-webhook status` says about pods that the controller does not reach."""

from dataclasses import replace
from typing import Any

import pytest

from testbed.servers.apiserver import FakeApiServer
from tests.cli.test_status_services import findings, pods, ring_service
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders.record import Copy, Obstacle, Phase, Record, to_text
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample, RingHealth

FIRST = NameSample(1, ("redis-0",))
HEALTH = {
    "NoAnswer": RingHealth(stopped=FIRST),
    "ControllerBlocked": RingHealth(unreachable={ProbeError.UNREACHABLE: FIRST}),
    "GatewayClosed": RingHealth(unreachable={ProbeError.CLOSED: FIRST}),
}


def policy(name: str, kind: str = "Ingress", **labels: str) -> dict[str, Any]:
    selector = {"matchLabels": labels} if labels else {}
    return {"metadata": {"name": name}, "spec": {"podSelector": selector, "policyTypes": [kind]}}


@pytest.mark.parametrize("code", HEALTH)
def test_status_names_the_policy_that_restricts_ingress(code: str, api: FakeApiServer) -> None:
    policies = [policy("own-namespace"), policy("dns", "Egress"), policy("other", app="web")]
    found = findings(api, None, health=HEALTH[code], pods=pods(), networkpolicies=policies)
    assert found[code]["message"].endswith(". Ingress is restricted by the NetworkPolicy own-namespace")


def test_status_needs_no_permission_for_policies(api: FakeApiServer) -> None:
    found = findings(api, None, health=HEALTH["ControllerBlocked"], pods=pods(), networkpolicies=403)
    assert found["ControllerBlocked"]["message"].endswith("time out or are rejected")


@pytest.mark.parametrize("code", ["ControllerBlocked", "GatewayClosed"])
def test_status_does_not_advise_giving_up_the_data_of_a_blocked_pod(code: str, api: FakeApiServer) -> None:
    group = pods(2, topology="leader")
    copy = Copy.of(ring_pod(group[0]), "id", 0, 0, 0)
    record = Record(phase=Phase.WAITING, obstacle=Obstacle.NO_DATA, leader=copy, in_sync=(copy,))
    text = to_text({"redis.default": record})
    stored = service.with_annotation(ring_service(None, HEALTH[code]), service.LEADER_RECORDS, text)
    advice = findings(api, None, pods=group, services=[stored])["WaitingForData"]["advice"]
    assert ("NetworkPolicy" in advice, "--force" in advice) == (True, False)


@pytest.mark.parametrize("leader", [0, 1], ids=["blocked", "reached"])
def test_status_reports_no_open_election_for_a_blocked_leader(leader: int, api: FakeApiServer) -> None:
    group, health = pods(3, topology="leader"), replace(HEALTH["ControllerBlocked"], leaders={"redis.default": ""})
    group[leader]["metadata"]["labels"]["habitat.sh/leader"] = "true"
    assert ("ElectionOpen" in findings(api, None, health=health, pods=group)) is bool(leader)
