"""Find out since when a workload has had no Ready pod, even if its pods keep being replaced.

A pod that the kubelet has ended stays listed as Failed, so the pods show that themselves. A deleted pod leaves no
trace, so the controller also remembers the time, and stores it on the ring's Service for `status`.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

import orjson

from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import UNREADY_SINCE_LENGTH

PAUSE_SECONDS = 60.0
"""A workload that has had no pod for longer starts anew, as after it was scaled to zero."""

_MAX_SKEW_SECONDS = 5.0
_MAX_SKEW_WITHOUT_MEMORY_SECONDS = 300.0
"""The clock of `status` may be behind, too, and then every pod that restarts would seem to be an outage."""
_RENEWAL_SECONDS = 600
"""The stored times expire after twice this, because no controller may be left to remove them."""


def workload_key(pod: RingPod) -> str:
    return f"{pod.namespace}/{pod.workload}"


def last_ready(pod: RingPod) -> float | None:
    """Return when a pod stopped being Ready, even before a restart of its container, or None if it never was Ready.

    The kubelet's first report sets both the start time and the condition (`updateStatusInternal` in
    kubernetes/kubernetes, pkg/kubelet/status/status_manager.go), so a later transition is one from Ready.
    """
    has_changed = pod.accepted_at is not None and (pod.unready_since or 0.0) > pod.accepted_at
    return pod.unready_since if has_changed or pod.has_been_ready else None


def without_future_time(pod: RingPod, now: float, remembered: float) -> RingPod:
    """Replace the time at which a pod stopped being Ready, if the clock of its node is ahead.

    `remembered` is since when the controller has seen no Ready pod. Without it, the pod gets no time to recover.
    """
    has_memory = remembered <= now
    if (last_ready(pod) or 0.0) <= now + (_MAX_SKEW_SECONDS if has_memory else _MAX_SKEW_WITHOUT_MEMORY_SECONDS):
        return pod
    return replace(pod, accepted_at=0.0, unready_since=max(pod.created, remembered if has_memory else 0.0))


def replaced_pods(present: Sequence[RingPod], finished: Iterable[RingPod]) -> list[RingPod]:
    """Return the finished pods that have led to the present ones without a pause, the newest first."""
    since, replaced = min(pod.created for pod in present), []
    for pod in sorted(finished, key=lambda pod: pod.finished_at, reverse=True):
        if pod.finished_at < since - PAUSE_SECONDS:
            break
        since = min(since, pod.created)
        replaced.append(pod)
    return replaced


def unready_since(began: float, pods: Iterable[RingPod]) -> float:
    """Return the beginning of a wait, or the later time at which one of these pods was last Ready."""
    return max([began, *filter(None, map(last_ready, pods))])


def to_text(times: Mapping[str, float], now: float) -> str:
    """Return JSON of at most UNREADY_SINCE_LENGTH characters. If not all workloads fit, the first ones do."""
    workloads: dict[str, int] = {}
    stored = {"expires": (int(now) // _RENEWAL_SECONDS + 2) * _RENEWAL_SECONDS, "workloads": workloads}
    length = len(orjson.dumps(stored))
    for key, since in sorted(times.items()):
        length += len(orjson.dumps({key: int(since)}))
        if length > UNREADY_SINCE_LENGTH:
            break
        workloads[key] = int(since)
    return orjson.dumps(stored).decode()


def from_text(text: str, now: float) -> dict[str, float]:
    """Parse the JSON, and omit anything that the controller would not write. Anyone may change a Service."""
    try:
        stored = orjson.loads(text) if 0 < len(text) <= UNREADY_SINCE_LENGTH else None
    except ValueError:
        return {}
    match stored:
        case {"expires": int(expires), "workloads": dict(workloads)} if now < expires:
            return {key: since for key, since in workloads.items() if isinstance(since, int)}
    return {}
