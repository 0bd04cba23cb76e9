"""Find annotated pods that the webhook did not inject, count them, and write Events on their owners.

The same pass over all pods also reports those that `missing_shell` finds.
"""

from __future__ import annotations

import math
import threading
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from webhook.annotations.context import EngineSettings, InjectionContext, Rules
from webhook.annotations.keys import INJECTED
from webhook.controller import missing_shell
from webhook.controller.manager import ControllerContext
from webhook.findings.doctor_codes import DoctorCode
from webhook.findings.pod_causes import Cause
from webhook.inject.decide import decide
from webhook.inject.target import runs_supervisor
from webhook.kube.errors import ApiError
from webhook.objects.raw import mapping, sequence
from webhook.policy.loaded import LoadedPolicy
from webhook.policy.policy import Policy
from webhook.rings.pods import Owner, pod_owner
from webhook.runtime.log import format_stack
from webhook.runtime.metrics import MetricsRegistry

NOTE = (
    "Annotated pods were not injected, because the webhook was not available when they were created. "
    "New pods are injected. For a Deployment, kubectl rollout restart creates them."
)

_STOP_SECONDS = 5.0
_FINISHED_PHASES = ("Succeeded", "Failed")


@dataclass(frozen=True, slots=True)
class WebhookScope:
    """Describes which pods the webhook is responsible for."""

    own_namespace: str = ""
    excluded: frozenset[str] = frozenset()
    """Additional namespaces whose pods the API server never sends to the webhook."""

    policy: Policy | None = None


def find_uninjected(
    pods: Iterable[Mapping[str, Any]], namespace_labels: Mapping[str, Mapping[str, str]], scope: WebhookScope
) -> Iterator[tuple[str, Owner]]:
    """Yield the namespace and the owner of each live pod that should have been injected and was not.

    This reads only names, labels, annotation keys and container commands. It never parses the values of options: no
    webhook has limited their size, so parsing could take arbitrarily long.
    """
    settings = EngineSettings(own_namespace=scope.own_namespace)
    for pod in pods:
        metadata = mapping(pod, "metadata")
        if metadata.get("deletionTimestamp") or mapping(pod, "status").get("phase") in _FINISHED_PHASES:
            continue
        if INJECTED in mapping(metadata, "annotations"):
            continue
        namespace = str(metadata.get("namespace"))
        labels = namespace_labels.get(namespace)
        if labels is None or namespace in scope.excluded:  # The namespace may be newer than the list.
            continue
        context = InjectionContext(namespace=namespace, namespace_labels=labels, settings=settings)
        if decide(pod, context) is None and not _is_exempt(pod, context, scope.policy):
            yield namespace, pod_owner(metadata)


def _is_exempt(pod: Mapping[str, Any], context: InjectionContext, policy: Policy | None) -> bool:
    """Return whether the webhook would not inject the pod although it is annotated."""
    rules = policy.rules(pod, context.namespace, context.namespace_labels) if policy else Rules()
    return rules.never or any(map(runs_supervisor, sequence(mapping(pod, "spec"), "containers")))


class UninjectedMetrics:
    def __init__(self, registry: MetricsRegistry) -> None:
        self.pods = registry.gauge(
            "pods_not_injected",
            "Annotated pods that were not injected, at the last check. NaN unless this controller is active.",
        )
        self.reset()

    def reset(self) -> None:
        """Reset the metrics, because another controller is active."""
        self.pods.set(math.nan)


class UninjectedPodChecker:
    """A `Runnable` that periodically lists all pods to find those that were not injected."""

    def __init__(self, context: ControllerContext) -> None:
        settings, log = context.settings, context.log
        self._client = context.client
        self._scope = WebhookScope(own_namespace=context.namespace, excluded=settings.excluded())
        self._policy = None
        if settings.policy:
            self._policy = LoadedPolicy(
                Path(settings.policy),
                loaded=lambda _: None,
                refused=lambda reason: log("warning", f"policy not loaded: {reason}"),
            )
        self._interval = settings.injection_check
        self._is_leader = context.leading
        self._metrics = UninjectedMetrics(context.metrics)
        self._log = log
        self._events = context.recorder("habitat.sh/injection-controller")
        self._active = threading.Event()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, name="uninjected", daemon=True)

    def start(self) -> None:
        self._events.start()
        self._thread.start()

    def unsynced_watches(self) -> list[str]:
        return []

    def on_started_leading(self) -> None:
        self._active.set()

    def on_stopped_leading(self) -> None:
        """Stop checking. An Event that is still being written does no harm."""
        self._active.clear()
        self._metrics.reset()

    def stop(self) -> None:
        self._stopping.set()
        self._active.set()
        self._thread.join(_STOP_SECONDS)
        self._events.stop()

    def _run(self) -> None:
        while self._active.wait() and not self._stopping.is_set():
            try:
                self._check()
            except ApiError as error:
                self._log("warning", "uninjected pods not counted", error=str(error))
            except Exception as error:  # noqa: BLE001 -- this thread must continue
                self._log("error", "uninjected pods not counted", exception=format_stack(error))
            self._stopping.wait(self._interval)

    def _check(self) -> None:
        scope = self._scope
        if self._policy is not None:
            self._policy.read()
            scope = replace(scope, policy=self._policy.current)
            if scope.policy is None:
                self._log("warning", "uninjected pods not counted", error=self._policy.error)
                return
        labels = {
            raw["metadata"]["name"]: mapping(raw["metadata"], "labels")
            for page, _ in self._client.list("/api/v1/namespaces", metadata_only=True)
            for raw in page
        }
        count, waiting = 0, missing_shell.WaitingPods()
        for page, _ in self._client.list("/api/v1/pods"):
            if self._stopping.is_set() or not self._is_leader():
                return
            owners = list(find_uninjected(page, labels, scope))
            count += len(owners)
            waiting.add(page)
            page.clear()  # Otherwise two pages would be in memory.
            for namespace, workload in dict.fromkeys(owners):
                self._events.event(workload.reference(namespace), DoctorCode.SLIPPED_THROUGH, NOTE, action="Look")
        self._metrics.pods.set(count)
        self._report_missing_shells(waiting)

    def _report_missing_shells(self, waiting: missing_shell.WaitingPods) -> None:
        try:
            for namespace, workload in waiting.owners_without_shell(self._client):
                if self._stopping.is_set() or not self._is_leader():
                    return
                regarding = workload.reference(namespace)
                self._events.event(regarding, Cause.STARTUP_PROBE, missing_shell.NOTE, action="Look")
        except ApiError as error:
            self._log("warning", "failed startup probes not examined", error=str(error))
