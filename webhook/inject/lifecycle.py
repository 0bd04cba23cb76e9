"""Add a `preStop` hook that keeps the service running until its pod has left all Services.

Kubernetes stops a container and removes its endpoints at the same time, so clients still reach it for a moment. The
hook sleeps for that moment. After the sleep, a pod of a leader group waits if it is still handing over. The hook then
stops the service, which the launcher would kill after 8 seconds (`shutdown.py`).

The launch script stops the service instead, on SIGTERM, if the container has its own hook. So it does in a native
sidecar, whose hook the kubelet runs while the other containers still need the service (kubernetes/kubernetes,
pkg/kubelet/kuberuntime/kuberuntime_container.go, `killContainer`).

Without a shell, the hook is only the kubelet's own `sleep` action, which is on by default since Kubernetes 1.30. A
webhook that was built with older Kubernetes types drops that action, and the API server refuses the empty hook. Such
a webhook may be called again after our last call, so the hook then becomes a command.
"""

import re
from collections.abc import Mapping
from functools import partial
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.inject import gateway_requests, known_scripts, shutdown
from webhook.inject.annotations.context import Rules
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.patch import Patch
from webhook.inject.record import InjectionRecord
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.shell import DEFAULT_PATH, Shell
from webhook.inject.shutdown import Stop
from webhook.inject.target import Target

SLEEP_SECONDS = 2
"""The default sleep. It covers kube-proxy, which by default applies changes at most once a second."""

LEADER_SLEEP_SECONDS = 4
"""A leader first leaves its Service, and must then keep running until the members have noticed its successor."""

MAX_HANDOVER_SECONDS = 30
"""A leader waits at most this long after its sleep. A handover that takes longer is stuck, and a failover ends that."""

STOP_SECONDS = 8
"""The time that the launcher gives a service after SIGTERM. It is hard-coded (testbed/supervisor.md#shutdown)."""

MAX_TIMEOUT_SECONDS = 2**32 - 1
"""The longest timeout that `hab` accepts."""

DEFAULT_GRACE_SECONDS = 30
_SHUTDOWN_SECONDS = STOP_SECONDS + 1
"""The part of the grace period that is never used for sleeping. A Supervisor notices SIGTERM within a second."""

_NO_SHELL = "the image may have no shell; add a preStop hook that stops it"
_SLEEP_COMMAND = re.compile(r"\bsleep +([0-9]{1,9})")


def write(
    patch: Patch,
    target: Target,
    pod_spec: Mapping[str, Any],
    spec: SupervisorSpec,
    shell: Shell,
    rules: Rules,
    collector: ProblemCollector,
    *,
    as_command: bool,
) -> None:
    """Add the hook, unless the container has its own, or the hook would do nothing."""
    options, grace = spec.options, _grace_seconds(pod_spec)
    available = max(0, grace - _SHUTDOWN_SECONDS)
    default = _default_seconds(pod_spec, options)
    if default == LEADER_SLEEP_SECONDS and not options.stateless:
        _check_handover_time(target, options, available, collector)
    if _has_own_hook(target):
        return
    seconds = _sleep_before_stop(target, pod_spec, options)
    if seconds < (requested := options.pre_stop_sleep or 0):
        collector.warn(PodWarning.PRE_STOP_SLEEP_CUT, seconds=seconds, grace=requested + _SHUTDOWN_SECONDS)
    can_wait = seconds >= default == LEADER_SLEEP_SECONDS and bool(shell.path)
    wait = min(available - seconds, MAX_HANDOVER_SECONDS)
    handover = _handover_step(target, spec, wait) if can_wait else ""
    stop = Stop()
    if not target.native_sidecar:
        obstacle = "" if shell.path else _NO_SHELL
        stop = _plan_stop(target, pod_spec, spec, rules, collector, obstacle=obstacle, after_handover=bool(handover))
    hook: dict[str, Any]
    if steps := handover + stop.commands:
        script = shutdown.script(seconds, steps)
        facts = ScriptFacts(sleep_seconds=seconds, handover_seconds=wait if handover else 0, stop_seconds=stop.seconds)
        patch.declare(script, facts)
        hook = {"exec": {"command": [shell.path, "-c", script]}}
    elif not seconds:
        return
    elif as_command:
        hook = {"exec": {"command": [DEFAULT_PATH, "-c", f"sleep {seconds}"]}}
    else:
        hook = {"sleep": {"seconds": seconds}}
    patch.update(target.container, target.path, "lifecycle", {"preStop": hook})


def stop_on_signal(
    target: Target,
    pod_spec: Mapping[str, Any],
    spec: SupervisorSpec,
    obstacle: str,
    rules: Rules,
    collector: ProblemCollector,
) -> Stop:
    """Return how the launch script stops the service. `obstacle` is what the pod must change to get that script."""
    # A hook of ours looks like the user's own after an edit, or in a pod that has lost its record.
    if _stops_in_hook(target) or known_scripts.of_pre_stop_hook(_own_hook(target), None).stop_seconds:
        return Stop()
    return _plan_stop(target, pod_spec, spec, rules, collector, obstacle=obstacle, after_handover=False)


def _plan_stop(
    target: Target,
    pod_spec: Mapping[str, Any],
    spec: SupervisorSpec,
    rules: Rules,
    collector: ProblemCollector,
    *,
    obstacle: str,
    after_handover: bool,
) -> Stop:
    """Return the commands that stop the service. Warn if the pod asks for more time than it gets."""
    options, grace = spec.options, _grace_seconds(pod_spec)
    if not grace or _keeps_limit(target, pod_spec, options, rules):
        return Stop()
    sleep = _sleep_before_stop(target, pod_spec, options)
    if obstacle:
        wants_more = (options.shutdown_timeout or requested_timeout(target, pod_spec, options) or 0) > STOP_SECONDS
        if wants_more and "hab svc" not in _command_of(_own_hook(target)):
            collector.advise(PodWarning.STOP_TIME_SHORT, seconds=STOP_SECONDS, cure=obstacle)
        return Stop()
    _check_timeout(options, grace, sleep, collector)
    timeout = min(options.shutdown_timeout or grace, grace, MAX_TIMEOUT_SECONDS)
    times = {"sleep": sleep, "timeout": timeout, "grace": grace}
    commands = shutdown.stop_step(spec.service, ctl_port=options.ctl_port, after_handover=after_handover, **times)
    return Stop(commands, timeout)


def _sleep_before_stop(target: Target, pod_spec: Mapping[str, Any], options: Options) -> int:
    if _has_own_hook(target):
        return sleep_seconds(_own_hook(target))
    requested = _default_seconds(pod_spec, options) if options.pre_stop_sleep is None else options.pre_stop_sleep
    return min(requested, max(0, _grace_seconds(pod_spec) - _SHUTDOWN_SECONDS))


def _has_own_hook(target: Target) -> bool:
    return "preStop" in mapping(target.container, "lifecycle")


def _own_hook(target: Target) -> Mapping[str, Any]:
    return mapping(mapping(target.container, "lifecycle"), "preStop")


def _stops_in_hook(target: Target) -> bool:
    return not (_has_own_hook(target) or target.native_sidecar)


def _handover_step(target: Target, spec: SupervisorSpec, seconds: int) -> str:
    """Return the commands that wait for a handover, or "" if the controller cannot request that."""
    if target.native_sidecar or not spec.in_ring or not spec.command.flags.keys().isdisjoint(UNPROBED_FLAGS):
        return ""
    # An open gateway ignores the header, and the token may come from `envFrom`.
    wget = gateway_requests.wget_command(spec, "/butterfly", has_token=True, output="-")
    return shutdown.handover_step(wget, seconds)


def grace_for(timeout: int, sleep: int) -> int:
    """Return the grace period in which a service gets its whole timeout. The Supervisor acts once a second."""
    return sleep + 1 + timeout


def requested_timeout(target: Target, pod_spec: Mapping[str, Any], options: Options) -> int | None:
    """Return the timeout that a container with a shell has requested by raising its grace period, if it has."""
    grace = _grace_seconds(pod_spec)
    is_raised = options.shutdown_timeout is None and grace > DEFAULT_GRACE_SECONDS
    return grace if is_raised and _stops_in_hook(target) else None


def _grace_seconds(pod_spec: Mapping[str, Any]) -> int:
    grace: int | None = pod_spec.get("terminationGracePeriodSeconds")
    return DEFAULT_GRACE_SECONDS if grace is None else grace


def _keeps_limit(target: Target, pod_spec: Mapping[str, Any], options: Options, rules: Rules) -> bool:
    """Return whether a rule forbids the default timeout. A default never makes a pod fail, so the pod then has none."""
    is_default = options.shutdown_timeout is None and not requested_timeout(target, pod_spec, options)
    return is_default and rules.forbids("shutdown-timeout", _grace_seconds(pod_spec))


def _check_timeout(options: Options, grace: int, sleep: int, collector: ProblemCollector) -> None:
    """Warn if the grace period ends before the timeout. A leader group sets the timeout for its restarts."""
    timeout = options.shutdown_timeout or 0
    if timeout > STOP_SECONDS and options.topology != "leader" and (needed := grace_for(timeout, sleep)) > grace:
        collector.advise(PodWarning.SHUTDOWN_TIMEOUT_CUT, grace=needed)


def _check_handover_time(target: Target, options: Options, available: int, collector: ProblemCollector) -> None:
    """Warn if a terminating leader may stop before its handover is complete. `available` is the longest sleep."""
    needed = LEADER_SLEEP_SECONDS
    advise = partial(collector.advise, PodWarning.HANDOVER_TIME_SHORT, seconds=needed)
    if _has_own_hook(target):
        if sleep_seconds(_own_hook(target)) < needed:
            advise(cure=f"let the container's preStop hook begin with `sleep {needed}`")
    elif options.pre_stop_sleep is not None:
        if options.pre_stop_sleep >= needed:
            return  # If the grace period cuts this sleep, the warning about that names the right number.
        advise(cure=f"set {PREFIX}pre-stop-sleep to {needed}")
    if available < needed:
        advise(cure=f"set terminationGracePeriodSeconds to {needed + _SHUTDOWN_SECONDS}")


def sleep_seconds(hook: Mapping[str, Any], record: InjectionRecord | None = None) -> int:
    """Return the seconds that a hook is seen to sleep, as an action or in its command."""
    seconds = mapping(hook, "sleep").get("seconds")
    if isinstance(seconds, int):
        return seconds
    if (facts := known_scripts.of_pre_stop_hook(hook, record)) != NO_SCRIPT:
        return facts.sleep_seconds
    return sum(map(int, _SLEEP_COMMAND.findall(_command_of(hook))))


def _command_of(hook: Mapping[str, Any]) -> str:
    return " ".join(map(str, sequence(mapping(hook, "exec"), "command")))


def _default_seconds(pod_spec: Mapping[str, Any], options: Options) -> int:
    if pod_spec.get("restartPolicy") in ("OnFailure", "Never"):
        return 0  # the pods of Jobs serve no requests
    hands_over = options.topology == "leader" and options.leader_appointment == "managed"
    return LEADER_SLEEP_SECONDS if hands_over else SLEEP_SECONDS
