"""Decide which pods of a ring are notified now that their configuration has changed (docs/rings.md).

A changed ConfigMap or Secret reaches its mounted file after 64 to 79 s, but after 0.2 to 0.6 s if an annotation of the
pod is patched, too (testbed/supervisor.md#kubelet). So the controller patches habitat.sh/config-generation with a
hash of the content. A service without a `reconfigure` hook then restarts, so a ring gets the change in waves:

- Pods without a generation are new, and have the current content already. They get their generation at once, usually
  with their first peers. So do pods whose container does not run.
- All other pods wait for a wave. A wave takes at most a quarter of the running pods with the same content, rounded up,
  and at most a quarter of all pods that are changing. In leader topology it takes one, because the leader is not known
  here.
- Waves are `Pace.seconds` apart. A pod that was Ready when it was patched, and is not Ready now, delays the next wave
  for up to `Pace.ready_timeout`. So does a patch that the watch does not show yet. A bad configuration therefore stops
  at a quarter of the pods, which leaves time to revert it. After 64 to 79 s, the kubelets deliver it everywhere anyway.
- Pods that are not Ready come first, because they serve no traffic, and may need a correction. The youngest follow, as
  in a StatefulSet, because the oldest are in the most peer lists and probably lead. If the content changes again during
  the waves, the pods that were patched least recently come first, so that frequent changes do not starve the oldest.

The annotation says what a pod runs. The state between two calls only controls the pace, so a new leader repeats no
patch, and starts at most one wave too early.
"""

from __future__ import annotations

import hashlib
import json
import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

GENERATION_LENGTH = 16
_NEVER = -math.inf
_MAX_NAMED_PODS = 3


def generation(kind: str, source: Mapping[str, Any]) -> str:
    """Return 16 hexadecimal digits for the name and content of a ConfigMap or Secret.

    For a Secret, its uid is included: more people can read pods than Secrets, and could guess a weak password from a
    plain hash. Pods store the result, so another format would send a wave over every ring.
    """
    metadata, secret = source["metadata"], kind == "Secret"
    extra = metadata["uid"] if secret else source.get("binaryData") or {}
    text = json.dumps([metadata["name"], source.get("data") or {}, extra], sort_keys=True)
    return hashlib.sha256(json.dumps([[], [text]] if secret else [[text], []]).encode()).hexdigest()[:GENERATION_LENGTH]


@dataclass(frozen=True, slots=True)
class Pace:
    """The speed at which a change spreads over a ring. Invalid values raise ValueError."""

    parts: int = 4
    """The number of waves."""
    seconds: float = 3.0
    """The time from one wave to the next."""
    ready_timeout: float = 30.0
    """The maximum seconds that a wave waits for the pods of earlier waves, or for the watch to show a patch."""

    def __post_init__(self) -> None:
        if self.parts < 1 or not 0 < self.seconds <= self.ready_timeout < math.inf:
            raise ValueError(f"{self} is invalid; allowed: parts ≥ 1, 0 < seconds ≤ ready_timeout")


@dataclass(frozen=True, slots=True)
class ConfigPod:
    """A live pod of the ring that mounts configuration."""

    uid: str
    name: str
    generation: str | None
    """The value of its annotation, or None if it has none."""
    desired_generation: str
    """The generation of the ConfigMap or Secret that it mounts."""
    running: bool
    ready: bool
    has_leader_topology: bool
    created: float


@dataclass(frozen=True, slots=True)
class SentPatch:
    """A patch that was sent to a pod."""

    generation: str
    sent_at: float
    was_ready: bool
    """Whether the pod was Ready in its wave, so that the next wave waits until it is Ready again."""


@dataclass(frozen=True, slots=True)
class RolloutState:
    """The start of the last wave, and the patches by pod uid. A new controller starts with an empty state."""

    last_wave: float = _NEVER
    sent: Mapping[str, SentPatch] = field(default_factory=dict)

    def without(self, uid: str) -> RolloutState:
        """Return the state after a failed patch, in which the pod is due to be patched again."""
        return replace(self, sent={u: s for u, s in self.sent.items() if u != uid})


@dataclass(frozen=True, slots=True)
class WavePlan:
    """The next step of a rollout."""

    patch: tuple[ConfigPod, ...]
    """The pods that get their desired generation now, in this order."""
    state: RolloutState
    """The state to pass to the next call."""
    next_at: float | None
    """When to plan again even if nothing changes, or None if there is no need."""
    note: str = ""
    """The note of an Event, or "" if there is none."""


def plan_wave(pods: Sequence[ConfigPod], state: RolloutState, now: float, pace: Pace) -> WavePlan:
    """Return which pods of one ring to patch now. `now` is in seconds of a monotonic clock.

    Omit pods that have no peers yet, because they get their generation with their first peers. Call this whenever a pod
    or a configuration has changed, and at `next_at`. After a failed patch, call `RolloutState.without`.
    """
    sent = {p.uid: state.sent[p.uid] for p in pods if p.uid in state.sent}
    pending = {p.uid for p in pods if p.uid in sent and _is_patch_pending(p, sent[p.uid], now, pace)}
    stale = [p for p in pods if p.desired_generation != p.generation and p.uid not in pending]
    waiting = [p for p in stale if p.running and p.generation is not None]
    at_once = [p for p in stale if not p.running or p.generation is None]

    last_wave, due = state.last_wave, state.last_wave + pace.seconds
    delaying = [p for p in pods if p.uid in sent and _delays_next_wave(p, sent[p.uid], pending, now, pace)]
    if delaying:
        due = max(due, max(sent[p.uid].sent_at for p in delaying) + pace.ready_timeout)

    wave: list[ConfigPod] = []
    overdue: list[ConfigPod] = []
    if waiting and now >= due:
        last_wave, due = now, now + pace.seconds
        wave = _select_wave(waiting, pods, sent, pace)
        watched = [p for p in pods if p.uid in sent and sent[p.uid].was_ready]
        overdue = [p for p in watched if p.generation == p.desired_generation and not p.ready]
        sent |= {p.uid: replace(sent[p.uid], was_ready=False) for p in overdue}

    patched = [(p, False) for p in at_once] + [(p, p.ready) for p in wave]
    new = {p.uid: SentPatch(p.desired_generation, now, watched) for p, watched in patched}
    deadlines = [sent[uid].sent_at + pace.ready_timeout for uid in pending] + [now + pace.ready_timeout] * bool(new)
    # During waves everything is remembered, because it decides the order of the pods.
    kept = {uid: s for uid, s in sent.items() if waiting or now < s.sent_at + pace.ready_timeout}
    return WavePlan(
        patch=tuple(p for p, _ in patched),
        state=RolloutState(last_wave, kept | new),
        next_at=min([*deadlines, due] if len(waiting) > len(wave) else deadlines, default=None),
        note=_stalled_note(overdue, pace) if overdue else "",
    )


def _is_patch_pending(pod: ConfigPod, sent: SentPatch, now: float, pace: Pace) -> bool:
    """Return whether the watch does not show a patch yet.

    Until the patch times out, the pod gets no other one, because that would test for an outdated value.
    """
    return pod.generation != sent.generation and now < sent.sent_at + pace.ready_timeout


def _delays_next_wave(pod: ConfigPod, sent: SentPatch, pending: set[str], now: float, pace: Pace) -> bool:
    """Return whether a pod delays the next wave. A pod that is stale again does not, because it needs that wave."""
    updated_but_unready = pod.generation == pod.desired_generation and not pod.ready
    return sent.was_ready and now < sent.sent_at + pace.ready_timeout and (updated_but_unready or pod.uid in pending)


def _select_wave(
    waiting: list[ConfigPod], pods: Sequence[ConfigPod], sent: Mapping[str, SentPatch], pace: Pace
) -> list[ConfigPod]:
    """Return the pods of the next wave: not Ready first, then the least recently patched, then the youngest."""
    running = [p for p in pods if p.running]
    pod_counts = Counter(p.desired_generation for p in running)
    with_leader = {p.desired_generation for p in running if p.has_leader_topology}
    quota = {
        desired: 1 if desired in with_leader else _wave_size(pod_counts[desired], pace)
        for desired in {p.desired_generation for p in waiting}
    }
    limit = _wave_size(sum(pod_counts[desired] for desired in quota), pace)

    def rank(pod: ConfigPod) -> tuple[bool, float, float, str]:
        return pod.ready, sent[pod.uid].sent_at if pod.uid in sent else _NEVER, -pod.created, pod.uid

    chosen: list[ConfigPod] = []
    for pod in sorted(waiting, key=rank):
        if len(chosen) < limit and quota[pod.desired_generation]:
            quota[pod.desired_generation] -= 1
            chosen.append(pod)
    return chosen


def _wave_size(pods: int, pace: Pace) -> int:
    return -(-pods // pace.parts)


def _stalled_note(overdue: list[ConfigPod], pace: Pace) -> str:
    names = ", ".join(p.name for p in overdue[:_MAX_NAMED_PODS])
    more = f" and {len(overdue) - _MAX_NAMED_PODS} more" if len(overdue) > _MAX_NAMED_PODS else ""
    summary = f"Not ready, {pace.ready_timeout:g} s or more after their configuration changed: {names}{more}"
    return f"{summary}; the change continues with the other pods of the ring."
