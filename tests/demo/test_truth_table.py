"""The table in truth_table.md, row by row, on a real API server."""

import contextlib
import itertools
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster, wait_for
from testbed.installation.webhook_config import registration, with_unannotated_pods
from testbed.processes.server import WebhookServer
from tests.admission.policy.helpers import policy, text_of
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason

PAGE = Path(__file__).with_name("truth_table.md")
LABEL = "habitat.sh/injection"
LABELS = {"enabled": {LABEL: "enabled"}, "none": {}, "on": {LABEL: "on"}, "disabled": {LABEL: "disabled"}}
HEADER = "| namespace |"
OTHER = "any other"
EXCLUDED = ("kube-system", "kube-node-lease")
POLICY = """
- name: opted-in
  match: {podSelector: {matchLabels: {policy: "true"}}}
  inject: true
  defaults: {service: redis}
- name: left-alone
  match: {podSelector: {matchLabels: {policy: never}}}
  inject: never
"""
POLICIES = ("none", "true", "never")


@dataclass(frozen=True, slots=True)
class Row:
    """One row of the table. `namespace` is an excluded namespace, or OTHER."""

    namespace: str
    label: str
    policy: str
    wish: str
    named: bool
    result: str
    reason: str
    asked: bool

    @property
    def annotations(self) -> dict[str, str]:
        policy_value = {} if self.wish == "none" else {"habitat.sh/inject": self.wish}
        return policy_value | ({"habitat.sh/service": "redis"} if self.named else {})

    def pod(self, namespace: str) -> dict[str, Any]:
        labels = {"policy": self.policy}
        metadata = {"generateName": "row-", "namespace": namespace, "labels": labels, "annotations": self.annotations}
        spec = {"containers": [{"name": "redis", "image": "core/redis"}]}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def cells(line: str) -> list[str]:
    return [re.sub(r'[`"]', "", cell).strip() for cell in line.strip("|").split("|")]


def rows() -> list[Row]:
    """Read the table by the names of its columns, so that it can have additional ones."""
    lines = PAGE.read_text().splitlines()
    start = next(i for i, line in enumerate(lines) if line.startswith(HEADER))
    names = cells(lines[start])
    results = []
    for line in itertools.takewhile(lambda line: line.startswith("|"), lines[start + 2 :]):
        cell = dict(zip(names, cells(line), strict=True))
        row = Row(
            cell["namespace"],
            cell["namespace label habitat.sh/injection"],
            cell["policy inject"],
            cell["annotation habitat.sh/inject"],
            cell["habitat.sh/service or /package"] == "yes",
            cell["result"],
            cell["reason"],
            cell["asked"] == "yes",
        )
        results.append(row)
    return results


ROWS = rows()


def decided(row: Row, *, label: str = "", policy_value: str = "") -> Reason:
    """Return the decision of the engine and the policy. `label` and `policy_value` override those of the row."""
    row = replace(row, label=label or row.label, policy=policy_value or row.policy)
    namespace = "shop" if row.namespace == OTHER else row.namespace
    pod = row.pod(namespace)
    context = InjectionContext(namespace=namespace, namespace_labels=LABELS[row.label])
    return inject(pod, policy(POLICY).apply_to(context, pod)).reason


def test_table_has_every_combination_that_differs() -> None:
    assert {row.namespace for row in ROWS} == {OTHER, *EXCLUDED}
    assert {row.label for row in ROWS} == set(LABELS)
    assert {row.wish for row in ROWS} == {"none", "true", "false", "yes"}
    assert {row.result for row in ROWS} == {"injected", "left alone", "refused"}
    assert {row.policy for row in ROWS} == set(POLICIES)
    assert len({(row.namespace, row.label, row.policy, row.wish, row.named) for row in ROWS}) == len(ROWS)


@pytest.mark.parametrize("row", ROWS, ids=lambda r: f"{r.namespace}-{r.label}-{r.policy}-{r.wish}-{r.named}")
def test_engine_decides_as_the_table_says(row: Row) -> None:
    reason = decided(row)
    assert reason.code == row.reason
    assert row.result == {Reason.INJECTED: "injected", Reason.INVALID: "refused"}.get(reason, "left alone")


@pytest.mark.parametrize("row", [row for row in ROWS if row.namespace in EXCLUDED], ids=lambda r: r.namespace)
@pytest.mark.parametrize("label", LABELS)
@pytest.mark.parametrize("policy_value", POLICIES)
def test_no_label_and_no_policy_brings_an_excluded_namespace_in(row: Row, label: str, policy_value: str) -> None:
    assert decided(row, label=label, policy_value=policy_value) is Reason.NAMESPACE_EXCLUDED


def test_api_server_decides_as_the_table_says(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / "policy.yaml").write_text(text_of(POLICY))
    flags = (f"--policy={tmp_path}/policy.yaml", f"--kubeconfig={cluster.kubeconfig}")
    with contextlib.ExitStack() as stack:
        webhook = stack.enter_context(WebhookServer(tmp_path, *flags))
        webhook.wait_ready()
        places = {
            (label, ruled): stack.enter_context(cluster.namespace(labels=LABELS[label]))
            for label in LABELS
            for ruled in (False, True)
        }
        for ruled, configured in ((False, registration), (True, opting_in)):
            mine = [place for (_, by_policy), place in places.items() if by_policy is ruled]
            stack.enter_context(registered(cluster, webhook, configured, [*mine, *EXCLUDED]))
        where = [places[row.label, row.policy != "none"] if row.namespace == OTHER else row.namespace for row in ROWS]
        results = [observed(cluster, webhook, row, place) for row, place in zip(ROWS, where, strict=True)]
        expected = [(row.result, row.reason if row.asked else "", row.asked) for row in ROWS]
        assert dict(zip(ROWS, results, strict=True)) == dict(zip(ROWS, expected, strict=True))


def opting_in(url: str, ca: bytes, **options: Any) -> dict[str, Any]:
    return with_unannotated_pods(registration(url, ca, **options))


@contextlib.contextmanager
def registered(
    cluster: Cluster, webhook: WebhookServer, configured: Callable[..., dict[str, Any]], namespaces: list[str]
) -> Iterator[None]:
    """Register the webhook, and wait until the API server calls it for the first namespace, which is enabled."""
    name = f"truth-table-{namespaces[0]}"
    with cluster.temporary(configured(webhook.url, webhook.files.ca.read_bytes(), name=name, namespaces=namespaces)):
        pod = next(row for row in ROWS if row.result == "injected").pod(namespaces[0])
        wait_for("the API server to call the webhook", lambda: "habitat.sh/injected" in str(create(cluster, pod)[1]))
        yield


def observed(cluster: Cluster, webhook: WebhookServer, row: Row, namespace: str) -> tuple[str, str, bool]:
    """Return the result for the row's pod, the reason that the webhook logged, and whether it was called."""
    before = len(webhook.lines())
    status, response = create(cluster, row.pod(namespace))
    reviews = [line for line in webhook.lines()[before:] if line["message"] == "review"]
    if status == 201:
        result = "injected" if "habitat.sh/injected" in response["metadata"].get("annotations", {}) else "left alone"
    else:
        result = "refused" if status == 422 else f"HTTP {status}"
    # The API server may call twice. The response to the first call is the decision.
    return result, reviews[0]["reason"] if reviews else "", bool(reviews)


def create(cluster: Cluster, pod: dict[str, Any]) -> tuple[int, Any]:
    path = f"/api/v1/namespaces/{pod['metadata']['namespace']}/pods?dryRun=All"
    return cluster.request("POST", path, pod)
