"""Test that the output which `status` quotes has no key, and no value of a Secret."""

import base64

import pytest

from tests.cli.test_status_quotes import BACK_OFF, event, stuck
from tests.cli.test_status_services import STARTED, ago, crashes, log, pods
from tests.support.kubelet_events import probe_event

KEY = base64.b64encode(bytes(range(32))).decode()
OWN_PROBE = {"readinessProbe": {"exec": {"command": ["check-login"]}}}
TOKEN = bytes(range(32)).hex()
USER_TOML = '[database]\nurl = "postgres://shop:hunter2@db/orders"\nmode = "fast s3cr3t"\npin = 471\n'


def secret(text, changed_ago=None, age=5000):
    metadata = {"name": "own", "uid": "1", "creationTimestamp": ago(age)}
    metadata["managedFields"] = [{"time": ago(changed_ago), "fieldsV1": {"f:data": {}}}] if changed_ago else []
    return {"metadata": metadata, "data": {"user.toml": base64.b64encode(text.encode()).decode()}}


def shown(api):
    return api.run("status").stdout + api.run("status", "-o", "json").stdout


@pytest.mark.parametrize("key", [KEY, TOKEN, base64.b64encode(f"SYM-SEC-1\nring-1\n\n{KEY}".encode()).decode()])
@pytest.mark.parametrize("indent", [0, 170], ids=["whole", "cut"])
def test_key_is_hidden_wherever_a_container_prints_it(api, key, indent):
    line = f"{'.' * indent} {key}"
    [pod] = stuck({"waiting": {"reason": "PodInitializing"}})
    run = {"terminated": {"exitCode": 1, "reason": "Error", "message": line}}
    pod["status"]["initContainerStatuses"] = [{"name": "setup", "state": BACK_OFF, "lastState": run}]
    api.update(pods=[pod], log=log("SYM-SEC-1", "ring-1", "", line), events=[event(pod, "Unhealthy", line)])
    assert ("[hidden]" in shown(api), key[:12] in shown(api)) == (True, False)


@pytest.mark.parametrize(
    ("output", "quoted"),
    [
        ("line 12: unknown keyword 's3cr3t' in mode", "line 12: unknown keyword '[hidden]' in mode"),
        ("database: login with -phunter2 refused", "database: login with -p[hidden] refused"),
        ('cannot parse "postgres://shop:hunter2@db/orders"', 'cannot parse "[hidden]"'),
        ("pin 471 is wrong, error 14712", "pin [hidden] is wrong, error 14712"),
    ],
)
@pytest.mark.parametrize(
    "use", [{"config_secret": "own"}, {"container": {"envFrom": [{"secretRef": {"name": "own"}}]}}]
)
def test_value_of_a_secret_is_hidden_and_the_rest_of_the_line_stays(api, use, output, quoted):
    failing = pods(ready=False, discovery="none", **use)
    api.update({"pods": failing, "secrets/own": secret(USER_TOML), "log": log(*crashes(3, output))})
    assert f"  > {quoted}\n" in shown(api)
    assert not any(value in shown(api) for value in ("s3cr3t", "hunter2"))


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ('password = "Xy@3k/9Z"  # rotated', "Xy@3k/9Z"),
        ('db = { password = "p@ss:w0" }', "p@ss:w0"),
        (r'password = "hun\"t\u0061r2"', 'hun"tar2'),
    ],
)
def test_toml_string_is_hidden_as_the_service_gets_it(api, text, value):
    failing = pods(ready=False, discovery="none", config_secret="own")
    api.update({"pods": failing, "secrets/own": secret(text), "log": log(*crashes(3, f"refused {value}"))})
    assert "  > refused [hidden]\n" in shown(api)


def test_output_is_quoted_if_the_pod_has_waited_for_its_secret(api):
    failing = pods(ready=False, discovery="none", config_secret="own")
    failing[0]["metadata"]["creationTimestamp"] = ago(400)
    api.update({"pods": failing, "secrets/own": secret(USER_TOML, age=300), "log": log(*crashes(3, "no s3cr3t"))})
    assert "  > no [hidden]\n" in shown(api)


@pytest.mark.parametrize("response", [403, 404, 500, "changed", "recreated"])
def test_output_is_not_quoted_if_the_values_that_the_pod_has_are_unknown(api, response):
    corrected = {"changed": secret("fixed = true", changed_ago=10), "recreated": secret("fixed = true", age=10)}
    response = corrected.get(response, response)
    failing = pods(ready=False, discovery="none", config_secret="own")
    api.update({"pods": failing, "secrets/own": response, "log": log(*crashes(3, "unknown keyword hunter2"))})
    assert ("hunter2" in shown(api), "may have values of the Secret own" in shown(api)) == (False, True)


@pytest.mark.parametrize(
    ("bind", "ring"), [("db:postgres.default", ""), ("db:service/db", ""), ("db:service/db", "postgres")]
)
def test_password_that_a_provider_exports_is_hidden(api, bind, ring):
    [consumer], [provider] = pods(ready=False, bind=bind), pods(service="postgres", config_secret="own", ring=ring)
    provider["metadata"] |= {"name": "db-0", "uid": "db-0", "ownerReferences": []}
    provider["metadata"]["labels"]["app"] = "db"
    spec = {"clusterIP": "10.96.0.9", "selector": {"app": "db"}, "ports": [{"port": 5432}]}
    api["services/db"] = {"metadata": {"name": "db", "namespace": "shop"}, "spec": spec}
    api.update({"pods": [consumer, provider], "secrets/own": secret(USER_TOML), "log": log(*crashes(3, "no hunter2"))})
    assert ("  > no [hidden]\n" in shown(api), "hunter2" in shown(api)) == (True, False)


@pytest.mark.parametrize("bind", ["db:postgres.default", "db:service/db"])
def test_output_is_not_quoted_after_the_last_pod_of_a_provider_is_gone(api, bind):
    spec = {"clusterIP": "10.96.0.9", "selector": {"app": "db"}, "ports": [{"port": 5432}]}
    api["services/db"] = {"metadata": {"name": "db", "namespace": "shop"}, "spec": spec}
    api.update({"pods": pods(ready=False, bind=bind), "endpointslices": [], "log": log(*crashes(3, "no hunter2"))})
    assert ("hunter2" in shown(api), "which has no pods" in shown(api)) == (False, True)


def test_probe_of_the_user_is_not_quoted_without_the_provider(api):
    [consumer] = pods(ready=False, bind="db:postgres.default", container=OWN_PROBE)
    api.update(pods=[consumer], events=[probe_event(consumer, "Readiness probe failed: no hunter2")], log=log(STARTED))
    assert ("hunter2" in shown(api), "which has no pods" in shown(api)) == (False, True)


def test_output_is_quoted_while_a_provider_outside_the_ring_is_not_ready(api):
    spec = {"clusterIP": "10.96.0.9", "selector": {"app": "db"}, "ports": [{"port": 5432}]}
    api["services/db"] = {"metadata": {"name": "db", "namespace": "shop"}, "spec": spec}
    metadata = {"name": "db-1", "namespace": "shop", "labels": {"kubernetes.io/service-name": "db"}}
    api["endpointslices"] = [{"metadata": metadata, "ports": [{}], "endpoints": [{"conditions": {"ready": False}}]}]
    api.update({"pods": pods(ready=False, bind="db:service/db"), "log": log(*crashes(3, "gunicorn: not found"))})
    assert "  > gunicorn: not found\n" in shown(api)


@pytest.mark.parametrize("bind", ["db:postgres.default", "db:service/db.infra:5432"])
def test_output_is_not_quoted_if_the_provider_may_be_in_a_namespace_that_was_not_read(api, bind):
    spec = {"clusterIP": "10.96.0.9", "selector": {"app": "db"}, "ports": [{"port": 5432}]}
    api["services/db"] = {"metadata": {"name": "db", "namespace": "infra"}, "spec": spec}
    api.update({"pods": pods(ready=False, bind=bind), "endpointslices": 403, "log": log(*crashes(3, "no hunter2"))})
    text = api.run("status", "--shared-rings=default.shop").output
    assert ("hunter2" in text, "in this namespace; try -A" in text) == (False, True)
