"""Tests for the startup of `habitat-webhook controller` and `serve`."""

import contextlib
import http.client
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from dataclasses import fields
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.controlplane.client import wait_for
from testbed.processes.command_line import run
from testbed.processes.controller import controller
from testbed.servers.apiserver import FakeApiServer
from webhook.common.runtime.settings import SettingError, check_log_level, flag
from webhook.controller.settings import ControllerSettings


def test_controller_names_a_port_that_is_in_use(api: FakeApiServer) -> None:
    with socket.create_server(("127.0.0.1", 0)) as occupied:
        listen = f"127.0.0.1:{occupied.getsockname()[1]}"
        flags = [f"--kubeconfig={api.kubeconfig}", f"--metrics-listen={listen}"]
        # The controller installs signal handlers, so it needs its own process.
        command = [sys.executable, "-m", "webhook", "controller", *flags]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert result.returncode == 2
    assert f"--metrics-listen is '{listen}', which cannot be used (Address already in use)" in result.stderr
    assert "Traceback" not in result.stderr


def test_controller_serves_probes_on_an_ipv6_address(tmp_path: Path, api: FakeApiServer) -> None:
    """The chart configures this with the value `listenAddress: "[::]"`."""
    api["leases"] = 503
    with controller(tmp_path / "process", api.kubeconfig, "--metrics-listen=[::1]:0") as process:
        startup_line = process.line("controlling")
        assert startup_line is not None
        assert startup_line["metrics_listen"] == f"[::1]:{process.metrics_port}"
        with contextlib.closing(http.client.HTTPConnection(startup_line["metrics_listen"], timeout=10)) as client:
            client.request("GET", "/livez")
            assert client.getresponse().status == 200


def test_controller_toggles_debug_logging_on_sighup(tmp_path: Path, api: FakeApiServer) -> None:
    """This must also work while the API server is unavailable, which is when debug logs are needed most."""
    api["leases"] = 503
    with controller(tmp_path / "process", api.kubeconfig, "--log-level=error") as process:

        def levels() -> list[str]:
            return [line["log_level"] for line in process.lines() if line["message"] == "log level"]

        os.kill(process.pid, signal.SIGHUP)
        wait_for("the log level debug", lambda: levels() == ["debug"], seconds=20)
        os.kill(process.pid, signal.SIGHUP)
        wait_for("the original log level", lambda: levels() == ["debug", "error"], seconds=20)
        assert process.stop() == 0


def test_serve_without_a_kubeconfig_exits_with_2_and_names_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """docs/integrations.md promises this exit status. The user in this test does not even have a home directory."""
    monkeypatch.delenv("HOME", raising=False)
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.setattr("pwd.getpwuid", {}.__getitem__)
    result = run("serve")
    assert (result.exit_code, result.stdout) == (2, "")
    assert "no kubeconfig at ~/.kube/config" in result.stderr
    assert "--namespaces=none" in result.stderr


def test_commands_in_the_help_of_certs_dev_work_as_typed(tmp_path: Path) -> None:
    """The example needs no cluster. Only its ports are overridden, because tests must not use fixed ports."""
    free_ports = {f"HABITAT_WEBHOOK_{name}": "127.0.0.1:0" for name in ("LISTEN", "METRICS_LISTEN")}
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "PYTHONPATH": str(ROOT), **free_ports}
    example = run("certs", "dev", "--help").stdout.partition("Example:")[2]
    create, serve = [[sys.executable, "-m", "webhook", *shlex.split(line)[1:]] for line in example.strip().splitlines()]
    subprocess.run(create, cwd=tmp_path, env=environment, check=True, capture_output=True)
    with subprocess.Popen(serve, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            log_lines = [json.loads(server.stdout.readline()) for _ in range(2)]
        finally:
            server.terminate()
    assert [line["message"] for line in log_lines] == ["serving", "certificate loaded"]


def test_help_lists_settings_in_their_order_with_their_types() -> None:
    options = dict(re.findall(r"^  (--[\w-]+) (\S*)", run("controller", "--help").stdout, re.MULTILINE))
    options.pop("--help", None)  # click caches it, without -h if an earlier test ran the command outside of its group
    assert list(options) == [flag(setting.name) for setting in fields(ControllerSettings)]
    assert (options["--kubeconfig"], options["--namespace"], options["--follow"]) == ("PATH", "TEXT", "")


def test_log_level_error_names_the_invalid_value() -> None:
    with pytest.raises(SettingError, match="--log-level is 'loud'; allowed: debug"):
        check_log_level("loud")
