"""The command line says about a file what `/validate` says about each workload in it."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from testbed.processes.command_line import inject, run
from testbed.samples.reviews import encode_json, review
from tests.admission.workloads import CASES, SERVICE, stateful_set, workload
from tests.golden.cases import EXAMPLES, GOLDEN, SHARED_RINGS
from webhook.admission.context import ContextBuilder
from webhook.admission.edits import EDIT_CHECKS
from webhook.admission.installation import INSTALLATION_CHECKS
from webhook.admission.request import ReviewRequest
from webhook.admission.server.app import create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.admission.server.reviewer import Reviewer
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.names.rings import shared_rings
from webhook.common.runtime.log import Log
from webhook.diagnosis.before_apply import REFUSED_IF_NEW
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import iter_objects

NEED_EARLIER_VERSION = {*EDIT_CHECKS, ApplyWarning.EDIT_RESIZES_CLUSTER, ApplyWarning.NOT_INJECTABLE}
"""These warnings compare a workload with the one in the cluster, so a file cannot cause them."""

NEED_SMALL_INSTALLATION = set(INSTALLATION_CHECKS)
"""These depend on Helm values that `inject` does not take. tests/admission/test_kubectl.py has their workloads."""

ENABLED, UNLABELED, MESHED = "habitat.sh/injection=enabled", "team=a", "istio-injection=enabled"
WARNING = "  warning: "


def file_workloads() -> Iterator[dict[str, Any]]:
    """Yield the workloads of all examples and golden inputs whose kinds the API server sends to `/validate`."""
    for path in (*sorted(EXAMPLES.rglob("*.yaml")), *sorted(GOLDEN.glob("*/in.yaml"))):
        for document in yaml.load_all(path.read_text(), yaml.CSafeLoader):
            yield from (dict(item.value) for item in iter_objects(document) if item.group in ("apps", "batch"))


ONLY_IN_COMMANDS = re.compile("[Tt]he webhook refuses|^MembersNotResolved|so they share one leader")
"""A review refuses instead of warning, and sees no other objects."""


class Server:
    """The webhook's application, for which every namespace has one label."""

    def __init__(self, label: str) -> None:
        self._labels = dict([label.split("=")])
        self.metrics = ServeMetrics()
        self._client = create_app(Reviewer(self, self.metrics, Log("error"))).test_client()

    def get(self, name: str) -> Namespace:
        return Namespace(name, self._labels, {})

    get_fresh = get

    def build(self, request: ReviewRequest, _lookup: None = None, /) -> InjectionContext:
        return ContextBuilder(EngineSettings(shared_rings=shared_rings(SHARED_RINGS)), self).build(request)

    def validate(self, manifest: dict[str, Any]) -> dict[str, Any]:
        body = encode_json(review(manifest, namespace=manifest["metadata"].get("namespace", "shop")))
        return self._client.post("/validate", data=body, content_type="application/json").json["response"]

    def has_sent(self, warning: ApplyWarning) -> bool:
        name = "habitat_webhook_workload_warnings_total"
        return bool(self.metrics.exposition.registry.get_sample_value(name, {"code": warning.code}))


def reported_warnings(report: str) -> list[list[str]]:
    """Return the warnings of each object in the report of `inject`."""
    objects: list[list[str]] = []
    for line in report.splitlines():
        if line.startswith(WARNING):
            objects[-1].append(line.removeprefix(WARNING))
        elif "/" in line.split()[0] and not line.startswith(" "):
            objects.append([])
    return objects


def test_commands_print_the_warnings_of_validate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.admission.response.MAX_WARNINGS", 100)  # Only a response has to be short.
    monkeypatch.setattr("webhook.cli.commands.explain.shipped_entries", list)  # Their conditions are slow to evaluate.
    inputs = {ENABLED: [*file_workloads(), *CASES.values()], UNLABELED: [workload()]}
    inputs[MESHED] = [workload(annotations=SERVICE | {"habitat.sh/inject": "true", "habitat.sh/ready-port": "8080"})]
    servers = {label: Server(label) for label in inputs}
    for label, manifests in inputs.items():
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests})
        options = ("-", "-n", "shop", "--shared-rings", SHARED_RINGS, "--namespace-labels", label)
        injected = reported_warnings(run("inject", *options, "-o", "report", stdin=text).stdout)
        explained = json.loads(run("explain", *options, "--offline", "-o", "json", stdin=text).stdout)["objects"]
        for manifest, of_inject, of_explain in zip(manifests, injected, explained, strict=True):
            response = servers[label].validate(manifest)
            expected, refusal = response.get("warnings", []), response.get("status", {}).get("message", "")
            hazards = [text.partition(f" {REFUSED_IF_NEW}") for text in of_explain["warnings"]]
            assert [text in refusal for text, found, _ in hazards if found] == [True] * refusal.count("/warnings.md#")
            for line, text in zip(of_inject, of_explain["warnings"], strict=True):
                assert text in (line, line.partition(": ")[2]), manifest  # The line begins with the code.
            assert [text for text in of_explain["warnings"] if not ONLY_IN_COMMANDS.search(text)] == expected, manifest
    unseen = {warning for warning in ApplyWarning if not any(server.has_sent(warning) for server in servers.values())}
    assert unseen == NEED_EARLIER_VERSION | NEED_SMALL_INSTALLATION, (
        "each warning needs a workload in tests/admission/workloads.py"
    )


@pytest.mark.parametrize("name", ["a leader that can lose data", "a time window without times"])
def test_warning_or_refusal_of_validate_fails_only_with_strict(name: str) -> None:
    text = json.dumps(CASES[name])
    lenient, strict = inject(text), inject(text, "--strict")
    assert (lenient.exit_code, WARNING in lenient.stderr, "habitat.sh/injected" in lenient.stdout) == (0, True, True)
    assert (strict.exit_code, strict.stdout) == (1, "")


@pytest.mark.parametrize(
    ("annotations", "label"), [({}, UNLABELED), (SERVICE, "habitat.sh/injection=disabled")], ids=["plain", "disabled"]
)
def test_workload_that_the_api_server_does_not_send_passes_strict(annotations: dict[str, str], label: str) -> None:
    assert inject(json.dumps(workload(annotations=annotations)), "--strict", "--namespace-labels", label).exit_code == 0


@pytest.mark.parametrize("value", [None, "3", "²%", 1.5, [1], {"type": [], "start": {}, "whenScaled": 1}])
def test_fields_that_the_api_server_would_refuse_do_not_break_a_check(value: Any) -> None:
    fields = ("replicas", "strategy", "updateStrategy", "ordinals", "persistentVolumeClaimRetentionPolicy")
    update = {"rollingUpdate": {"maxUnavailable": value}}
    manifests = [*(stateful_set(**{field: value}) for field in fields), stateful_set(updateStrategy=update)]
    assert inject("".join(map(json.dumps, manifests))).exit_code == 0
