"""Read the logs of a few pods, to find out why they are not ready and whether their services keep restarting."""

import time
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from itertools import islice
from typing import NamedTuple

from webhook.common.findings.pod_causes import Cause
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.text import pluralize
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.image import explain_image
from webhook.diagnosis.status.log_patterns import reason_from_log
from webhook.diagnosis.status.reported import FlaggedPods
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.service_log import ServiceLog, parse_log
from webhook.diagnosis.status.startup import (
    LogUnavailable,
    Stage,
    UnreadyContainer,
    container_output,
    explain_startup_probe,
    explain_unready,
)
from webhook.diagnosis.unchecked import Unchecked
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.crash_loops import MIN_CRASHES, STABLE_SECONDS

MAX_LOGS = 20
"""The maximum number of logs per report. Pods of one workload that exit with the same code share one log."""

_SUBJECT = "pods/log"
_MAX_PARALLEL_READS = 8
_MAX_LINES = 200
_MAX_OUTAGE_LINES = 2000
"""A health check can log every second, and so buries the service's last error within minutes."""

_MAX_BYTES = 256 * 1024
"""This grows with the number of lines, because the kubelet drops the newest lines of a response that is too long."""

_START_BYTES = 64 * 1024

_TIMEOUT_SECONDS = 5.0
"""The timeout for one log, which the API server fetches from the node."""

_CACHE_SECONDS = 30.0
_STARTING_CACHE_SECONDS = 4.0
"""The log of a container that has just started is read more often, so that a crash loop is found early.

So is the log of a Supervisor that waits for others, because that can end without any change of its pod."""

_MIN_CRASH_LOOP_SECONDS = 6.0
"""The Supervisor restarts a service every three seconds, so a younger container cannot be in a crash loop."""

_STOPPED_CODES = (0, 137, 143)
"""The exit codes of a container that was stopped, as by a probe. They say nothing about its service."""

Log = ServiceLog | LogUnavailable
CacheKey = tuple[object, ...]


class ObservedPod(NamedTuple):
    """What the commands keep of a pod. `container` is None if it is ready, and `safeguards` if it is not injected."""

    member: RingPod
    container: UnreadyContainer | None
    safeguards: Safeguards | None


class Examined(NamedTuple):
    """What the status and the logs of pods say, by pod uid. `Evidence` describes the fields."""

    reasons: dict[str, UnreadyReason]
    logs: dict[str, ServiceLog]
    outputs: dict[str, tuple[str, ...]]


@dataclass(frozen=True, slots=True)
class _LogRequest:
    """A log to read. With `previous`, it is the log of the container's previous run."""

    pod: RingPod
    container: str
    previous: bool
    cache_seconds: float
    lines: int


class PodLogs:
    """Reads logs, and caches them for a short time."""

    def __init__(self, reads: Reads) -> None:
        self._reads = reads
        self._cache: dict[CacheKey, tuple[float, Log | ApiError]] = {}
        """Each log, with the monotonic time at which it was read."""

    def examine(
        self, pods: Collection[ObservedPod], now: float, flagged: FlaggedPods, quoted: Collection[str] = ()
    ) -> Examined:
        """`now` is the API server's time. `quoted` has the uid of one pod of each outage."""
        selected = _select_logs(pods, now, flagged, quoted)
        self._refresh(dict(islice(selected.items(), MAX_LOGS)))
        if len(selected) > MAX_LOGS:
            omitted = pluralize(len(selected) - MAX_LOGS, "further log")
            self._reads.note(Unchecked(omitted, f"a report reads only {MAX_LOGS}"))
        for _, log in self._cache.values():
            if isinstance(log, ApiError):
                self._reads.note_error(_SUBJECT, log)
        found = Examined({}, {}, {})
        for pod in pods:
            uid, stage, log = pod.member.uid, _stage(pod, now), self._cached(_cache_key(pod, now))
            if isinstance(log, ServiceLog) and stage is not Stage.EXITED:
                found.logs[uid] = log
            if stage and (reason := _unready_reason(pod, log, now)):
                found.reasons[uid] = reason
                failing = self._cached(_other_key(pod, reason)) if reason.container else log
                if isinstance(failing, ServiceLog) and (output := container_output(reason, stage, failing)):
                    found.outputs[uid] = output
        return found

    def _cached(self, key: CacheKey) -> Log:
        _, log = self._cache.get(key, (0.0, LogUnavailable.MISSING))
        if isinstance(log, ApiError):
            return LogUnavailable.FORBIDDEN if log.status == HTTPStatus.FORBIDDEN else LogUnavailable.MISSING
        return log

    def _refresh(self, needed: dict[CacheKey, _LogRequest]) -> None:
        """Read the logs that are needed, unless they are cached, and forget all others."""
        now = time.monotonic()
        cache = {
            key: entry
            for key, entry in self._cache.items()
            if key in needed and now - entry[0] < needed[key].cache_seconds
            if now - entry[0] < _STARTING_CACHE_SECONDS or not _may_change_soon(entry[1])
        }
        stale = [key for key in needed if key not in cache]
        if stale:
            with ThreadPoolExecutor(_MAX_PARALLEL_READS) as executor:
                logs = executor.map(lambda key: self._read(needed[key]), stale)
                cache |= {key: (now, log) for key, log in zip(stale, logs, strict=True)}
        self._cache = cache

    def _read(self, request: _LogRequest) -> Log | ApiError:
        """Return a log or its error. A timeout may be the fault of one node, so it does not end the other reads."""
        try:
            return self._reads.limit.error or self._read_with_start(request)
        except ApiError as error:
            return error

    def _read_with_start(self, request: _LogRequest) -> Log:
        log = self._read_part(request, request.lines, _MAX_BYTES * request.lines // _MAX_LINES)
        if isinstance(log, LogUnavailable) or log.complete or log.failed_init or len(log.crashes) < MIN_CRASHES:
            return log
        # A crash loop soon buries the failure of an init hook that has caused it.
        start = self._read_part(request, None, _START_BYTES)
        if isinstance(start, ServiceLog) and start.crashes and start.crashes[-1].hook == "run":
            return replace(log, failed_init=start.failed_init)
        return log

    def _read_part(self, request: _LogRequest, last_lines: int | None, max_bytes: int) -> Log:
        """Read the last lines of a log, or else its start."""
        read = partial(
            self._reads.client.log,
            request.pod.path,
            request.container,
            previous=request.previous,
            lines=last_lines,
            max_bytes=max_bytes,
            seconds=_TIMEOUT_SECONDS,
            timestamps=True,
        )
        if (text := none_on_status(read, 400, 404)) is None:  # The container has not run, or the pod is gone.
            return LogUnavailable.MISSING
        lines = text.decode(errors="replace").removesuffix("\n").split("\n") if text else []
        log = parse_log(lines, complete=len(lines) < request.lines and len(text) < max_bytes)
        return replace(log, lines=log.lines[-_MAX_LINES:])  # Earlier lines are quoted, but prove no cause.


def _select_logs(
    pods: Collection[ObservedPod], now: float, flagged: FlaggedPods, quoted: Collection[str]
) -> dict[CacheKey, _LogRequest]:
    """Return the logs that are worth reading, the most important first.

    A pod in a crash loop can be Ready at this moment. If the controller does not monitor it, only its log shows that.
    So the logs of unmonitored pods are read if they have become Ready recently, and otherwise one of each workload.
    """
    ranked: list[tuple[int, ObservedPod, str]] = []
    sampled: set[str] = set()
    for pod in pods:
        member, stage = pod.member, _stage(pod, now)
        if pod.safeguards is None or member.terminating_or_finished or member.node_lost:  # The kubelet serves logs.
            continue
        could_loop = member.running_since is not None and now - member.running_since >= _MIN_CRASH_LOOP_SECONDS
        if member.uid in flagged.crashing or (member.uid in quoted and member.has_started):
            priority = 0
        elif stage in (Stage.EXITED, Stage.UNREADY):
            priority = 1
        elif member.ready and member.uid in flagged.warning:
            priority = 3
        elif not could_loop or (member.ready and member.uid not in flagged.unmonitored):
            continue
        elif not member.ready or now - (member.ready_since or 0.0) < STABLE_SECONDS:
            priority = 2
        elif member.owner.uid not in sampled:
            sampled.add(member.owner.uid)
            priority = 3
        else:
            continue
        ranked.append((priority, pod, pod.safeguards.container))
    requests: dict[CacheKey, _LogRequest] = {}
    for _, pod, container in sorted(ranked, key=lambda entry: entry[0]):
        stage = _stage(pod, now)
        previous = stage is Stage.EXITED and pod.container is not None and pod.container.restarts
        seconds = _STARTING_CACHE_SECONDS if stage is Stage.IN_GRACE_PERIOD else _CACHE_SECONDS
        lines = _MAX_OUTAGE_LINES if pod.member.uid in quoted and pod.member.running_since else _MAX_LINES
        requests.setdefault(_cache_key(pod, now), _LogRequest(pod.member, container, previous, seconds, lines))
    for pod in pods:
        blocked = pod.container.blocked if pod.container and _stage(pod, now) is Stage.BLOCKED else None
        if blocked and blocked.container and not pod.member.node_lost:
            # For a container that waits for its restart, the kubelet sends the log of its last run.
            request = _LogRequest(pod.member, blocked.container, False, _CACHE_SECONDS, _MAX_LINES)
            requests.setdefault(_other_key(pod, blocked), request)
    return requests


def _other_key(pod: ObservedPod, reason: UnreadyReason) -> CacheKey:
    """Return the key for the log of a container other than the Supervisor's."""
    return pod.member.owner.uid, reason.message


def _may_change_soon(log: Log | ApiError) -> bool:
    if isinstance(log, ApiError):
        return log.status != HTTPStatus.FORBIDDEN
    reason = reason_from_log(log.lines) if isinstance(log, ServiceLog) else None
    return reason is not None and reason.cause in (Cause.NO_QUORUM, Cause.WAITS_FOR_BIND)


def _stage(pod: ObservedPod, now: float) -> Stage | None:
    return pod.container.stage(now) if pod.container else None


def _cache_key(pod: ObservedPod, now: float) -> CacheKey:
    """Return a key that is equal for pods whose logs probably say the same, so that only one of them is read."""
    if pod.container and pod.container.stage(now) is Stage.EXITED and pod.container.exit_code not in _STOPPED_CODES:
        return pod.member.owner.uid, pod.container.exit_code, pod.container.termination_reason
    return (pod.member.uid,)


def _unready_reason(pod: ObservedPod, log: Log, now: float) -> UnreadyReason | None:
    """Return why a pod is not ready, or None if it is ready or may only need time."""
    if pod.container is None or pod.safeguards is None:
        return None
    reason = explain_unready(pod.container, pod.container.stage(now), log)
    if reason and isinstance(log, ServiceLog):
        reason = explain_image(reason, pod.safeguards.image, pod.member.service_group, log.service_groups)
    return reason and explain_startup_probe(reason, pod.container, pod.safeguards, log, now)
