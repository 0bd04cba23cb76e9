"""Test what `status` reads about the sources of running pods, and about their workloads."""

import pytest

from tests.cli.test_status_gateways import all_findings
from tests.cli.test_status_services import pods

MISSING = "the ConfigMap shop/settings does not exist. Running pods keep what they have, but no new pod can start"


@pytest.mark.parametrize(("response", "messages"), [(404, [MISSING]), (403, []), (400, [])])
def test_source_is_missing_only_if_the_api_server_says_so(api, response, messages):
    api.update({"pods": pods(config_map="settings"), "configmaps/settings": response})
    assert [finding["message"] for finding in all_findings(api, "ConfigurationMissing")] == messages


@pytest.mark.parametrize(
    ("settings", "count"),
    [
        ({"ring_key": "own"}, 1),
        ({"gateway_auth_secret": "own"}, 1),
        ({"container": {"envFrom": [{"secretRef": {"name": "own"}}]}}, 1),
        ({"container": {"envFrom": [{"secretRef": {"name": "own", "optional": True}}]}}, 0),
        ({"gateway_auth": "managed"}, 0),
    ],
)
def test_secret_that_a_variable_requires_is_missed_while_the_pods_run(api, settings, count):
    api.update(pods=pods(**settings))
    assert len(all_findings(api, "ConfigurationMissing")) == count


def test_stateful_set_that_replaces_no_pod_is_judged_by_its_template(api):
    [pod] = pods(config_map="deleted")
    pod["metadata"]["ownerReferences"][0]["kind"] = "StatefulSet"
    template = {"metadata": {"annotations": {"habitat.sh/config-map": "settings"}}}
    stateful_set = {"spec": {"updateStrategy": {"type": "OnDelete"}, "template": template}}
    api.update(pods=[pod], statefulsets=[stateful_set | {"metadata": {"namespace": "shop", "name": "redis"}}])
    assert [finding["message"] for finding in all_findings(api, "ConfigurationMissing")] == [MISSING]


NOT_SET = "the variable DB_A of habitat.sh/config-from-env is not set"
KEY = {"name": "own", "key": "A"}
PREFIXED = {"envFrom": [{"secretRef": {"name": "own"}, "prefix": "DB_"}]}


def from_key(**reference):
    return {"env": [{"name": "DB_A", "valueFrom": reference}]}


@pytest.mark.parametrize(
    ("container", "response", "problem"),
    [
        (PREFIXED, {"data": {"A": "ODA="}}, None),
        (PREFIXED, 403, None),
        (PREFIXED, 404, None),  # ConfigurationMissing reports it.
        (PREFIXED, {"data": {"B": "ODA="}}, NOT_SET),
        (PREFIXED, {"data": {"A": "eWVz"}}, "the variable DB_A of habitat.sh/config-from-env is not a number"),
        (from_key(secretKeyRef=KEY), {"data": {}}, "the Secret own has no key A"),
        (from_key(secretKeyRef=KEY | {"optional": True}), 404, NOT_SET),
        (from_key(configMapKeyRef=KEY), {"data": {"A": "80"}}, None),
        (from_key(configMapKeyRef=KEY), 404, "there is no ConfigMap own"),
        ({"envFrom": [{"configMapRef": {"name": "own"}}]}, 404, "there is no ConfigMap own"),
        (from_key(fieldRef={"fieldPath": "metadata.labels['a']"}), 404, None),
    ],
)
def test_variable_that_the_next_container_cannot_use_is_reported_while_the_pods_run(api, container, response, problem):
    api.update({"pods": pods(2, container=container, config_from_env="a=DB_A:number"), "own": response})
    found = [finding for code in ("ConfigVariableUnusable", "ReferenceMissing") for finding in all_findings(api, code)]
    expected = [f"redis-0 and redis-1: no new or restarted container can start: {problem}"] if problem else []
    assert [finding["message"] for finding in found] == expected


@pytest.mark.parametrize(
    ("entry", "value", "count"), [("a=DB_A", "false", 1), ("a=DB_A", "true", 0), ("a=DB_A:string", "false", 0)]
)
def test_false_without_a_type_is_noted(api, entry, value, count):
    members = pods(2, container=from_key(configMapKeyRef=KEY), config_from_env=entry)
    api.update({"pods": members, "own": {"data": {"A": value}}})
    assert len(all_findings(api, "ConfigVariableUntyped")) == count


@pytest.mark.parametrize(
    ("new", "age", "verb"),
    [
        ({"data": {"password": "Yg=="}}, 5, "has"),
        ({"data": {"password": "YQo="}}, 200, ""),
        (403, 5, ""),
        (403, 200, "seems to have"),
    ],
    ids=["another password", "the same", "unreadable at first", "unreadable"],
)
def test_member_with_another_password_than_its_leader_is_an_error(api, new, age, verb):
    container = {"image": "core/postgresql15", "args": ["--config-from=/a"]}
    options = {"service": "postgresql15", "topology": "leader"}
    members = [pods(2, ready=not n, age=age, container=container, **options)[n] for n in range(2)]
    members[0]["metadata"]["labels"]["habitat.sh/leader"] = "true"
    for member, secret in zip(members, ("old", "new"), strict=True):
        member["spec"]["volumes"].append({"name": "login", "secret": {"secretName": secret}})
        member["spec"]["containers"][0]["volumeMounts"].append(
            {"name": "login", "mountPath": "/run/secrets/postgresql"}
        )
    api.update({"pods": members, "secrets/old": {"data": {"password": "YQ=="}}, "secrets/new": new})
    expected = [f"redis-1: the Secret new {verb} another password than the leader's, old"] if verb else []
    assert [finding["message"] for finding in all_findings(api, "PasswordsDiffer")] == expected
