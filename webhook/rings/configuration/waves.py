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

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.configuration.pace import Pace
from webhook.rings.observation.reconfiguration import Outcome

_NEVER = -math.inf
_UNOBSERVED_INTERVALS = 3
"""If the controller cannot query a Supervisor, its pod has to stay Ready for this many times `Pace.seconds`."""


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


@dataclass(slots=True)
class _Progress:
    """What has become of the earlier patches. Pods are keyed by uid."""

    sent: dict[str, SentPatch] = field(default_factory=dict)
    pending: set[str] = field(default_factory=set)
    """The pods whose patch the watch does not show yet."""
    starting: dict[str, ConfigPod] = field(default_factory=dict)
    """The watched pods whose service is not up."""
    failed: list[ConfigPod] = field(default_factory=list)
    """Those of them that have crashed, or have used up their time."""


def plan_wave(pods: Sequence[ConfigPod], state: WaveState, now: float, pace: Pace) -> WavePlan:
    """Return which pods of one ring to patch now. `now` is in seconds of a monotonic clock.

    Omit pods that have no peers yet, because they get their generation with their first peers. Call this whenever a pod
    or a configuration has changed, and at `next_at`. After a failed patch, call `WaveState.without`.
    """
    progress = _assess_progress(pods, state, now, pace)
    urgent, waiting = _stale_pods(pods, progress)
    failed_generations = {pod.desired_generation for pod in progress.failed}
    eligible = [pod for pod in waiting if pod.desired_generation not in failed_generations]

    last_wave, wave = state.last_wave, []
    if eligible and now >= last_wave + pace.seconds and not _is_held(progress, urgent):
        last_wave, wave = now, _select_wave(eligible, pods, progress.sent, pace)
    new = _new_patches(urgent, wave, now)

    deadlines = list(_deadlines(progress, pace))
    if new:
        deadlines.append(now + pace.ready_timeout)
    if len(eligible) > len(wave):
        deadlines.append(last_wave + pace.seconds)
    # During waves everything is remembered, because it decides the order of the pods.
    kept = progress.sent if waiting else _recent_patches(progress, now, pace)
    return WavePlan(
        patch=(*urgent, *wave),
        state=WaveState(last_wave, kept | new, frozenset(progress.starting.keys() | new.keys())),
        next_at=min((time for time in deadlines if now < time < math.inf), default=None),
        failed=tuple(pod for pod in progress.failed if not state.sent[pod.uid].has_failed),
    )


def _assess_progress(pods: Sequence[ConfigPod], state: WaveState, now: float, pace: Pace) -> _Progress:
    progress = _Progress()
    for pod in pods:
        patch = state.sent.get(pod.uid)
        if patch is None:
            continue
        if _is_patch_pending(pod, patch, now, pace):
            progress.pending.add(pod.uid)
        # A pod that is stale again holds nothing back, because it needs the next wave itself.
        if patch.is_watched and pod.generation == pod.desired_generation:
            patch = _observe(pod, patch, now, pace, was_up=pod.uid not in state.starting)
            if patch.has_failed:
                progress.failed.append(pod)
            if not _is_up(pod, patch, now, pace):
                progress.starting[pod.uid] = pod
        progress.sent[pod.uid] = patch
    return progress


def _stale_pods(pods: Sequence[ConfigPod], progress: _Progress) -> tuple[list[ConfigPod], list[ConfigPod]]:
    """Return the pods that need a patch at once, and those that wait for a wave."""
    urgent, waiting = [], []
    for pod in pods:
        if pod.generation == pod.desired_generation or pod.uid in progress.pending:
            continue
        if not _runs_earlier_content(pod) or pod.outcome is Outcome.CRASHED:
            urgent.append(pod)
        else:
            waiting.append(pod)
    return urgent, waiting


def _runs_earlier_content(pod: ConfigPod) -> bool:
    """Return whether a patch of a stale pod reconfigures a service. Any other container reads the file anyway."""
    return pod.running and pod.generation is not None


def _is_held(progress: _Progress, urgent: Sequence[ConfigPod]) -> bool:
    """Return whether the next wave waits for the result of a patch."""
    is_unseen = any(progress.sent[uid].is_watched for uid in progress.pending)
    is_unfinished = any(not progress.sent[uid].has_failed for uid in progress.starting)
    is_correcting = any(map(_runs_earlier_content, urgent))
    return is_unseen or is_unfinished or is_correcting


def _new_patches(urgent: Sequence[ConfigPod], wave: Sequence[ConfigPod], now: float) -> dict[str, SentPatch]:
    patches = {}
    for pod in urgent:
        patches[pod.uid] = SentPatch(pod.desired_generation, now, is_watched=_runs_earlier_content(pod), up_at=now)
    for pod in wave:
        patches[pod.uid] = SentPatch(pod.desired_generation, now, is_watched=pod.ready, up_at=now)
    return patches


def _deadlines(progress: _Progress, pace: Pace) -> Iterator[float]:
    """Yield the times at which an earlier patch counts as lost, as failed, or as successful."""
    for uid in progress.pending:
        yield progress.sent[uid].sent_at + pace.ready_timeout
    for uid, pod in progress.starting.items():
        patch = progress.sent[uid]
        if not patch.has_failed:
            yield patch.up_at + pace.ready_timeout
        if pod.outcome is None:
            yield _trusted_at(patch, pace)


def _recent_patches(progress: _Progress, now: float, pace: Pace) -> dict[str, SentPatch]:
    return {
        uid: patch
        for uid, patch in progress.sent.items()
        if uid in progress.starting or now < patch.sent_at + pace.ready_timeout
    }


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
