"""Which pods are injected: the rules of docs/what-is-injected.md, and each reason code."""

import itertools
from typing import Any

import pytest

from testbed.samples.pods import a_pod, with_redis
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.budget import MAX_ITEMS
from webhook.inject.engine import inject


def reason_for(pod: Any, **context: Any) -> str:
    return inject(pod, InjectionContext(**context)).reason.code


NAMESPACE = {
    "enabled": {"habitat.sh/injection": "enabled"},
    "disabled": {"habitat.sh/injection": "disabled"},
    "none": {},
}
ANNOTATED = {"service": {"service": "redis"}, "package": {"package": "core/redis"}, "none": {}}


def expected_reason(namespace: str, inject_: str | None, annotated: str) -> str:
    if inject_ == "false":
        return "OptedOut"
    if namespace == "disabled":
        return "NamespaceDisabled"
    if inject_ == "true":
        return "Injected" if annotated != "none" else "Invalid"  # opted in, but no package name is known
    if namespace == "none":
        return "NamespaceNotEnabled"
    return "NotAnnotated" if annotated == "none" else "Injected"


@pytest.mark.parametrize(
    ("namespace", "inject_", "annotated"), list(itertools.product(NAMESPACE, (None, "true", "false"), ANNOTATED))
)
def test_opt_in_truth_table(namespace: str, inject_: str | None, annotated: str) -> None:
    annotations = ANNOTATED[annotated] | ({"inject": inject_} if inject_ else {})
    reason = reason_for(a_pod(annotations), namespace_labels=NAMESPACE[namespace])
    assert reason == expected_reason(namespace, inject_, annotated)


@pytest.mark.parametrize("namespace", ["kube-system", "kube-node-lease", "habitat"])
def test_excluded_namespaces_are_never_injected(namespace: str) -> None:
    pod = a_pod(with_redis(inject="true"))
    assert reason_for(pod, namespace=namespace, settings=EngineSettings(own_namespace="habitat")) == "NamespaceExcluded"


def on_nodes(*terms: tuple[str, str, list[str]]) -> dict[str, Any]:
    """Return a node affinity with one expression in each term."""
    expressions = [{"key": key, "operator": operator, "values": values} for key, operator, values in terms]
    selector = {"nodeSelectorTerms": [{"matchExpressions": [expression]} for expression in expressions]}
    return {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": selector}}}


WINDOWS, LINUX = (("kubernetes.io/os", "In", [name]) for name in ("windows", "linux"))


REASONS: dict[str, list[Any]] = {
    "WindowsPod": [
        a_pod(spec={"os": {"name": "windows"}}),
        a_pod(spec={"nodeSelector": {"kubernetes.io/os": "windows"}}),
        a_pod(spec={"nodeSelector": {"beta.kubernetes.io/os": "windows"}}),
        a_pod(spec={"nodeSelector": {"node.kubernetes.io/windows-build": "10.0.17763"}}),
        a_pod(spec=on_nodes(WINDOWS)),
        a_pod(spec=on_nodes(("beta.kubernetes.io/os", "NotIn", ["linux"]))),
        a_pod(spec={"securityContext": {"windowsOptions": {"runAsUserName": "ContainerUser"}}}),
        a_pod(securityContext={"windowsOptions": {"hostProcess": True}}),
    ],
    "Injected": [
        a_pod(spec={"os": {"name": "linux"}, "nodeSelector": {"beta.kubernetes.io/os": "linux"}}),
        a_pod(spec=on_nodes(WINDOWS, LINUX)),
        a_pod(spec={"securityContext": {"windowsOptions": {}}}),
        a_pod(with_redis(inject="")),
    ],
    "HandWrittenSupervisor": [
        a_pod(command=["hab", "sup", "run", "core/redis"]),
        a_pod(command=["/bin/hab", "run", "core/redis"]),
        a_pod(command=["/bin/sh", "-c", "exec hab sup run core/redis"]),
        a_pod(command=["/hab/pkgs/core/hab-launcher/1/2/bin/hab-launch", "run"]),
        a_pod(command=["hab"], args=["sup", "run", "core/redis"]),
        a_pod(command=["hab", "sup"], args=["run", "core/redis"]),
        a_pod(command=["/bin/sh", "-c"], args=["exec hab sup run core/redis"]),
    ],
    "NotAPod": [{"kind": "Deployment", "apiVersion": "apps/v1"}, [], None, "pod", {"apiVersion": "v2"}],
    "NotAnnotated": [
        a_pod({"inject": ""}),
        a_pod({}, args=["-v"] * MAX_ITEMS),
        *({}, {"metadata": None}, {"metadata": {"annotations": None}}, {"spec": None}, {"spec": []}),
    ],
}


@pytest.mark.parametrize(("reason", "pod"), [(reason, pod) for reason, pods in REASONS.items() for pod in pods])
def test_reason_follows_from_the_pod(reason: str, pod: Any) -> None:
    assert reason_for(pod) == reason


def test_skipped_pod_gets_a_suggestion_for_a_misspelled_annotation() -> None:
    [warning] = inject(a_pod({"servce": "redis"})).warnings
    assert warning == "habitat.sh/servce is unknown and has no effect; did you mean habitat.sh/service?"


def test_skipped_pod_costs_no_comparison_of_foreign_annotations(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "webhook.inject.annotations.layers.closest_match", lambda *_: pytest.fail("a foreign name was compared")
    )
    pod = a_pod({})
    pod["metadata"]["annotations"] = {f"example.com/servce-{n}": "redis" for n in range(1000)}
    assert inject(pod).warnings == ()
