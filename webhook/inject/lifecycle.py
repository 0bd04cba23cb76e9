"""Add a `preStop` hook that keeps the service running until its pod has left all Services.

Kubernetes stops a container and removes its endpoints at the same time, so clients still reach it for a moment. The
hook is the kubelet's own `sleep` action, which needs nothing from the image and is on by default since Kubernetes 1.30.

A webhook that was built with older Kubernetes types drops that action, and the API server refuses the empty hook. Such
a webhook may be called again after our last call, so the hook then becomes a command. If the image has no shell, the
command fails, and the container stops at once.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from webhook.annotations.consistency import STOP_SECONDS
from webhook.annotations.keys import PREFIX
from webhook.annotations.options import Options
from webhook.annotations.problems import ProblemCollector
from webhook.inject.patch import Patch
from webhook.inject.target import Target
from webhook.objects.raw import mapping, sequence

SLEEP_SECONDS = 2
"""The default sleep. It covers kube-proxy, which by default applies changes at most once a second."""

LEADER_SLEEP_SECONDS = 4
"""A leader first leaves its Service, and must then keep running until the members have noticed its successor."""

_DEFAULT_GRACE_SECONDS = 30
_SHUTDOWN_SECONDS = STOP_SECONDS + 1
"""The part of the grace period that is never used for sleeping. A Supervisor notices SIGTERM within a second."""

_SLEEP_COMMAND = re.compile(r"\bsleep +([0-9]{1,9})")


def write(
    patch: Patch,
    target: Target,
    pod_spec: Mapping[str, Any],
    options: Options,
    collector: ProblemCollector,
    *,
    as_command: bool,
) -> None:
    """Add the hook, unless the container has its own, or the grace period leaves no time for it."""
    grace = pod_spec.get("terminationGracePeriodSeconds")
    available = max(0, (_DEFAULT_GRACE_SECONDS if grace is None else grace) - _SHUTDOWN_SECONDS)
    default = _default_seconds(pod_spec, options)
    if default == LEADER_SLEEP_SECONDS and not options.stateless:
        _check_handover_time(target, options, available, collector)
    if "preStop" in mapping(target.container, "lifecycle"):
        return
    requested = default if options.pre_stop_sleep is None else options.pre_stop_sleep
    seconds = min(requested, available)
    if seconds < requested and options.pre_stop_sleep is not None:
        required_grace = requested + _SHUTDOWN_SECONDS
        collector.warn(
            f"{PREFIX}pre-stop-sleep is cut to {seconds} s: set terminationGracePeriodSeconds to {required_grace}"
        )
    if seconds:
        hook = (
            {"exec": {"command": ["/bin/sh", "-c", f"sleep {seconds}"]}}
            if as_command
            else {"sleep": {"seconds": seconds}}
        )
        patch.update(target.container, target.path, "lifecycle", {"preStop": hook})


def _check_handover_time(target: Target, options: Options, available: int, collector: ProblemCollector) -> None:
    """Warn if a terminating leader may stop before its handover is complete. `available` is the longest sleep."""
    needed, hooks = LEADER_SLEEP_SECONDS, mapping(target.container, "lifecycle")
    risk = f"a leader needs {needed} s to hand over, or it can lose writes"
    if "preStop" in hooks:
        if sleep_seconds(mapping(hooks, "preStop")) < needed:
            collector.advise(f"{risk}: let the container's preStop hook begin with `sleep {needed}`")
    elif options.pre_stop_sleep is not None:
        if options.pre_stop_sleep >= needed:
            return  # If the grace period cuts this sleep, the warning about that names the right number.
        collector.advise(f"{risk}: set {PREFIX}pre-stop-sleep to {needed}")
    if available < needed:
        collector.advise(f"{risk}: set terminationGracePeriodSeconds to {needed + _SHUTDOWN_SECONDS}")


def sleep_seconds(hook: Mapping[str, Any]) -> int:
    """Return the seconds that a hook is seen to sleep, as an action or in its command."""
    seconds = mapping(hook, "sleep").get("seconds")
    if isinstance(seconds, int):
        return seconds
    command = " ".join(map(str, sequence(mapping(hook, "exec"), "command")))
    return sum(map(int, _SLEEP_COMMAND.findall(command)))


def _default_seconds(pod_spec: Mapping[str, Any], options: Options) -> int:
    if pod_spec.get("restartPolicy") in ("OnFailure", "Never"):
        return 0  # the pods of Jobs serve no requests
    hands_over = options.topology == "leader" and options.leader_appointment == "managed"
    return LEADER_SLEEP_SECONDS if hands_over else SLEEP_SECONDS
