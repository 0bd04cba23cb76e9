"""Run several controllers under one Lease, so that only one process writes.

Standby processes watch the same objects but write nothing, so that they can take over immediately.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from webhook.common.kube.client import Client
from webhook.common.kube.election import LeaseElection
from webhook.common.kube.events import Recorder
from webhook.common.runtime.log import Log, format_stack
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.settings import ControllerSettings


class Runnable(Protocol):
    """A controller that writes only while this process is the leader. None of its methods blocks for long."""

    def start(self) -> None:
        """Start the watches. This is called once, and nothing may be written before `on_started_leading`."""

    def unsynced_watches(self) -> list[str]:
        """Return the names of watches that are not synced yet."""

    def on_started_leading(self) -> None:
        """Start writing, because this process is now the leader."""

    def on_stopped_leading(self) -> None:
        """Stop writing, because another process may become the leader. Return when no write is in progress."""

    def stop(self) -> None:
        """Stop all threads. This is called once."""


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """The dependencies that all controllers share."""

    client: Client
    settings: ControllerSettings
    namespace: str
    """The namespace of the Lease and of the controller's own Secrets."""

    leading: Callable[[], bool]
    """Returns whether this process is the leader. See `Manager.leading`."""

    identity: str
    metrics: MetricsRegistry
    log: Log
    lease_is_vacant: Callable[[], bool] = lambda: False
    """Returns whether no process seems to be the leader. See `LeaseElection.vacant`."""

    def recorder(self, controller: str) -> Recorder:
        """Return a new Event recorder that reports as the given controller."""
        dropped = self.metrics.events_dropped.inc
        return Recorder(self.client, controller=controller, instance=self.identity, log=self.log, dropped=dropped)


class Manager:
    """Starts the runnables, and lets them write while this process holds the Lease.

    `set_leader_metric` is called with 1.0 when this process becomes the leader, and with 0.0 when it stops leading.
    """

    def __init__(
        self,
        client: Client,
        settings: ControllerSettings,
        *,
        identity: str,
        set_leader_metric: Callable[[float], None],
        log: Log,
    ) -> None:
        self.namespace = settings.namespace or client.namespace
        self._set_leader_metric = set_leader_metric
        self._log = log
        self._thread_failure: str | None = None
        self._runnables: Sequence[Runnable] = ()
        self._election = LeaseElection(
            client,
            self.namespace,
            settings.lease,
            identity,
            duration=settings.lease_duration,
            renew_deadline=settings.lease_renew,
            retry_period=settings.lease_retry,
            on_started_leading=self._on_started_leading,
            on_stopped_leading=self._on_stopped_leading,
            log=log,
        )

    def leading(self) -> bool:
        """Return whether this process is certainly the only leader. Check this before each write."""
        return self._election.leading

    def lease_is_vacant(self) -> bool:
        return self._election.vacant

    def run(self, runnables: Sequence[Runnable], stop: threading.Event) -> None:
        """Run the runnables until `stop` is set, then release the Lease. The election starts when all are synced."""
        self._runnables = runnables
        previous_hook, threading.excepthook = threading.excepthook, self._on_thread_failure
        try:
            for runnable in runnables:
                runnable.start()
            while not stop.is_set() and self.readiness_error() is not None:
                stop.wait(0.05)
            if not stop.is_set():
                self._election.run(stop)
        finally:
            for runnable in runnables:
                runnable.stop()
            threading.excepthook = previous_hook

    def readiness_error(self) -> str | None:
        """Return why this process is not ready to lead, or None if it is."""
        if not self._runnables:
            return "not started yet"
        unsynced = [name for runnable in self._runnables for name in runnable.unsynced_watches()]
        return f"not synced yet: {', '.join(unsynced)}" if unsynced else None

    def liveness_error(self) -> str | None:
        """Return why this process must be restarted, or None if it is healthy.

        The process stays live while the API server is unreachable, because a restart would not help.
        """
        return self._thread_failure

    def _on_thread_failure(self, failure: threading.ExceptHookArgs) -> None:
        """Fail the liveness check after an uncaught exception, because no runnable restarts its threads."""
        name = failure.thread.name if failure.thread else "unknown"
        self._thread_failure = f"the thread {name} has failed"
        self._log(
            "error",
            "thread failed",
            thread=name,
            exception=format_stack(failure.exc_value) if failure.exc_value else "",
        )

    def _on_started_leading(self) -> None:
        for runnable in self._runnables:
            runnable.on_started_leading()
        self._set_leader_metric(1.0)

    def _on_stopped_leading(self) -> None:
        self._set_leader_metric(0.0)
        for runnable in self._runnables:
            runnable.on_stopped_leading()
