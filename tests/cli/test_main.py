"""Tests for the installed program: its names, help, imports, version, and completion."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from platform import python_version
from typing import Any

import click
import pytest
from click.shell_completion import ShellComplete
from click.testing import CliRunner

from testbed.processes.command_line import DEPLOYMENT, SCRIPTS, run
from testbed.servers.apiserver import FakeApiServer
from testbed.servers.scripted import Request, scripted
from tests.support.platforms import needs_linux
from webhook import __version__
from webhook.cli.commands.completion import for_kubectl
from webhook.cli.group import LazyGroup
from webhook.cli.main import cli, program_name
from webhook.common.runtime.build import commit

IMPORTS = """\
import sys
from webhook.cli.main import cli
for command in sys.argv[1:]:
    assert not cli.main(command.split(), standalone_mode=False), command
print(*{name.partition(".")[0] for name in sys.modules})
"""


def execute(*command: str | Path, stdin: str = "", **environment: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PATH": f"{SCRIPTS}{os.pathsep}{os.environ['PATH']}", **environment}
    return subprocess.run(command, input=stdin, capture_output=True, encoding="utf-8", env=environment, timeout=60)


def test_offline_commands_import_no_server_or_cluster_libraries(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(DEPLOYMENT)
    manifest_commands = (f"{name} {tmp_path}" for name in ("inject", "uninject", "outdated"))
    result = execute(
        sys.executable, "-c", IMPORTS, *manifest_commands, "version --client", "annotations", "--help", "inject -h"
    )
    assert result.returncode == 0, result.stderr
    modules = set(result.stdout.splitlines()[-1].split())
    assert "click" in modules
    assert not {"flask", "gunicorn", "kubernetes", "cryptography", "prometheus_client", "werkzeug"} & modules


def test_console_script_writes_utf8_in_the_c_locale_and_exits_with_the_status(tmp_path: Path) -> None:
    text, arguments = DEPLOYMENT.replace("three", "drei 😀"), ("inject", "--keep-going", "-", tmp_path / "none.yaml")
    result = execute("habitat-webhook", *arguments, stdin=text, LC_ALL="C", PYTHONUTF8="0", PYTHONIOENCODING="ascii")
    expected = run(*arguments, stdin=text)
    assert (result.returncode, result.stdout, result.stderr) == (2, expected.stdout, expected.stderr)
    assert "drei 😀" in result.stdout


def test_kubectl_runs_the_plugin(programs: dict[str, Path]) -> None:
    result = execute(programs["kubectl"], "habitat", "inject", "-f", "-", "-o", "report", stdin=DEPLOYMENT)
    assert "Deployment/redis: injected into container redis" in result.stdout, result.stderr


def test_help_shows_the_name_the_program_was_started_by() -> None:
    plugin = execute(SCRIPTS / "kubectl-habitat", "inject", "--help").stdout
    assert plugin.startswith("Usage: kubectl habitat inject ")
    assert "kubectl habitat inject deployment.yaml | kubectl apply -f -" in plugin
    assert "habitat-webhook" not in plugin
    for started_as in ("/usr/local/bin/kubectl-habitat", "kubectl-habitat.exe", "kubectl_habitat"):
        assert program_name(started_as) == "kubectl habitat"
    for started_as in ("/x/habitat-webhook", "__main__.py", "-c", ""):
        assert program_name(started_as) == "habitat-webhook"


@pytest.mark.parametrize(
    ("command", "example"),
    [
        ("install", "kubectl habitat install --image registry.example.com/habitat-webhook | kubectl apply -f -"),
        ("policy check", "kubectl -n habitat-webhook get configmap habitat-webhook-policy -o yaml | kubectl habitat "),
    ],
)
def test_plugin_help_keeps_the_names_of_the_image_and_the_namespace(command: str, example: str) -> None:
    assert example in execute(SCRIPTS / "kubectl-habitat", *command.split(), "--help").stdout


def test_every_command_has_help_with_an_example() -> None:
    assert isinstance(cli, LazyGroup)
    listed = run("--help").stdout
    for name in cli.table:
        assert f"\n  {name} " in listed
    for name in cli.table.keys() - {"serve"}:  # Users do not start `serve` themselves.
        help_text = run(name, "dev", "--help").stdout if name == "certs" else run(name, "--help").stdout
        assert f"habitat-webhook {name} " in help_text.split("Options:")[1], f"{name} --help has no example"


def test_help_groups_the_commands_by_task() -> None:
    sections = {part.partition(":")[0]: part for part in run("--help").stdout.split("\n\n")}
    assert re.findall(r"^  (\S+)", sections["Operate rings"], re.MULTILINE) == ["switchover", "ring"]
    assert "delete the Services" in sections["Operate rings"]
    assert "Commands" not in sections


def command_paths(command: click.Command, *path: str) -> Iterator[str]:
    """Yield the words that select each command and group, starting with "" for the program itself."""
    yield " ".join(path)
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from command_paths(command.get_command(context, name), *path, name)


UNAVAILABLE_TO_USERS = {
    "a path in a checkout; link to the published page instead": r"(?<![\w/-])(?:docs|deploy)/[\w./-]+",
    "a package on PyPI, where nothing is published": r"\bpipx? install\b\W*habitat-webhook\S*",
    "an image that does not exist; use registry.example.com": r"(?<![\w./-])(?:core|habitat)/[\w-]+:\w\S*",
    "a real registry; use registry.example.com": r"\b(?:ghcr|docker|quay)\.io/\S+",
}


@pytest.mark.parametrize("path", list(command_paths(cli)), ids=lambda path: path or "habitat-webhook")
def test_help_refers_only_to_things_that_users_have(path: str) -> None:
    result = CliRunner().invoke(cli, [*path.split(), "--help"], terminal_width=10_000)  # Do not wrap URLs.
    assert result.exit_code == 0, result.output
    for problem, pattern in UNAVAILABLE_TO_USERS.items():
        assert not re.findall(pattern, result.stdout), f"the help names {problem}"


def deployment_with_version(version: str) -> dict[str, Any]:
    return {"metadata": {"labels": {"app.kubernetes.io/version": version}}}


def test_version_of_the_client_needs_no_cluster() -> None:
    assert run("--version").stdout == f"habitat-webhook {__version__}\n"
    assert run("version", "--client").stdout == f"client: {__version__}\ncommit: {commit() or 'unknown'}\n"
    versions = json.loads(run("version", "--client", "-o", "json").stdout)
    assert versions == {"client": __version__, "commit": commit() or None, "python": python_version()}


@pytest.mark.parametrize(
    ("deployments", "server"),
    [
        ([deployment_with_version("9.8.7-dev")], "9.8.7.dev0"),
        (
            [deployment_with_version("9.8.7"), deployment_with_version("9.8.6"), deployment_with_version("9.8.7")],
            "9.8.6, 9.8.7",
        ),
        ([], "unknown (habitat-webhook is not installed)"),
        (403, "unknown (sorry)"),
    ],
)
def test_version_reads_the_deployments(api: FakeApiServer, deployments: Any, server: str) -> None:
    api["apis/apps/v1/deployments"] = deployments
    assert api.run("version").stdout.splitlines()[::2] == [f"client: {__version__}", f"server: {server}"]
    assert api.requests[0][1]["labelSelector"].startswith("app.kubernetes.io/name=")


def test_version_without_a_cluster_says_why_the_server_is_unknown(tmp_path: Path) -> None:
    with scripted(Request.hang_up) as server:
        config = server.kubeconfig(tmp_path / "config")
        for path, reason in ((config, f"{server.url}: it closed"), (tmp_path / "none", "there is no kubeconfig")):
            result = run("version", "--kubeconfig", path)
            assert result.exit_code == 0
            assert f"\nserver: unknown ({reason}" in result.stdout


@pytest.mark.parametrize("shell", ["zsh", "fish"])
def test_completion_has_a_script_for_each_shell(shell: str) -> None:
    assert f"_HABITAT_WEBHOOK_COMPLETE={shell}_complete" in run("completion", shell).stdout


def test_completion_works_in_bash_and_as_the_program_that_kubectl_runs() -> None:
    line = "COMP_WORDS=(habitat-webhook expl); COMP_CWORD=1; _habitat_webhook_completion habitat-webhook"
    result = execute("bash", "-c", f"{run('completion', 'bash').stdout}\n{line}; echo ${{COMPREPLY[@]}}")
    assert result.stdout == "explain\n", result.stderr
    assert execute("kubectl_complete-habitat", "inject", "").stdout == ":0\n"


def test_completion_for_kubectl_lists_candidates_and_a_directive(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def complete(*words: str) -> list[str]:
        monkeypatch.setattr(sys, "argv", ["kubectl_complete-habitat", *words])
        for_kubectl()
        return [line.partition("\t")[0] for line in capsys.readouterr().out.splitlines()]

    assert complete("") == [*cli.table, ":4"]
    assert {"--fix", "--namespace"} <= set(complete("doctor", "-"))
    assert complete("annotations", "ring") == ["ring", "ring-key", ":4"]
    assert complete("explain", "-o", "") == ["text", "json", ":4"]
    assert complete("status", "--kubeconfig", "") == [":0"], "kubectl completes files itself"


@pytest.mark.parametrize("words", ["new", "image", "image x --output", "new x --from", "install --policy", "inject"])
def test_completion_offers_paths_wherever_one_is_allowed(words: str) -> None:
    candidates = ShellComplete(cli, {}, "habitat-webhook", "").get_completions(words.split(), "resu")
    assert [candidate.type for candidate in candidates] in (["file"], ["dir"])


@needs_linux("/dev/full")
@pytest.mark.parametrize("line", ["--help", "inject -", "annotations -o json"])
def test_full_disk_gets_a_message(line):
    result = execute("sh", "-c", f"habitat-webhook {line} >/dev/full", stdin=DEPLOYMENT)
    assert (result.returncode, result.stderr.count("\n")) == (2, 1)
    assert result.stderr.startswith("Error: cannot write the output: No space left on device")


def test_text_and_data_are_utf8_in_any_locale():
    text, data = (
        execute("habitat-webhook", "explain", "RuleNotMet", "-o", output, PYTHONIOENCODING="latin-1").stdout
        for output in ("text", "json")
    )
    assert ("warns: …: …" in text, "warns: …: …" in data) == (True, True)


def test_diff_names_a_file_whose_name_is_not_utf8(tmp_path: Path) -> None:
    (tmp_path / "caf\udce9.yaml").write_text(DEPLOYMENT)
    result = execute(
        "sh", "-c", f"habitat-webhook inject --diff {tmp_path} >{tmp_path}/diff 2>/dev/null", PYTHONIOENCODING="utf-8"
    )
    assert (result.returncode, b"caf\xe9.yaml" in (tmp_path / "diff").read_bytes()) == (0, True)


def test_version_works_if_git_refuses_the_checkout_in_any_encoding(tmp_path: Path) -> None:
    (tmp_path / "git").write_text("#!/bin/sh\nprintf 'dubious ownership in jos\\351' >&2\nexit 128\n")
    (tmp_path / "git").chmod(0o755)
    result = execute(sys.executable, "-m", "webhook", "version", "--client", PATH=str(tmp_path))
    assert (result.returncode, result.stderr) == (0, "")
