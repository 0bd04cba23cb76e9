"""The command line, the engine and the HTTPS server all give the results in the golden files."""

import base64
import copy
import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest
import yaml
from jsonpath import JSONPatch

from testbed.processes.command_line import parse_json_stream
from testbed.processes.server import WebhookServer
from tests.golden.cases import RESULTS, SHARED_RINGS, Case, all_cases
from tests.support.pod_security import violations
from webhook.common.manifests.substitution import MARKER
from webhook.common.names.rings import shared_rings
from webhook.common.runtime.build import commit
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.uninject import uninject
from webhook.inject.workloads import KubeObject, iter_objects

CASES = all_cases()
SETTINGS = EngineSettings(shared_rings=shared_rings(SHARED_RINGS))
SERVED = replace(SETTINGS, commit=commit())


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebhookServer]:
    with WebhookServer(tmp_path_factory.mktemp("golden"), "--shared-rings", SHARED_RINGS) as running:
        yield running


def templates(case: Case) -> Iterator[tuple[KubeObject, dict[str, Any], InjectionContext]]:
    """Yield each workload of a case, the Pod that its controller would create, and the context of that Pod."""
    for document in yaml.load_all(case.source.read_text(), yaml.CSafeLoader):
        for item in iter_objects(document):
            if isinstance(item.template, dict):
                pod = {"apiVersion": "v1", "kind": "Pod"} | copy.deepcopy(item.template)
                namespace = item.namespace or "default"
                yield item, pod, InjectionContext(namespace, claim_templates=item.claim_templates, settings=SETTINGS)


@pytest.mark.parametrize("case", CASES, ids=lambda c: c.name)
def test_command_line_gives_the_recorded_result(case: Case, request: pytest.FixtureRequest) -> None:
    assert case.source.is_file(), f"{case.folder.name} has no input any more: remove the folder"
    if request.config.getoption("--update"):
        case.update()
    assert case.recorded(), f"{case.name} is new: run pytest tests/golden --update, and read what it wrote"
    assert case.results() == case.recorded()
    assert {path.name for path in case.folder.iterdir()} <= {"in.yaml", *RESULTS}


@pytest.mark.parametrize("case", CASES, ids=lambda c: c.name)
def test_https_gives_what_the_engine_gives(case: Case, server: WebhookServer) -> None:
    for _item, pod, context in templates(case):
        pod_with_volumes = _with_claim_volumes(pod, context.claim_templates)
        outcome = inject(pod_with_volumes, InjectionContext(namespace=context.namespace, settings=SERVED))
        response = server.review(pod_with_volumes, namespace=context.namespace)
        assert response["allowed"] is not bool(outcome.problems)
        patch = response.get("patch")
        assert (json.loads(base64.b64decode(patch)) if patch else []) == outcome.operations
        assert response.get("warnings", []) == list(outcome.warnings)  # no golden has more than a response carries
        if outcome.problems:
            assert response["status"]["message"] == outcome.message()


@pytest.mark.parametrize("case", CASES, ids=lambda c: c.name)
def test_engine_gives_the_recorded_patch_which_is_idempotent_reversible_and_restricted(case: Case) -> None:
    """The recorded patch is applied by another implementation than the command line's."""
    outcomes = [(item, pod, context, inject(pod, context)) for item, pod, context in templates(case)]
    refused = any(outcome.problems for *_, outcome in outcomes)
    changed = [] if refused else [row for row in outcomes if row[-1].operations]
    recorded = parse_json_stream(case.recorded().get("patch.json", ""))
    for (item, pod, context, outcome), patch in zip(changed, recorded, strict=True):
        after = apply(pod, outcome.operations)
        patched = JSONPatch(patch["patch"]).apply(copy.deepcopy(dict(item.value)))
        if item.kind == "Pod":
            patched["metadata"]["annotations"].pop(MARKER, None)  # Only the command line adds it.
        assert {"apiVersion": "v1", "kind": "Pod"} | next(iter_objects(patched)).template == after
        assert inject(after, context).reason.code == "AlreadyCurrent"
        assert violations(after) <= violations(pod)
        if "habitat.sh/injected" not in pod["metadata"]["annotations"]:
            assert uninject(after) == pod


def _with_claim_volumes(pod: dict[str, Any], claims: frozenset[str]) -> dict[str, Any]:
    """Return the pod as a StatefulSet's controller creates it, with a volume for each volumeClaimTemplate."""
    if not claims:
        return pod
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": f"{name}-0"}} for name in sorted(claims)]
    return pod | {"spec": pod["spec"] | {"volumes": [*pod["spec"].get("volumes", []), *volumes]}}
