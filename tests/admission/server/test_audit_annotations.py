"""Test what the API server's audit log records about pods that a controller creates."""

import json
from pathlib import Path

from testbed.installation import audit
from testbed.processes.admission import served_namespace
from testbed.processes.server import WebhookServer
from testbed.rings.installation import deployment
from tests.admission.server.audited import Audited


def decisions(directory: Path, namespace: str) -> list[dict[str, str]]:
    """Return the webhook's audit annotations without their prefix. Retries of a refused pod are listed once."""
    result: list[dict[str, str]] = []
    for line in audit.text(directory).splitlines()[:-1]:
        annotations = json.loads(line).get("annotations", {})
        ours = {k.partition("/")[2]: v for k, v in annotations.items() if k.startswith("inject.habitat.sh/")}
        if ours and namespace in line and ours not in result:
            result.append(ours)
    return result


def test_audit_log_has_the_reason_but_no_values(audited: Audited, tmp_path: Path) -> None:
    cluster = audited.cluster
    cases = {"good": {}, "surprising": {"topologie": "leader"}, "wrong": {"topology": "hunter2"}}
    with WebhookServer(tmp_path) as server, served_namespace(cluster, server.url, server.files.ca) as namespace:
        for name, annotations in cases.items():
            cluster.apply(json.dumps(deployment(namespace, name, 1, **annotations)))
        recorded = cluster.wait(
            "three decisions", lambda: len(result := decisions(audited.directory, namespace)) == 3 and result
        )
        events = ("events", "-n", namespace, "--field-selector=reason=FailedCreate")
        cluster.wait("the ReplicaSet's Event", lambda: '"hunter2" is not a valid value' in str(cluster.get(*events)))
    good, surprising, wrong = sorted(recorded, key=lambda annotations: (annotations["reason"], len(annotations)))
    assert good == {"reason": "Injected", "container": "main"}
    assert surprising["warnings"].startswith("habitat.sh/topologie is unknown and has no effect")
    assert (wrong["reason"], wrong["problems"]) == ("Invalid", "habitat.sh/topology")
    assert "hunter2" not in str(recorded)
