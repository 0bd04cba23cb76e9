"""The delays of a kubelet, for all simulations of one: in real time and in virtual time."""

SANDBOX_SECONDS = 0.5
"""The time from the binding of a pod until it has an address."""

FILE_SECONDS = (0.005, 0.17)
"""The range of the time from a changed annotation to its mounted file (docs/notes/supervisor.md#kubelet)."""

VOLUME_SYNC_SECONDS = (64.0, 79.0)
"""The range of the time until a kubelet refreshes a mounted ConfigMap or Secret, unless the pod changes earlier."""

BUSY_SECONDS = 5.0
"""The time from the first containers of a restarted node to its first report.

By then, the Supervisors have contacted the addresses in their old files (docs/notes/supervisor.md#gossip)."""

MISSING_OBJECT_RETRY_SECONDS = 10.0
"""The time until a kubelet looks for a missing Secret or ConfigMap again, unless the pod changes earlier."""

RESTART_DELAY_SECONDS = (1.0, 10.0, 20.0, 40.0, 80.0, 160.0, 300.0)
"""The time from the end of a container to its next start, by the number of its restarts."""

PROBE_SECONDS = 1.0
"""The period of the injected startup and readiness probes."""


def restart_delay(restarts: int) -> float:
    return RESTART_DELAY_SECONDS[min(restarts, len(RESTART_DELAY_SECONDS) - 1)]
