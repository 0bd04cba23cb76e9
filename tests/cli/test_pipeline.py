"""Tests for the input sources, output formats, exit statuses, and colors of the commands that read manifests."""

import json
import re
import subprocess
from pathlib import Path

import jsonpath
import pytest
from click.testing import CliRunner, Result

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
from tests.support.forged import forgeries
from webhook.cli.main import cli
from webhook.common.runtime.errors import CommandError

SERVICE_JSON = '{"apiVersion": "v1",\t"kind": "Service",\n\n "metadata": {"name": "é😀"}}'


def as_json(text: str) -> str:
    return json.dumps(parse_yaml_stream(text)[0])


def test_inject_reads_and_writes_a_stream_of_json_documents() -> None:
    result = inject(f"{SERVICE_JSON}\n{as_json(DEPLOYMENT)}{SERVICE_JSON}")
    assert result.stdout.startswith(SERVICE_JSON + "\n{\n")
    assert result.stdout.endswith("}\n" + SERVICE_JSON + "\n")
    assert [item["kind"] for item in parse_json_stream(result.stdout)] == ["Service", "Deployment", "Service"]


def test_inject_converts_between_yaml_and_json() -> None:
    expected = parse_yaml_stream(inject(f"---\n{SERVICE}---\n{DEPLOYMENT}").stdout)
    assert parse_json_stream(inject(f"---\n{SERVICE}---\n{DEPLOYMENT}", "-o", "json").stdout) == expected
    assert parse_yaml_stream(inject(f"{as_json(SERVICE)}{as_json(DEPLOYMENT)}", "-o", "yaml").stdout) == expected


def test_inject_leaves_yaml_in_flow_style_as_it_is() -> None:
    text = "{apiVersion: v1, kind: Service, metadata: {name: a}} # not JSON\n"
    assert (inject(text).stdout, inject(text, "--diff").stdout) == (text, "")


def test_report_alone_goes_to_standard_output_with_the_same_status() -> None:
    report = inject(DEPLOYMENT.replace("service: redis", "service: a b"), "-o", "report")
    assert (report.exit_code, report.stderr) == (1, "")
    assert "cannot be injected, 1 problem:" in report.stdout


def test_patch_of_a_list_starts_at_each_changed_object() -> None:
    manifest = {"apiVersion": "v1", "kind": "List", "items": parse_yaml_stream(f"{SERVICE}---\n{DEPLOYMENT}")}
    (patch,) = parse_json_stream(inject(json.dumps(manifest), "-o", "patch").stdout)
    assert [jsonpath.patch.apply(patch["patch"], manifest["items"][1])] == parse_yaml_stream(inject(DEPLOYMENT).stdout)


ENDINGS = {
    "yaml": DEPLOYMENT,
    "json": json.dumps(parse_yaml_stream(DEPLOYMENT)[0], indent=4) + "\n",
    "windows": f"{SERVICE}---\n" + DEPLOYMENT.replace("\n", "\r\n"),
    "no last break": f"{SERVICE}---\n{DEPLOYMENT.rstrip()}",
}


@pytest.mark.parametrize("text", ENDINGS.values(), ids=ENDINGS)
def test_diff_can_be_applied_with_patch(text: str, tmp_path: Path) -> None:
    file = tmp_path / "manifest"
    file.write_bytes(text.encode())
    for command, option in (("inject", "--diff"), ("uninject", "--output=diff")):
        expected, diff = run(command, file), run(command, "-", file, option, stdin=SERVICE)
        assert diff.stdout.startswith(f"--- {file}\tbefore\n+++ {file}\tafter\n")
        subprocess.run(["patch", "-s", file], input=diff.stdout_bytes, check=True)
        assert file.read_bytes() == expected.stdout_bytes


def test_files_and_directories_are_written_as_one_stream(tmp_path: Path) -> None:
    (tmp_path / "d" / "deeper").mkdir(parents=True)
    (tmp_path / "a.yaml").write_text("# only a comment")
    (tmp_path / "b.yml").write_text(f"%YAML 1.1\n---\n{SERVICE.rstrip()}")
    (tmp_path / "d" / "2.yaml").write_text(DEPLOYMENT)
    (tmp_path / "d" / "1.json").write_text(SERVICE_JSON)
    (tmp_path / "d" / "notes.txt").write_text("not: [read")
    (tmp_path / "d" / "deeper" / "3.yaml").write_text(SERVICE)
    files = (tmp_path / "a.yaml", tmp_path / "b.yml", "-f", tmp_path / "d")
    result = run("inject", *files)
    assert [value["kind"] for value in parse_yaml_stream(result.stdout)] == ["Service", "Service", "Deployment"]
    assert result.stdout.startswith(f"# only a comment\n%YAML 1.1\n---\n{SERVICE.rstrip()}\n---\napiVersion: v1\n")
    assert run("inject", *files, "-R").stdout == f"{result.stdout}---\n{SERVICE}"


def test_document_with_directives_follows_one_that_is_not_closed(tmp_path: Path) -> None:
    (tmp_path / "1.yaml").write_text("a: 1")
    (tmp_path / "2.yaml").write_text("# between")
    (tmp_path / "3.yaml").write_text("%YAML 1.1\n---\nb: 2\n...\n")
    (tmp_path / "4.yaml").write_text("%YAML 1.1\n--- {c: 3}")
    result = run("inject", "-f", tmp_path)
    assert result.stdout == "a: 1\n# between\n...\n%YAML 1.1\n---\nb: 2\n...\n%YAML 1.1\n--- {c: 3}"
    assert parse_yaml_stream(result.stdout) == [{"a": 1}, {"b": 2}, {"c": 3}]


UNREADABLE = {
    b"a: [1\n": r"standard input:1:4: the \[ is not closed",
    b"a: \xff\n": r"standard input:1:4: byte 0xFF is not UTF-8; save the file as UTF-8",
    b"# nothing\n": r"standard input: there is no Kubernetes object; check the file name",
    b"": r"standard input: there is no Kubernetes object",
    b"---\n---\n": r"standard input: there is no Kubernetes object",
    b"{{ .Values.a }}: 1": r"standard input:1:1: a mapping cannot be a key; .*render it first",
    b"{a: [}": r"standard input:1:6: did not find expected node content",
    b'{"a": "b" "c"}': r"standard input:1:11: not JSON: Expecting ',' delimiter",
    b'{"a": NaN}': r"standard input: NaN is not JSON; write a number",
    b'{"a": 1e999}': r"standard input: the number 1e999 is out of range",
    b'{"a": %b}' % (b"7" * 5000): r"standard input: a number has 5000 digits; Kubernetes supports only 64-bit numbers",
    rb'{"a": "\ud83d"}': r"standard input: a string has half of a surrogate pair",
    b'{"a": ' * 300 + b"1" + b"}" * 300: r"standard input: nested more than 200 levels deep",
    b'{"a": ' * 100000 + b"1" + b"}" * 100000: r"standard input: nested more than 200 levels deep",
}


@pytest.mark.parametrize("content", UNREADABLE, ids=lambda c: repr(c[:20]))
def test_unreadable_input_exits_with_2_and_names_the_position(content: bytes) -> None:
    assert re.match("Error: " + UNREADABLE[content], error_message(inject(content)))


DUPLICATE_KEYS = {
    "yaml": "# first\nkind: A\nmetadata:\n  name: x\n  # then\n  name: z\n",
    "json": '{"kind": "A",\n "m": [{"name": "}{"}, {"name": "x"}], "metadata": {\n'
    '  "name": "x",\n  "l": {"name": 1},\n\n  "name": "z"}}\n',
}


@pytest.mark.parametrize("form", DUPLICATE_KEYS)
def test_inject_warns_of_a_duplicate_key_and_uses_the_last_one(form: str) -> None:
    text = DUPLICATE_KEYS[form] + ("---\n" + DEPLOYMENT if form == "yaml" else "")
    result = inject(text)
    assert result.exit_code == 0
    assert result.stdout.startswith(DUPLICATE_KEYS[form]), "the text of an object that is not changed"
    assert "A/z: skipped" in result.stderr
    expected = "warning: standard input:6:3: duplicate key 'name', first on line {}: the last one is used; "
    assert expected.format(4 if form == "yaml" else 3) + "remove one of them\n" in result.stderr
    assert result.stderr.count("warning:") == 1
    assert form == "json" or "Deployment/redis: injected" in result.stderr


def test_inject_limits_warnings_about_duplicate_keys() -> None:
    result = inject("kind: A\n" * 50)
    assert result.stderr.count("duplicate key '") == 10
    assert "warning: 39 more duplicate keys" in result.stderr


def on_terminal(command: str, text: str = DEPLOYMENT, no_color: str = "") -> Result:
    return CliRunner(env={"NO_COLOR": no_color}).invoke(cli, command.split(), input=text, color=True)


def test_only_reports_and_diffs_are_colored_and_no_color_is_respected() -> None:
    colored = on_terminal("inject -")
    assert ("\x1b[" in colored.stderr, "\x1b[" in colored.stdout) == (True, False)
    assert "\x1b[32m+          args:\x1b[0m" in on_terminal("inject - --diff").stdout
    assert "\x1b[" not in on_terminal("inject -", no_color="1").output + inject(DEPLOYMENT).output


@pytest.mark.parametrize(
    "command",
    ["inject -", "uninject -", "convert -", "explain - --offline", "outdated -", "policy explain - --policy {}"],
)
def test_names_in_a_manifest_cannot_control_the_terminal(command: str, tmp_path: Path) -> None:
    policy = tmp_path / "policy.yaml"
    policy.write_text("{apiVersion: policy.habitat.sh/v1, kind: Policy, rules: []}")
    hostile_name = r'"a\e[2J\nDeployment/b: injected"'
    text = DEPLOYMENT.replace("name: redis", f"name: {hostile_name}")
    text = text.replace("  namespace", "  annotations: {habitat.sh/follow: a b}\n  namespace")
    result = on_terminal(command.format(policy), text)
    assert r"a\x1b[2J\nDeployment/b: injected" in result.output
    assert "\x1b[2J" not in result.output
    assert "\nDeployment/b" not in result.output


def test_command_error_escapes_control_characters() -> None:
    assert CommandError("a\x1b[2J:\n- b\r").message == "a\\x1b[2J:\n- b\\r"


MANIFEST = workload(template(group="blue"))
MANIFEST["metadata"] |= {"labels": {"app": "web"}, "annotations": {"a": "b"}}
MANIFEST["spec"]["template"]["spec"] = {
    "containers": [{"name": "web", "image": "core/web:1", "args": ["-x"], "env": [{"name": "A"}]}],
    "volumes": [{"name": "v"}],
}


@pytest.mark.parametrize(
    "command",
    ["inject -", "uninject -", "convert -", "explain - --offline", "outdated -", "explain - --offline --webhooks {}"],
)
def test_no_text_of_a_manifest_controls_the_terminal(command: str, tmp_path: Path) -> None:
    file = tmp_path / "hooks.json"
    hook = {"name": "\x1b]0;\x07.example.com", "rules": [], "clientConfig": {"url": "https://x"}}
    configuration = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
    file.write_text(json.dumps(configuration | {"metadata": {"name": "\x1b]0;\x07"}, "webhooks": [hook]}))
    runner = CliRunner()
    for hostile in forgeries(MANIFEST, ("\x1b]0;\x07",)):
        result = runner.invoke(cli, command.format(file).split(), input=json.dumps(hostile))
        assert "\x07" not in result.output, hostile
