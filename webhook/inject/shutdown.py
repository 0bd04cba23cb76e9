"""Write the scripts of a `preStop` hook, which wait for a handover, and stop the service before the Supervisor.

The script that stops the service keeps no part of the grace period free: the kubelet ends it on time, and adds 2 s
after SIGTERM, in which the Supervisor leaves its ring.
"""

from typing import NamedTuple

from webhook.inject.scripts import Script

UNRESPONSIVE_SECONDS = 10
"""A Supervisor that does not act on a request for this long counts as hung. `hab` has the same limit."""

KEEP_RUNNING = "keep-running:"
"""A deleted leader waits while its gateway shows this text before its own member id. No package has such a name."""

REQUEST_SECONDS = 3
"""The limit for one request to that gateway. A hung Supervisor delays the hook by this time."""

_SCRIPT, _HANDOVER = Script("pre-stop.sh"), Script("pre-stop-handover.sh")


class Stop(NamedTuple):
    """The commands that stop a service, and the time that they give it. The defaults leave that to the launcher."""

    commands: str = ""
    seconds: int = 0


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
