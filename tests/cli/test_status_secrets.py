"""Test that the output which `status` quotes has no key, and no value of a Secret."""

import base64

import pytest

from tests.cli.test_status_quotes import BACK_OFF, event, stuck
from tests.cli.test_status_services import ago, crashes, log, pods

KEY = base64.b64encode(bytes(range(32))).decode()
TOKEN = bytes(range(32)).hex()
USER_TOML = '[database]\nurl = "postgres://shop:hunter2@db/orders"\nmode = "fast s3cr3t"\npin = 471\n'


def secret(text, changed_ago=None):
    metadata = {"name": "own", "uid": "1", "creationTimestamp": ago(5000)}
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


@pytest.mark.parametrize("response", [403, 404, 500, "changed"])
def test_output_is_not_quoted_if_the_values_that_the_pod_has_are_unknown(api, response):
    response = secret("corrected = true", changed_ago=10) if response == "changed" else response
    failing = pods(ready=False, discovery="none", config_secret="own")
    api.update({"pods": failing, "secrets/own": response, "log": log(*crashes(3, "unknown keyword hunter2"))})
    assert ("hunter2" in shown(api), "may have values of the Secret own" in shown(api)) == (False, True)
