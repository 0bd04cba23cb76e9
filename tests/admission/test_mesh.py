"""Test the warnings about a service mesh, which a pod template or its namespace can request."""

import json
from typing import Any, cast

import pytest

from testbed.processes.command_line import inject
from testbed.samples.reviews import encode_json, review
from tests.admission.workloads import ENABLED, SERVICE, workload
from webhook.admission.context import ContextBuilder
from webhook.admission.request import parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.namespaces import Namespace

SKIP, EXCLUDE = "config.linkerd.io/skip-inbound-ports", "traffic.sidecar.istio.io/excludeInboundPorts"
LINKERD = {"linkerd.io/inject": "enabled"}
AS_DOCUMENTED = LINKERD | {SKIP: "9631,9638,9639"}
READY_PORT = SERVICE | {"habitat.sh/ready-port": "8080"}


def namespace(annotations: dict[str, str], **labels: str) -> dict[str, Any]:
    metadata = {"name": "shop", "labels": ENABLED | labels, "annotations": annotations}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}


def warnings(manifest: dict[str, Any], shop: dict[str, Any]) -> list[str]:
    request = parse_workload_review(encode_json(review(manifest)))
    cache = cast("Any", {request.namespace: Namespace.from_object(shop)})
    decision = validate_workload(request, ContextBuilder(EngineSettings(), cache).build(request)).decision
    assert not decision.problems
    return [text for text in decision.warnings if "mesh" in text]


@pytest.mark.parametrize(
    ("on_namespace", "on_template", "missing"),
    [
        ({}, {}, ""),
        ({}, LINKERD, "9631,9638"),
        (LINKERD, {}, "9631,9638"),
        (LINKERD, {"linkerd.io/inject": "disabled"}, ""),
        (LINKERD, {"habitat.sh/discovery": "none"}, ""),
        (LINKERD, {"habitat.sh/discovery": "services"}, "9631,9639"),
        (LINKERD, {SKIP: "25, 9631-9639,"}, ""),
        (AS_DOCUMENTED, {}, ""),
        (AS_DOCUMENTED, {SKIP: "9631,gossip"}, "9638"),
        (AS_DOCUMENTED, {"habitat.sh/http-port": "8000"}, "8000"),
    ],
)
def test_warning_names_the_supervisors_ports_that_do_not_bypass_linkerd(on_namespace, on_template, missing) -> None:
    found = warnings(workload(annotations=SERVICE | on_template), namespace(on_namespace))
    assert [text.partition(": ")[2] for text in found] == ([f"add {missing} to {SKIP}"] if missing else [])


@pytest.mark.parametrize("label", ["istio-injection", "istio.io/rev"])
def test_warning_names_the_annotation_of_istio(label: str) -> None:
    assert warnings(workload(), namespace({}, **{label: "enabled"} | {"istio-injection": "disabled"})) == []
    shop = namespace({}, **{label: "enabled"})
    [text] = warnings(workload(), shop)
    assert text.endswith(f"add 9631,9638 to {EXCLUDE}")
    assert warnings(workload(annotations=SERVICE | {EXCLUDE: "9631,9638"}), shop) == []


NO_SHELL = {"command": ["/start"]}


@pytest.mark.parametrize(
    ("annotations", "container", "count"),
    [
        (READY_PORT, NO_SHELL, 1),
        (READY_PORT | LINKERD, NO_SHELL, 1),
        (READY_PORT | {SKIP: "8080-9639"}, NO_SHELL, 0),
        (READY_PORT, {}, 0),
        (READY_PORT, NO_SHELL | {"startupProbe": {"tcpSocket": {"port": "http"}}}, 0),
        (SERVICE, {}, 0),
    ],
)
def test_ready_port_that_only_checks_the_proxy_gets_one_warning(annotations, container, count) -> None:
    annotations = annotations | {"habitat.sh/entrypoint": "custom", "habitat.sh/gateway-auth": "none"}
    manifest = workload(annotations=annotations, pod={"containers": [{"name": "web", "image": "i", **container}]})
    assert ["ready-port" in text for text in warnings(manifest, namespace(AS_DOCUMENTED))] == [True] * count


@pytest.mark.parametrize("options", [(), ("--namespace-labels=habitat.sh/injection=enabled",)])
def test_command_line_reads_the_mesh_from_a_namespace_in_its_input(options) -> None:
    text = "\n---\n".join(map(json.dumps, (namespace(LINKERD), workload())))
    assert SKIP in inject(text, "-n", "shop", "-o", "report", *options).output
