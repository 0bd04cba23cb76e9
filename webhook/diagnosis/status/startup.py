"""Explain why a pod is not ready, from the status of its Supervisor's container and the end of its log."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from itertools import islice
from typing import Any

from webhook.common.findings.pod_causes import Cause
from webhook.common.objects.raw import containers_of, mapping, sequence, string
from webhook.common.text import join_names
from webhook.controller.detection import missing_shell
from webhook.diagnosis.status.causes import (
    CANNOT_START,
    UnreadyReason,
    missing_reference,
    reason_from_exit_code,
    reason_from_reference,
    reason_from_runtime_error,
    reason_from_waiting_state,
)
from webhook.diagnosis.status.image import explain_failed_copy
from webhook.diagnosis.status.log_patterns import may_repeat_secret, reason_from_log
from webhook.diagnosis.status.mounts import Mount, required_mounts
from webhook.diagnosis.status.quotes import Statements, read_statements
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.service_log import ServiceLog, printable
from webhook.inject import image_files
from webhook.inject.startup import OPTIONAL_PORT_SECONDS
from webhook.rings.core.pods import RingPod

BLOCKED_GRACE_SECONDS = 20.0
"""How long after a pod's creation a missing Secret may still appear. The kubelet retries every 10 seconds."""

START_GRACE_SECONDS = 60.0
"""How long pulling the image and mounting the volumes may take."""

READY_GRACE_SECONDS = 20.0
"""How long a running container may take to become ready.

A member of a new ring needs about 8 seconds (testbed/supervisor.md#kubelet).
"""

PROBE_GRACE_SECONDS = 2.0 * OPTIONAL_PORT_SECONDS
"""How long after the service's start a failing startup probe becomes an error."""

_RUNNING_BUT_UNREADY = UnreadyReason(Cause.NOT_READY, "the Supervisor runs, but the pod is not ready")
_NOT_SCHEDULED = UnreadyReason(
    Cause.NOT_READY,
    "the pod is not scheduled to a node",
    advice=(
        "Change what the scheduler names: lower the pod's resources.requests, correct its node selector, affinity, "
        "tolerations, or claims, or add a node that fits."
    ),
)
_NO_SUPERVISOR = UnreadyReason(Cause.NO_HABITAT, "the container's log has no line from a Supervisor")

INIT_RUNS = UnreadyReason(Cause.NOT_READY, "the init hook has not finished, so the service has not started")
NO_SHELL = UnreadyReason(
    Cause.STARTUP_PROBE, f"{missing_shell.CAUSE} for habitat.sh/ready-port: auto", advice=missing_shell.ADVICE
)

_MAX_MOUNTS = 16

ContainerStatus = Mapping[str, Any]


class Stage(Enum):
    """How far a pod that is not ready has progressed."""

    IN_GRACE_PERIOD = auto()
    """It may only need more time."""

    BLOCKED = auto()
    """The pod's status says why the container does not start."""

    NOT_STARTED = auto()
    """The container should have started by now."""

    EXITED = auto()
    """The container's last run has ended."""

    UNREADY = auto()
    """The container runs, and should be ready by now."""


class LogUnavailable(Enum):
    """Why a container's log could not be read."""

    FORBIDDEN = auto()
    MISSING = auto()


@dataclass(frozen=True, slots=True)
class UnreadyContainer:
    """The Supervisor's container of a pod that is not ready. Times are in seconds since the epoch."""

    name: str
    waiting_since: float
    """When the pod was created or, if it has run before and nothing blocks it, when it was last ready."""

    running_since: float | None
    blocked: UnreadyReason | None
    """Why the kubelet does not start the container, or which other container the pod waits for."""

    exit_code: int | None
    """The exit code of the last run, or None if no run has ended."""

    termination_reason: str
    """The kubelet's reason for the end of the last run, such as "OOMKilled"."""

    restarts: bool
    """Whether the container has been or will be restarted, so that its last run is in the previous log."""

    startup_probe_pending: bool = False
    mounts: tuple[Mount, ...] = ()
    """The objects that the kubelet may still wait for. There are none once a container of the pod has started."""

    statements: Statements = field(default_factory=Statements)
    blocked_seconds: float = BLOCKED_GRACE_SECONDS
    """How long the pod may be `blocked` before that is reported."""

    next_step: str = ""
    """What the pod's spec says that it may wait for, because Kubernetes reports on neither a scheduler nor a hook."""

    def stage(self, now: float) -> Stage:
        """Return how far the pod has progressed."""
        if self.blocked:
            is_permanent = self.blocked.cause is Cause.NO_HABITAT
            is_overdue = now - self.waiting_since > self.blocked_seconds
            return Stage.BLOCKED if is_permanent or is_overdue else Stage.IN_GRACE_PERIOD
        # The start is in the future if the clock of the node is ahead.
        if self.running_since is not None and abs(now - self.running_since) > READY_GRACE_SECONDS:
            return Stage.UNREADY
        if self.exit_code is not None:
            return Stage.EXITED
        if self.running_since is None and now - self.waiting_since > START_GRACE_SECONDS:
            return Stage.NOT_STARTED
        return Stage.IN_GRACE_PERIOD


def unready_container(raw: Mapping[str, Any], pod: RingPod, name: str) -> UnreadyContainer | None:
    """Return the Supervisor's container, which has this name, or None if its pod is ready or terminating."""
    if pod.terminating_or_finished or pod.ready:
        return None
    pod_status = mapping(raw, "status")
    statuses = [*sequence(pod_status, "containerStatuses"), *sequence(pod_status, "initContainerStatuses")]
    own: ContainerStatus = next((status for status in statuses if status.get("name") == name), {})
    others = [status for status in statuses if status.get("name") != name]
    has_started = pod.has_started or _any_started(others)
    statements = read_statements(raw, has_started=has_started)
    if own.get("ready"):
        blocked, since = _reason_besides_supervisor(others), pod.unready_since or pod.created
        return UnreadyContainer(name, since, pod.running_since, blocked, None, "", False, statements=statements)
    state = mapping(own, "state")
    terminated = mapping(state, "terminated") or mapping(mapping(own, "lastState"), "terminated")
    exit_code = terminated.get("exitCode")
    cannot_start = None if pod.running_since else reason_from_runtime_error(str(terminated.get("message")))
    waits_for = None if pod.has_started else _unscheduled_reason(pod_status) or _failing_container(others)
    waiting = _waiting_reason(own)
    if waiting and pod.ring and waiting == missing_reference("Secret", pod.ring.token_secret_in(pod.namespace)):
        waiting = UnreadyReason(Cause.TOKEN_MISSING, waiting.message)
    failure = cannot_start or waiting or waits_for
    return UnreadyContainer(
        name=name,
        waiting_since=(pod.unready_since if pod.has_started and not failure else None) or pod.created,
        running_since=pod.running_since,
        blocked=failure or (None if pod.has_started else _running_init_container(pod_status)),
        blocked_seconds=BLOCKED_GRACE_SECONDS if failure else START_GRACE_SECONDS,
        exit_code=exit_code if isinstance(exit_code, int) else None,
        termination_reason=str(terminated.get("reason") or ""),
        restarts="terminated" not in state,
        startup_probe_pending=own.get("started") is False,
        mounts=() if has_started else tuple(islice(required_mounts(mapping(raw, "spec")), _MAX_MOUNTS)),
        statements=statements,
        next_step="" if has_started else _next_step(mapping(raw, "spec")),
    )


def _next_step(spec: Mapping[str, Any]) -> str:
    if not spec.get("nodeName"):
        return f"its scheduler, {printable([string(spec, 'schedulerName')])[0]}, has not assigned it to a node"
    hooks = (c for c in containers_of({"spec": spec}) if mapping(c, "lifecycle").get("postStart"))
    return next((f"the kubelet may wait for the postStart hook of container {c.get('name')}" for c in hooks), "")


def _any_started(statuses: Iterable[ContainerStatus]) -> bool:
    return any(mapping(status, "state").keys() - {"waiting"} or status.get("restartCount") for status in statuses)


def _waiting_reason(status: ContainerStatus) -> UnreadyReason | None:
    waiting = mapping(mapping(status, "state"), "waiting")
    return reason_from_waiting_state(str(waiting.get("reason")), str(waiting.get("message")))


def _unscheduled_reason(pod_status: Mapping[str, Any]) -> UnreadyReason | None:
    for condition in sequence(pod_status, "conditions"):
        if condition.get("type") == "PodScheduled" and condition.get("status") == "False":
            return reason_from_reference(str(condition.get("message"))) or _NOT_SCHEDULED
    return None


def _running_init_container(pod_status: Mapping[str, Any]) -> UnreadyReason | None:
    """Return a reason if the pod waits for an init container. Those before it may be sidecars, which keep running."""
    conditions = {condition.get("type"): condition.get("status") for condition in sequence(pod_status, "conditions")}
    statuses = sequence(pod_status, "initContainerStatuses") if conditions.get("Initialized") == "False" else ()
    running = [str(status.get("name")) for status in statuses if "running" in mapping(status, "state")]
    if not running:
        return None
    return UnreadyReason(Cause.NOT_READY, f"the pod waits for its init container {running[-1]}", running[-1])


def _failing_container(others: Iterable[ContainerStatus]) -> UnreadyReason | None:
    """Return a reason if one of the pod's other containers does not start, or exits."""
    for status in others:
        if status.get("ready"):
            continue
        name, state = status.get("name"), mapping(status, "state")
        last_run = mapping(state, "terminated") or mapping(mapping(status, "lastState"), "terminated")
        if name == image_files.CONTAINER and last_run.get("exitCode") and (text := explain_failed_copy(last_run)):
            return UnreadyReason(Cause.OTHER_CONTAINER, f"container {name}: {text}")
        if reason := _waiting_reason(status):
            return UnreadyReason(reason.cause, f"container {name}: {reason.message}")
        in_backoff = mapping(state, "waiting").get("reason") == "CrashLoopBackOff"
        run = mapping(mapping(status, "lastState") if in_backoff else state, "terminated")
        exit_code = run.get("exitCode")
        if in_backoff or exit_code:
            return UnreadyReason(Cause.OTHER_CONTAINER, f"container {name} exits with {exit_code}", str(name))
    return None


def _reason_besides_supervisor(others: Sequence[ContainerStatus]) -> UnreadyReason:
    """Return why a pod is not ready although its Supervisor's container is."""
    if reason := _failing_container(others):
        return reason
    if unready := next((status.get("name") for status in others if not status.get("ready")), None):
        return UnreadyReason(Cause.NOT_READY, f"container {unready} is not ready", str(unready))
    message = "its containers are ready, but a readiness gate is not, or its node is unreachable"
    return UnreadyReason(Cause.NOT_READY, message)


def explain_unready(
    container: UnreadyContainer, stage: Stage, log: ServiceLog | LogUnavailable
) -> UnreadyReason | None:
    """Return why the pod is not ready, or None during its grace period. `log` is that of the run in question."""
    if stage is Stage.IN_GRACE_PERIOD:
        return None
    if stage is Stage.BLOCKED:
        return container.blocked
    if stage is Stage.NOT_STARTED:
        message = "; ".join(filter(None, ("the container has not started after a minute", container.next_step)))
        return UnreadyReason(Cause.NOT_READY, message)
    if stage is Stage.EXITED and container.termination_reason == "StartError":
        return CANNOT_START
    logged = None if isinstance(log, LogUnavailable) else reason_from_log(log.lines)
    if container.termination_reason == "OOMKilled" and (stage is Stage.EXITED or not logged):
        return UnreadyReason(Cause.MEMORY, "the container was killed at its memory limit")
    if logged:
        return logged
    if stage is Stage.UNREADY and isinstance(log, ServiceLog) and log.initializing:
        return INIT_RUNS
    never_started_up = stage is Stage.UNREADY and container.startup_probe_pending
    if isinstance(log, ServiceLog) and log.lacks_supervisor and (log.lines or never_started_up):
        return _NO_SUPERVISOR
    reason = _RUNNING_BUT_UNREADY
    if stage is Stage.EXITED:
        has_output = isinstance(log, ServiceLog) and bool(log.last_lines)
        reason = reason_from_exit_code(container.exit_code or 0, has_output=has_output)
    if log is LogUnavailable.FORBIDDEN:
        return UnreadyReason(reason.cause, f"{reason.message}; for details, you need permission to get pods/log")
    return reason


def container_output(reason: UnreadyReason, stage: Stage, log: ServiceLog) -> tuple[str, ...]:
    """Return the output to quote. A line that we recognize can be a mere effect of an earlier one."""
    if may_repeat_secret(log.lines):
        return ()
    if reason.container or stage is Stage.EXITED:
        return log.last_lines
    if stage is Stage.BLOCKED or reason_from_log(log.lines):
        return ()
    return log.output_since(0.0) if log.running else log.last_lines


def may_lack_shell(reason: UnreadyReason, container: UnreadyContainer, safeguards: Safeguards) -> bool:
    """Return whether a pod waits for the injected startup script, and nothing else is known to be wrong with it."""
    waits = container.startup_probe_pending and container.running_since is not None
    return waits and safeguards.optional_ports is not None and reason.cause in (Cause.NOT_READY, Cause.STARTUP_PROBE)


def explain_startup_probe(
    reason: UnreadyReason,
    container: UnreadyContainer,
    safeguards: Safeguards,
    log: ServiceLog | LogUnavailable,
    now: float,
) -> UnreadyReason:
    """Return a more specific reason if the service runs, and only the injected startup probe has not passed."""
    if reason is not _RUNNING_BUT_UNREADY or not container.startup_probe_pending:
        return reason
    if isinstance(log, LogUnavailable) or not log.running:
        return reason
    is_overdue = now - (log.started_at or container.running_since or now) > PROBE_GRACE_SECONDS
    if port := safeguards.required_port:
        source = "habitat.sh/ready-port or the liveness probe"
        message = f"the service runs, but port {port}, which {source} names, accepts no connections"
        if is_overdue:
            return UnreadyReason(Cause.STARTUP_PROBE, message)
        return UnreadyReason(Cause.NOT_READY, f"{message} yet")
    if safeguards.optional_ports and is_overdue and not safeguards.protection.elects_leader:
        declared = join_names([str(port) for port in safeguards.optional_ports])
        message = (
            f"the service runs, but listens on no port that other pods can reach; its container declares {declared}"
        )
        return UnreadyReason(Cause.STARTUP_PROBE, message)
    if safeguards.optional_ports is not None and is_overdue:
        message = "the service runs, but the script of habitat.sh/ready-port: auto fails; the image may have no /bin/sh"
        return UnreadyReason(Cause.STARTUP_PROBE, message, advice=missing_shell.ADVICE)
    if safeguards.optional_ports:
        ports = join_names([str(port) for port in safeguards.optional_ports])
        message = (
            f"the service runs, and becomes Ready when it listens on {ports}, or after {OPTIONAL_PORT_SECONDS} "
            "seconds on another port; habitat.sh/ready-port selects one port"
        )
        return UnreadyReason(Cause.NOT_READY, message)
    return reason
