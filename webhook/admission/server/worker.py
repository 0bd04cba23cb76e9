"""A gunicorn worker with the deadlines and limits that the stock workers lack. It knows nothing about admission.

It follows gunicorn's contract for custom workers (the setting `worker_class`, and the docstrings of
`gunicorn.workers.base.Worker`): it overrides `run`, and calls `notify` regularly. `webhook.common.runtime.http` serves
the sockets.
"""

import asyncio
import contextlib
import logging
import os
import signal
from collections.abc import Sequence
from typing import Protocol

from gunicorn.workers.base import Worker

from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.port import Port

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
