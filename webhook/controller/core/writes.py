"""Write labels and annotations of pods, several pods at a time."""

import time
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

from webhook.common.kube.client import ApiError
from webhook.common.names.keys import AWAITED_MEMBERS, CONFIG_GENERATION, PEERS
from webhook.controller.core.context import RingContext, patch_result
from webhook.controller.core.metrics import Kind, Result
from webhook.controller.core.reconciliation import Reconciliation
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import PEERS_MANAGER, UNKNOWN, RingPod, full_name

CONFIG_MANAGER = "habitat-webhook-config"
AWAITED_MANAGER = "habitat-webhook-awaited"

WORKERS = 6
"""This many rings are reconciled at the same time."""

MAX_WORKERS_PER_NAMESPACE = 4
"""The writes of a namespace can be slow, for example because of its own admission webhook. Others keep some workers."""

WRITE_SECONDS = 0.5
"""One plan is executed for this long. Some have thousands of writes and pods change meanwhile, so the rest is
planned again."""

DONE: tuple[Result, ...] = ("ok", "gone")


class PodPatch(Protocol):
    """A change of one pod, with its kind for the metrics and its field manager."""

    @property
    def pod(self) -> RingPod: ...

    @property
    def kind(self) -> Kind: ...

    @property
    def manager(self) -> str: ...

    def operations(self) -> list[dict[str, Any]]: ...


@dataclass(frozen=True, slots=True)
class AnnotationChange:
    """The new annotations of a pod. None leaves an annotation as it is."""

    pod: RingPod
    peers: tuple[str, ...] | None = None
    generation: str | None = None
    awaited: str | None = None

    @property
    def kind(self) -> Kind:
        return "config" if self.peers is None and self.awaited is None else "peers"

    @property
    def manager(self) -> str:
        if self.awaited is not None:  # The time of another manager's last write says when its annotation has changed.
            return AWAITED_MANAGER
        return CONFIG_MANAGER if self.peers is None else PEERS_MANAGER

    def operations(self) -> list[dict[str, Any]]:
        """Return a JSON Patch that applies only to the pod with this uid, and only while it has the cached values.

        So a stale controller changes nothing. And unlike with a resourceVersion, a status that the kubelet writes
        meanwhile causes no conflict. An UNKNOWN value is always replaced, because the controller did not write it.
        """
        pod = self.pod
        cached_peers = None if pod.peers is None else "\n".join(pod.peers)
        updates = [(PEERS, None if self.peers is None else "\n".join(self.peers), cached_peers)]
        updates.append((CONFIG_GENERATION, self.generation, pod.config.generation))
        updates.append((AWAITED_MEMBERS, self.awaited, pod.awaited_members))
        operations: list[dict[str, Any]] = [{"op": "test", "path": "/metadata/uid", "value": pod.uid}]
        for name, value, old in updates:
            if value is not None:
                path = "/metadata/annotations/" + name.replace("/", "~1")
                if old != UNKNOWN:
                    operations.append({"op": "test", "path": path, "value": old})
                operations.append({"op": "add", "path": path, "value": value})
        return operations


@dataclass(frozen=True, slots=True)
class BatchResult:
    """The results of writes by pod uid, and the number of changes that were not attempted because time was up."""

    results: dict[str, Result]
    remaining: int

    @property
    def succeeded(self) -> bool:
        """Whether no write has failed."""
        return all(result in DONE for result in self.results.values())

    @property
    def should_continue(self) -> bool:
        """Whether to continue at once. If all writes have failed, they are retried with backoff instead."""
        return self.remaining > 0 and any(result in DONE for result in self.results.values())

    def add_to(self, run: Reconciliation) -> None:
        """Make a reconciliation run again for the writes that have failed or remain."""
        run.pods_written &= self.succeeded
        if self.should_continue:
            run.requeue_delays.append(0.0)


class PodWriter:
    """Patches pods. It has threads for all workers, so that no ring waits for the slow writes of another."""

    def __init__(self, context: RingContext) -> None:
        self.context = context
        self._pool = ThreadPoolExecutor(context.settings.workers * WORKERS, thread_name_prefix="write")

    def stop(self) -> None:
        self._pool.shutdown(wait=True, cancel_futures=True)

    def write(
        self,
        changes: Iterable[PodPatch],
        on_written: Callable[[RingPod, Result], None] = lambda _pod, _result: None,
        *,
        seconds: float = WRITE_SECONDS,
    ) -> BatchResult:
        """Write the changes in order, and call `on_written` after each one, on any thread.

        After `seconds`, no more writes start, except the first of each thread.
        """
        pending, deadline = deque(changes), time.monotonic() + seconds
        results: dict[str, Result] = {}
        self.context.check_leading()

        def write_pending(_: int) -> None:
            while True:
                try:
                    change = pending.popleft()
                except IndexError:
                    return
                result = results[change.pod.uid] = self._patch(change)
                on_written(change.pod, result)
                if time.monotonic() >= deadline:
                    return

        threads = range(min(self.context.settings.workers, len(pending)))
        list(map(write_pending, threads) if len(threads) == 1 else self._pool.map(write_pending, threads))
        return BatchResult(results, len(pending))

    def _patch(self, change: PodPatch) -> Result:
        try:
            response = self.context.patch_pod(change.kind, change.pod.path, change.operations(), change.manager)
        except ApiError as error:
            self.context.report_patch(change.pod, change.kind, error)
            result, pod = patch_result(error), full_name(change.pod)
            if result != "gone":
                log = partial(self.context.log, "debug" if result == "conflict" else "warning")
                log("pod not written", pod=pod, kind=change.kind, error=str(error))
            return result
        self.context.report_patch(change.pod, change.kind, None)
        if change.kind != "config":  # The next plan must not repeat the write. Waves wait for the watch instead.
            self.context.index.put_written(ring_pod(response))
        return "ok"
