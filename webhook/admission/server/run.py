"""Run the webhook under gunicorn, using only its documented settings and server hooks."""

import contextlib
import gc
import itertools
import os
import signal
from typing import Any
from wsgiref.types import WSGIApplication

from gunicorn.app.base import BaseApplication

from webhook.admission.server.service import WebhookService
from webhook.admission.server.settings import ServeSettings
from webhook.admission.server.worker import EventLoopWorker
from webhook.common.runtime.log import JsonHandler, Log
from webhook.common.runtime.process import memory_folder, tune_for_serving

_HEARTBEAT_TIMEOUT_SECONDS = 30
"""The arbiter replaces a worker that does not respond for this long."""

_EXIT_SECONDS = 5
"""How long a worker has to exit after it has drained its connections."""

_GC_THRESHOLD = 10_000
"""Garbage collection runs after this many new objects. By default, it would run several times in a large review."""


class Server(BaseApplication):  # type: ignore[misc]  # gunicorn ships no types
    """A `serve` process: gunicorn's arbiter and its workers.

    The constructor raises ConfigError. `run` ends only by raising SystemExit.
    """

    def __init__(self, settings: ServeSettings) -> None:
        self.service = WebhookService(settings)
        self._settings = settings
        self._slots: dict[EventLoopWorker, int] = {}  # Each worker has the lowest number that was free.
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
            "pre_fork": self._pre_fork,
            "post_fork": self._post_fork,
            "child_exit": lambda _arbiter, worker: self._slots.pop(worker),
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
        for worker in self._slots:
            if isinstance(worker.pid, int):  # It is a placeholder until the fork has returned.
                with contextlib.suppress(ProcessLookupError):
                    os.kill(worker.pid, signal.SIGHUP)

    def _pre_fork(self, _arbiter: object, worker: EventLoopWorker) -> None:
        self._slots[worker] = next(number for number in itertools.count() if number not in self._slots.values())

    def _post_fork(self, _arbiter: object, worker: EventLoopWorker) -> None:
        tune_for_serving()
        if totals := self.service.metrics.totals:
            totals.take_slot(self._slots[worker])


def _logging_config(log_level: str) -> dict[str, Any]:
    """Return the configuration that writes the messages of gunicorn and other libraries in the format of our log."""
    level = "WARNING" if log_level == "info" else log_level.upper()  # gunicorn is verbose at level info.
    return {
        "handlers": {"json": {"()": JsonHandler, "log": Log(level)}},
        "root": {"handlers": ["json"], "level": "WARNING" if level == "DEBUG" else level},
        "loggers": {"gunicorn.error": {"level": level, "propagate": True}},
    }
