"""Declare the delays of a kubelet."""

from typing import NamedTuple

Range = tuple[float, float]


class Delays(NamedTuple):
    """The ranges from which the delays in the life of a pod are drawn, in seconds."""

    sandbox: Range = (0, 0)
    """From its binding until it has an address."""
    start: Range = (0, 0)
    """From then until its container starts."""
    first_probe: Range = (0, 0)
    report: Range = (0, 0)
    """From a change on the node until it is in the pod's status."""
    stop: Range = (0, 0)
    """What stopping a container takes in addition to its preStop hook."""
    removal: Range = (0, 0)
    """From then until the pod is removed."""
    boot: Range = (0, 0)
    """From the start of its node until it has an address again."""
    start_after_boot: Range = (0, 0)


TYPICAL = Delays(sandbox=(0.5, 0.5), report=(0.3, 0.3), boot=(0.5, 0.5))
VARIED = Delays(
    sandbox=(0.1, 2),
    start=(0.1, 3),
    first_probe=(0, 1),
    report=(0.01, 1.5),
    stop=(0, 2),
    removal=(0, 1),
    boot=(0.5, 3),
    start_after_boot=(0.1, 5),
)
"""These let the events of different pods happen in any order."""

FILE_SECONDS = (0.005, 0.17)
"""The range of the time from a changed annotation to its mounted file (testbed/supervisor.md#kubelet)."""

VOLUME_SYNC_SECONDS = (64.0, 79.0)
"""The range of the time until a kubelet refreshes a mounted ConfigMap or Secret, unless the pod changes earlier."""

BUSY_SECONDS = 5.0
"""The time from the first containers of a restarted node to its first report.

By then, the Supervisors have contacted the addresses in their old files (testbed/supervisor.md#gossip)."""

MISSING_OBJECT_RETRY_SECONDS = 10.0
"""The time until a kubelet looks for a missing Secret or ConfigMap again, unless the pod changes earlier."""

RESTART_DELAY_SECONDS = (1.0, 10.0, 20.0, 40.0, 80.0, 160.0, 300.0)
"""The time from the end of a container to its next start, by the number of its restarts."""

PROBE_SECONDS = 1.0
"""The period of the injected startup and readiness probes."""


def restart_delay(restarts: int) -> float:
    return RESTART_DELAY_SECONDS[min(restarts, len(RESTART_DELAY_SECONDS) - 1)]
