"""Fields with the wrong type are reported by their path in the file, before the engine reads them."""

import copy
import json
from collections.abc import Iterator
from typing import Any

import pytest

from testbed.processes.command_line import DEPLOYMENT, inject, template, uninject
from webhook.inject.annotations.shape import type_problems

_SCALARS: list[Any] = [None, "", "x", 1, 1.5, True]
JUNK = [*_SCALARS, [], {}, [None], ["x"], [{}], [1], {"a": None}, {"name": 1}, [{"name": "x"}]]


def rich_template() -> dict[str, Any]:
    """Return a template with a value in every field that the engine reads."""
    rich = template(
        bind="a:b.c", config="x=1", files_secret="s", data_volume="d", ring_key="k", gateway_auth_secret="g"
    )
    rich["spec"] |= {
        "initContainers": [
            {"name": "i", "image": "x", "restartPolicy": "Always", "env": [{"name": "Q", "value": "1"}]}
        ],
        "volumes": [{"name": "d", "emptyDir": {}}],
        "securityContext": {"runAsUser": 1000},
    }
    rich["spec"]["containers"][0] |= {
        "args": ["--group", "x"],
        "env": [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "x"}}}],
        "ports": [{"name": "p", "containerPort": 80}],
        "volumeMounts": [{"name": "d", "mountPath": "/d"}],
        "readinessProbe": {"httpGet": {"port": "p"}},
        "securityContext": {"readOnlyRootFilesystem": True},
    }
    return rich


def all_paths(value: Any, path: tuple[str | int, ...] = ()) -> Iterator[tuple[str | int, ...]]:
    """Yield the paths of everything inside a value."""
    children = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for step, child in children:
        yield (*path, step)
        yield from all_paths(child, (*path, step))


def with_junk(path: tuple[str | int, ...], junk: Any) -> dict[str, Any]:
    changed = rich_template()
    parent: Any = changed
    for step in path[:-1]:
        parent = parent[step]
    parent[path[-1]] = copy.deepcopy(junk)
    return changed


@pytest.mark.parametrize("path", list(all_paths(rich_template())), ids=lambda path: ".".join(map(str, path)))
def test_malformed_field_causes_no_traceback(path: tuple[str | int, ...]) -> None:
    """An accepted template can be injected again and uninjected. All others are refused or skipped."""
    for junk in JUNK:
        deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "x"}}
        deployment["spec"] = {"template": with_junk(path, junk)}
        result = inject(json.dumps(deployment))
        assert result.exit_code in (0, 1), (junk, result.stderr)
        if result.exit_code == 0:
            assert inject(result.stdout).stdout == result.stdout, junk
            assert uninject(result.stdout).exit_code == 0, junk


def test_unquoted_numbers_and_booleans_are_reported_with_their_path() -> None:
    text = DEPLOYMENT.replace("# who it is", "habitat.sh/gossip-port: 9638\n        debug: yes")
    text += "          env:\n            - {name: PORT, value: 6379}\n            - {name: RATIO, value: 0.5}\n"
    result = inject(text)
    assert result.exit_code == 1
    advice = "Kubernetes expects a string here: put it in quotes"
    boolean_hint = "(YAML reads yes, no, on and off as true and false otherwise)"
    assert [line.removeprefix("  error: ") for line in result.stderr.splitlines()[1:5]] == [
        f"spec.template.metadata.annotations[habitat.sh/gossip-port]: 9638 is a number; {advice}",
        f"spec.template.metadata.annotations[debug]: true is a boolean; {advice} {boolean_hint}",
        f"spec.template.spec.containers[redis].env[PORT].value: 6379 is a number; {advice}",
        f"spec.template.spec.containers[redis].env[RATIO].value: 0.5 is a number; {advice}",
    ]


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ({"spec": []}, "spec: [] is a list; Kubernetes expects an object here"),
        ({"spec": {"containers": {}}}, "spec.containers: {} is an object; Kubernetes expects a list here"),
        ({"spec": {"containers": [None]}}, "spec.containers[0]: this is null; Kubernetes expects an object here"),
        ({"spec": {"containers": [{"image": "x"}]}}, "spec.containers[0]: name is missing; set it to a string"),
        ({"spec": {"volumes": [{"name": ""}]}}, "spec.volumes[0]: name is missing; set it to a string"),
        (
            {"spec": {"securityContext": {"runAsUser": "1"}}},
            (
                'spec.securityContext.runAsUser: "1" is a string;'
                " Kubernetes expects a whole number here: remove the quotes"
            ),
        ),
        ({"spec": {"hostNetwork": 1}}, "spec.hostNetwork: 1 is a number; Kubernetes expects true or false here"),
        (
            {"spec": {"securityContext": {"fsGroup": True}}},
            "spec.securityContext.fsGroup: true is a boolean; Kubernetes expects a whole number here",
        ),
    ],
)
def test_type_problem_has_a_specific_message(value: dict[str, Any], message: str) -> None:
    assert [str(problem) for problem in type_problems(value, "")] == [message]


def test_correct_types_null_and_unknown_fields_are_accepted() -> None:
    valid = rich_template()
    valid["spec"] |= {"containers": [{"name": "a", "args": None, "new": [1]}], "volumes": None, "newer": {"x": 1.5}}
    assert type_problems(valid, "") == type_problems({}, "") == []


def test_template_without_annotations_is_not_checked() -> None:
    text = DEPLOYMENT.replace("habitat.sh/service: redis", "note: 5")
    result = inject(text)
    assert (result.exit_code, result.stdout) == (0, text)


@pytest.mark.parametrize("labels", ["app:web", {"app:web": None}])
def test_missing_space_after_a_colon_is_named(labels):
    [problem] = type_problems({"metadata": {"labels": labels}, "spec": template()["spec"]}, "")
    assert problem.allowed.endswith("add a space after the colon")
