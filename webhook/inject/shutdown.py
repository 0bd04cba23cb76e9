"""Write the scripts of a `preStop` hook, which wait for a handover, and stop the service before the Supervisor.

The script that stops the service keeps no part of the grace period free: the kubelet ends it on time, and adds 2 s
after SIGTERM, in which the Supervisor leaves its ring.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence
from webhook.inject.scripts import Script

UNRESPONSIVE_SECONDS = 10
"""A Supervisor that does not act on a request for this long counts as hung. `hab` has the same limit."""

KEEP_RUNNING = "keep-running:"
"""A deleted leader waits while its gateway shows this text before its own member id. No package has such a name."""

REQUEST_SECONDS = 3
"""The limit for one request to that gateway. A hung Supervisor delays the hook by this time."""

_SCRIPT, _HANDOVER = Script("pre-stop.sh"), Script("pre-stop-handover.sh")

# These markers are code, not messages. Running pods of all releases have them, so the scripts must keep them.
_SLEEP = re.compile(r"sleep ([0-9]{1,9})\n")
_TIMEOUT = re.compile(r" --shutdown-timeout ([0-9]{1,19}) &&")
_WAIT = re.compile(r"\(now - since\)\) -lt ([0-9]{1,9}) ")


def handover_step(wget: str, seconds: int) -> str:
    """Return the commands that wait for a handover, for up to `seconds`. `wget` prints the Supervisor's elections."""
    if seconds <= REQUEST_SECONDS:
        return ""
    request = f"timeout {REQUEST_SECONDS} {wget}"
    return _HANDOVER.render(wget=request, request=KEEP_RUNNING, seconds=seconds - REQUEST_SECONDS)


def stop_step(service: str, *, ctl_port: int, sleep: int, timeout: int, grace: int, after_handover: bool) -> str:
    """Return the commands that give the service `timeout` seconds to stop."""
    left = max(0, grace - sleep - 1)
    seconds = {"timeout": timeout, "grace": grace, "left": f"$(({left} - waited))" if after_handover else left}
    return _SCRIPT.render(service=service, port=ctl_port, unresponsive=UNRESPONSIVE_SECONDS, **seconds)


def script(sleep: int, steps: str) -> str:
    """Return a script that keeps the service running until its pod has left its Services, and then takes the steps."""
    return f"sleep {sleep}\n{steps}"


def sleep_and_timeout(hook: Mapping[str, Any]) -> tuple[int, int] | None:
    """Return the sleep of a hook and the timeout of its `stop_step`, or None if it has no such step."""
    return _sleep_and(_TIMEOUT, hook)


def sleep_and_wait(hook: Mapping[str, Any]) -> tuple[int, int] | None:
    """Return the sleep of a hook and the seconds of its `handover_step`, or None if it has no such step."""
    times = _sleep_and(_WAIT, hook)
    return times and (times[0], times[1] + REQUEST_SECONDS)


def _sleep_and(pattern: re.Pattern[str], hook: Mapping[str, Any]) -> tuple[int, int] | None:
    text = str(next(reversed(sequence(mapping(hook, "exec"), "command")), ""))
    sleep, other = _SLEEP.match(text), pattern.search(text)
    return (int(sleep[1]), int(other[1])) if sleep and other else None
