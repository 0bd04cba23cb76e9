"""Update workloads when a release is promoted to the channel that they follow.

One thread queries Builder and registries. Another one compares workloads with the cached results. That one waits only
for the API server, so that a slow Builder cannot delay the rollback of a failed rollout.
"""

import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.writes import FOLLOW_CONTROLLER, Write
from webhook.common.kube.errors import ApiError
from webhook.common.kube.scope import ScopedInformer, collection_paths
from webhook.common.objects.rollout import KINDS, RolloutStage
from webhook.common.runtime.log import format_stack
from webhook.common.runtime.loop import Loop
from webhook.controller.follow.channels import ChannelCache
from webhook.controller.follow.clients import ClientCache
from webhook.controller.follow.images import ImageCache, image_builder_client
from webhook.controller.follow.metrics import FollowMetrics
from webhook.controller.follow.planner import (
    Decision,
    Failure,
    FollowState,
    ImageBuilding,
    plan_update,
    resume_instructions,
)
from webhook.controller.follow.stalls import StallDetector
from webhook.controller.follow.workload import Workload, parse_workload
from webhook.controller.manager import ControllerContext
from webhook.controller.refusals import RETRY_SECONDS, Refusals
from webhook.packages.images.follow import Follower
from webhook.packages.images.habitat.builder_client import ReleaseQuery
from webhook.packages.images.habitat.release import Release
from webhook.packages.images.service.request import ImageRequest
from webhook.rings.core.pods import RingPod

FIELD_MANAGER = "habitat-webhook-follow"

_DEBOUNCE_SECONDS = 0.5  # A rollout changes its workload many times.
_WRITE_TIMEOUT_SECONDS = 10.0
_CRASH_CHECK_SECONDS = 5.0
"""How often to check for failing pods while a release can still be rolled back. They do not change the workload."""

_STATES_WITH_WARNING = frozenset(
    {
        FollowState.NO_IMAGE,
        FollowState.CHANGED,
        FollowState.PINNED,
        FollowState.NO_RELEASE,
        FollowState.INVALID,
        FollowState.UNKNOWN,
    }
)
"""The states that cause a Warning Event, because the user has to act."""


class FollowController:
    """A `Runnable` that compares workloads with their channels, after every change and once per interval.

    It watches every Deployment, StatefulSet and DaemonSet, and caches those with the annotation `habitat.sh/follow`.
    `crash_looping` returns the pods whose service keeps restarting, and `not_listening` those that refuse connections.
    """

    def __init__(
        self,
        context: ControllerContext,
        crash_looping: Callable[[], Sequence[RingPod]],
        not_listening: Callable[[], Sequence[RingPod]] = list,
    ) -> None:
        client, settings, log = context.client, context.settings, context.log
        self._client = client
        self._failing_pods = {Failure.CRASH_LOOP: crash_looping, Failure.NOT_LISTENING: not_listening}
        self._interval = settings.follow_interval
        self._check_images = not settings.follow_unchecked
        self._is_leader = context.leading
        self._log = log
        self._metrics = FollowMetrics(context.metrics)
        self._clients = ClientCache(settings, log)
        self._channels = ChannelCache(self._interval, self._metrics, log)
        self._reconcile_loop = Loop("follow", self._reconcile, debounce=_DEBOUNCE_SECONDS)
        self._query_loop = Loop("follow-query", self._query)
        request_build = image_builder_client(settings.follow_image_builder) if settings.follow_image_builder else None
        self._images = ImageCache(self._interval, self._query_loop.wake, request_build)
        self._events = context.recorder(FOLLOW_CONTROLLER)
        self._refusals = Refusals(self._events)
        self._informers: list[ScopedInformer[Workload]] = [
            ScopedInformer(
                client,
                collection_paths("/apis/apps/v1", f"{kind.lower()}s", settings.watched()),
                partial(parse_workload, kind=kind),
                lambda _old, _new: self._reconcile_loop.wake(),
                name=f"{kind.lower()}s",
                resync=settings.resync,
                log=log,
            )
            for kind in KINDS
        ]
        self._stalls = StallDetector(settings.follow_patience)
        self._written: dict[str, Workload] = {}  # The cached version that each last write was based on.
        self._retry_at = 0.0

    def start(self) -> None:
        self._events.start()
        for informer in self._informers:
            informer.start()
        self._reconcile_loop.start()
        self._query_loop.start()

    def unsynced_watches(self) -> list[str]:
        return [informer.name for informer in self._informers if not informer.synced]

    def on_started_leading(self) -> None:
        self._channels.reset()
        self._stalls.reset()
        self._refusals.clear()
        self._reconcile_loop.resume()
        self._query_loop.resume()

    def on_stopped_leading(self) -> None:
        self._query_loop.pause(0)  # It writes nothing, so there is no need to wait for it.
        self._reconcile_loop.pause()
        self._metrics.reset()

    def stop(self) -> None:
        self._reconcile_loop.stop()
        self._query_loop.stop()
        for informer in self._informers:
            informer.stop()
        self._events.stop()

    def _reconcile(self) -> float:
        """Reconcile all workloads, and return the seconds until the next reconciliation."""
        try:
            self._reconcile_all()
        except Exception as error:  # noqa: BLE001 -- this thread must continue
            self._log("error", "workloads that follow channels not reconciled", exception=format_stack(error))
        seconds = self._images.seconds_until_due  # Poll, because a stalled rollout causes no watch events.
        if self._refusals.expire(FOLLOW_CONTROLLER):
            seconds = min(seconds, RETRY_SECONDS)
        revertible = any(workload.record.before or workload.record.previous for _, workload in self._workloads())
        return min(seconds, _CRASH_CHECK_SECONDS) if revertible else seconds

    def _reconcile_all(self) -> None:
        now = time.monotonic()
        if now >= self._retry_at:
            self._written.clear()  # Retry the writes that were refused.
            self._retry_at = now + self._interval
        states: Counter[FollowState] = Counter()
        workloads = dict(self._workloads())
        stalled = self._stalls.observe(workloads.items())
        failing: dict[str, list[tuple[Failure, RingPod]]] = defaultdict(list)
        for kind, list_pods in self._failing_pods.items():
            for pod in list_pods():
                failing[pod.namespace].append((kind, pod))
        for key, workload in workloads.items():
            if not self._may_write():
                return
            try:
                candidates = failing.get(workload.namespace, ())
                failure = next((kind for kind, pod in candidates if workload.runs_current_release(pod)), None)
                states[self._reconcile_workload(key, workload, stalled=key in stalled, failure=failure)] += 1
            except Exception as error:  # noqa: BLE001 -- one workload must not affect the others
                self._log("error", "workload cannot follow its channel", workload=key, exception=format_stack(error))
        self._metrics.set_workload_states(states)

    def _reconcile_workload(
        self, key: str, workload: Workload, *, stalled: bool, failure: Failure | None
    ) -> FollowState:
        query = _release_query(workload)
        latest = self._channels.latest(query) if query else None
        observed = workload
        if stalled:
            observed = replace(workload, rollout=replace(workload.rollout, stage=RolloutStage.STALLED))
        image_problem = partial(self._image_problem, workload.namespace)
        decision = plan_update(observed, latest, datetime.now(UTC), image_problem, failure=failure)
        needs_write = decision.image or decision.record != workload.record
        if needs_write and self._written.get(key) is not workload and self._may_write():
            self._write(key, workload, decision)
        return decision.state

    def _image_problem(self, namespace: str, follower: Follower, release: Release) -> ImageBuilding | str | None:
        if not self._check_images:
            return ""
        package = f"{follower.package.origin}/{follower.package.name}/{release.version}/{release.number}"
        request = ImageRequest(follower.image_of(release), package, follower.channel, running=follower.image)
        return self._images.problem(request, namespace)

    def _query(self) -> float:
        """Send the queries that are due to Builder and registries. Return the seconds until the next ones are due."""
        try:
            queries = [
                (workload.namespace, query) for _, workload in self._workloads() if (query := _release_query(workload))
            ]
            has_new_results = self._channels.refresh(self._clients.builder, queries)
            if self._images.check(self._clients.registries) or has_new_results:
                self._reconcile_loop.wake()
        except Exception as error:  # noqa: BLE001 -- this thread must continue
            self._log("error", "querying Builder and registries failed", exception=format_stack(error))
            self._query_loop.stopping.wait(self._interval)
        return min(self._interval, self._channels.seconds_until_due)

    def _may_write(self) -> bool:
        return self._reconcile_loop.active and self._is_leader()

    def _workloads(self) -> Iterator[tuple[str, Workload]]:
        for informer in self._informers:
            for key, workload in informer.store.items():
                yield f"{informer.name}/{key}", workload

    def _write(self, key: str, workload: Workload, decision: Decision) -> None:
        self._written[key] = workload
        patch = workload.patch(decision.record, decision.image)
        try:
            self._client.patch(workload.path, patch, manager=FIELD_MANAGER, seconds=_WRITE_TIMEOUT_SECONDS)
        except ApiError as error:
            self._report_failed_write(key, workload, error)
        else:
            self._refusals.end(FOLLOW_CONTROLLER, Write.FOLLOW, key)
            self._report_write(workload, decision)

    def _report_failed_write(self, key: str, workload: Workload, error: ApiError) -> None:
        conflict = error.not_found or error.conflict
        self._metrics.writes["conflict" if conflict else "error"].inc()
        self._log("debug" if conflict else "warning", "workload not written", workload=key, error=str(error))
        if error.refused:
            self._retry_at = min(self._retry_at, time.monotonic() + RETRY_SECONDS)
            note = f"The API server refused the change: {error.message}"
            self._refusals.report(FOLLOW_CONTROLLER, Write.FOLLOW, key, [workload.reference], note)

    def _report_write(self, workload: Workload, decision: Decision) -> None:
        """Count a write, and record an Event if the image or the state has changed."""
        record, reference = decision.record, workload.reference
        if decision.image:
            self._metrics.writes["started" if record.before else "undone"].inc()
            note = f"The image was changed to {decision.image}, because {record.message}."
            if record.failed:
                self._events.event(reference, EventReason.ROLLOUT_UNDONE, f"{note} {resume_instructions(workload)}")
            else:
                self._events.event(reference, EventReason.RELEASE_ROLLED_OUT, note)
            self._log(
                "info",
                "image changed",
                workload=workload.display_name,
                namespace=workload.namespace,
                image=decision.image,
            )
            return
        self._metrics.writes["noted"].inc()
        if record.state == workload.record.state:
            return
        note = f"{decision.state.meaning} {record.message}"
        if decision.state is FollowState.BUILDING:
            self._events.event(reference, EventReason.IMAGE_REQUESTED, note)
        elif decision.state in _STATES_WITH_WARNING:
            self._events.event(reference, EventReason.CHANNEL_NOT_FOLLOWED, note)


def _release_query(workload: Workload) -> ReleaseQuery | None:
    return (workload.follows.package, workload.follows.channel) if isinstance(workload.follows, Follower) else None
