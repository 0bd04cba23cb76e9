"""Read the evidence of why pods are not Ready."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from itertools import islice

from webhook.controller.detection.missing_shell import shows_missing_shell
from webhook.diagnosis.cluster.pod_events import PodEvents, last_steps, read_events
from webhook.diagnosis.cluster.pod_logs import ObservedPod, PodLogs
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.explain.resources import (
    SOURCES,
)
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.mounts import Mount, reason_from_mounts
from webhook.diagnosis.status.reported import FlaggedPods
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.startup import BLOCKED_GRACE_SECONDS, NO_SHELL, Stage, may_lack_shell
from webhook.rings.core.pods import RingPod

_MAX_SILENT_OWNERS = 5


class UnreadyPods:
    """Examines pods with a limited number of requests."""

    def __init__(self, reads: Reads) -> None:
        self._reads, self._logs = reads, PodLogs(reads)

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
        events = read_events(self._reads, [*running, *(pod for pod, _, _ in unready)], with_claims)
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
        steps = {owner: last_steps(self._reads, *first) for owner, first in islice(silent.items(), _MAX_SILENT_OWNERS)}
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
        needed = {(namespace, mount) for namespace, mounts in waiting for mount in mounts}
        exists: dict[str, dict[Mount, bool]] = defaultdict(dict)
        for kind, resource in SOURCES.items():
            names = ((namespace, mount.name) for namespace, mount in needed if mount.kind == kind)
            for (namespace, name), is_present in self._reads.exist(resource, names).items():
                exists[namespace][Mount(kind, name)] = is_present
        reasons: dict[str, UnreadyReason] = {}
        for (namespace, mounts), alike in waiting.items():
            messages = (message for pod in alike for message in events.messages(pod, "FailedMount"))
            if reason := reason_from_mounts(mounts, exists[namespace].get, messages):
                reasons |= {pod.uid: reason for pod in alike}
        return reasons
