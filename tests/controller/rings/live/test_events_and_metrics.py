"""Test that Events appear where users look for them, and that metrics have a bounded set of labels."""

import re
from collections.abc import Iterator

import pytest

from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import SHARED, Installation
from testbed.rings.observing import leading, wait_for_event
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.uninjected import UninjectedMetrics

RING, SERVICE, APPLICATION = "orchestra", "habitat-ring-orchestra", "violins"
_METRICS = ControllerMetrics()
UninjectedMetrics(_METRICS.exposition)
DECLARED = _METRICS.exposition.declared
API_CALL_LABELS = {
    "verb": {"get", "list", "watch", "create", "update", "patch", "delete"},
    "resource": {"pods", "services", "configmaps", "secrets", "events", "leases", "namespaces"},
}
"""The allowed values of the labels whose declarations do not list any."""


@pytest.fixture(scope="module")
def ring_controller(rings: Installation) -> Iterator[ControllerProcess]:
    with leading(rings) as process:
        yield process


@pytest.fixture(scope="module")
def ring(rings: Installation, ring_controller: ControllerProcess) -> Iterator[str]:
    """Yield the namespace of a ring that was created and then repaired. Its names occur in no metric's name or help."""
    with rings.namespace(ring="default") as namespace:
        config_map = ("create", "configmap", "partitur", "--from-literal=user.toml=a=1", f"--namespace={namespace}")
        rings.cluster.kubectl(*config_map)
        rings.deploy(
            namespace, APPLICATION, 4, ring=RING, ring_key="managed", config_map="partitur", config_update="live"
        )
        rings.wait_for_ring(namespace, 4)
        for reason in ("RingFormed", "RingKeyCreated"):
            wait_for_event(rings, namespace, reason, "Service")
        drift = '{"spec": {"publishNotReadyAddresses": true}}'
        rings.cluster.kubectl("patch", "service", SERVICE, f"--namespace={namespace}", f"--patch={drift}")
        wait_for_event(rings, namespace, "ServiceRepaired", "Service")
        # Wait until the rings of earlier tests have been deleted with their namespaces.
        rings.wait(
            "the numbers", lambda: (ring_controller.metric("rings"), ring_controller.metric("ring_members")) == (1, 4)
        )
        rings.wait("the controller to see the peers that it wrote", lambda: not ring_controller.metric("unseeded_pods"))
        yield namespace


def test_describe_shows_what_happened_to_the_service_and_the_owner(rings: Installation, ring: str) -> None:
    description = rings.cluster.kubectl("describe", "service", SERVICE, f"--namespace={ring}")
    events = description.partition("Events:")[2]
    assert re.search(rf"Normal +RingFormed .* The ring {RING}.{ring} has its Service\.", events)
    assert re.search(r"Normal +RingKeyCreated .* has its key, ", events)
    assert re.search(r"Warning +ServiceRepaired .* Repaired, because spec\.publishNotReadyAddresses ", events)
    assert "habitat.sh/ring-controller" in events
    wait_for_event(rings, ring, "RingKeyCreated", "ReplicaSet")
    description = rings.cluster.kubectl(
        "describe", "replicaset", f"--namespace={ring}", f"--selector=app={APPLICATION}"
    )
    assert re.search(
        rf"Normal +RingKeyCreated .* The ring {RING}.{ring} has its key, ", description.partition("Events:")[2]
    )


def test_every_metric_has_its_type_and_help(ring_controller: ControllerProcess) -> None:
    status, text = ring_controller.get("/metrics")
    assert status == 200
    types = dict(re.findall(r"^# TYPE (habitat_webhook_\S+) (\S+)$", text, re.MULTILINE))
    assert types == {name: metric.kind for name, metric in DECLARED.items()}
    helps = dict(re.findall(r"^# HELP (habitat_webhook_\S+) (.*)$", text, re.MULTILINE))
    assert helps == {name: metric.doc for name, metric in DECLARED.items()}
    assert all(sentence.endswith(".") for sentence in helps.values())


def test_metrics_have_the_values_of_the_ring(ring: str, ring_controller: ControllerProcess) -> None:
    assert ring
    assert [ring_controller.metric(name) for name in ("rings", "ring_members", "ring_size_max", "leader")] == [
        1,
        4,
        4,
        1,
    ]
    assert [ring_controller.metric(name) for name in ("unseeded_pods", "ring_keys_missing", "foreign_services")] == [
        0,
        0,
        0,
    ]
    # The first pod is not counted if it is alone for a moment, because it waits for no peers.
    assert ring_controller.metric("peers_written_seconds_count") in (3, 4)
    assert ring_controller.metric("peers_written_seconds_bucket", le="60.0") == ring_controller.metric(
        "peers_written_seconds_count"
    )
    assert ring_controller.metric("writes_total", kind="peers", result="ok") >= 4
    assert ring_controller.metric("writes_total", kind="secret", result="ok") == 2  # the key and the token
    assert ring_controller.metric("writes_total", kind="service", result="ok") >= 2
    assert ring_controller.metric("writes_total", result="error") == 0
    assert ring_controller.metric("api_calls_total", verb="create", resource="services", status="201") == 1
    assert ring_controller.metric("reconcile_failures_total") == 0


def test_metrics_name_no_namespace_no_ring_and_no_pod(
    rings: Installation, ring: str, ring_controller: ControllerProcess
) -> None:
    text = ring_controller.get("/metrics")[1]
    private_names = (ring, RING, APPLICATION, "partitur", SHARED, "infra", "redis", "payments", "10.128.")
    assert not [name for name in private_names if name in text]
    assert not [p for p in rings.pods(ring) if p["metadata"]["name"] in text or p["metadata"]["uid"] in text]
    for name, labels in re.findall(r"^(habitat_webhook_(?!build_info)\w+){(.*)} ", text, re.MULTILINE):
        for label, value in re.findall(r'(\w+)="([^"]*)"', labels):
            if label == "status":
                assert re.fullmatch(r"0|[2-5]\d\d", value)
            elif label != "le":
                values = DECLARED[name].labels[label]
                assert value in (API_CALL_LABELS[label] if isinstance(values, str) else values), name


def test_probes_respond_in_plain_text(ring: str, ring_controller: ControllerProcess) -> None:
    assert ring
    assert [ring_controller.get(path) for path in ("/livez", "/readyz")] == [(200, "ok\n"), (200, "ok\n")]
    assert ring_controller.get("/secrets")[0] == 404
