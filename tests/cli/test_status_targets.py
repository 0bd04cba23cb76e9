"""Test that `status` checks what a Service leads to, and applies a report only to the pod that it is about."""

import time

import pytest

from tests.cli.test_status_gateways import all_findings
from tests.cli.test_status_services import PORT, pods, ring_service
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary

FIRST = NameSample(1, ("redis-0",))
NAMED = {"ports": [{"name": "redis", "containerPort": 6379}, {"containerPort": 9121}]}


def service(*targets, **spec):
    ports = [{"port": 80 + number, "targetPort": target} for number, target in enumerate(targets)]
    spec = {"selector": {"app": "redis"}, "ports": ports, "clusterIP": "10.96.0.9"} | spec
    return {"metadata": {"namespace": "shop", "name": "redis"}, "spec": spec}


@pytest.mark.parametrize(
    ("front", "message"),
    [
        (service("redis", 9121), "refuses connections on port 6379, to which the Service shop/redis leads"),
        (service(6379), "refuses connections on port 6379, to which the Service shop/redis leads"),
        (service(9121), None),
        (service(9121, 7000), None),
        (service(6379, selector={"app": "other"}), None),
        (service(clusterIP="None"), None),
        (service(6380), "leads to port 6380, but the container declares only 6379 and 9121"),
        (service("rdis"), "leads to port rdis, but the container declares only 6379 and 9121"),
    ],
)
def test_port_is_noted_if_a_service_leads_there_in_vain(front, message, api):
    api.update(pods=pods(container=NAMED), services=[ring_service(GroupSummary(refused={6379: FIRST})), front])
    assert [note["message"].endswith(message) for note in all_findings(api, "PortsNotOpened")] == [True] * bool(message)


def two_workloads(second="StatefulSet/redis", claims=("", "data-redis-1"), **annotations):
    found = pods(2, container=PORT | {"image": "example.com/acme/redis:1"}, **annotations)
    kind, name = second.split("/")
    found[1]["metadata"]["ownerReferences"][0] |= {"kind": kind, "name": name, "uid": "second"}
    for pod, claim in zip(found, claims, strict=True):
        if claim:
            pod["spec"].setdefault("volumes", []).append(
                {"name": "data", "persistentVolumeClaim": {"claimName": claim}}
            )
            mount = {"name": "data", "mountPath": "/hab/svc/redis/data"}
            pod["spec"]["containers"][0].setdefault("volumeMounts", []).append(mount)
    return found


@pytest.mark.parametrize(
    ("options", "spec", "code"),
    [
        ({}, {}, "ServiceSplitsData"),
        ({}, {"clusterIP": "None"}, "ServiceSplitsData"),
        ({"discovery": "none"}, {}, "ServiceSplitsData"),
        ({"second": "StatefulSet/other"}, {}, "ServiceMaySplitData"),
        ({"second": "StatefulSet/other"}, {"clusterIP": "None"}, None),
        ({"second": "ReplicaSet/canary-5d8", "claims": ("", "")}, {}, None),
        ({"second": "ReplicaSet/canary-5d8", "claims": ("shared", "shared")}, {}, None),
        ({"claims": ("shared", "shared")}, {}, None),
        ({"second": "Rollout/redis"}, {}, "ServiceMaySplitData"),
        ({"topology": "leader"}, {}, None),
        ({"stateless": "true"}, {}, None),
    ],
    ids=str,
)
def test_service_in_front_of_separate_data_is_reported(options, spec, code, api):
    api.update(pods=two_workloads(**options), services=[service(6379, **spec)])
    found = [each["code"] for name in ("ServiceSplitsData", "ServiceMaySplitData") for each in all_findings(api, name)]
    assert found == [code] * bool(code)


@pytest.mark.parametrize(("created_ago", "is_reported"), [(300, False), (199, True), (None, True)])
@pytest.mark.parametrize("code", ["ServiceCrashLoop", "PortsClosed", "HealthCheckWarning", "SlowResponse", "RingSplit"])
def test_report_does_not_apply_to_a_later_pod_of_the_same_name(code, created_ago, is_reported, api):
    names = NameSample(1, ("redis-0",), int(time.time() - created_ago) + 1 if created_ago else 0)
    state = GroupSummary(crashing=CrashingPods(names, "run", 6), closed=names, warning=names)
    health = RingHealth(members=1, lost=names, unreachable={ProbeError.SLOW: names})
    api.update(pods=pods(age=200), services=[ring_service(state, health)])
    assert bool(all_findings(api, code)) is is_reported


@pytest.mark.parametrize(
    ("image", "is_warned"), [("example.com/core/redis:7", True), ("example.com/acme/redis:7", False)]
)
def test_advice_that_replaces_pods_first_says_to_move_their_data(image, is_warned, api):
    api.update(pods=pods(container=PORT | {"image": image}, config_secret="pass", gateway_auth="none"))
    [note] = all_findings(api, "SecretExposed")
    assert note["advice"].startswith("New pods start without the data") is is_warned


@pytest.mark.parametrize("is_ignored", [True, False])
def test_gateway_whose_default_was_ignored_is_noted(is_ignored, api):
    [pod] = pods(gateway_auth="none")
    annotations, field = pod["metadata"]["annotations"], ',"ignoresGatewayDefault":true' if is_ignored else ""
    annotations["habitat.sh/injected"] = f"{annotations['habitat.sh/injected'][:-1]}{field}}}"
    api.update(pods=[pod])
    assert len(all_findings(api, "GatewayLeftOpen")) == is_ignored
