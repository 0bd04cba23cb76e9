"""Provide the threads on which rounds run.

Probes of Supervisors can take seconds, so they run on threads of their own, and do not delay pods that wait for peers
or for a Service.
"""

import threading
from collections.abc import Callable, Iterable
from concurrent.futures import CancelledError, Future, ThreadPoolExecutor
from typing import Any

from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring
from webhook.controller.rounds.connections import IdleConnections
from webhook.controller.rounds.limiter import NamespaceLimiter
from webhook.rings.core.pods import RingPod

WORKERS = 64
"""This many rings have a round at the same time. Most of them may wait for Supervisors that a NetworkPolicy blocks."""

_MAX_WORKERS_PER_NAMESPACE = 16
"""A namespace with many slow rings must not delay the others."""

_PROBE_THREADS = 256
_MAX_PROBES_PER_NAMESPACE = 64
"""A thousand pods behind NetworkPolicies take a second each, every minute. Other rings must not wait for them."""


class RoundWorkers:
    """Calls `process` with each ring of the `queue`, and `on_closed` when one of the `connections` is closed.

    A round probes its pods on a second pool of threads.
    """

    def __init__(self, process: Callable[[Ring], None], on_closed: Callable[[Ring], None]) -> None:
        self.queue: WorkQueue[Ring] = WorkQueue(lambda ring: ring.namespace, _MAX_WORKERS_PER_NAMESPACE)
        self.connections = IdleConnections(on_closed)
        self._process = process
        self._stopping = threading.Event()
        self._probe_pool = ThreadPoolExecutor(_PROBE_THREADS, thread_name_prefix="probe")
        self._probes = NamespaceLimiter(_MAX_PROBES_PER_NAMESPACE)
        self._threads = [threading.Thread(target=self._work, name=f"gossip-{n}", daemon=True) for n in range(WORKERS)]

    def start(self) -> None:
        """Start the threads. Call this only once."""
        self.connections.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self.queue.shutdown()
        self._probe_pool.shutdown(cancel_futures=True)
        for thread in self._threads:
            thread.join(5.0)
        self.connections.stop()

    def map_in_parallel(self, probe: Callable[[RingPod], Any], pods: Iterable[RingPod]) -> Iterable[Any]:
        """Return the result of a probe for each pod. Raise CancelledError if the workers are stopping."""
        pods = list(pods)
        if len(pods) < 2:
            return map(probe, pods)
        futures = [self._submit(probe, pod) for pod in pods]
        return (future.result() for future in futures)

    def _work(self) -> None:
        while (ring := self.queue.get()) is not None:
            self._process(ring)

    def _submit(self, probe: Callable[[RingPod], Any], pod: RingPod) -> Future[Any]:
        """Probe a pod as soon as its namespace has a free thread."""
        slot = self._probes.semaphore(pod.namespace)
        slot.acquire()
        if self._stopping.is_set():
            raise CancelledError
        future = self._probe_pool.submit(probe, pod)
        future.add_done_callback(lambda _: slot.release())
        return future
