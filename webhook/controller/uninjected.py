"""Find annotated pods that the webhook did not inject, count them, and write Events on their owners.

No selector finds annotations, and a pod can opt in from any namespace. So a watch of the metadata of all pods without
our labels notes where such pods are, and each check reads only those namespaces, and the pods that have our labels. The
same pass also reports the pods that `missing_shell` finds.
"""

import math
import threading
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from webhook.admission.policy.loaded import LoadedPolicy
from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.pod_causes import Cause
from webhook.common.kube.errors import ApiError
from webhook.common.kube.paths import path_to
from webhook.common.kube.scope import ScopedInformer, collection_paths
from webhook.common.objects.raw import mapping
from webhook.common.runtime.log import format_stack
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.detection import missing_shell
from webhook.controller.detection.slipped_through import Suspect, WebhookScope, find_uninjected, suspect
from webhook.controller.manager import ControllerContext
from webhook.rings.core.pods import SELECTOR

NOTE = (
    "Annotated pods were not injected, because the webhook was not available when they were created. "
    "New pods are injected. For a Deployment, kubectl rollout restart creates them."
)

_STOP_SECONDS = 5.0
_SYNC_CHECK_SECONDS = 0.5
_UNLABELED = f"!{SELECTOR}"
_UNFINISHED = "status.phase!=Succeeded,status.phase!=Failed"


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
    """A `Runnable` that periodically looks for pods that were not injected."""

    def __init__(self, context: ControllerContext) -> None:
        settings, log = context.settings, context.log
        self._client = context.client
        self._paths = collection_paths("/api/v1", "pods", settings.watched())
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
        self._wake = threading.Event()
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
        self._wake.set()
        self._metrics.reset()

    def stop(self) -> None:
        self._stopping.set()
        self._active.set()
        self._wake.set()
        self._thread.join(_STOP_SECONDS)
        self._events.stop()

    def _run(self) -> None:
        while self._active.wait() and not self._stopping.is_set():
            self._wake.clear()
            options: dict[str, Any] = {"labels": _UNLABELED, "fields": _UNFINISHED, "metadata_only": True}
            informer: ScopedInformer[Suspect] = ScopedInformer(
                self._client, self._paths, suspect, lambda *_: None, name="other pods", log=self._log, **options
            )
            informer.start()  # A standby does not watch, so it costs the API server nothing.
            while self._active.is_set() and not self._stopping.is_set():
                if informer.wait_synced(_SYNC_CHECK_SECONDS):
                    self._try_check(informer)
                    self._wake.wait(self._interval)
                    self._wake.clear()
            informer.stop()

    def _try_check(self, suspects: ScopedInformer[Suspect]) -> None:
        try:
            self._check(suspects)
        except ApiError as error:
            self._log("warning", "uninjected pods not counted", error=str(error))
        except Exception as error:  # noqa: BLE001 -- this thread must continue
            self._log("error", "uninjected pods not counted", exception=format_stack(error))

    def _pages(self, paths: Iterable[str], namespaces: set[str]) -> Iterator[list[dict[str, Any]]]:
        """Yield the pods at some paths that have our labels, and all other pods of some namespaces."""
        queries = [(path_to("/api/v1/namespaces", name, "pods"), _UNLABELED) for name in sorted(namespaces)]
        for path, labels in (*((path, SELECTOR) for path in paths), *queries):
            yield from (page for page, _ in self._client.list(path, labels=labels))

    def _check(self, suspects: ScopedInformer[Suspect]) -> None:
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
        paths = [path for namespace, path in self._paths.items() if not suspects.lacks(namespace)]
        for page in self._pages(paths, {p.namespace for p in suspects.store.values() if p.is_in_scope(labels, scope)}):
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
