"""Test what `status` says about binds, and about the age of a ring."""

import pytest

from tests.cli.test_status_gateways import FIRST_POD, all_findings
from tests.cli.test_status_services import log, pods, ring_service
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.service_state import GroupSummary

BIND = {"bind": "backend:service/web"}
SERVICE = {
    "metadata": {"namespace": "shop", "name": "web"},
    "spec": {"clusterIP": "10.96.0.80", "selector": {"a": "b"}, "ports": [{"port": 80}]},
}
HEADLESS = {"metadata": {"namespace": "other", "name": "web"}, "spec": {"clusterIP": "None"}}
WAITS = "redis.default(SR): Waiting for service binds..."


def codes(api):
    (ring,) = api.json("status")["rings"]
    return {
        finding["code"]: finding["message"]
        for finding in ring["findings"]
        if "Bind" in finding["code"] or "Bound" in finding["code"]
    }


@pytest.mark.parametrize(
    ("problem", "code", "text"),
    [
        (BindProblem("backend", BindCause.SERVICE_MISSING, "web"), "BoundServiceMissing", "Service web of the bind"),
        (BindProblem("backend", BindCause.SERVICE_HEADLESS, "web"), "BoundServiceHeadless", "backend is headless"),
        (BindProblem("backend", BindCause.EXPORT_MISSING, "web", ("a", "b")), "BindExportMissing", "needs a, b"),
        (BindProblem("backend", BindCause.PORT_MISSING, "web", ("http",)), "BoundPortMissing", "has no port http"),
        (BindProblem("backend", BindCause.PORT_UNCLEAR, "web", ("a", "b")), "BindExportMissing", "that is: a, b"),
        (BindProblem("backend", BindCause.FIRST_DEAD, "web.a@b"), "BindFirstDead", "former member of web.a@b"),
        (BindProblem("backend", BindCause.GROUP_WITHOUT_PEERS, "web.a"), "BoundGroupWithoutPeers", "group web.a"),
    ],
)
def test_problem_that_the_controller_reports_is_the_only_finding_about_a_waiting_pod(problem, code, text, api):
    state = GroupSummary(binds={problem: FIRST_POD})
    api.update(pods=pods(ready=False, **BIND), services=[ring_service(state)], log=log(WAITS))
    ((found, message),) = codes(api).items()
    assert (found, text in message) == (code, True)
    api.update(services=[ring_service(GroupSummary())])
    assert list(codes(api)) == ["WaitsForBind"]


def test_advice_about_several_ports_has_a_bind_that_names_one(api):
    problem = BindProblem("backend", BindCause.PORT_UNCLEAR, "web", ("http", "metrics"))
    api.update(pods=pods(**BIND), services=[ring_service(GroupSummary(binds={problem: FIRST_POD}))])
    assert "backend:service/web:http" in api.run("status").stdout


@pytest.mark.parametrize(
    ("slices", "is_empty"),
    [
        ([], True),
        ([{"endpoints": [{"conditions": {"ready": False}}], "ports": [{"port": 80}]}], True),
        ([{"endpoints": [{"conditions": {"ready": True}}], "ports": [{"port": 80}]}], False),
        ([{"endpoints": [{"conditions": {"ready": True}}], "ports": None}], True),
        (403, False),
    ],
)
def test_service_without_a_ready_endpoint_is_an_error(slices, is_empty, api):
    metadata = {"metadata": {"namespace": "shop", "labels": {"kubernetes.io/service-name": "web"}}}
    listed = slices if slices == 403 else [each | metadata for each in slices]
    api.update({"pods": pods(**BIND), "services/web": SERVICE, "endpointslices": listed})
    assert list(codes(api)) == (["BoundServiceEmpty"] if is_empty else [])
    assert "binds of redis.default: backend to the Service web" in api.run("status", "-o", "wide").stdout


@pytest.mark.parametrize(
    ("owner", "replicas", "label", "code"),
    [
        ("ScaledObject", 0, "b", "BoundServiceIdle"),
        ("ScaledObject", 1, "b", "BoundServiceEmpty"),
        ("ScaledObject", 0, "other", "BoundServiceEmpty"),
        ("Other", 0, "b", "BoundServiceEmpty"),
    ],
)
def test_provider_that_keda_has_scaled_to_zero_is_only_noted(owner, replicas, label, code, api):
    spec = {"minReplicas": 1, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}
    api["horizontalpodautoscalers"] = [{"metadata": {"ownerReferences": [{"kind": owner}]}, "spec": spec}]
    api["deployments/web"] = {"spec": {"replicas": replicas, "template": {"metadata": {"labels": {"a": label}}}}}
    api.update({"pods": pods(**BIND), "services/web": SERVICE, "endpointslices": []})
    assert list(codes(api)) == [code]


def test_leader_service_is_not_called_empty_while_its_group_changes_its_leader(api):
    selector = {"habitat.sh/service": "redis", "habitat.sh/leader": "true"}
    api.update({"pods": pods(**BIND), "services/web": SERVICE | {"spec": SERVICE["spec"] | {"selector": selector}}})
    assert not codes(api)


@pytest.mark.parametrize(
    ("response", "found"), [(404, ["BoundServiceMissing"]), (HEADLESS, ["BoundServiceHeadless"]), (403, [])]
)
def test_service_of_another_namespace_is_read_with_the_users_permissions(response, found, api):
    api.update({"pods": pods(bind="backend:service/web.other"), "namespaces/other/services/web": response})
    assert list(codes(api)) == found


@pytest.mark.parametrize(("count", "notes"), [(999, 0), (1000, 1)])
def test_former_members_are_shown_and_many_get_a_note(count, notes, api):
    api.update(pods=pods(), services=[ring_service(GroupSummary(), RingHealth(members=1, former_members=count))])
    assert f"{count} former members" in api.run("status", "-o", "wide").stdout
    assert [note["severity"] for note in all_findings(api, "ManyFormerMembers")] == ["note"] * notes


def test_ring_of_pods_without_peers_is_healthy(api):
    health = RingHealth(without_peers=1)
    api.update(pods=pods(discovery="services"), services=[ring_service(GroupSummary(), health)])
    api["secrets/habitat-ring-default-key"] = {"metadata": {}}
    result = api.run("status", "-o", "wide")
    assert (result.exit_code, "gossip: 1 Supervisor without peers" in result.stdout) == (0, True), result.stdout


def test_response_beyond_the_limit_is_not_blamed_on_a_closed_gateway(api):
    api.update(pods=pods(), services=[ring_service(None, RingHealth(unreachable={ProbeError.TOO_LARGE: FIRST_POD}))])
    assert (len(all_findings(api, "ResponseTooLarge")), all_findings(api, "GatewayClosed")) == (1, [])


@pytest.mark.parametrize(
    ("bind", "provider", "is_noted"),
    [
        ("backend:redis.web", {"grace": 40}, True),
        ("backend:redis.web", {"grace": 40, "shutdown_timeout": "30"}, False),
        ("backend:redis.web", {}, False),
        ("backend:redis.web", {"grace": 40, "topology": "leader"}, False),
        ("backend:redis.other", {"grace": 40}, False),
        ("backend:service/web", {"grace": 40}, False),
    ],
)
def test_bind_to_a_group_that_gets_long_to_stop_is_a_note(bind, provider, is_noted, api):
    api.update(pods=[pods(2, bind=bind)[0], pods(2, group="web", **provider)[1]])
    notes = [(note["severity"], note["message"]) for note in all_findings(api, "BoundGroupDrains")]
    assert notes == [("note", "redis-0: a stopping pod of redis.web stays in members for up to 40 s")] * is_noted


@pytest.mark.parametrize(
    ("bind", "second", "is_noted"),
    [("backend:redis.web", "green", True), ("backend:redis.web", "redis", False), ("a:service/web", "green", False)],
)
def test_bind_to_a_group_with_a_preview_is_a_note(bind, second, is_noted, api):
    _, *providers = pods(3, group="web")
    providers[1]["metadata"]["ownerReferences"][0]["name"] = f"{second}-5d8"
    api.update(pods=[pods(3, bind=bind)[0], *providers])
    expected = "redis-0: the members of redis.web are the pods of Deployment/green and Deployment/redis"
    assert [note["message"] for note in all_findings(api, "BoundGroupHasVersions")] == [expected] * is_noted


@pytest.mark.parametrize(
    ("ring", "ready", "is_reported"), [("b", False, True), ("b", True, False), ("a", False, False)]
)
def test_consumer_that_waits_is_told_the_ring_of_its_provider(ring, ready, is_reported, api):
    api.update(pods=[pods(1, bind="backend:redis.web", ring="a", ready=ready)[0], pods(2, group="web", ring=ring)[1]])
    expected = "redis-0: the bound group redis.web runs in the ring b, and not in a"
    assert [error["message"] for error in all_findings(api, "BoundGroupElsewhere")] == [expected] * is_reported


@pytest.mark.parametrize(("group", "ring", "is_noted"), [("web", "", True), ("web", "default", False), ("", "", False)])
def test_groups_that_share_the_ring_default_without_naming_it_are_a_note(group, ring, is_noted, api):
    api.update(pods=[pods(2, ring=ring)[0], pods(2, group=group, ring=ring)[1]])
    expected = "redis.default and redis.web share the ring default"
    assert [note["message"] for note in all_findings(api, "DefaultRingShared")] == [expected] * is_noted
