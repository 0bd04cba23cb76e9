"""Probe the pods of a round in parallel, within the share of their namespace."""

import threading
from collections.abc import Callable, Iterable
from concurrent.futures import CancelledError, Future, ThreadPoolExecutor
from typing import Any

from webhook.controller.rounds.limiter import NamespaceLimiter
from webhook.rings.core.pods import RingPod

_THREADS = 256
_MAX_PROBES_PER_NAMESPACE = 64
"""A thousand pods behind NetworkPolicies take a second each, every minute. Other rings must not wait for them."""


class ProbePool:
    """The threads that all rounds share for their probes. It takes no more work once `stopping` is set."""

    def __init__(self, stopping: threading.Event) -> None:
        self._stopping = stopping
        self._threads = ThreadPoolExecutor(_THREADS, thread_name_prefix="probe")
        self._limiter = NamespaceLimiter(_MAX_PROBES_PER_NAMESPACE)

    def stop(self) -> None:
        self._threads.shutdown(cancel_futures=True)

    def map(self, probe: Callable[[RingPod], Any], pods: Iterable[RingPod]) -> Iterable[Any]:
        """Return the result of a probe for each pod. Raise CancelledError if the pool is stopping."""
        pods = list(pods)
        if len(pods) < 2:
            return map(probe, pods)
        futures = [self._submit(probe, pod) for pod in pods]
        return (future.result() for future in futures)

    def _submit(self, probe: Callable[[RingPod], Any], pod: RingPod) -> Future[Any]:
        """Probe a pod as soon as its namespace has a free thread."""
        slot = self._limiter.semaphore(pod.namespace)
        slot.acquire()
        if self._stopping.is_set():
            raise CancelledError
        future = self._threads.submit(probe, pod)
        future.add_done_callback(lambda _: slot.release())
        return future
