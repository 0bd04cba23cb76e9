"""Tests for files as editors and Windows save them: they are read correctly, or the error names the cause."""

import gzip
import json
from pathlib import Path

import pytest

from testbed.processes.command_line import (
    DEPLOYMENT,
    SERVICE,
    error_message,
    inject,
    parse_json_stream,
    parse_yaml_stream,
    run,
    template,
    workload,
)

POD = DEPLOYMENT + "          env:\n          - name: TEXT # what it is"


@pytest.mark.parametrize(
    "text", ["|\n  x", "|\n  x\n\n  y", "|-\n  x", "|+\n  x\n", ">\n  x\n  y", "x", "x\n  y", "'x'"]
)
def test_missing_last_line_break_changes_neither_value_nor_comments(text: str) -> None:
    """kubectl adds the line break before it parses."""
    manifest = POD + f"\nvalue: {text}".replace("\n", "\n" + " " * 12)
    result = inject(manifest)
    assert result.stdout == inject(manifest + "\n").stdout
    assert "name: TEXT # what it is\n" in result.stdout
    after, before = (
        parse_yaml_stream(document)[0]["spec"]["template"]["spec"]["containers"][0]
        for document in (result.stdout, manifest + "\n")
    )
    assert after["env"][0] == before["env"][0]
    assert after["env"][0]["value"].endswith("\n") is (text[0] in "|>" and text[1] != "-")


COLONS = {
    "[10.0.0.1, fd00::]": ["10.0.0.1", "fd00::"],
    "{ip: fd00::}": {"ip": "fd00::"},
    "[0.0.0.0:]": ["0.0.0.0:"],
    "{fd00::: 1}": {"fd00::": 1},
    "{fd00::, b: 1}": {"fd00::": None, "b": 1},
    """{"a":[1],'b':{c: 'd:]'}}""": {"a": [1], "b": {"c": "d:]"}},
}


@pytest.mark.parametrize("text", COLONS)
def test_colon_inside_an_unquoted_value_is_part_of_it(text: str) -> None:
    """The expected values are those that kubectl 1.32 prints for `kubectl label --local -f FILE a=b -o json`."""
    manifest = f"hosts: {text} # kept\n{DEPLOYMENT}"
    result = inject(manifest)
    assert result.exit_code == 0, result.stderr
    assert result.stdout.startswith(f"hosts: {text} # kept\n")
    assert parse_yaml_stream(result.stdout)[0]["hosts"] == COLONS[text]


WITH_BYTE_ORDER_MARKS = {
    "below the separator": f"{SERVICE}---\n\ufeff{DEPLOYMENT}",
    "above the separator": f"{SERVICE}\ufeff---\n{DEPLOYMENT}",
    "below a comment": f"{SERVICE}---\n# Source: a.yaml\n\ufeff{DEPLOYMENT}",
    "Windows": f"{SERVICE}---\r\n\ufeff{DEPLOYMENT}",
}


@pytest.mark.parametrize("text", WITH_BYTE_ORDER_MARKS.values(), ids=WITH_BYTE_ORDER_MARKS)
def test_byte_order_marks_of_joined_files_are_left_out(text: str) -> None:
    result = inject(text)
    assert result.exit_code == 0, result.stderr
    assert result.stdout == inject(text.replace("\ufeff", "")).stdout


def test_byte_order_marks_inside_values_and_before_json_are_read() -> None:
    assert inject('{"kind": "A"}\n\ufeff{"kind": "B"}\n').stdout == '{"kind": "A"}\n{"kind": "B"}\n'
    assert parse_yaml_stream(inject('kind: A\na: "x\ufeffy"\n').stdout) == [{"kind": "A", "a": "x\ufeffy"}]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_every_encoding_of_windows_is_read(encoding: str) -> None:
    text = SERVICE.replace("how", "hów 😀")
    assert inject(f"\ufeff{text}".encode(encoding)).stdout == text


SYNTAX_ERRORS = {
    "a Helm template": (f"{{{{- if .Values.a }}}}\n{SERVICE}{{{{- end }}}}\n", "render it first with `helm template`"),
    "a directive further down": (f"{SERVICE}{{{{- with .x }}}}\na: 1\n{{{{- end }}}}\n", "`helm template`"),
    "a no-break space": (SERVICE.replace("apiVersion: ", "apiVersion:\u00a0"), "a no-break space (U+00A0) is here"),
    "a Markdown fence": (f"```yaml\n{SERVICE}```\n", "remove the Markdown fence"),
    "gzip": (gzip.compress(SERVICE.encode()), "the file is compressed with gzip; unpack it first"),
    "a tab": (SERVICE.replace("kind: Service\nmetadata: {", "kind: Service\nmetadata:\n\ta: {"), "not tabs"),
    "a comment in JSON": ('{"kind": "A", // what\n "a": 1}', "JSON has no comments: remove it"),
    "a comment above JSON": ('// what\n{\n"kind": "A",\n "a": 1}', "comments begin with # in YAML, and JSON has none"),
    "an address": (SERVICE + "ip: [::1]\n", "put addresses that begin with a colon in quotes"),
}


@pytest.mark.parametrize("cause", SYNTAX_ERRORS)
def test_syntax_error_names_its_cause(cause: str) -> None:
    text, expected = SYNTAX_ERRORS[cause]
    assert expected in error_message(inject(text))


@pytest.mark.parametrize("text", ['{"kind": "A",\n "a": 1, }', '{"kind": "A",\n "a": [1,]}'])
def test_trailing_comma_in_a_json_file_is_reported(tmp_path: Path, text: str) -> None:
    (tmp_path / "a.json").write_text(text)
    message = run("inject", tmp_path).stderr
    assert "a.json:2:" in message
    assert "; remove the comma before the closing bracket" in message


def test_whole_float_becomes_an_integer_as_in_kubectl() -> None:
    pod = {"apiVersion": "v1", "kind": "Pod", **template()}
    pod["spec"]["containers"][0]["ports"] = [{"containerPort": 6379.0}]
    [injected] = parse_json_stream(inject(json.dumps(pod)).stdout)
    assert repr(injected["spec"]["containers"][0]["ports"][0]) == "{'containerPort': 6379}"


PATCHES = {
    "replicas.yaml": "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: redis}\nspec: {replicas: 3}\n",
    "annotate.yaml": "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: redis}\nspec:\n  template:\n"
    "    metadata: {annotations: {habitat.sh/service: redis}}\n",
    "resources.yaml": "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: redis}\nspec:\n  template:\n"
    "    metadata: {annotations: {habitat.sh/service: redis}}\n    spec: {containers: [{name: redis}]}\n",
    "remove.yaml": "apiVersion: batch/v1\nkind: Job\nmetadata: {name: x}\n$patch: delete\n",
}


@pytest.mark.parametrize("command", ["inject", "uninject"])
def test_kustomize_patches_in_a_directory_are_reported_and_unchanged(command: str, tmp_path: Path) -> None:
    (tmp_path / "0.yaml").write_text(DEPLOYMENT)
    for name, text in PATCHES.items():
        (tmp_path / name).write_text(text)
    result = run(command, tmp_path)
    assert result.exit_code == 0, result.stderr
    skipped = "skipped: Patch: it is unchanged, because it has only some fields of a "
    assert result.stderr.count(skipped) == len(PATCHES)
    assert all(text in result.stdout for text in PATCHES.values())
    assert result.stdout.startswith(run(command, tmp_path / "0.yaml").stdout)
    named = run(command, tmp_path / "replicas.yaml")
    assert (named.exit_code, named.stdout) == (1, "")
    assert "the pod template is missing" in named.stderr


INVALID_INPUT = {
    "inject": DEPLOYMENT.replace("service: redis", "service: a b"),
    "uninject": "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {selector: {}, template: 1}}",
    "convert": "{apiVersion: habitat.sh/v1beta1, kind: Habitat, metadata: {name: a}, spec: {}}",
}


@pytest.mark.parametrize("command", INVALID_INPUT)
@pytest.mark.parametrize("unreadable", [False, True])
def test_nothing_is_written_if_any_file_has_an_error(tmp_path: Path, command: str, unreadable: bool) -> None:
    (tmp_path / "good.yaml").write_text(DEPLOYMENT)
    for name in ("wrong-1.yaml", "wrong-2.yaml"):
        (tmp_path / name).write_text("a: [1\n" if unreadable else INVALID_INPUT[command])
    for output in ("yaml", "json") if command == "convert" else ("yaml", "json", "patch", "diff"):
        result = run(command, *sorted(tmp_path.iterdir()), "-o", output)
        assert (result.exit_code, result.stdout) == (2 if unreadable else 1, "")
        assert result.stderr.endswith("Nothing was written. Fix the errors above first.\n")


def test_keep_going_leaves_out_only_what_is_unreadable(tmp_path: Path) -> None:
    (tmp_path / "1.yaml").write_bytes(b"a: \xff\n")
    (tmp_path / "2.yaml").write_text(f"{SERVICE}---\na: [1\n---\n{DEPLOYMENT}")
    (tmp_path / "3.json").write_text("{")
    for command in ("inject", "uninject", "convert"):
        result = run(command, tmp_path, "--keep-going")
        assert result.exit_code == 2
        assert [value["kind"] for value in parse_yaml_stream(result.stdout)] == ["Service", "Deployment"]
        for place in ("1.yaml:1:4: byte 0xFF", "2.yaml:6:4: ", "3.json:1:2: not JSON"):
            assert f"Error: {tmp_path}/{place}" in result.stderr
        assert result.stderr.endswith("Everything else was written.\n")


def test_keep_going_holds_back_only_the_file_with_an_invalid_object(tmp_path: Path) -> None:
    (tmp_path / "good.yaml").write_text(DEPLOYMENT)
    (tmp_path / "wrong.yaml").write_text(SERVICE + "---\n" + DEPLOYMENT.replace("service: redis", "service: a b"))
    for output in ("yaml", "json", "patch", "diff"):
        result = run("inject", tmp_path, "-o", output, "--keep-going")
        assert result.exit_code == 1
        assert result.stdout == run("inject", tmp_path / "good.yaml", "-o", output).stdout
        assert f"Nothing from {tmp_path}/wrong.yaml was written. Fix the error above first." in result.stderr


def test_lost_comments_cause_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "webhook.common.manifests.output.edit_text", lambda *_: None
    )  # as for a layout that is not supported
    result = inject(DEPLOYMENT)
    assert "# " not in result.stdout
    assert "warning: CommentsLost: its comments are lost, because its formatting cannot be preserved\n" in result.stderr


def test_policy_test_finds_its_cases_among_any_files(tmp_path: Path) -> None:
    (tmp_path / "date.yaml").write_text("kind: ConfigMap\nreleased: 2020-99-99\n")
    (tmp_path / "deep.yaml").write_text("a: " + "[" * 5000)
    (tmp_path / ".#suite.yaml").symlink_to("me@host.1234")  # Emacs locks a file that has changes with such a link
    (tmp_path / "charts.yaml").mkdir()
    assert "no test found" in error_message(run("policy", "test", tmp_path))
    (tmp_path / "suite.yaml").write_text("kind: ConfigMap\n---\nkind: PolicyTest\n")
    assert "suite.yaml:2:1: the file has 2 documents; write one policy test" in error_message(
        run("policy", "test", tmp_path)
    )
    (tmp_path / "p.yaml").write_text("apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: []\n")
    (tmp_path / "rollout.json").write_text(json.dumps(workload(template(), "Rollout", "argoproj.io/v1alpha1")))
    (tmp_path / "suite.yaml").write_text(
        "{apiVersion: policy.habitat.sh/v1, kind: PolicyTest, policy: p.yaml, cases: ["
        "{name: a rollout, file: rollout.json, expect: {decision: inject, values: {service: redis}}}]}"
    )
    assert run("policy", "test", tmp_path).stdout == "ok    a rollout\n1 passed\n"


def test_annotation_that_is_indented_too_little_is_refused() -> None:
    pod = template()
    pod["metadata"]["habitat.sh/group"] = "a"
    result = inject(json.dumps(workload(pod)))
    assert result.exit_code == 1
    assert "spec.template.metadata[habitat.sh/group]: Kubernetes has no such field" in result.stderr
