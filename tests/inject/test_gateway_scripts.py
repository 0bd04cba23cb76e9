"""The probes of a closed gateway: which pods get their scripts, and what those do with a stand-in for wget."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from testbed.samples.pods import a_pod, patched, variable, with_redis
from tests.support.platforms import needs_proc
from webhook.inject import gateway_requests
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE
from webhook.inject.engine import inject

SHELLS = [shell for shell in (["sh"], ["busybox", "sh"]) if shutil.which(shell[0])]
MANAGED = with_redis(gateway_auth="managed")


def readiness(pod: dict[str, Any]) -> dict[str, Any]:
    return pod["spec"]["containers"][0]["readinessProbe"]


def watches(pod: dict[str, Any]) -> bool:
    return "/hab/sup/ready" in readiness(pod)["exec"]["command"][-1]


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(),
        a_pod(with_redis(discovery="none")),
        a_pod(with_redis(gateway_auth_secret="own")),
        a_pod(env=[variable(GATEWAY_TOKEN_VARIABLE, "t0k")]),
    ],
)
def test_closed_gateway_is_watched_with_the_thresholds_of_an_open_one(pod: dict[str, Any]) -> None:
    closed, still_open = readiness(patched(pod)), readiness(patched(a_pod(with_redis(gateway_auth="none"))))
    assert watches(patched(pod))
    assert all(closed[name] == still_open[name] for name in ("periodSeconds", "failureThreshold"))
    assert closed["timeoutSeconds"] > gateway_requests.WATCH_SECONDS + still_open["timeoutSeconds"]
    script = closed["exec"]["command"][-1].replace("$((", "")
    assert not any(text in script for text in ("t0k", "$$", "$("))


@pytest.mark.parametrize(
    ("edit", "expected"),
    [({"timeoutSeconds": 5}, False), ({"timeoutSeconds": None}, False), ({"periodSeconds": 2}, True)],
)
def test_edited_timing_gets_a_script_that_ends_in_time(edit: dict[str, Any], expected: bool) -> None:
    pod = patched(a_pod(MANAGED))
    readiness(pod).update(edit)
    pod = patched(pod)
    assert (watches(pod), inject(pod).operations) == (expected, [])
    assert readiness(pod).items() >= edit.items()


@pytest.mark.parametrize(("edit", "seconds"), [({}, 5), ({"timeoutSeconds": 30}, 30), ({"timeoutSeconds": None}, 1)])
def test_liveness_script_has_the_timeout_of_its_probe(edit: dict[str, Any], seconds: int) -> None:
    pod = patched(a_pod(MANAGED))
    pod["spec"]["containers"][0]["livenessProbe"].update(edit)
    pod = patched(pod) if edit else pod
    assert f" sleep {seconds} &" in pod["spec"]["containers"][0]["livenessProbe"]["exec"]["command"][-1]
    assert inject(pod).operations == []


@pytest.mark.parametrize("shell", [*SHELLS, ["bash"]], ids=" ".join)
@pytest.mark.parametrize(
    ("request_", "seconds", "passes"), [("true", 600, True), ("false", 600, False), ("sleep 600", 1, False)]
)
def test_single_request_ends_with_its_result_or_its_limit_and_leaves_no_process(
    shell: list[str], request_: str, seconds: int, passes: bool
) -> None:
    script = gateway_requests.query_once(request_, seconds)
    result = subprocess.run([*shell, "-c", script], capture_output=True, timeout=60)  # An orphan keeps the pipes open.
    assert (result.returncode == 0) is passes


class Probe:
    """Runs the script in virtual time, which only its `sleep` advances."""

    def __init__(self, shell: list[str], folder: Path) -> None:
        self.shell, self.folder = shell, folder
        self.set_clock(1000)
        (folder / "sup").mkdir()

    def set_clock(self, seconds: int) -> None:
        (self.folder / "uptime").write_text(f"{seconds}.00 0\n")

    def run(self, response: str = "true", *, hangs: bool = False, builtin_sleep: bool = False) -> tuple[int, int]:
        """Return the exit status and the number of requests. A pause takes five seconds, unless it is a short one.

        With `builtin_sleep`, the end of the request also ends a pause of its parent process, after one second. SIGCHLD
        does that to the `sleep` of BusyBox 1.36.1 (libbb/duration.c, `sleep_for_duration`).
        """
        requests = self.folder / "requests"
        requests.write_text("")
        settle = "until [ -s requests ]; do :; done" if hangs else 'while [ -e "/proc/$!" ]; do /bin/true; done'
        functions = f"""
            request() {{ echo >>requests; {response}; }}
            sleep() {{
              {settle}; read -r sleeper _ </proc/self/stat
              [ $sleeper = $$ ] && {str(builtin_sleep).lower()} && seconds=1 || seconds=5
              [ $1 = 0.05 ] && ! {str(hangs).lower()} || echo $((now / 100 + seconds)).00 0 >uptime
            }}
        """
        script = gateway_requests.watch("request").replace("/hab/", "./").replace("/proc/uptime", "uptime")
        result = subprocess.run([*self.shell, "-c", functions + script], cwd=self.folder, timeout=30)
        return result.returncode, len(requests.read_text())


@pytest.fixture(params=SHELLS, ids=" ".join)
def probe(request: pytest.FixtureRequest, tmp_path: Path) -> Probe:
    return Probe(request.param, tmp_path)


ONCE, WATCHED = (0, 1), (0, gateway_requests.WATCH_SECONDS // 5)


@needs_proc
def test_script_watches_only_after_it_has_just_passed(probe: Probe) -> None:
    assert [probe.run(), probe.run(), probe.run()] == [ONCE, WATCHED, WATCHED]
    for seconds in (2000, 10):  # a kubelet that was down, and a node that has rebooted
        probe.set_clock(seconds)
        assert [probe.run(), probe.run()] == [ONCE, WATCHED]


@needs_proc
def test_finished_request_does_not_shorten_the_pause(probe: Probe) -> None:
    assert [probe.run(builtin_sleep=True), probe.run(builtin_sleep=True)] == [ONCE, WATCHED]


@needs_proc
def test_first_failure_ends_a_run_and_the_next_one_answers_at_once(probe: Probe) -> None:
    assert [probe.run("false"), probe.run()] == [(1, 1), ONCE]
    assert probe.run("[ $now -lt 100500 ]") == (1, 2)
    probe.set_clock(1000)
    assert probe.run() == ONCE


@needs_proc
def test_request_that_hangs_fails(probe: Probe) -> None:
    assert [probe.run("exec /bin/sleep 60", hangs=True), probe.run()] == [(1, 1), ONCE]
    assert probe.run("exec /bin/sleep 60", hangs=True) == (1, 1)


@needs_proc
def test_script_passes_without_its_file(probe: Probe) -> None:
    (probe.folder / "sup").rmdir()
    assert [probe.run(), probe.run()] == [ONCE, ONCE]
