"""Check the API calls that all tests in this folder have caused, and that no secret has leaked."""

import json

import pytest

from testbed.installation import audit
from tests.controller.certificates.live.installation import CA, TLS, USER, Installation
from tests.support.lookback import token_parts


def test_no_request_of_a_controller_was_forbidden(installation: Installation) -> None:
    assert audit.forbidden(audit.calls(installation.directory, USER)) == []


@pytest.mark.usefixtures("all_tests_ran")
def test_every_permission_for_certificates_was_used(installation: Installation) -> None:
    roles = [role for role in installation.roles if role["metadata"]["name"] == "habitat-webhook-certificates"]
    assert {role["kind"] for role in roles} == {"ClusterRole", "Role"}
    assert audit.unused_rules(roles, audit.calls(installation.directory, USER)) == []


@pytest.mark.usefixtures("all_tests_ran")
def test_no_key_or_token_is_in_logs_events_metrics_or_output(installation: Installation) -> None:
    for name in (CA, TLS):
        installation.data(name)
    keys = installation.keys | {version["tls.key"] for version in installation.mount.versions}
    logs = [p.output.read_text() for p in installation.processes] + [installation.server.output.read_text()]
    events = json.dumps(installation.cluster.get("events", "--all-namespaces"))
    metrics = installation.server.get("/metrics")[1]
    output = "\n".join([*logs, *installation.outputs, metrics, events, audit.log(installation.directory).read_text()])
    assert len(keys) >= 4
    assert "CaPublished" in events
    assert all(name in output for name in ("certificate_steps_total", "certificate_loads_total", "nothing is wrong"))
    assert "certificate not loaded" in output, "an error of each role"
    assert "habitat-webhook did not create it" in output
    assert "PRIVATE KEY" not in output
    assert not any(part in output for part in token_parts(installation.kubeconfig))
    for key in keys:
        # Whole lines of the PEM, which is also what base64 of base64 would begin with.
        assert not any(line in output for line in key.decode().splitlines()[1:] if len(line) > 20)
