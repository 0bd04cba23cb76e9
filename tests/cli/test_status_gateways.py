"""Test what `status` says about open gateways, tokens, and Services that cannot get their leader."""

from typing import Any

import pytest

from testbed.servers.apiserver import FakeApiServer
from tests.cli.test_status_services import PORT, findings, pods, report, ring_service
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.service_state import GroupSummary

SECRET, MANAGED, OWN_TOKEN = {"config_secret": "pass"}, {"gateway_auth": "managed"}, {"gateway_auth_secret": "token"}
OPEN = {"gateway_auth": "none"}
LEADER = {"topology": "leader", "stateless": "true"}
VARIABLE = {"name": "HAB_REDIS", "valueFrom": {"secretKeyRef": {"name": "pass", "key": "toml"}}}
FIRST_POD = NameSample(1, ("redis-0",))


def all_findings(api: FakeApiServer, code: str) -> list[dict[str, Any]]:
    shown = api.json("status")
    return [finding for part in (shown, *shown["rings"]) for finding in part["findings"] if finding["code"] == code]


@pytest.mark.parametrize(
    ("container", "annotations", "advice"),
    [
        ({}, SECRET | OPEN, "habitat.sh/gateway-auth"),
        ({"env": [VARIABLE]}, OPEN, "habitat.sh/gateway-auth"),
        ({}, SECRET | OPEN | {"discovery": "none"}, "habitat.sh/gateway-auth"),
        ({}, OPEN | {"config_map": "settings"}, None),
        ({}, SECRET, None),
        ({}, SECRET | {"discovery": "none"}, None),
        ({}, SECRET | OWN_TOKEN, None),
        ({"args": ["--http-disable"]}, SECRET, None),
        ({"args": ["--listen-http", "127.0.0.1:9631"]}, SECRET | OPEN, None),
        ({"env": [{"name": "HAB_LISTEN_HTTP", "value": "[::1]:9631"}]}, SECRET | OPEN, None),
    ],
)
def test_secret_behind_an_open_gateway_is_a_note(container, annotations, advice, api):
    api.update(pods=pods(container=PORT | container, **annotations))
    notes = [(note["severity"], advice in note["advice"]) for note in all_findings(api, "SecretExposed")]
    assert notes == ([("note", True)] if advice else [])


def test_secrets_behind_config_from_env_are_noted(api):
    def from_secret(name):
        return {"name": name.upper(), "valueFrom": {"secretKeyRef": {"name": name, "key": "k"}}}

    container = {
        "env": [*map(from_secret, ("direct", "part", "unused")), {"name": "URL", "value": "db://$(PART)"}],
        "envFrom": [{"prefix": f"{name.upper()}_", "secretRef": {"name": name}} for name in ("all", "other")],
    }
    api.update(pods=pods(container=PORT | container, config_from_env="a=DIRECT, b=URL, c=ALL_C", **OPEN))
    assert [note["message"].split()[-1] for note in all_findings(api, "SecretExposed")] == ["all", "direct", "part"]


def test_open_member_of_the_ring_is_named_for_the_secret_of_a_closed_one(api):
    closed, other = pods(2, **SECRET, **MANAGED)[0], pods(2, **OPEN)[1]
    other["metadata"]["ownerReferences"][0]["name"] = "web"
    assert findings(api, GroupSummary(), pods=[closed, other])["SecretExposed"]["message"] == (
        "the open gateway of ReplicaSet/web shows any values of the Secret pass that the package of Deployment/redis "
        "exports"
    )


@pytest.mark.parametrize(("bind", "notes"), [({}, 0), ({"bind": "db:service/redis"}, 1)])
def test_open_pod_without_peers_shows_exports_only_if_it_has_a_bind(bind, notes, api):
    api.update(pods=[pods(2, **SECRET, **MANAGED)[0], pods(2, discovery="services", **OPEN, **bind)[1]])
    assert len(all_findings(api, "SecretExposed")) == notes


@pytest.mark.parametrize(
    ("annotations", "health", "app", "reason"),
    [
        (LEADER | OWN_TOKEN, RingHealth(1), "redis", "a gateway token that the controller lacks"),
        ({}, RingHealth(1), "redis", "elect none"),
        (LEADER | {"peer": "bastion.example.com"}, RingHealth(1), "redis", "no ring of the controller"),
        (LEADER, None, "redis", "not queried by the controller"),
        (LEADER | MANAGED, RingHealth(1), "redis", None),
        (LEADER | OWN_TOKEN, RingHealth(1), "other", None),
    ],
)
def test_service_that_can_never_get_its_leader_is_an_error(annotations, health, app, reason, api):
    selector = {"app": app, "habitat.sh/leader": "true"}
    leader_service = {"metadata": {"namespace": "shop", "name": "redis-leader"}, "spec": {"selector": selector}}
    api.update(pods=pods(**annotations), services=[ring_service(None, health), leader_service])
    errors = [(f["severity"], f["message"].endswith(reason)) for f in all_findings(api, "ServiceWithoutLeader")]
    assert errors == ([("error", True)] if reason else [])


def test_gateway_that_refuses_the_managed_token_is_an_error(api):
    [finding] = report(api, None, RingHealth(refused_token=FIRST_POD), pods=pods(**MANAGED))["findings"]
    assert (finding["code"], finding["severity"]) == ("GatewayTokenRefused", "error")


def test_startup_probe_on_a_closed_gateway_does_not_count_as_a_check_of_the_service(api):
    assert list(findings(api, GroupSummary(), pods=pods(ready_port="none", **MANAGED))) == ["NoHealthCheck"]


def test_missing_secret_of_the_managed_token_is_left_to_the_controller(api):
    [pod] = pods(ready=False, **MANAGED)
    waiting = {
        "reason": "CreateContainerConfigError",
        "message": 'secret "habitat-ring-default-gateway-token" not found',
    }
    pod["status"]["containerStatuses"][0]["state"] = {"waiting": waiting}
    assert findings(api, None, pods=[pod]).keys() - {"NotServing"} == {"GatewayTokenMissing"}
