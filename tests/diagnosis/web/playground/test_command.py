"""`habitat-webhook playground`, as a person starts it, and the permissions of the dashboard."""

import re
import signal
import urllib.request

from testbed.processes.command_line import run
from tests.cli.running import running_command


def test_once_shows_three_scenes_on_one_screen() -> None:
    done = run("playground", "--once")
    assert (done.exit_code, done.stderr) == (0, "")
    assert len(done.stdout.splitlines()) <= 40
    assert "--peer-watch-file" in done.stdout
    assert "--topology=leader" in done.stdout
    assert 'The Deployment "redis" is invalid' in done.stdout


def test_playground_serves_until_it_is_interrupted() -> None:
    with running_command("playground", "--port=0") as running:
        [address] = re.findall(r"http://127\.0\.0\.1:\d+", running.until("Ctrl-C"))
        with urllib.request.urlopen(address) as answer:
            assert b"playground" in answer.read()
        assert running.end(signal.SIGINT) == 0


def test_playground_names_a_port_that_is_in_use(address: str) -> None:
    port = address.rpartition(":")[2]
    done = run("playground", f"--port={port}")
    assert done.exit_code == 2
    assert f"port {port} cannot be used" in done.stderr
