"""Files, directories and standard input; YAML, JSON, patches and reports; exit statuses and colours."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import jsonpath
import pytest
from click.testing import CliRunner

from tests.cli.running import DEPLOYMENT, SERVICE, inject, jsons, run, template, values
from tests.support.forged import forgeries
from webhook.cli.errors import Failure
from webhook.cli.main import cli

SERVICE_JSON = '{"apiVersion": "v1",\t"kind": "Service",\n\n "metadata": {"name": "é😀"}}'


def as_json(text: str) -> str:
    return json.dumps(values(text)[0])


def test_yaml_stays_yaml_and_json_stays_json() -> None:
    assert inject(SERVICE).stdout == SERVICE
    assert inject(SERVICE_JSON).stdout == SERVICE_JSON + "\n"
    (injected,) = jsons(inject(as_json(DEPLOYMENT)).stdout)
    assert [injected] == values(inject(DEPLOYMENT).stdout)


def test_json_documents_one_after_the_other_are_read_and_written_so() -> None:
    result = inject(f"{SERVICE_JSON}\n{as_json(DEPLOYMENT)}{SERVICE_JSON}")
    assert result.stdout.startswith(SERVICE_JSON + "\n{\n")
    assert result.stdout.endswith("}\n" + SERVICE_JSON + "\n")
    assert [o["kind"] for o in jsons(result.stdout)] == ["Service", "Deployment", "Service"]


def test_output_can_be_asked_for_in_the_other_format() -> None:
    expected = values(inject(f"---\n{SERVICE}---\n{DEPLOYMENT}").stdout)
    assert jsons(inject(f"---\n{SERVICE}---\n{DEPLOYMENT}", "-o", "json").stdout) == expected
    assert values(inject(f"{as_json(SERVICE)}{as_json(DEPLOYMENT)}", "-o", "yaml").stdout) == expected


def test_json_in_flow_style_that_is_only_yaml_is_read_as_yaml() -> None:
    text = "{apiVersion: v1, kind: Service, metadata: {name: a}} # yes\n"
    assert inject(text).stdout == text


def test_patch_is_for_each_changed_object_from_its_own_root() -> None:
    whole = {"apiVersion": "v1", "kind": "List", "items": [values(SERVICE)[0], *values(DEPLOYMENT)]}
    (patch,) = jsons(inject(json.dumps(whole), "-o", "patch").stdout)
    assert {k: v for k, v in patch.items() if k != "patch"} == {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "name": "redis",
        "namespace": "shop",
    }
    assert {operation["op"] for operation in patch["patch"]} <= {"add", "replace"}
    (deployment,) = values(DEPLOYMENT)
    applied = jsonpath.patch.apply(patch["patch"], deployment)
    assert [applied] == values(inject(DEPLOYMENT).stdout)


def test_patch_of_nothing_is_nothing() -> None:
    result = inject(SERVICE, "-o", "patch")
    assert (result.exit_code, result.stdout) == (0, "")


def test_report_alone_goes_to_standard_output() -> None:
    report = inject(DEPLOYMENT, "-o", "report")
    assert report.stderr == ""
    assert report.stdout == inject(DEPLOYMENT).stderr


def test_files_may_be_named_without_f(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(DEPLOYMENT)
    (tmp_path / "b.yaml").write_text(SERVICE)
    for command in ("inject", "uninject", "convert"):
        named = run(command, tmp_path / "a.yaml", tmp_path / "b.yaml")
        assert named.exit_code == 0, named.stderr
        assert named.stdout == run(command, tmp_path / "a.yaml", "-f", tmp_path / "b.yaml").stdout
        assert [value["kind"] for value in values(named.stdout)] == ["Deployment", "Service"]
    explained = run("explain", tmp_path / "a.yaml", "--offline")
    assert explained.stdout.startswith("Deployment/redis in namespace shop: injected")


@pytest.mark.parametrize("name", ["deployment.yaml", "deployment.json"])
def test_diff_shows_what_changes_and_patch_takes_it(name: str, tmp_path: Path) -> None:
    text = DEPLOYMENT if name.endswith("yaml") else json.dumps(values(DEPLOYMENT)[0], indent=4) + "\n"
    file, other = tmp_path / name, tmp_path / "service.yaml"
    file.write_text(text)
    other.write_text(SERVICE)
    result = run("inject", file, other, "--diff")
    assert (result.exit_code, result.stdout) == (0, run("inject", file, other, "-o", "diff").stdout)
    lines = result.stdout.splitlines()
    assert lines[:2] == [f"--- {file}\tbefore", f"+++ {file}\tafter"]
    assert str(other) not in result.stdout
    injected = run("inject", file).stdout
    subprocess.run(["patch", "-s", str(file)], input=result.stdout, text=True, check=True)
    assert file.read_text() == injected
    back = run("uninject", file, "--diff").stdout
    subprocess.run(["patch", "-s", str(file)], input=back, text=True, check=True)
    assert values(file.read_text()) == values(text)


@pytest.mark.parametrize(
    "text", [DEPLOYMENT.replace("\n", "\r\n"), DEPLOYMENT.rstrip()], ids=["windows", "no last break"]
)
def test_patch_takes_the_diff_whatever_ends_the_lines(text: str, tmp_path: Path) -> None:
    file = tmp_path / "deployment.yaml"
    file.write_bytes(f"{SERVICE}---\n{text}".encode())
    injected = run("inject", file).stdout_bytes
    subprocess.run(["patch", "-s", str(file)], input=run("inject", file, "--diff").stdout_bytes, check=True)
    assert file.read_bytes() == injected


def test_diff_of_nothing_is_nothing_and_a_terminal_gets_colors() -> None:
    assert inject(SERVICE, "--diff").stdout == ""
    colored = CliRunner(env={"NO_COLOR": ""}).invoke(cli, ["inject", "-", "--diff"], input=DEPLOYMENT, color=True)
    assert "\x1b[32m+          args:\x1b[0m" in colored.stdout


def test_report_of_an_error_still_ends_with_one() -> None:
    wrong = DEPLOYMENT.replace("habitat.sh/service: redis", "habitat.sh/service: a b")
    report = inject(wrong, "-o", "report")
    assert report.exit_code == 1
    assert "cannot be injected, 1 problem:" in report.stdout
    assert report.stderr == ""


def test_files_and_directories_make_one_stream(tmp_path: Path) -> None:
    (tmp_path / "d" / "deeper").mkdir(parents=True)
    (tmp_path / "a.yaml").write_text("# only a comment")
    (tmp_path / "b.yml").write_text(f"%YAML 1.1\n---\n{SERVICE.rstrip()}")
    (tmp_path / "d" / "2.yaml").write_text(DEPLOYMENT)
    (tmp_path / "d" / "1.json").write_text(SERVICE_JSON)
    (tmp_path / "d" / "notes.txt").write_text("not: [read")
    (tmp_path / "d" / "deeper" / "3.yaml").write_text(SERVICE)
    files = ("-f", tmp_path / "a.yaml", "-f", tmp_path / "b.yml", "-f", tmp_path / "d")
    result = run("inject", *files)
    assert [v["kind"] for v in values(result.stdout)] == ["Service", "Service", "Deployment"]
    assert result.stdout.startswith(f"# only a comment\n%YAML 1.1\n---\n{SERVICE.rstrip()}\n---\napiVersion: v1\n")
    assert [v["kind"] for v in values(run("inject", *files, "-R").stdout)] == [
        "Service",
        "Service",
        "Deployment",
        "Service",
    ]


def test_document_with_directives_follows_one_that_is_not_closed(tmp_path: Path) -> None:
    (tmp_path / "1.yaml").write_text("a: 1")
    (tmp_path / "2.yaml").write_text("# between")
    (tmp_path / "3.yaml").write_text("%YAML 1.1\n---\nb: 2\n...\n")
    (tmp_path / "4.yaml").write_text("%YAML 1.1\n--- {c: 3}")
    result = run("inject", "-f", tmp_path)
    assert result.stdout == "a: 1\n# between\n...\n%YAML 1.1\n---\nb: 2\n...\n%YAML 1.1\n--- {c: 3}"
    assert values(result.stdout) == [{"a": 1}, {"b": 2}, {"c": 3}]


def test_standard_input_can_stand_among_files(tmp_path: Path) -> None:
    file = tmp_path / "service.yaml"
    file.write_text(SERVICE)
    result = run("inject", "-f", file, "-f", "-", stdin=DEPLOYMENT)
    assert [v["kind"] for v in values(result.stdout)] == ["Service", "Deployment"]


def test_utf16_and_byte_order_marks_of_windows_are_read() -> None:
    for encoding in ("utf-16", "utf-8-sig"):
        result = inject(SERVICE.replace("how", "hów 😀").encode(encoding))
        assert result.stdout == SERVICE.replace("how", "hów 😀")


def test_output_is_utf8_whatever_the_locale() -> None:
    result = CliRunner(charset="ascii").invoke(cli, ["inject", "-f", "-"], input=SERVICE.replace("how", "😀").encode())
    assert result.stdout_bytes.decode() == SERVICE.replace("how", "😀")


UNREADABLE = {
    b"a: [1\n": r"standard input:2:1: .*expected ',' or ']'",
    b"a: \xff\n": r"standard input:1:4: byte 0xFF is not UTF-8; save the file as UTF-8",
    b"# nothing\n": r"standard input: there is no Kubernetes object; check the file name",
    b"": r"standard input: there is no Kubernetes object",
    b"---\n---\n": r"standard input: there is no Kubernetes object",
    b"{{ .Values.a }}: 1": r"standard input:1:1: a mapping cannot be a key; .*render it first",
    b"{a: [}": r"standard input:1:6: did not find expected node content",
    b'{"a": "b" "c"}': r"standard input:1:11: not JSON: Expecting ',' delimiter",
    b'{"a": NaN}': r"standard input: NaN is not JSON; write a number",
    b'{"a": 1e999}': r"standard input: the number 1e999 is out of range",
    b'{"a": '
    + b"7" * 5000
    + b"}": r"standard input: a number has 5000 digits; Kubernetes supports only 64-bit numbers",
    rb'{"a": "\ud83d"}': r"standard input: a string has half of a surrogate pair",
    b'{"a": ' * 300 + b"1" + b"}" * 300: r"standard input: nested more than 200 levels deep",
    b'{"a": ' * 100000 + b"1" + b"}" * 100000: r"standard input: nested more than 200 levels deep",
}


@pytest.mark.parametrize("content", UNREADABLE, ids=lambda c: repr(c[:20]))
def test_unreadable_input_ends_with_two_and_its_place(content: bytes) -> None:
    result = inject(content)
    assert result.exit_code == 2
    assert result.stdout == ""
    assert re.match("Error: " + UNREADABLE[content], result.stderr), result.stderr
    assert "Traceback" not in result.stderr


TWICE = {
    "yaml": "# first\nkind: A\nmetadata:\n  name: x\n  # then\n  name: z\n",
    "json": '{"kind": "A",\n "m": [{"name": "}{"}, {"name": "x"}], "metadata": {\n'
    '  "name": "x",\n  "l": {"name": 1},\n\n  "name": "z"}}\n',
}


@pytest.mark.parametrize("form", TWICE)
def test_key_that_stands_twice_is_warned_of_and_the_last_one_counts_as_for_kubectl(form: str) -> None:
    text = TWICE[form] + ("---\n" + DEPLOYMENT if form == "yaml" else "")
    result = inject(text)
    assert result.exit_code == 0
    assert result.stdout.startswith(TWICE[form]), "the text of an object that is not changed"
    assert "A/z: skipped" in result.stderr
    expected = "warning: standard input:6:3: duplicate key 'name', first on line {}: the last one is used; "
    assert expected.format(4 if form == "yaml" else 3) + "remove one of them\n" in result.stderr
    assert result.stderr.count("warning:") == 1
    assert form == "json" or "Deployment/redis: injected" in result.stderr


def test_only_some_of_many_warnings_about_keys_are_printed() -> None:
    result = inject("kind: A\n" * 50)
    assert result.stderr.count("duplicate key '") == 10
    assert "warning: 39 more duplicate keys" in result.stderr


def test_file_that_is_called_json_must_be_json(tmp_path: Path) -> None:
    file = tmp_path / "a.json"
    file.write_text("{kind: Service}")
    result = run("inject", "-f", file)
    assert result.exit_code == 2
    assert f"{file}:1:2: not JSON: Expecting property name" in result.stderr


def test_what_is_not_there_is_said(tmp_path: Path, nowhere: str) -> None:
    for arguments, expected in (
        (("-f", tmp_path / "none.yaml"), "none.yaml: No such file or directory"),
        (("-f", tmp_path), "the directory has no .json, .yaml, .yml file; use -R to include subdirectories"),
        (("-f", tmp_path, "-R"), "the directory has no .json, .yaml, .yml file\n"),
        ((f"https://{nowhere}/a",), f"URLs are not supported; download it first: curl -fsSLO https://{nowhere}/a"),
        (("-f", "-", "-f", "-"), "standard input: named twice"),
        ((), "Name a file, a directory, or - for standard input."),
        (("-f", "-", "-o", "xml"), "'xml' is not one of 'yaml', 'json', 'patch', 'diff', 'report'"),
        (("-f", "-", "--what"), "No such option"),
        (("-f", "-", "-n", "My Shop"), "the namespace is 'My Shop'; allowed: the name of a namespace"),
        (("-f", "-", "--cluster-domain", ""), "--cluster-domain is ''; allowed: a DNS name such as cluster.local"),
    ):
        result = run("inject", *arguments, stdin=SERVICE)
        assert result.exit_code == 2
        assert result.stdout == ""
        assert expected in result.stderr


def test_colour_is_for_terminals_and_no_color_is_obeyed() -> None:
    for color, environment, coloured in ((False, {}, False), (True, {}, True), (True, {"NO_COLOR": "1"}, False)):
        result = CliRunner(env={"NO_COLOR": "", **environment}).invoke(
            cli, ["inject", "-f", "-"], input=DEPLOYMENT, color=color
        )
        assert ("\x1b[" in result.stderr) is coloured
        assert "\x1b[" not in result.stdout


@pytest.mark.parametrize(
    "command",
    ["inject -", "uninject -", "convert -", "explain - --offline", "outdated -", "policy explain - --policy {}"],
)
def test_names_in_a_manifest_cannot_control_the_terminal(command: str, tmp_path: Path) -> None:
    policy = tmp_path / "policy.yaml"
    policy.write_text("{apiVersion: policy.habitat.sh/v1, kind: Policy, rules: []}")
    evil = r'"a\e[2J\nDeployment/b: injected"'
    text = DEPLOYMENT.replace("name: redis", f"name: {evil}")
    text = text.replace("  namespace", "  annotations: {habitat.sh/follow: a b}\n  namespace")
    result = CliRunner(env={"NO_COLOR": ""}).invoke(cli, command.format(policy).split(), input=text, color=True)
    assert r"a\x1b[2J\nDeployment/b: injected" in result.output
    assert "\x1b[2J" not in result.output
    assert "\nDeployment/b" not in result.output


def test_no_text_of_a_cluster_in_an_error_controls_the_terminal() -> None:
    assert Failure("a\x1b[2J:\n- b\r").format_message() == "a\\x1b[2J:\n- b\\r"


MANIFEST = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web", "namespace": "shop", "labels": {"app": "web"}, "annotations": {"a": "b"}},
    "spec": {
        "template": {
            "metadata": {"annotations": {"habitat.sh/service": "web", "habitat.sh/group": "blue"}},
            "spec": {
                "containers": [{"name": "web", "image": "core/web:1", "args": ["-x"], "env": [{"name": "A"}]}],
                "volumes": [{"name": "v"}],
            },
        }
    },
}


@pytest.mark.parametrize(
    "command",
    ["inject -", "uninject -", "convert -", "explain - --offline", "outdated -", "explain - --offline --webhooks {}"],
)
def test_no_text_of_a_manifest_controls_the_terminal(command: str, tmp_path: Path) -> None:
    file = tmp_path / "hooks.json"
    for hostile in forgeries(MANIFEST, ("\x1b]0;\x07",)):
        hook = {"name": "\x1b]0;\x07.example.com", "rules": [], "clientConfig": {"url": "https://x"}}
        configuration = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration"}
        file.write_text(json.dumps(configuration | {"metadata": {"name": "\x1b]0;\x07"}, "webhooks": [hook]}))
        result = CliRunner().invoke(cli, command.format(file).split(), input=json.dumps(hostile))
        assert "\x07" not in result.output, hostile


def test_object_without_a_name_is_reported_all_the_same() -> None:
    pod = {"apiVersion": "v1", "kind": "Pod", **template()}
    assert inject(json.dumps(pod)).stderr.startswith("Pod/(no name): injected")
    pod["metadata"]["generateName"] = "redis-"
    assert inject(json.dumps(pod)).stderr.startswith("Pod/redis-*: injected")
