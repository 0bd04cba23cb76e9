"""Gather the evidence about pods that are not ready, from their logs, their Events, and the objects that they mount."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import partial
from itertools import islice

from webhook.common.kube.client import Client
from webhook.controller.detection.missing_shell import shows_missing_shell
from webhook.diagnosis.cluster.pod_events import PodEventReader, PodEvents
from webhook.diagnosis.cluster.pod_logs import ObservedPod, PodLogs
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.mounts import Mount, reason_from_mounts
from webhook.diagnosis.status.reported import FlaggedPods
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.startup import BLOCKED_GRACE_SECONDS, NO_SHELL, Stage, may_lack_shell
from webhook.rings.core.pods import RingPod

_MAX_MOUNT_CHECKS = 20
_MAX_SILENT_OWNERS = 5

Exists = Callable[[str, str, str], bool | None]
"""Returns whether an object exists, given its resource, namespace, and name, or None if that is unknown."""


class UnreadyPods:
    """Examines pods with a limited number of requests."""

    def __init__(self, client: Client, exists: Exists) -> None:
        self._logs, self._events, self._exists = PodLogs(client), PodEventReader(client), exists

    def examine(
        self, pods: Collection[ObservedPod], now: float, flagged: FlaggedPods, quoted: Sequence[RingPod]
    ) -> Evidence:
        """Return the evidence. `now` is the API server's time. `quoted` has one pod of each outage."""
        reasons, logs, outputs = self._logs.examine(pods, now, flagged, {pod.uid for pod in quoted})
        unready = [
            (pod, container, guards)
            for pod, container, guards in pods
            if container and (pod.uid in reasons or (container.mounts and now - pod.created > BLOCKED_GRACE_SECONDS))
        ]
        running = [pod for pod in quoted if pod.running_since and not pod.node_lost]
        with_claims = [pod for pod, container, _ in unready if container.statements.claims]
        events = self._events.read([*running, *(pod for pod, _, _ in unready)], with_claims)
        reasons |= self._missing_mounts(((pod, container.mounts) for pod, container, _ in unready), events)
        for pod, container, guards in unready:
            may_lack = guards and pod.uid in reasons and may_lack_shell(reasons[pod.uid], container, guards)
            if may_lack and any(map(shows_missing_shell, events.messages(pod, "Unhealthy"))):
                reasons[pod.uid] = NO_SHELL
        quotes = {pod.uid: events.quotes(pod, container.statements) for pod, container, _ in unready}
        # The kubelet warns of nothing while a step hangs.
        silent = {
            pod.owner: (pod, container.statements)
            for pod, container, _ in sorted(unready, key=lambda entry: entry[0].name, reverse=True)
            if pod.node and not quotes[pod.uid] and container.stage(now) is Stage.NOT_STARTED
        }
        steps = {owner: self._events.last_steps(*first) for owner, first in islice(silent.items(), _MAX_SILENT_OWNERS)}
        quotes |= {pod.uid: steps[pod.owner] for pod, _, _ in unready if pod.owner in steps and not quotes[pod.uid]}
        return Evidence(
            reasons,
            logs,
            now=now,
            quotes=quotes,
            outputs=outputs,
            probe_failures={pod.uid: texts[-1] for pod in running if (texts := events.messages(pod, "Unhealthy"))},
        )

    def _missing_mounts(
        self, pods: Iterable[tuple[RingPod, tuple[Mount, ...]]], events: PodEvents
    ) -> dict[str, UnreadyReason]:
        """Return which Secret or ConfigMap keeps each pod from starting. Pods with the same mounts share the result."""
        waiting: dict[tuple[str, tuple[Mount, ...]], list[RingPod]] = defaultdict(list)
        for pod, mounts in pods:
            if mounts:
                waiting[pod.namespace, mounts].append(pod)
        reasons: dict[str, UnreadyReason] = {}
        for (namespace, mounts), alike in islice(waiting.items(), _MAX_MOUNT_CHECKS):
            messages = (message for pod in alike for message in events.messages(pod, "FailedMount"))
            if reason := reason_from_mounts(mounts, partial(self._mount_exists, namespace), messages):
                reasons |= {pod.uid: reason for pod in alike}
        return reasons

    def _mount_exists(self, namespace: str, mount: Mount) -> bool | None:
        return self._exists(f"{mount.kind.lower()}s", namespace, mount.name)
