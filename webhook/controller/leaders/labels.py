"""Keep the labels habitat.sh/leader and habitat.sh/follower on the right pods, and report changes of the leader."""

import time
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from uuid import uuid4

from webhook.common.findings.event_reasons import EventReason
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.core.context import RingContext, patch_result
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.core.writes import PodPatch, PodWriter
from webhook.controller.metrics import ControllerMetrics
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import LEADER_MANAGER, LEADS, RingPod, leader_groups, short_name
from webhook.rings.leaders.effects.follower_label import FollowerChange, follower_changes
from webhook.rings.leaders.effects.labels import (
    LabelChange,
    LabelClaim,
    ReadClaims,
    Step,
    WriteClaim,
    claims_text,
    label_steps,
    labels_to_remove,
    parse_label_claims,
    unlabeled_leader,
    waits_for_older_pods,
)
from webhook.rings.leaders.effects.switchover_responses import SwitchoverResponse, switchover_responses
from webhook.rings.leaders.record import NO_RECORD
from webhook.rings.leaders.state import Leadership
from webhook.rings.reporting.outages import needs_leader

MAX_REPORT_AGE_SECONDS = 3.0
"""A pod gets the label only if its group has reported it as the leader within this time."""

_CONFLICT_RETRY_SECONDS = 0.2
_NO_SERVICE_SECONDS = 10.0
_UNKNOWN = Leadership()


@dataclass(frozen=True, slots=True)
class _Vacancy:
    """A period in which no pod of a group has the leader label."""

    since: float
    """This is a monotonic time."""
    former: RingPod | None = None
    """The pod that lost the label."""


class LabelReconciler:
    """Labels pods by what the rounds report."""

    def __init__(
        self,
        services: ServiceReconciler,
        writer: PodWriter,
        metrics: ControllerMetrics,
        request_round: Callable[[Ring], None],
    ) -> None:
        self.context, self.index, self.services, self.writer = writer.context, writer.context.index, services, writer
        self.metrics, self.request_round = metrics, request_round
        self.clear()
        metrics.leaderless.set_function(lambda: sum(map(len, list(self._vacancies.values()))))

    def clear(self) -> None:
        self._reported: dict[Ring, tuple[float, Mapping[str, Leadership]]] = {}
        self._vacancies: dict[Ring, dict[str, _Vacancy]] = {}

    def observe(self, ring: Ring, leadership: Mapping[str, Leadership], pods: Sequence[RingPod]) -> bool:
        """Store what the Supervisors of a ring report. Return whether a label has to change."""
        if leadership:
            self._reported[ring] = time.monotonic(), leadership
        else:
            self._reported.pop(ring, None)
        groups = leader_groups(pods)
        return any(_needs_write(groups[group], state) for group, state in leadership.items() if group in groups)

    def reconcile(self, run: Reconciliation) -> None:
        """Set and remove the leader label.

        Each group is an attempt of its own, because the groups of a shared ring belong to different tenants.
        """
        ring, groups = run.ring, leader_groups(run.pods)
        vacancies = self._vacancies.setdefault(ring, {})
        for group in vacancies.keys() - groups.keys():
            del vacancies[group]
        if not groups:
            self._reported.pop(ring, None)
            self._vacancies.pop(ring, None)
        for group, pods in groups.items():
            # An attempt that has failed waits for its backoff only while the same pods have the label or need it.
            concerned = self._leadership_of(ring, group).leader, *sorted(pod.uid for pod in pods if pod.leader_label)
            run.attempt(
                f"leader of {group}: {concerned}", partial(self._reconcile_group, ring, group, groups, vacancies)
            )

    def reconcile_followers(self, run: Reconciliation) -> None:
        """Label the followers of a ring, and respond to requests for a switchover. Call this after `reconcile`."""
        ring, patches = run.ring, list[PodPatch]()
        responses: dict[str, SwitchoverResponse] = {}
        for group, pods in leader_groups(self.index.pods(ring)).items():
            leadership = self._leadership_of(ring, group)
            patches += follower_changes(pods, leadership)
            responses |= {response.pod.uid: response for response in switchover_responses(pods, leadership)}
        # One batch has one write for each pod, so a response waits until the label is right.
        due = {uid: response for uid, response in responses.items() if all(patch.pod.uid != uid for patch in patches)}
        batch = self.writer.write([*due.values(), *patches])
        for uid, response in due.items():
            if response.refusal and batch.results.get(uid) == "ok":
                note = f"The switchover requested on {response.pod.name} is refused. {response.refusal.explanation}"
                self.services.event(ring, [response.pod], EventReason.SWITCHOVER_REFUSED, note)
        replace(batch, remaining=batch.remaining + len(responses) - len(due)).add_to(run)

    def _leadership_of(self, ring: Ring, group: str) -> Leadership:
        _, leadership = self._reported.get(ring, (0.0, {}))
        return leadership.get(group, _UNKNOWN)

    def _reconcile_group(
        self, ring: Ring, group: str, groups: Mapping[str, Sequence[RingPod]], vacancies: dict[str, _Vacancy]
    ) -> float | None:
        """Move the label of one group, and return the seconds until the next attempt, or None if none is needed."""
        reported_at, reports = self._reported.get(ring, (0.0, {}))
        pods, leadership = groups[group], reports.get(group, _UNKNOWN)
        labeled = self._remove_labels(ring, pods, leadership, vacancies)
        leader = unlabeled_leader(pods, leadership)
        separate = self.index.electing_separately(leader) if leader else []
        is_needed = needs_leader(pods, leadership.record or NO_RECORD)
        if labeled or not is_needed or (leader and waits_for_older_pods(leader, pods, separate)):
            vacancies.pop(group, None)
        elif leader is None:
            if leadership is not _UNKNOWN:
                vacancies.setdefault(group, _Vacancy(time.monotonic()))
        elif self.services.cached(ring) is None:
            return _NO_SERVICE_SECONDS
        elif time.monotonic() - reported_at > MAX_REPORT_AGE_SECONDS:
            self.request_round(ring)
        elif self._run_steps(ring, label_steps(self._with_current_version(leader), uuid4().hex, groups, separate)):
            self._report_new_leader(ring, leader, leadership, vacancies.pop(group, None))
        else:
            return _CONFLICT_RETRY_SECONDS
        return None

    def _remove_labels(
        self, ring: Ring, pods: Sequence[RingPod], leadership: Leadership, vacancies: dict[str, _Vacancy]
    ) -> list[RingPod]:
        """Remove the label from all pods that may not have it, and return those that keep it."""
        labeled = {pod.uid: pod for pod in pods if pod.leader_label == LEADS}
        for change in labels_to_remove(pods, leadership):
            _change_label(self.context, ring, change)
            if pod := labeled.pop(change.uid, None):
                vacancies.setdefault(pod.service_group, _Vacancy(time.monotonic(), pod))
                self.request_round(ring)  # A handover waits for the removal.
                for other in {
                    separate_pod.ring for separate_pod in self.index.electing_separately(pod) if separate_pod.ring
                }:
                    self.request_round(other)  # Its leader has been waiting for the label.
        return list(labeled.values())

    def _report_new_leader(self, ring: Ring, leader: RingPod, leadership: Leadership, vacancy: _Vacancy | None) -> None:
        note, change = f"{short_name(leader, ring.namespace)} leads {leader.service_group}", leadership.change
        if vacancy and vacancy.former:
            self.metrics.leaderless_seconds.observe(time.monotonic() - vacancy.since)
        if (
            vacancy is None
            or change is None
            or change.former is None
            or (vacancy.former and vacancy.former.uid != change.former.uid)
        ):
            if vacancy and vacancy.former and vacancy.former.uid == leader.uid:  # A handover may have failed.
                note += f" again. No pod had the leader label for {time.monotonic() - vacancy.since:.1f} seconds"
            self.services.event(ring, [leader], EventReason.LEADER_ELECTED, f"{note}.")
            return
        former = (
            change.former.pod
            if change.former.namespace == ring.namespace
            else f"{change.former.namespace}/{change.former.pod}"
        )
        if (change.former.namespace, change.former.pod) == (leader.namespace, leader.name):
            note += f" again. It had lost the leader label as a leader {change.reason.clause}. "
        else:
            note += f" after {former}, {change.reason.clause}. "
        if change.unreachable_since is None:
            note += f"No pod had the leader label for {time.monotonic() - vacancy.since:.1f} seconds."
        else:
            seconds = time.time() - change.unreachable_since
            note += f"That pod, on node {change.former.node}, last answered {seconds:.0f} seconds ago."
        self.services.event(
            ring,
            [leader],
            EventReason.LEADER_HANDED_OVER if change.is_handover else EventReason.LEADER_ELECTED,
            note,
        )

    def _with_current_version(self, pod: RingPod) -> RingPod:
        """Return the pod with its current version. The cached one is stale after updates that rings ignore."""
        path = f"/api/v1/namespaces/{pod.namespace}/pods"
        pages = self.context.client.list(path, fields=f"metadata.name={pod.name}", metadata_only=True)
        versions = (int(raw["metadata"]["resourceVersion"]) for page, _ in pages for raw in page)
        return replace(pod, resource_version=next(versions, pod.resource_version))

    def _run_steps(self, ring: Ring, steps: Generator[Step, Any, bool]) -> bool:
        """Execute the steps of `label_steps`, and return their result. Raise ApiError or NotLeadingError."""
        ring_service: dict[str, Any] = {}
        claims: dict[str, LabelClaim] = {}
        result: Any = None
        while True:
            try:
                step = steps.send(result)
            except StopIteration as end:
                return bool(end.value)
            if isinstance(step, ReadClaims):
                ring_service = self.services.read(ring) or {}
                ours = bool(ring_service) and service.is_ours(ring_service)
                stored = parse_label_claims(service.annotation(ring_service, service.LEADER_CLAIMS)) if ours else {}
                # Anyone who may change the Service could name a pod of another namespace.
                claims = {group: claim for group, claim in stored.items() if self.index.admits(ring, claim.namespace)}
                result = claims if ours else None
            elif isinstance(step, WriteClaim):
                kept = {group: claim for group, claim in claims.items() if group not in step.obsolete_groups}
                text = claims_text(kept | {step.group: step.claim})
                result = self.services.replace(ring, service.with_annotation(ring_service, service.LEADER_CLAIMS, text))
            else:
                result = _change_label(self.context, ring, step)


def remove_leaders(context: RingContext, run: Reconciliation) -> None:
    """Remove the leader label from all pods of a ring."""

    def remove(pods: Sequence[RingPod]) -> None:
        for change in labels_to_remove(pods, Leadership(not_leading=frozenset(pod.uid for pod in pods))):
            _change_label(context, run.ring, change)

    for group, pods in leader_groups(run.pods).items():
        run.attempt(f"leader of {group}", partial(remove, pods))


def remove_followers(writer: PodWriter, run: Reconciliation) -> None:
    """Remove the follower label from all pods of a ring."""
    labeled = (pod for pod in run.pods if pod.has_leader_topology and pod.follower_label)
    writer.write([FollowerChange(pod, follows=False) for pod in labeled]).add_to(run)


def _change_label(context: RingContext, ring: Ring, change: LabelChange) -> bool:
    """Change a pod's label. Return False for a pod that has changed, or no longer exists.

    Raises ApiError if the change is refused, so that no other pod gets the label while this one may have it.
    """
    path, error = f"/api/v1/namespaces/{change.namespace}/pods/{change.name}", None
    try:
        context.index.put_written(ring_pod(context.patch_pod("leader", path, change.operations(), LEADER_MANAGER)))
    except ApiError as raised:
        error = raised
    for pod in context.index.pods(ring):
        if pod.uid == change.uid:
            context.report_patch(pod, "leader", error)
    if error and patch_result(error) == "error":
        raise error
    return error is None


def _needs_write(pods: Sequence[RingPod], leadership: Leadership) -> bool:
    """Return whether a label of a group has to change, or a request for a switchover needs its response."""
    roles = (
        labels_to_remove(pods, leadership)
        or unlabeled_leader(pods, leadership)
        or any(follower_changes(pods, leadership))
    )
    return bool(roles) or any(switchover_responses(pods, leadership))
