"""Run the webhook under gunicorn, with a worker that has the deadlines and limits that the stock workers lack.

This uses only gunicorn's documented settings and hooks, and its contract for custom workers (`worker_class`, and the
docstrings of `gunicorn.workers.base.Worker`): ours overrides `run`, and calls `notify` regularly.
"""

import asyncio
import contextlib
import gc
import logging
import os
import signal
from collections.abc import Sequence
from typing import Any, Protocol
from wsgiref.types import WSGIApplication

from gunicorn.app.base import BaseApplication
from gunicorn.workers.base import Worker
from prometheus_client.multiprocess import mark_process_dead

from webhook.admission.server.service import WebhookService
from webhook.admission.server.settings import ServeSettings
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.port import Port
from webhook.common.runtime.log import JsonHandler, Log
from webhook.common.runtime.process import memory_folder, tune_for_serving

_HEARTBEAT_TIMEOUT_SECONDS = 30
"""The arbiter replaces a worker that does not respond for this long."""

_EXIT_SECONDS = 5
"""How long a worker has to exit after it has drained its connections."""

_GC_THRESHOLD = 10_000
"""Garbage collection runs after this many new objects. By default, it would run several times in a large review."""

_TICK_SECONDS = 1.0
_DRAIN_POLL_SECONDS = 0.05

_logger = logging.getLogger(__name__)


class Service(Protocol):
    """What the worker needs from its gunicorn application."""

    ports: Sequence[PortConfig]
    """One configuration for each address in gunicorn's setting `bind`."""
    shutdown_delay: float
    """The seconds to keep serving after SIGTERM."""
    drain_timeout: float
    """The seconds to complete open requests after that delay."""

    def on_started(self, ports: Sequence[Port]) -> None:
        """Start background work. The ports accept connections."""

    def on_tick(self) -> None:
        """Do periodic work. This is called once a second."""

    def on_hangup(self) -> None:
        """Handle SIGHUP."""

    def on_terminating(self) -> None:
        """Handle SIGTERM. The ports still accept connections."""

    def on_draining(self, connections: int) -> None:
        """Handle the end of the shutdown delay. The ports are about to refuse new connections."""

    def on_stopped(self) -> None:
        """Stop background work. All requests are complete."""


class EventLoopWorker(Worker):  # type: ignore[misc]  # gunicorn ships no types
    """Serves all sockets in one event loop. The gunicorn application must have a `Service` as its `service`."""

    def run(self) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            asyncio.run(self._serve(self.app.service))

    async def _serve(self, service: Service) -> None:
        """Serve until SIGTERM, then drain. SIGINT, SIGQUIT and the end of the arbiter stop the worker at once."""
        loop = asyncio.get_running_loop()
        ports = [Port(listener, config) for listener, config in zip(self.sockets, service.ports, strict=True)]
        terminated = asyncio.Event()
        serving = loop.create_task(_drain_after(terminated, service, ports))
        loop.add_signal_handler(signal.SIGTERM, terminated.set)
        loop.add_signal_handler(signal.SIGHUP, service.on_hangup)
        for number in (signal.SIGINT, signal.SIGQUIT):
            loop.add_signal_handler(number, serving.cancel)
        if not self.alive:  # SIGTERM arrived before the handler above was set.
            terminated.set()
        ticking = loop.create_task(self._tick(service, serving))
        service.on_started(ports)
        try:
            await serving
        finally:
            ticking.cancel()
            for port in ports:
                port.close()
            service.on_stopped()

    async def _tick(self, service: Service, serving: asyncio.Task[None]) -> None:
        """Send the heartbeat to the arbiter, and let the service do its periodic work."""
        while self.ppid == os.getppid():
            try:
                self.notify()
                service.on_tick()
            except Exception:
                _logger.exception("periodic work failed; it is retried in a second")
            await asyncio.sleep(_TICK_SECONDS)
        serving.cancel()


async def _drain_after(terminated: asyncio.Event, service: Service, ports: Sequence[Port]) -> None:
    """Wait for SIGTERM. After the delay, refuse new connections and complete the open ones."""
    await terminated.wait()
    service.on_terminating()
    for port in ports:
        port.drain()
    await asyncio.sleep(service.shutdown_delay)
    service.on_draining(sum(port.connections for port in ports))
    for port in ports:
        port.stop_listening()
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(service.drain_timeout):
            while any(port.connections for port in ports):
                await asyncio.sleep(_DRAIN_POLL_SECONDS)


class Server(BaseApplication):  # type: ignore[misc]  # gunicorn ships no types
    """A `serve` process: gunicorn's arbiter and its workers.

    The constructor raises ConfigError. `run` ends only by raising SystemExit.
    """

    def __init__(self, settings: ServeSettings) -> None:
        self.service = WebhookService(settings)
        self._settings = settings
        self._workers: set[EventLoopWorker] = set()
        super().__init__()

    def load_config(self) -> None:
        settings = self._settings
        for name, value in {
            "bind": [settings.listen, settings.metrics_listen],
            "worker_class": EventLoopWorker,
            "workers": settings.worker_count(),
            "timeout": _HEARTBEAT_TIMEOUT_SECONDS,
            "graceful_timeout": int(settings.shutdown_delay + settings.drain_timeout + _EXIT_SECONDS),
            "control_socket_disable": True,
            "worker_tmp_dir": memory_folder(),  # A slow disk could stall the heartbeat file.
            "logconfig_dict": _logging_config(settings.log_level),
            "when_ready": self._when_ready,
            "pre_fork": lambda _arbiter, worker: self._workers.add(worker),
            "post_fork": lambda _arbiter, _worker: tune_for_serving(),
            "child_exit": self._child_exit,
        }.items():
            self.cfg.set(name, value)

    def load(self) -> WSGIApplication:
        return self.service.app

    def _when_ready(self, _arbiter: object) -> None:
        """Prepare the arbiter, before it forks the first worker."""
        signal.signal(signal.SIGHUP, self._forward_hangup)  # By default, gunicorn restarts its workers.
        for number in (signal.SIGTTIN, signal.SIGTTOU):
            signal.signal(number, signal.SIG_IGN)  # The number of workers is fixed.
        gc.collect()
        gc.freeze()  # Garbage collection writes to all objects, so each worker would copy their pages.
        gc.set_threshold(_GC_THRESHOLD)

    def _forward_hangup(self, _number: int, _frame: object) -> None:
        """Toggle debug logging in the running workers, and in those that are forked later."""
        self.service.log.toggle_debug()
        for worker in self._workers:
            if isinstance(worker.pid, int):  # It is a placeholder until the fork has returned.
                with contextlib.suppress(ProcessLookupError):
                    os.kill(worker.pid, signal.SIGHUP)

    def _child_exit(self, _arbiter: object, worker: EventLoopWorker) -> None:
        self._workers.remove(worker)
        if self._settings.worker_count() > 1:
            mark_process_dead(worker.pid)  # type: ignore[no-untyped-call]


def _logging_config(log_level: str) -> dict[str, Any]:
    """Return the configuration that writes the messages of gunicorn and other libraries in the format of our log."""
    level = "WARNING" if log_level == "info" else log_level.upper()  # gunicorn is verbose at level info.
    return {
        "handlers": {"json": {"()": JsonHandler, "log": Log(level)}},
        "root": {"handlers": ["json"], "level": "WARNING" if level == "DEBUG" else level},
        "loggers": {"gunicorn.error": {"level": level, "propagate": True}},
    }
