"""The Events that a kubelet writes when a startup probe does not pass."""

from typing import Any

NO_SHELL = (
    "Startup probe errored and resulted in unknown state: rpc error: code = Unknown desc = failed to exec in "
    'container: failed to start exec "5f0c": OCI runtime exec failed: exec failed: unable to start container process: '
    'exec: "/bin/sh": stat /bin/sh: no such file or directory'
)
NOT_RUNNING = "Startup probe failed: the service is not running"


def probe_event(pod: dict[str, Any], message: str, reason: str = "Unhealthy") -> dict[str, Any]:
    names = {key: pod["metadata"][key] for key in ("name", "namespace")}
    return {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": names,
        "involvedObject": {"kind": "Pod", "uid": pod["metadata"]["uid"], **names},
        "type": "Warning",
        "reason": reason,
        "message": message,
    }
