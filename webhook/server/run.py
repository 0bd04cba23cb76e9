"""The server as a gunicorn application, with one arbiter, its workers and two listeners."""

from __future__ import annotations

import gc
import logging
import os
import signal
import socket
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gunicorn.app.base import BaseApplication
from gunicorn.arbiter import Arbiter
from gunicorn.glogging import Logger

from webhook import __version__
from webhook.admission.budget import Budget
from webhook.admission.events import POLICY_REFUSED, OwnerEvents
from webhook.admission.keyless import KeylessRings
from webhook.admission.namespaces import Namespaces
from webhook.admission.review import answer
from webhook.admission.situations import SituationBuilder
from webhook.kube.client import Client
from webhook.kube.events import Recorder
from webhook.kube.pages import SMALL_PAGE_BYTES
from webhook.runtime.build import commit
from webhook.runtime.log import JsonHandler, Log
from webhook.runtime.settings import address_text
from webhook.server.app import Admission, Engine, Health
from webhook.server.bodies import Bodies
from webhook.server.metrics import ServeMetrics
from webhook.server.settings import API_SERVER_IDLE_SECONDS, ServeSettings
from webhook.server.tls import Certificate
from webhook.server.worker import ReviewWorker

if TYPE_CHECKING:
    from webhook.policy.loaded import LoadedPolicy
    from webhook.policy.policy import Policy
    from webhook.server.listener import Listener

_HUNG_SECONDS = 30
"""The arbiter replaces a worker that does not respond for this long."""

_OBJECTS = 10_000
"""Garbage collection runs after this many new objects. By default, it would run several times in a large review."""

_EXIT_SECONDS = 5
_EVENT_SECONDS = 4.0
"""How long pending Events are still written when the server stops. Must be less than _EXIT_SECONDS."""

_SHARED_MEMORY = Path("/dev/shm")  # noqa: S108 - the arbiter's heartbeat file: a disk could stall it


class _Logger(Logger):  # type: ignore[misc]  # gunicorn ships no types
    """Writes the messages of gunicorn, uvicorn and asyncio to our log."""

    def setup(self, cfg: Any) -> None:
        super().setup(cfg)
        self.error_log.handlers = logging.getLogger().handlers = [JsonHandler(Log(cfg.loglevel))]
        logging.getLogger("uvicorn").setLevel("ERROR")  # `Listener` logs invalid requests itself


class _Arbiter(Arbiter):  # type: ignore[misc]  # gunicorn ships no types
    """gunicorn's arbiter, except that SIGHUP keeps the worker and its connections."""

    def handle_hup(self) -> None:
        """Switch the log level, here and in the worker."""
        self.app.log.switch()
        self.kill_workers(signal.SIGHUP)

    handle_ttin = handle_ttou = None
    """The number of workers is fixed."""


def _assign_number(arbiter: Arbiter, worker: ReviewWorker) -> None:
    """Give a new worker the first number that no other has."""
    taken = {other.number for other in arbiter.WORKERS.values()}
    worker.number = next(number for number in range(arbiter.num_workers) if number not in taken)


class Server(BaseApplication):  # type: ignore[misc]  # gunicorn ships no types
    """The state of a `serve` process. `run` returns only by SystemExit.

    Raises ConfigError.
    """

    def __init__(self, settings: ServeSettings, *, engine: Engine = answer) -> None:
        self.settings = settings
        self.log = Log(settings.log_level)
        self.metrics = ServeMetrics(settings.processes())
        self.health = Health(self.metrics)
        self.certificate = Certificate(
            settings.tls_cert,
            settings.tls_key,
            Path(settings.client_ca) if settings.client_ca else None,
            loaded=self._certificate_loaded,
            refused=self._certificate_refused,
        )
        self.health.conditions["certificate"] = self._certificate_missing
        client = self._client()
        self.recorder = self._recorder(client) if client and settings.events else None
        self.namespaces = self._namespaces(client) if client else None
        self.keyless = self._keyless_rings(client) if client and settings.keyless_rings else None
        self.policy = self._followed_policy()
        surroundings = SituationBuilder(settings.engine(), self.namespaces, self.policy, self.keyless)
        events = OwnerEvents(self.recorder) if self.recorder else None
        self.budget = Budget()
        bodies = Bodies(settings.client_timeout)
        self.admission = Admission(
            surroundings, self.metrics, self.log, engine=engine, budget=self.budget, bodies=bodies, events=events
        )
        super().__init__()

    def _followed_policy(self) -> LoadedPolicy | None:
        if not self.settings.policy:
            return None
        # imported here, because most installations have no policy
        from webhook.policy.loaded import LoadedPolicy

        policy = LoadedPolicy(Path(self.settings.policy), loaded=self._policy_loaded, refused=self._policy_refused)
        policy.read()
        self.health.conditions["policy"] = lambda: None if policy.current else policy.fault.partition("\n")[0]
        return policy

    def load_config(self) -> None:
        settings = self.settings
        for name, value in {
            "bind": [settings.listen, settings.metrics_listen],
            "worker_class": ReviewWorker,
            "workers": self.settings.processes(),
            "pre_fork": _assign_number,
            "timeout": _HUNG_SECONDS,
            "graceful_timeout": int(settings.shutdown_delay + settings.drain_timeout + _EXIT_SECONDS),
            "control_socket_disable": True,
            "worker_tmp_dir": str(_SHARED_MEMORY) if os.access(_SHARED_MEMORY, os.W_OK) else None,
            "logger_class": _Logger,
            "loglevel": "warning" if settings.log_level == "info" else settings.log_level,  # gunicorn's info is verbose
        }.items():
            self.cfg.set(name, value)

    def run(self) -> None:
        """Start the arbiter, whose workers share its memory: they are forked when everything has been imported."""
        gc.collect()
        gc.freeze()  # garbage collection writes to all objects, which would copy their pages
        gc.set_threshold(_OBJECTS)
        _Arbiter(self).run()

    def start(self, admission: Listener, health: Listener) -> None:
        """Start everything that needs threads, and log the ports. The worker calls this when it accepts connections."""
        self.metrics.watch(
            self.certificate,
            in_flight=lambda: sum(one.phase in ("head", "answer") for one in admission.connections),
            connections=lambda: len(admission.connections) + len(health.connections),
        )
        self.budget.start()
        if self.namespaces is not None:
            self.namespaces.start()
            self.metrics.watch_namespaces(self.namespaces)
        if self.keyless is not None:
            self.keyless.start()
        if self.recorder is not None:
            self.recorder.start()
        listen, metrics_listen = (address_text(port.socket.getsockname()) for port in (admission, health))
        announce = Log("info")  # at any --log-level, because with port 0 only this line has the port
        ports = {"listen": listen, "metrics_listen": metrics_listen}
        announce("info", "serving", **ports, pid=os.getpid(), version=__version__, commit=commit())
        if self.settings.keep_alive <= API_SERVER_IDLE_SECONDS:
            self.log(
                "warning",
                f"--keep-alive is {self.settings.keep_alive:g}, but the API server reuses connections that were idle "
                f"for up to {API_SERVER_IDLE_SECONDS} seconds, so some calls may fail; set a higher value",
            )

    def tick(self) -> None:
        """Check files and caches. The worker calls this once a second."""
        self.certificate.current()
        self.metrics.refresh()
        if self.policy is not None:
            self.policy.reload()
        if self.namespaces is not None:
            self.namespaces.report()

    def stop(self) -> None:
        """Stop everything that `start` started. The worker calls this when all reviews are answered."""
        self.budget.stop()
        if self.recorder is not None:
            self.recorder.stop(_EVENT_SECONDS)
        if self.namespaces is not None:
            self.namespaces.stop()

    def _client(self) -> Client | None:
        """Return a client, or None if the settings do not allow calls. Raises ConfigError."""
        if self.settings.namespaces == "none":
            return None
        kubeconfig = self.settings.kubeconfig if str(self.settings.kubeconfig) != "." else None
        return Client.connect(
            kubeconfig, user_agent=f"habitat-webhook-serve/{__version__}", page_bytes=SMALL_PAGE_BYTES
        )

    def _namespaces(self, client: Client) -> Namespaces:
        namespaces = Namespaces(client, self.log, read=lambda result: self.metrics.namespace_reads[result].inc())
        self.health.conditions["namespaces"] = namespaces.missing
        return namespaces

    def _keyless_rings(self, client: Client) -> KeylessRings:
        found = KeylessRings(client, self.settings.own_namespace, self.settings.keyless_rings, self.log)
        self.health.conditions["keyless rings"] = found.missing
        return found

    def _recorder(self, client: Client) -> Recorder:
        """Return a recorder, which must be started in the process that serves."""
        return Recorder(
            client,
            controller="habitat.sh/webhook",
            instance=socket.gethostname(),
            log=self.log,
            dropped=self.metrics.exposition.events_dropped.inc,
        )

    def switch_log(self) -> None:
        """Switch the log level. The worker calls this on SIGHUP."""
        Log("info")("info", "log level", log_level=self.log.switch(), pid=os.getpid())  # at any level

    def _certificate_loaded(self, not_after: datetime) -> None:
        self.metrics.certificate_loaded.inc()
        self.log("info", "certificate loaded", path=str(self.settings.tls_cert), not_after=not_after)

    def _certificate_refused(self, reason: str) -> None:
        self.metrics.certificate_refused.inc()
        self.log("error", f"certificate not loaded: {reason}")

    def _policy_loaded(self, policy: Policy) -> None:
        rules = len(policy.document.rules)
        self.metrics.policy_loaded.inc()
        self.metrics.policy_generation.inc()
        self.metrics.policy_rules.set(rules)
        self.metrics.policy_error.set(0)
        self.log("info", "policy loaded", path=self.settings.policy, generation=policy.generation, rules=rules)
        for warning in policy.warnings:
            self.log("warning", f"{self.settings.policy}:{warning}")

    def _policy_refused(self, reason: str) -> None:
        """Count, log and report a policy that cannot be used."""
        self.metrics.policy_refused.inc()
        self.metrics.policy_error.set(1)
        self.log("error", f"policy not loaded, the last good one stays in force: {reason}", path=self.settings.policy)
        settings = self.settings
        if self.recorder is not None and settings.policy_config_map and settings.own_namespace:
            about = {"apiVersion": "v1", "kind": "ConfigMap"}
            about |= {"namespace": settings.own_namespace, "name": settings.policy_config_map}
            self.recorder.event(about, "Warning", POLICY_REFUSED, f"The last good policy stays in force: {reason}")

    def _certificate_missing(self) -> str | None:
        if self.certificate.current() is not None:
            return None
        return f"{self.settings.tls_cert} and {self.settings.tls_key} have no valid certificate and key yet"
