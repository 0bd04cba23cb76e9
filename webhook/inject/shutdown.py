"""Write the script of a `preStop` hook that stops the service before the kubelet stops the Supervisor.

The hook keeps no part of the grace period free: the kubelet ends it on time, and adds 2 s after SIGTERM, in which the
Supervisor leaves its ring.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence
from webhook.inject.scripts import Script

UNRESPONSIVE_SECONDS = 10
"""A Supervisor that does not act on a request for this long counts as hung. `hab` has the same limit."""

_SCRIPT = Script("pre-stop.sh")
_SECONDS = re.compile(r"sleep ([0-9]{1,9})\n.*? --shutdown-timeout ([0-9]{1,19}) &&\n", re.DOTALL)


def script(service: str, *, ctl_port: int, sleep: int, timeout: int, grace: int) -> str:
    """Return a shell script that sleeps, and then gives the service `timeout` seconds to stop."""
    seconds = {"sleep": sleep, "timeout": timeout, "grace": grace, "left": max(0, grace - sleep - 1)}
    return _SCRIPT.render(service=service, port=ctl_port, unresponsive=UNRESPONSIVE_SECONDS, **seconds)


def sleep_and_timeout(hook: Mapping[str, Any]) -> tuple[int, int] | None:
    """Return the seconds that were passed to `script`, or None if a hook does not run that script."""
    match = _SECONDS.match(str(next(reversed(sequence(mapping(hook, "exec"), "command")), "")))
    return (int(match[1]), int(match[2])) if match else None
