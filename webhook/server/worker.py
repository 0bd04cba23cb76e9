"""A gunicorn worker that serves by uvicorn's protocol on one event loop."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from gunicorn.workers.base import Worker

from webhook.runtime.process import tune_for_serving
from webhook.server.listener import Listener

if TYPE_CHECKING:
    from webhook.server.run import Server

_HEALTH_CONNECTIONS = 100
"""The maximum number of connections for probes and metrics."""

_TICK_SECONDS = 1.0


class ReviewWorker(Worker):  # type: ignore[misc]  # gunicorn ships no types
    """A worker of `webhook.server.run.Server`. Its first socket is for the API server, the second for probes.

    number: set by the arbiter, different for each of its workers.
    """

    number: int
    app: Server

    def init_signals(self) -> None:
        """Replace the arbiter's handlers, until `_serve` sets those of the worker."""
        for number in self.SIGNALS:
            signal.signal(number, signal.SIG_DFL)

    def load_wsgi(self) -> None:
        """Do nothing, because the arbiter has loaded the applications."""

    def run(self) -> None:
        self.app.metrics.exposition.numbers.use(self.number)
        tune_for_serving()
        with contextlib.suppress(asyncio.CancelledError):
            asyncio.run(self._serve())

    async def _serve(self) -> None:
        """Serve until SIGTERM, then drain. SIGINT, SIGQUIT and the end of the arbiter stop the worker at once."""
        server, loop = self.app, asyncio.get_running_loop()
        loop.set_default_executor(ThreadPoolExecutor(server.settings.threads, thread_name_prefix="review"))
        admission, health = (one.sock for one in self.sockets)
        listeners = [
            Listener(admission, server.admission, server, server.settings.max_connections, server.certificate.current),
            Listener(health, server.health, server, _HEALTH_CONNECTIONS),
        ]
        terminated, serving = asyncio.Event(), asyncio.current_task()
        assert serving is not None  # noqa: S101 - for the type checker
        loop.add_signal_handler(signal.SIGTERM, terminated.set)
        loop.add_signal_handler(signal.SIGHUP, server.switch_log)
        for number in (signal.SIGINT, signal.SIGQUIT):
            loop.add_signal_handler(number, serving.cancel)
        ticking = loop.create_task(self._tick(listeners, serving))
        server.start(*listeners)
        try:
            await terminated.wait()
            await self._drain(listeners)
        finally:
            ticking.cancel()
            server.stop()
            server.log("info", "stopped", pid=self.pid)

    async def _tick(self, listeners: list[Listener], serving: asyncio.Task[None]) -> None:
        """Send the heartbeat to the arbiter, let the server check its files, and close connections that expired."""
        while True:
            self.notify()
            if self.ppid != os.getppid():
                serving.cancel()
            self.app.tick()
            for listener in listeners:
                listener.tick()
            await asyncio.sleep(_TICK_SECONDS)

    async def _drain(self, listeners: list[Listener]) -> None:
        """Become unready. After the delay, refuse new connections and complete the open ones."""
        server = self.app
        server.health.conditions["stopping"] = lambda: "the server is stopping"
        for listener in listeners:
            listener.retire()
        await asyncio.sleep(server.settings.shutdown_delay)
        server.log("info", "draining", pid=self.pid, connections=sum(len(one.connections) for one in listeners))
        for listener in listeners:
            listener.stop()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(server.settings.drain_timeout):
                while any(listener.connections for listener in listeners):
                    await asyncio.sleep(0.05)
