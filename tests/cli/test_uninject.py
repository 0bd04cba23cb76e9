"""Tests that `uninject` restores the original manifest, including its comments."""

import json

import jsonpatch
import pytest

from testbed.processes.command_line import DEPLOYMENT, SERVICE, inject, parse_json_stream, parse_yaml_stream, uninject


def test_uninject_restores_the_text_with_its_comments() -> None:
    text = f"# licence\n---\n{SERVICE}---\n# the ring\n{DEPLOYMENT}# the end\n"
    injected = inject(text).stdout
    assert "habitat.sh/injected" in injected
    result = uninject(injected)
    assert result.stdout == text
    assert result.stderr.splitlines() == [
        "Service/redis: skipped: NotAWorkload: a Service has no pod template.",
        "Deployment/redis: uninjected",
        "2 objects: 1 uninjected, 1 skipped",
    ]


def test_uninject_leaves_an_object_without_a_readable_record() -> None:
    for line, reason in (
        ("", "NoInjection: it has no annotation habitat.sh/injected.\n"),
        ("habitat.sh/injected: 'true'", "UnknownRecord: its annotation habitat.sh/injected cannot be read."),
    ):
        text = DEPLOYMENT.replace("# who it is", line)
        result = uninject(text)
        assert result.stdout == text
        assert result.stderr.startswith(f"Deployment/redis: skipped: {reason}")


def test_uninject_patch_restores_the_object() -> None:
    injected = inject(DEPLOYMENT).stdout
    (patch,) = parse_json_stream(uninject(injected, "-o", "patch").stdout)
    assert (patch["kind"], patch["name"], patch["namespace"]) == ("Deployment", "redis", "shop")
    assert jsonpatch.apply_patch(parse_yaml_stream(injected)[0], patch["patch"]) == parse_yaml_stream(DEPLOYMENT)[0]


def test_uninject_keeps_later_additions() -> None:
    [injected] = parse_yaml_stream(inject(DEPLOYMENT).stdout)
    [container] = injected["spec"]["template"]["spec"]["containers"]
    added = {"args": ["--verbose"], "env": [{"name": "MINE", "value": "1"}]}
    container |= {key: container[key] + items for key, items in added.items()}
    [restored] = parse_json_stream(uninject(json.dumps(injected)).stdout)
    assert restored["spec"]["template"]["spec"]["containers"] == [{"name": "redis", "image": "core/redis:7", **added}]


@pytest.mark.parametrize("field", ["volumes", "containers", "env", "ports", "volumeMounts"])
def test_uninject_reports_a_malformed_list_entry(field: str) -> None:
    [injected] = parse_yaml_stream(inject(DEPLOYMENT).stdout)
    spec = injected["spec"]["template"]["spec"]
    (spec if field in spec else spec["containers"][0])[field].append("x")
    result = uninject(json.dumps(injected))
    assert (result.exit_code, result.stdout) == (1, "")
    assert f"{field}[" in result.stderr
