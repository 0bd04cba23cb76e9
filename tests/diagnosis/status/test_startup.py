"""Test why pods are reported as not ready, with logs of real Supervisors and container statuses."""

import re
from pathlib import Path
from typing import Any

import pytest

from testbed.samples.ring_pods import NOW, a_ring_pod, injected_pod, stored
from tests.diagnosis.status.test_rules import HERE, KEY, assert_findings, couple
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.cluster.observed_pods import observe_pod
from webhook.diagnosis.status import startup
from webhook.diagnosis.status.causes import UnreadyReason, reason_from_waiting_state
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.log_patterns import LOG_PATTERNS, reason_from_log
from webhook.diagnosis.status.service_log import parse_log
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.startup import LogUnavailable, Stage, UnreadyContainer, explain_unready

OBSERVED = sorted((Path(__file__).parent / "observed").glob("*.log"))
"""The last lines of real Supervisors (2.1.78), each with what was done to them, what became of them, and what it means.
Hosts and paths of the machine that built them are replaced by "…"."""

SECRETS = ("c2VjcmV0", "hunter2", "NOTBASE64", "greeting")
"""Parts of the ring keys, of the configuration and of the services' output in these logs."""

A = "10.0.0.1"
CREATED = NOW.timestamp() - 300
LATER = NOW.timestamp() + startup.READY_GRACE_SECONDS + 1


def observed(file: Path) -> tuple[dict[str, str], list[str]]:
    """Return the header fields of a file, and its log lines."""
    head, _, log = file.read_text().partition("\n\n")
    return dict(line.split(": ", 1) for line in head.splitlines()), log.splitlines()


@pytest.mark.parametrize("file", OBSERVED, ids=lambda file: file.stem)
def test_log_of_a_real_supervisor_is_understood(file: Path) -> None:
    head, log = observed(file)
    result = reason_from_log(log)
    assert (f"{result.cause.code}: {result.message}" if result else "nothing") == head["means"]
    assert not any(secret in head["means"] for secret in SECRETS)
    assert result or not parse_log(log, complete=True).lacks_supervisor


def test_every_log_pattern_matches_a_real_log_or_the_source() -> None:
    """A pattern that matches no observed log may contain a typo."""
    lines = [
        re.sub(r"^(\[[^]]*\] |[\w.-]+\([A-Z]+\): (☁ )?)", "", line) for file in OBSERVED for line in observed(file)[1]
    ]
    unseen = [pattern.regex.pattern for pattern in LOG_PATTERNS if not any(pattern.regex.match(line) for line in lines)]
    assert len(unseen) == len(READ_IN_THE_SOURCE), unseen
    assert all(any(text in regex for regex in unseen) for text in READ_IN_THE_SOURCE), unseen


READ_IN_THE_SOURCE = ("satisfies the", "is the leader")


def test_service_output_is_not_taken_for_the_supervisors() -> None:
    line = "Invalid bind(s), database"
    assert (
        reason_from_log([f"web.default(O): {line}", f"web.default(E): {line}", f"web.default hook[init]:(HK): {line}"])
        is None
    )
    assert reason_from_log([f"[Err: 7] {line}, cache"]) == UnreadyReason(
        Cause.UNKNOWN_BIND, "the package does not declare the bind database, cache"
    )


def test_control_characters_and_long_names_are_not_repeated() -> None:
    assert reason_from_log(["[Err: 7] Invalid bind(s), \x1b[2Jdatabase"]) is None
    result = reason_from_log(["\x1b[31mInvalid bind(s), " + "x" * 5000])
    assert result is not None
    assert result.message.endswith(" " + "x" * 64)


def test_read_takes_only_the_start_of_a_long_line() -> None:
    """Patterns would take quadratic time for all of it."""
    color = "\x1b[31m"
    assert reason_from_log([color * 100 + "Invalid bind(s), database"]) is not None
    assert reason_from_log([color * 1000 + "Invalid bind(s), database"]) is None


def test_finished_wait_is_no_reason() -> None:
    waits = "web.default(SR): Waiting to execute hooks; election in progress, and we have no quorum."
    assert reason_from_log([waits]) == UnreadyReason(Cause.NO_QUORUM, "the election of a leader has no quorum")
    assert (
        reason_from_log([waits, "web.default(SR): Executing hooks; 52df8486c6cf43c0a7490952c47f1a8c is the leader"])
        is None
    )
    binds = ["The specified service group 'db.default' for binding 'db' is not (yet?) present in the census data."]
    binds += ["Waiting for service binds...", "The group 'db.default' satisfies the `db` bind"]
    assert reason_from_log([f"web.default(SR): {line}" for line in binds]) is None


# the container --------------------------------------------------------------------------------------------------------


def pod(state: dict[str, Any], last: dict[str, Any] | None = None, **status: Any) -> dict[str, Any]:
    """Return a pod whose Supervisor's container has this status."""
    raw = stored(injected_pod("web"), A, ready=False, running=False)
    container_status = {"name": "web", "state": state, "lastState": {"terminated": last} if last else {}, **status}
    raw["status"]["containerStatuses"] = [container_status]
    return raw


def container(raw: dict[str, Any]) -> UnreadyContainer:
    result = observe_pod(raw).container
    assert result is not None
    return result


def explain_pod(
    raw: dict[str, Any], log: list[str] | LogUnavailable = LogUnavailable.MISSING, now: float = LATER
) -> UnreadyReason | None:
    result = container(raw)
    return explain_unready(
        result, result.stage(now), log if isinstance(log, LogUnavailable) else parse_log(log, complete=False)
    )


BACK_OFF = {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 5m0s restarting failed container"}}
RUNNING = {"running": {"startedAt": NOW.isoformat()}}


def test_pod_that_is_ready_needs_no_explanation() -> None:
    ready_pod = stored(injected_pod("web"), A)
    assert observe_pod(ready_pod).container is None


def pod_with_other_container(status: dict[str, Any], *, kind: str = "containerStatuses", **web: Any) -> dict[str, Any]:
    """Return a pod with a second container that has just become unready."""
    own: dict[str, Any] = {"state": RUNNING, "ready": True} | web
    raw = pod(**own)
    raw["status"].setdefault(kind, []).append({"name": "other", "ready": False, **status})
    raw["status"]["conditions"][0]["lastTransitionTime"] = NOW.isoformat()
    return raw


def waiting(reason: str, message: str = "") -> dict[str, Any]:
    return {"waiting": {"reason": reason, "message": message}}


def exited(code: int) -> dict[str, Any]:
    return {"terminated": {"exitCode": code}}


def after_reboot() -> dict[str, Any]:
    raw = pod(waiting("ContainerCreating"), restartCount=1)
    raw["status"]["conditions"][0]["lastTransitionTime"] = NOW.isoformat()
    return raw


def unconfigured(message: str) -> dict[str, Any]:
    return pod(waiting("CreateContainerConfigError", message))


UNSCHEDULED = stored(injected_pod("web"), running=False)
UNSCHEDULED["status"] = {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]}
INITIALIZING = {"kind": "initContainerStatuses", "state": waiting("PodInitializing"), "ready": False}
REASONS = [
    (
        pod_with_other_container({"state": BACK_OFF, "lastState": exited(0)}),
        Cause.OTHER_CONTAINER,
        "container other exits with 0",
    ),
    (pod_with_other_container({"state": exited(3)}), Cause.OTHER_CONTAINER, "container other exits with 3"),
    (
        pod_with_other_container({"state": waiting("ImagePullBackOff")}),
        Cause.IMAGE,
        "container other: the image cannot be pulled",
    ),
    (pod_with_other_container({"state": RUNNING}), Cause.NOT_READY, "container other is not ready"),
    (
        pod_with_other_container({"state": exited(1)}, **INITIALIZING),
        Cause.OTHER_CONTAINER,
        "container other exits with 1",
    ),
    (UNSCHEDULED, Cause.NOT_READY, "the pod is not scheduled to a node"),
    (unconfigured('secret "web-key" not found'), Cause.REFERENCE, "there is no Secret web-key"),
    (unconfigured('configmap "web" not found'), Cause.REFERENCE, "there is no ConfigMap web"),
    (unconfigured("couldn't find key a in Secret shop/web-key"), Cause.REFERENCE, "a Secret or ConfigMap lacks a key"),
    (unconfigured("runAsNonRoot"), Cause.NOT_CREATED, "the container cannot be configured"),
    (pod(waiting("ImagePullBackOff", "token=hunter2")), Cause.IMAGE, "the image cannot be pulled"),
    (pod(waiting("RunContainerError", "exec: no such file")), Cause.NOT_CREATED, "the container cannot be started"),
    (pod(waiting("ContainerCreating")), Cause.NOT_READY, "the container has not started after a minute"),
]


@pytest.mark.parametrize(("raw", "cause", "message"), REASONS)
def test_status_of_a_pod_says_why_it_is_not_ready(raw: dict[str, Any], cause: Cause, message: str) -> None:
    reason = explain_pod(raw)
    assert reason
    assert (reason.cause, reason.message) == (cause, message)


@pytest.mark.parametrize(
    ("raw", "due", "cause"),
    [
        (pod(waiting("ContainerCreating")), CREATED + startup.START_GRACE_SECONDS, Cause.NOT_READY),
        (unconfigured('secret "key" not found'), CREATED + startup.BLOCKED_GRACE_SECONDS, Cause.REFERENCE),
        (pod(RUNNING), LATER - 1, Cause.NO_QUORUM),
        (after_reboot(), NOW.timestamp() + startup.START_GRACE_SECONDS, Cause.NOT_READY),
    ],
)
def test_pod_gets_time_to_start_for_its_key_and_to_become_ready(raw: dict[str, Any], due: float, cause: Cause) -> None:
    log = ["web.default(SR): Waiting to execute hooks; election in progress."] if cause is Cause.NO_QUORUM else []
    assert (explain_pod(raw, log, due - 1), explain_pod(raw, log, due + 1).cause) == (None, cause)


def test_other_container_gets_time_to_become_ready() -> None:
    assert not any(explain_pod(raw, now=NOW.timestamp() + 1) for raw, _, _ in REASONS[:4])


def test_pod_whose_containers_are_all_ready_waits_for_something_else() -> None:
    result = explain_pod(pod(RUNNING, ready=True))
    assert (result.cause, "readiness gate" in result.message) == (Cause.NOT_READY, True)


@pytest.mark.parametrize("code", [0, 1, 2, 7, 86, 101])
def test_exit_code_explains_a_crash_loop_whose_log_cannot_be_read(code: int) -> None:
    result = explain_pod(pod(BACK_OFF, {"exitCode": code, "reason": "Error"}))
    assert result.cause is {2: Cause.ARGUMENTS, 101: Cause.NOT_WRITABLE}.get(code, Cause.EXITS)
    assert str(code) in result.message


def test_missing_right_to_read_logs_is_named() -> None:
    message = explain_pod(pod(BACK_OFF, {"exitCode": 86, "reason": "Error"}), LogUnavailable.FORBIDDEN).message
    assert message.startswith("the Supervisor exits with 86: a bind, the ring key or a peer is wrong; ")
    assert message.endswith("for details, you need permission to get pods/log")


def test_log_says_more_than_the_exit_code_and_less_than_the_memory_limit() -> None:
    log, killed = ["[Err: 7] Missing required bind(s), db"], pod(BACK_OFF, {"exitCode": 137, "reason": "OOMKilled"})
    assert explain_pod(pod(BACK_OFF, {"exitCode": 86}), log) == UnreadyReason(
        Cause.MISSING_BIND, "the package requires the bind db"
    )
    assert explain_pod(killed, log) == UnreadyReason(Cause.MEMORY, "the container was killed at its memory limit")


def test_log_to_read_is_that_of_the_run_that_ended() -> None:
    ended = {"exitCode": 86}
    assert container(pod(BACK_OFF, ended)).restarts
    assert not container(pod({"terminated": ended}, {"exitCode": 1})).restarts
    started_again = container(pod(RUNNING, ended))
    assert (started_again.stage(NOW.timestamp() + 1), started_again.restarts) == (Stage.EXITED, True)
    assert started_again.stage(LATER) is Stage.UNREADY


# the report -----------------------------------------------------------------------------------------------------------

BIND = UnreadyReason(Cause.UNKNOWN_BIND, "the package does not declare the bind db")


def test_pods_with_the_same_reason_are_one_finding_also_outside_of_rings() -> None:
    pods = [*couple(ready=False), a_ring_pod("c", "10.0.0.3", discovery="none")]
    result = build_report(pods, None, {}, HERE, Evidence({m.uid: BIND for m in pods}))
    assert_findings(
        result, f"UnknownBind [shop/a shop/b] a and b: {BIND.message}", f"UnknownBind [shop/c] shop/c: {BIND.message}"
    )


@pytest.mark.parametrize("exists", [False, None], ids=["missing", "may not be read"])
def test_pod_that_waits_for_its_managed_key_is_explained_once(exists: bool | None) -> None:
    waits, runs = a_ring_pod("a", running=False), a_ring_pod("b", A)
    reasons = {
        waits.uid: reason_from_waiting_state("CreateContainerConfigError", f'secret "{waits.key.secret}" not found')
    }
    assert_findings(
        build_report([waits, runs], None, {KEY: exists}, HERE, Evidence(reasons)), "RingKeyNotMade", "WaitsForKey"
    )
