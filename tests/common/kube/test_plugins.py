"""Credential plugins behave as with kubectl, in a terminal and in a pipe."""

import json
import os
import pty
import shlex
import signal
import subprocess
import sys
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from testbed import ROOT
from testbed.installation.tls import CertificateFiles
from tests.common.kube.conftest import SECRET, Connect, assert_api_error
from tests.common.kube.test_credentials import echo
from tests.common.kube.test_kubeconfig import with_user
from webhook.common.kube import config
from webhook.common.kube.client import ConfigError
from webhook.diagnosis.cluster.api_errors import describe_api_error

VERSION = "client.authentication.k8s.io/v1beta1"
PAST = "2020-01-01T00:00:00Z"


def shell(script: str = "", **fields: Any) -> dict[str, Any]:
    return {"exec": {"apiVersion": VERSION, "command": "sh", "args": ["-c", script]} | fields}


def respond(**status: str) -> str:
    response = {"apiVersion": VERSION, "kind": "ExecCredential", "status": {"token": SECRET} | status}
    return f"printf %s {shlex.quote(json.dumps(response))}"


def log_in(user: dict[str, Any]) -> str:
    Path("config").write_text(with_user(user))
    return config.load(Path("config"), "", connections=1).refresh()


@pytest.fixture(autouse=True)
def _own_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@contextmanager
def standard_input(kind: str) -> Iterator[None]:
    """Replace standard input with a "terminal" or a "pipe" that has the line "42"."""
    writer, reader = pty.openpty() if kind == "terminal" else reversed(os.pipe())
    original = os.dup(0)
    os.write(writer, b"42\n")
    os.dup2(reader, 0)
    try:
        yield
    finally:
        os.dup2(original, 0)
        for descriptor in (original, reader, writer):
            os.close(descriptor)


@pytest.mark.parametrize(
    ("kind", "mode", "interactive"),
    [("terminal", None, True), ("terminal", "Always", True), ("terminal", "Never", False), ("pipe", None, False)],
)
def test_plugin_shows_its_prompt_and_reads_only_from_a_terminal(
    capfd: pytest.CaptureFixture[str], kind: str, mode: str | None, interactive: bool
) -> None:
    script = f'read -r code; echo "$code $KUBERNETES_EXEC_INFO" >&2; {respond()}'
    with standard_input(kind):
        assert log_in(shell(script, interactiveMode=mode)) == f"Bearer {SECRET}"
    output, errors = capfd.readouterr()
    code, request = errors.split(" ")
    assert (output, code) == ("", "42" if interactive else "")
    assert json.loads(request)["spec"] == {"interactive": interactive}


@pytest.mark.parametrize(
    "user",
    [
        shell(respond(), env=[{"name": "PATH", "value": "/nowhere"}, {"name": "EMPTY"}]),
        shell(f"echo 'apiVersion: {VERSION}\nstatus:\n  token: {SECRET}\n  expirationTimestamp: {PAST}'"),
        shell(f"mkdir once && {respond(expirationTimestamp='0001-01-01T00:00:00Z')}"),
        shell(f"mkdir once && {respond(expirationTimestamp='2999-01-01T00:00:00.123456789+02:00')}"),
    ],
)
def test_plugin_that_kubectl_accepts_is_accepted(user: dict[str, Any]) -> None:
    assert log_in(user) == f"Bearer {SECRET}"


@pytest.mark.parametrize(
    ("user", "message"),
    [
        (shell(f"{respond()}; exit 3"), "the credential plugin 'sh' of the user 'u' failed with exit code 3; log in"),
        (shell("kill -9 $$"), "failed with signal 9"),
        (shell(command="no-such-plugin"), "was not found; install it"),
        (shell(command="no-such-plugin", installHint="use\nbrew"), "was not found; use brew"),
        (shell(command="./config"), "cannot be started .*Permission denied"),
        (shell(command=None), "has an `exec` without `command`"),
        (shell(args=[1]), "needs a list of strings in `args`"),
        ({"exec": "sh"}, "needs a map in `exec`"),
        (shell(interactiveMode="Always"), "standard input is not a terminal"),
        (shell(interactiveMode="never"), "allowed: Never, IfAvailable, Always"),
        (shell("echo null"), "returned no ExecCredential"),
        (shell("echo 2020-13-45"), "returned no ExecCredential"),
        (shell(f"printf '\\377'; {respond()}"), "returned no ExecCredential"),
        (shell(respond(), apiVersion="v2"), "returned no ExecCredential of the version v2"),
        (shell(respond(token="", clientKeyData=SECRET)), "returned no credential; run it manually"),
        (shell(respond(expirationTimestamp=SECRET)), "not in RFC 3339 format"),
    ],
)
def test_plugin_that_fails_is_an_error_rather_than_an_anonymous_user(user: dict[str, Any], message: str) -> None:
    with standard_input("pipe"), pytest.raises(ConfigError, match=message) as refused:
        log_in(user)
    assert SECRET not in str(refused.value)


def test_plugin_gets_the_cluster_with_only_its_own_extension(connect: Connect, tls: CertificateFiles) -> None:
    extensions = [{"name": name, "extension": {"for": name}} for name in ("client.authentication.k8s.io/exec", "other")]
    user = shell(f"printenv KUBERNETES_EXEC_INFO >request; {respond()}", provideClusterInfo=True)
    _, server = connect(echo, tls, cluster={"extensions": extensions}, **user)
    assert json.loads(Path("request").read_text())["spec"]["cluster"] == {
        "server": server.url,
        "certificate-authority-data": b64encode(tls.ca.read_bytes()).decode(),
        "config": extensions[0]["extension"],
    }


def test_renewal_may_outlast_the_timeout_and_reports_its_failure(
    connect: Connect, tls: CertificateFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each run of the plugin advances the clock by an hour."""
    client, _ = connect(echo, tls, **shell(f"echo >>runs; [ ! -e expired ] && {respond(expirationTimestamp=PAST)}"))
    monkeypatch.setattr("webhook.common.kube.client.boot_clock", lambda: 3600 * Path("runs").stat().st_size)
    assert client.get("/version") == f"Bearer {SECRET}"
    Path("expired").touch()
    message = describe_api_error(client, assert_api_error(client.get, "/version"), "read")
    assert message.endswith("failed with exit code 1; log in again, or run it manually")


@pytest.mark.parametrize(
    ("end", "code", "message"), [("sys.exit(1)", 2, "exit code 1"), ("time.sleep(60)", 1, "Aborted!")]
)
def test_command_has_no_traceback_if_a_plugin_fails_or_is_interrupted(end: str, code: int, message: str) -> None:
    script = f"import os, signal, sys, time; signal.signal(2, signal.SIG_DFL); os.write(2, b'Log in\\n'); {end}"
    Path("config").write_text(with_user(shell(command=sys.executable, args=["-ISc", script])))
    command = [sys.executable, "-m", "webhook", "status", "--kubeconfig", Path("config").absolute()]
    screen, terminal = pty.openpty()
    with (
        os.fdopen(screen, "rb"),
        os.fdopen(terminal, "wb") as output,
        subprocess.Popen(
            command, cwd=ROOT, stdout=output, stderr=subprocess.PIPE, text=True, process_group=0
        ) as status,
    ):
        assert status.stderr.readline() == "Log in\n"
        if "sleep" in end:
            os.killpg(status.pid, signal.SIGINT)
        [line] = status.stderr.read().strip().splitlines()
    assert (status.returncode, message in line) == (code, True)
