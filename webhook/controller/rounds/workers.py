"""Provide the threads on which rounds run.

Probes of Supervisors can take seconds, so they run on threads of their own, and do not delay pods that wait for peers
or for a Service.
"""

import threading
from collections.abc import Callable

from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring
from webhook.controller.rounds.connections import IdleConnections
from webhook.controller.rounds.probe_pool import ProbePool

WORKERS = 64
"""This many rings have a round at the same time. Most of them may wait for Supervisors that a NetworkPolicy blocks."""

_MAX_WORKERS_PER_NAMESPACE = 16
"""A namespace with many slow rings must not delay the others."""


class RoundWorkers:
    """Calls `process` with each ring of the `queue`, and `on_closed` when one of the `connections` is closed.

    A round probes its pods on a second pool of threads.
    """

    def __init__(self, process: Callable[[Ring], None], on_closed: Callable[[Ring], None]) -> None:
        self.queue: WorkQueue[Ring] = WorkQueue(lambda ring: ring.namespace, _MAX_WORKERS_PER_NAMESPACE)
        self.connections = IdleConnections(on_closed)
        self._process = process
        self._stopping = threading.Event()
        self._probe_pool = ProbePool(self._stopping)
        self.map_in_parallel = self._probe_pool.map
        self._threads = [threading.Thread(target=self._work, name=f"gossip-{n}", daemon=True) for n in range(WORKERS)]

    def start(self) -> None:
        """Start the threads. Call this only once."""
        self.connections.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self.queue.shutdown()
        self._probe_pool.stop()
        for thread in self._threads:
            thread.join(5.0)
        self.connections.stop()

    def _work(self) -> None:
        while (ring := self.queue.get()) is not None:
            self._process(ring)
