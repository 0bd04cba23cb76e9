"""Follow the injected pods of a namespace change by change, for `habitat-webhook switchover`."""

import queue
import time
from collections.abc import Iterator
from contextlib import contextmanager

from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.watch_errors import SILENT_LOG, WatchErrors
from webhook.diagnosis.explain.resources import POD
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import SELECTOR, RingPod

_SYNC_TIMEOUT_SECONDS = 60


class PodWatch:
    """The injected pods of a namespace, by uid. `advance` applies one change at a time, so that none is missed."""

    def __init__(self, client: Client, namespace: str) -> None:
        self.namespace = namespace
        self.pods: dict[str, RingPod] = {}
        self.errors = WatchErrors()
        self._changes: queue.SimpleQueue[tuple[float, RingPod | None, RingPod | None]] = queue.SimpleQueue()
        self.informer = Informer(
            client,
            POD.collection(namespace),
            ring_pod,
            lambda old, new: self._changes.put((time.monotonic(), old, new)),
            name="pods",
            labels=SELECTOR,
            on_error=lambda error: self.errors.record("pods", error),
            log=SILENT_LOG,
        )

    def advance(self, seconds: float) -> float | None:
        """Apply the next change, and return when it arrived. Return None if there is none within this time."""
        try:
            arrived, old, new = self._changes.get(timeout=max(0.0, seconds))
        except queue.Empty:
            return None
        if new:
            self.pods[new.uid] = new
        elif old:
            self.pods.pop(old.uid, None)
        return arrived


@contextmanager
def watch_pods(client: Client, namespace: str, permission_advice: str) -> Iterator[PodWatch]:
    """Watch the pods of a namespace, starting with their current state. Raises CommandError."""
    path = POD.collection(namespace)
    # An informer retries forever, so missing permissions have to be detected beforehand.
    with api_errors(client, f"list and watch the pods of namespace {namespace}", permission_advice):
        _, resource_version = next(client.list(path, labels=SELECTOR, limit=1))
        with client.watch(path, resource_version, labels=SELECTOR, seconds=1):
            pass
    watch = PodWatch(client, namespace)
    watch.informer.start()
    try:
        if not watch.informer.wait_synced(_SYNC_TIMEOUT_SECONDS):
            message = f"the API server did not list the pods within {_SYNC_TIMEOUT_SECONDS} s"
            raise CommandError(f"{message} {watch.errors.text}".rstrip())
        while watch.advance(0) is not None:
            pass
        yield watch
    finally:
        watch.informer.stop()
