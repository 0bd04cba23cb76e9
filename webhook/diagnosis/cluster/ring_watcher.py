"""Watch the rings of a cluster, for `status --watch` and the dashboard."""

import threading
import time
from collections.abc import Callable
from typing import Any

from webhook.common.kube.informer import Informer
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.platform import wait_interruptibly
from webhook.diagnosis.cluster.observed_pods import SELECTORS, observe_pod, unique_pods
from webhook.diagnosis.cluster.reads import Object
from webhook.diagnosis.cluster.ring_reader import RingObjects, RingReader
from webhook.diagnosis.cluster.watch_errors import SILENT_LOG, WatchErrors
from webhook.diagnosis.status import client_services

_SYNC_TIMEOUT_SECONDS = 55
_DEBOUNCE_SECONDS = 0.2


class RingWatcher:
    """Keeps the pods and Services of the rings up to date with informers."""

    def __init__(self, cluster: RingReader) -> None:
        cluster.access.require_pod_access()
        self._changed = threading.Event()
        self.errors = WatchErrors(self._changed.set)
        self._cluster = cluster
        self._informers: list[Informer[Any]] = []
        self._pods = [
            self.watch("pods", observe_pod, name=f"pods{number}", labels=labels)
            for number, labels in enumerate(SELECTORS)
        ]
        self._services: Informer[Object] | None = None
        if cluster.access.may_list("services"):
            self._services = self.watch("services", client_services.projection, name="services")

    def watch[T](
        self, resource: str, project: Callable[[Object], T | None], *, name: str, labels: str = "", fields: str = ""
    ) -> Informer[T]:
        """Watch a resource. Call this before `start`."""
        informer = Informer(
            self._cluster.client,
            self._cluster.access.path(resource),
            project,
            lambda _old, _new: self._changed.set(),
            name=name,
            labels=labels,
            fields=fields,
            on_error=lambda error: self.errors.record(name, error),
            log=SILENT_LOG,
        )
        self._informers.append(informer)
        return informer

    def start(self) -> None:
        """Start the informers, and wait until they have synced. Raises CommandError after a timeout."""
        deadline = time.monotonic() + _SYNC_TIMEOUT_SECONDS
        for informer in self._informers:
            informer.start()
        if not all(informer.wait_synced(max(0.0, deadline - time.monotonic())) for informer in self._informers):
            message = f"the API server did not list everything within {_SYNC_TIMEOUT_SECONDS} s"
            raise CommandError(f"{message} {self.errors.text}".rstrip())
        self._changed.clear()

    def wait(self, seconds: float) -> None:
        """Wait until something has changed, or for at most this long."""
        if wait_interruptibly(self._changed.wait, seconds):
            time.sleep(_DEBOUNCE_SECONDS)
        self._changed.clear()

    def stop(self) -> None:
        """Stop the informers."""
        for informer in self._informers:
            informer.stop()

    def objects(self) -> RingObjects:
        """Return the current pods and Services."""
        pods = unique_pods(pod for informer in self._pods for pod in informer.store.values())
        return RingObjects(pods, None if self._services is None else list(self._services.store.values()))
