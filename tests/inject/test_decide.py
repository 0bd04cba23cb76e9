"""Who is injected: the rules of docs/who-is-injected.md, and each reason on its own."""

from __future__ import annotations

import itertools
from typing import Any

import pytest

from tests.unit.making import a_pod, with_redis
from webhook.annotations.situation import EngineSettings
from webhook.inject import Situation, inject
from webhook.inject.reasons import Reason


def decided(pod: Any, **situation: Any) -> str:
    return inject(pod, Situation(**situation)).reason.code


NAMESPACE = {
    "enabled": {"habitat.sh/injection": "enabled"},
    "disabled": {"habitat.sh/injection": "disabled"},
    "none": {},
}
ANNOTATED = {"service": {"service": "redis"}, "package": {"package": "core/redis"}, "none": {}}


def expected(namespace: str, inject_: str | None, annotated: str) -> str:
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
    got = decided(a_pod(annotations), namespace_labels=NAMESPACE[namespace])
    assert got == expected(namespace, inject_, annotated)


@pytest.mark.parametrize("namespace", ["kube-system", "kube-node-lease", "habitat"])
def test_excluded_namespaces_are_never_injected(namespace: str) -> None:
    pod = a_pod(with_redis(inject="true"))
    assert decided(pod, namespace=namespace, settings=EngineSettings(own_namespace="habitat")) == "NamespaceExcluded"


def on_nodes(*terms: tuple[str, str, list[str]]) -> dict[str, Any]:
    """A pod's affinity, with one expression in each term."""
    expressions = [{"key": key, "operator": operator, "values": values} for key, operator, values in terms]
    selector = {"nodeSelectorTerms": [{"matchExpressions": [one]} for one in expressions]}
    return {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": selector}}}


WINDOWS, LINUX = (("kubernetes.io/os", "In", [name]) for name in ("windows", "linux"))


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"os": {"name": "windows"}}, "WindowsPod"),
        ({"nodeSelector": {"kubernetes.io/os": "windows"}}, "WindowsPod"),
        ({"nodeSelector": {"beta.kubernetes.io/os": "windows"}}, "WindowsPod"),
        ({"nodeSelector": {"node.kubernetes.io/windows-build": "10.0.17763"}}, "WindowsPod"),
        (on_nodes(WINDOWS), "WindowsPod"),
        (on_nodes(("beta.kubernetes.io/os", "NotIn", ["linux"])), "WindowsPod"),
        ({"securityContext": {"windowsOptions": {"runAsUserName": "ContainerUser"}}}, "WindowsPod"),
        ({"os": {"name": "linux"}, "nodeSelector": {"beta.kubernetes.io/os": "linux"}}, "Injected"),
        (on_nodes(WINDOWS, LINUX), "Injected"),
        ({"securityContext": {"windowsOptions": {}}}, "Injected"),
    ],
)
def test_windows_pod_is_left_alone_however_it_says_so(spec: dict[str, Any], reason: str) -> None:
    assert decided(a_pod(spec=spec)) == reason


def test_container_with_windows_options_makes_a_windows_pod() -> None:
    assert decided(a_pod(securityContext={"windowsOptions": {"hostProcess": True}})) == "WindowsPod"


@pytest.mark.parametrize(
    "thing", [{"kind": "Deployment", "apiVersion": "apps/v1"}, [], None, "pod", {"apiVersion": "v2"}]
)
def test_object_that_is_no_pod_is_left_alone(thing: Any) -> None:
    assert decided(thing) == "NotAPod"


@pytest.mark.parametrize(
    ("command", "args"),
    [
        (["hab", "sup", "run", "core/redis"], []),
        (["/bin/hab", "run", "core/redis"], []),
        (["/bin/sh", "-c", "exec hab sup run core/redis"], []),
        (["/hab/pkgs/core/hab-launcher/1/2/bin/hab-launch", "run"], []),
        (["hab"], ["sup", "run", "core/redis"]),
        (["hab", "sup"], ["run", "core/redis"]),
        (["/bin/sh", "-c"], ["exec hab sup run core/redis"]),
    ],
)
def test_hand_written_supervisor_is_left_alone(command: list[str], args: list[str]) -> None:
    assert decided(a_pod(command=command, args=args)) == "HandWrittenSupervisor"


def test_command_that_starts_something_else_is_not_taken_for_a_supervisor() -> None:
    assert decided(a_pod(command=["/bin/serve"], args=["run", "core/redis"])) == "Invalid"


def test_empty_inject_counts_as_not_set() -> None:
    assert decided(a_pod(with_redis(inject=""))) == "Injected"
    assert decided(a_pod({"inject": ""})) == "NotAnnotated"


def test_every_reason_has_a_sentence_and_a_stable_code() -> None:
    codes = [r.code for r in Reason]
    assert len(set(codes)) == len(codes)
    assert all(r.sentence.endswith(".") and r.code.isalpha() for r in Reason)


@pytest.mark.parametrize(
    "pod", [{}, {"metadata": None}, {"metadata": {"annotations": None}}, {"spec": None}, {"spec": []}]
)
def test_empty_and_half_empty_objects_are_not_annotated(pod: dict[str, Any]) -> None:
    assert decided(pod) == "NotAnnotated"


def test_misspelled_annotation_is_named_with_the_right_one_although_the_pod_is_left_alone() -> None:
    outcome = inject(a_pod({"servce": "redis"}))
    assert outcome.reason is Reason.NOT_ANNOTATED
    assert outcome.warnings == ("habitat.sh/servce is unknown and has no effect; did you mean habitat.sh/service?",)


def test_pod_with_nothing_of_ours_is_never_compared_with_our_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.annotations.layers.nearest", lambda *_: pytest.fail("a foreign name was compared"))
    pod = a_pod({})
    pod["metadata"]["annotations"] = {f"example.com/servce-{n}": "redis" for n in range(1000)}
    assert inject(pod).warnings == ()
