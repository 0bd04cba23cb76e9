"""Test what `habitat.sh/config-from-env` refuses. tests/property/test_config_from_env.py runs its script."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, from_secret, injected, patched, problems, variable, with_redis
from webhook.common.names.keys import INJECTED, LAUNCH_SCRIPT
from webhook.inject.engine import inject
from webhook.inject.patch import Pod
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

OWN = {"env": [from_secret("A")]}


def pod_with(entries: str, config: str = "", entrypoint: str = "", **container: Any) -> Pod:
    return a_pod(with_redis(config_from_env=entries, config=config, entrypoint=entrypoint), **OWN | container)


@pytest.mark.parametrize(
    ("pod", "problem"),
    [
        (pod_with("a=B"), 'the container has no variable "B"; declare it in spec.containers[app].env'),
        (pod_with("a=B", envFrom=[{"prefix": "DB_", "secretRef": {"name": "s"}}]), 'has no variable "B"'),
        (pod_with("a=PWD", env=[from_secret("PWD")]), "PWD changes while the container starts"),
        (pod_with("a=HAB_REDIS", envFrom=[{"secretRef": {"name": "s"}}]), "HAB_REDIS changes"),
        (pod_with("a=A, a=POD_IP"), 'the key "a" conflicts with another entry'),
        (pod_with("a=A, a.b.c=A"), 'the key "a.b.c" conflicts with another entry'),
        (pod_with("a.b=A", "[a]\nb = 1"), 'the key "a.b" conflicts with habitat.sh/config'),
        (pod_with("a=A", "[a]"), 'the key "a" conflicts with habitat.sh/config'),
        (pod_with("a.b=A", "[[a]]"), 'the key "a.b" conflicts with habitat.sh/config'),
        (pod_with("a=A", '{"b":' + "[" * 1000 + "]" * 1000 + "}"), "more than 30 levels"),
        (pod_with("a." * 30 + "a=A"), "more than 30 levels"),
        (pod_with("a=A", f"b = '{'<' * 22_000}'"), "Linux allows 131071"),
        (pod_with(",".join(f"a{number}=A" for number in range(65))), "at most 64 are allowed"),
        (pod_with("a=POD_IP", env=[variable("HAB_REDIS", "b = 1")]), "env sets HAB_REDIS"),
        (pod_with("a=POD_IP", env=[from_secret("HAB_LAUNCH_BINARY")]), "env sets HAB_LAUNCH_BINARY"),
        (pod_with("a=A", entrypoint="custom", command=["/bin/hab-launch", "run", "core/redis"]), "without hab"),
        (a_pod(with_redis(service="license", config_from_env="a=POD_IP")), "which the Supervisor uses itself"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_entry_that_cannot_work_is_refused(pod: Pod, problem: str) -> None:
    [found] = problems(pod)
    assert found.startswith("habitat.sh/config-from-env: ")
    assert problem in found


@pytest.mark.parametrize(("text", "warns"), [("$(A)", True), ("$(POD_NAME)", True), ("$(hostname) $A", False)])
def test_reference_in_inline_configuration_stays_literal(text: str, warns: bool) -> None:
    container, outcome = injected(pod_with("", f"a = '{text}'"))
    assert env(container)["HAB_REDIS"] == f"a = '{text}'".replace("$", "$$")
    warning = f'habitat.sh/config: use habitat.sh/config-from-env, because "{text}" stays literal'
    assert outcome.warnings == outcome.advice == (warning,) * warns


def test_second_injection_restores_the_script_and_removes_it_with_the_annotation() -> None:
    pod = patched(pod_with("a=A"))
    annotations = pod["metadata"]["annotations"]
    script, annotations[LAUNCH_SCRIPT] = annotations[LAUNCH_SCRIPT], "edited"
    assert patched(pod)["metadata"]["annotations"][LAUNCH_SCRIPT] == script
    annotations["habitat.sh/config-from-env"] = ""
    again = patched(pod)
    assert LAUNCH_SCRIPT not in again["metadata"]["annotations"]
    assert (again["spec"], uninject(again)) == (patched(pod_with(""))["spec"], pod_with(""))


def test_copy_without_its_record_is_accepted() -> None:
    pod = patched(pod_with("a=A"))
    del pod["metadata"]["annotations"][INJECTED]
    assert inject(pod).reason is Reason.INJECTED
