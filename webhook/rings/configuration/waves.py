"""Decide which pods of a ring are notified now that their configuration has changed (docs/configuration.md).

A changed ConfigMap or Secret reaches its mounted file after 64 to 79 s, but after 0.2 to 0.6 s if an annotation of the
pod is patched, too (testbed/supervisor.md#kubelet). So the controller patches habitat.sh/config-generation with a
hash of the content. A service without a `reconfigure` hook then restarts, so a ring gets the change in waves:

- Pods without a generation are new, and have the current content already. They get their generation at once, usually
  with their first peers. So do pods whose container does not run or whose service crashes, which may need a correction.
- All other pods wait for a wave. A wave takes at most a quarter of the running pods with the same content, rounded up,
  and at most a quarter of all pods that are changing. In leader topology it takes one, because the leader is not known
  here.
- Waves are at least `Pace.seconds` apart, and each waits until the pods of the earlier ones are Ready, and their
  services have stayed up. It also waits for a patch that the watch does not show yet.
- If such a service crashes, or is not up after `Pace.ready_timeout`, no further pod gets that content. This leaves time
  to revert it. After 64 to 79 s, the kubelets deliver it everywhere anyway.
- Pods that are not Ready come first, because they serve no traffic. The youngest follow, as in a StatefulSet, because
  the oldest are in the most peer lists and probably lead. If the content changes again during the waves, the pods that
  were patched least recently come first, so that frequent changes do not starve the oldest.

The annotation says what a pod runs. The state between two calls only controls the pace, so a new leader repeats no
patch, and starts at most one wave too early.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.observation.reconfiguration import Outcome

_NEVER = -math.inf
_UNOBSERVED_INTERVALS = 3
"""If the controller cannot query a Supervisor, its pod has to stay Ready for this many times `Pace.seconds`."""


@dataclass(frozen=True, slots=True)
class Pace:
    """The speed at which a change spreads over a ring. Invalid values raise ValueError."""

    parts: int = 4
    """The number of waves."""
    seconds: float = 3.0
    """The minimum time from one wave to the next."""
    ready_timeout: float = 30.0
    """The seconds after which a service that is not up stops the waves, and a patch that is not seen counts as lost."""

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
    outcome: Outcome | None = None
    """What its Supervisor reports since the pod has this generation, or None if the controller cannot know."""


@dataclass(frozen=True, slots=True)
class SentPatch:
    """A patch that was sent to a pod."""

    generation: str
    sent_at: float
    is_watched: bool
    """Whether the next wave depends on this pod. It does not if the pod was not Ready for an unknown reason."""
    up_at: float
    """When the service was last known to be up, or else when the patch was sent."""
    ready_since: float | None = None
    """Since when the pod has been Ready with this generation."""
    has_failed: bool = False


@dataclass(frozen=True, slots=True)
class WaveState:
    """The start of the last wave, and the patches by pod uid. A new controller starts with an empty state."""

    last_wave: float = _NEVER
    sent: Mapping[str, SentPatch] = field(default_factory=dict)
    starting: frozenset[str] = frozenset()
    """The watched pods whose service was not up in the last plan."""

    def without(self, uid: str) -> WaveState:
        """Return the state after a failed patch, in which the pod is due to be patched again."""
        return replace(self, sent={u: s for u, s in self.sent.items() if u != uid})


@dataclass(frozen=True, slots=True)
class WavePlan:
    """The next step of a change."""

    patch: tuple[ConfigPod, ...]
    """The pods that get their desired generation now, in this order."""
    state: WaveState
    """The state to pass to the next call."""
    next_at: float | None
    """When to plan again even if nothing changes, or None if there is no need."""
    failed: tuple[ConfigPod, ...] = ()
    """The pods that have just stopped the waves."""


def plan_wave(pods: Sequence[ConfigPod], state: WaveState, now: float, pace: Pace) -> WavePlan:
    """Return which pods of one ring to patch now. `now` is in seconds of a monotonic clock.

    Omit pods that have no peers yet, because they get their generation with their first peers. Call this whenever a pod
    or a configuration has changed, and at `next_at`. After a failed patch, call `WaveState.without`.
    """
    sent = {p.uid: state.sent[p.uid] for p in pods if p.uid in state.sent}
    pending = {p.uid for p in pods if p.uid in sent and _is_patch_pending(p, sent[p.uid], now, pace)}
    # A pod that is stale again holds nothing back, because it needs the next wave itself.
    watched = [p for p in pods if p.uid in sent and sent[p.uid].is_watched and p.generation == p.desired_generation]
    for pod in watched:
        sent[pod.uid] = _observe(pod, sent[pod.uid], now, pace, was_up=pod.uid not in state.starting)
    failed = [p for p in watched if sent[p.uid].has_failed]
    starting = {p.uid for p in watched if not _is_up(p, sent[p.uid], now, pace)}
    unfinished = [p for p in watched if p.uid in starting and not sent[p.uid].has_failed]

    stale = [p for p in pods if p.desired_generation != p.generation and p.uid not in pending]
    at_once = [p for p in stale if not p.running or p.generation is None or p.outcome is Outcome.CRASHED]
    stopped, urgent = {p.desired_generation for p in failed}, {p.uid for p in at_once}
    waiting = [p for p in stale if p.uid not in urgent]
    eligible = [p for p in waiting if p.desired_generation not in stopped]
    corrected = [p for p in at_once if p.running and p.generation is not None]
    is_held = bool(unfinished or corrected) or any(sent[uid].is_watched for uid in pending)

    last_wave, wave = state.last_wave, []
    if eligible and not is_held and now >= last_wave + pace.seconds:
        last_wave, wave = now, _select_wave(eligible, pods, sent, pace)
    new_watched = {p.uid for p in corrected} | {p.uid for p in wave if p.ready}
    new = {p.uid: SentPatch(p.desired_generation, now, p.uid in new_watched, now) for p in (*at_once, *wave)}

    times = [sent[uid].sent_at + pace.ready_timeout for uid in pending] + [now + pace.ready_timeout] * bool(new)
    times += [sent[p.uid].up_at + pace.ready_timeout for p in unfinished]
    times += [_trusted_at(sent[p.uid], pace) for p in watched if p.uid in starting and p.outcome is None]
    times += [last_wave + pace.seconds] * (len(eligible) > len(wave))
    # During waves everything is remembered, because it decides the order of the pods.
    kept = {u: s for u, s in sent.items() if waiting or u in starting or now < s.sent_at + pace.ready_timeout}
    return WavePlan(
        patch=(*at_once, *wave),
        state=WaveState(last_wave, kept | new, frozenset(starting | new.keys())),
        next_at=min((time for time in times if now < time < math.inf), default=None),
        failed=tuple(p for p in failed if not state.sent[p.uid].has_failed),
    )


def _is_patch_pending(pod: ConfigPod, sent: SentPatch, now: float, pace: Pace) -> bool:
    """Return whether the watch does not show a patch yet.

    Until the patch times out, the pod gets no other one, because that would test for an outdated value.
    """
    return pod.generation != sent.generation and now < sent.sent_at + pace.ready_timeout


def _observe(pod: ConfigPod, sent: SentPatch, now: float, pace: Pace, *, was_up: bool) -> SentPatch:
    """Return the patch of a watched pod, with what its service has done since the last plan."""
    ready_since = (now if sent.ready_since is None else sent.ready_since) if pod.ready else None
    sent = replace(sent, ready_since=ready_since, up_at=now if was_up else sent.up_at)
    if _is_up(pod, sent, now, pace):
        return replace(sent, has_failed=False)
    has_failed = sent.has_failed or pod.outcome is Outcome.CRASHED or now >= sent.up_at + pace.ready_timeout
    return replace(sent, has_failed=has_failed)


def _is_up(pod: ConfigPod, sent: SentPatch, now: float, pace: Pace) -> bool:
    return now >= _trusted_at(sent, pace) if pod.outcome is None else pod.ready and pod.outcome is Outcome.UP


def _trusted_at(sent: SentPatch, pace: Pace) -> float:
    """Return when a pod has been Ready for long enough to count as up without a report from its Supervisor."""
    seconds = min(_UNOBSERVED_INTERVALS * pace.seconds, (pace.seconds + pace.ready_timeout) / 2)
    return math.inf if sent.ready_since is None else sent.ready_since + seconds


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
