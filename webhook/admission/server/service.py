"""Assemble the webhook from its settings: the applications, the certificate, the policy and the caches."""

import os
import socket
from collections.abc import Sequence
from datetime import datetime
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

from webhook import __version__
from webhook.admission.context import ContextBuilder
from webhook.admission.default_rings import DefaultRings
from webhook.admission.events import OwnerEvents
from webhook.admission.keyless import KeylessRings
from webhook.admission.namespaces import NamespaceCache
from webhook.admission.server.app import MAX_BODY_BYTES, create_app, create_health_app
from webhook.admission.server.error_recorder import ErrorRecorder
from webhook.admission.server.metrics import ServeMetrics
from webhook.admission.server.reviewer import Reviewer
from webhook.admission.server.rollout_guard import RolloutGuard
from webhook.admission.server.settings import API_SERVER_IDLE_SECONDS, ServeSettings
from webhook.admission.watchdog import CpuWatchdog
from webhook.common.findings.event_reasons import EventReason
from webhook.common.kube.client import Client
from webhook.common.kube.events import Recorder
from webhook.common.kube.pages import SMALL_PAGE_BYTES
from webhook.common.runtime.build import commit
from webhook.common.runtime.health import Probe, health_blueprint
from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.port import Port
from webhook.common.runtime.http.tls import Certificate
from webhook.common.runtime.log import Log
from webhook.common.runtime.settings import format_address
from webhook.inject.annotations.context import ONLY_DEFAULT_RING

if TYPE_CHECKING:
    from webhook.admission.policy.loaded import LoadedPolicy
    from webhook.admission.policy.policy import Policy

_FIRST_LIST_SECONDS = 1.0
"""How long the first reviews wait for each list of rings. The API server waits five seconds for a review."""

_EVENT_FLUSH_SECONDS = 4.0
"""How long a stopping server keeps writing pending Events. The arbiter waits five seconds for a worker."""


class WebhookService:
    """Everything that `serve` runs. It is created before the fork, and implements `worker.Service`.

    Raises ConfigError.
    """

    def __init__(self, settings: ServeSettings) -> None:
        self.settings = settings
        self.shutdown_delay = settings.shutdown_delay
        self.drain_timeout = settings.drain_timeout
        self.log = Log(settings.log_level)
        self.metrics, self._policy_generations = ServeMetrics(settings.worker_count()), count(1)
        self._readiness: dict[str, Probe] = {}
        self.certificate = Certificate(
            settings.tls_cert,
            settings.tls_key,
            Path(settings.client_ca) if settings.client_ca else None,
            loaded=self._on_certificate_loaded,
            refused=self._on_certificate_refused,
        )
        self._readiness["certificate"] = self._check_certificate
        client = self._connect()
        self.recorder = self._create_recorder(client) if client and settings.events else None
        self.namespaces = self._create_namespace_cache(client) if client else None
        self.keyless = self._create_keyless_rings(client) if client and settings.keyless_rings else None
        self.default_rings = self._create_default_rings(client) if client else None
        self.policy = self._load_policy()
        self.watchdog = CpuWatchdog()
        contexts = ContextBuilder(
            settings.engine_settings(), self.namespaces, self.policy, self.keyless, self._implicit_rings
        )
        events = OwnerEvents(self.recorder) if self.recorder else None
        reviewer = Reviewer(contexts, self.metrics, self.log, watchdog=self.watchdog, events=events)
        self.guard = RolloutGuard(client, self.metrics, self.log) if client else None
        self.app = create_app(reviewer, self.guard)
        self.ports = (self._review_port_config(reviewer.errors), self._health_port_config(reviewer.errors))

    def _implicit_rings(self, namespace: str) -> frozenset[str] | None:
        if self.default_rings is not None:
            return self.default_rings.implicit_in(namespace)
        # An installation without access to the API server never learns which namespaces have to keep their ring.
        return ONLY_DEFAULT_RING if self.settings.own_namespace else frozenset()

    def _review_port_config(self, errors: ErrorRecorder) -> PortConfig:
        settings = self.settings
        return PortConfig(
            self.app,
            errors,
            tls=self.certificate.current,
            max_connections=settings.max_connections,
            max_body_bytes=MAX_BODY_BYTES,
            client_timeout=settings.client_timeout,
            keep_alive=settings.keep_alive,
            threads=settings.threads,
        )

    def _health_port_config(self, errors: ErrorRecorder) -> PortConfig:
        """Return the port for probes. The webhook is live as long as it responds, even without an API server."""
        health = health_blueprint(live=lambda: None, ready=self._readiness_failures, metrics=self.metrics.text)
        return PortConfig(
            create_health_app(health, errors),
            errors,
            client_timeout=self.settings.client_timeout,
            keep_alive=self.settings.keep_alive,
        )

    def _readiness_failures(self) -> str | None:
        """Return a line for each readiness check that fails, or None if all pass."""
        lines = [f"[-] {name}: {problem}" for name, probe in self._readiness.items() if (problem := probe())]
        return "\n".join(lines) or None

    def _load_policy(self) -> LoadedPolicy | None:
        if not self.settings.policy:
            return None
        # This is imported here to save memory, because most installations have no policy.
        from webhook.admission.server.shared_policy import SharedPolicy

        policy = SharedPolicy(
            Path(self.settings.policy), loaded=self._on_policy_loaded, refused=self._on_policy_refused
        )
        policy.read()
        self._readiness["policy"] = lambda: None if policy.current else policy.error.partition("\n")[0]
        return policy

    def on_started(self, ports: Sequence[Port]) -> None:
        """Start everything that needs threads, which do not survive a fork, and log the ports."""
        reviews, health = ports
        self.metrics.watch_server(
            self.certificate,
            in_flight=lambda: reviews.requests,
            connections=lambda: reviews.connections + health.connections,
        )
        self.watchdog.start()
        if self.namespaces is not None:
            self.namespaces.start()
            self.metrics.watch_namespaces(self.namespaces)
        # A worker that replaces another one gets reviews at once, because its pod is Ready.
        lists = [each for each in (self.keyless, self.default_rings) if each is not None]
        for each in lists:
            each.start()
        for each in lists:
            each.wait(_FIRST_LIST_SECONDS)
        if self.recorder is not None:
            self.recorder.start()
        listen, metrics_listen = (format_address(port.address) for port in ports)
        # This line ignores --log-level, because it is the only way to learn the port if port 0 was requested.
        announce = Log("info")
        addresses = {"listen": listen, "metrics_listen": metrics_listen}
        announce("info", "serving", **addresses, pid=os.getpid(), version=__version__, commit=commit())
        if self.settings.keep_alive <= API_SERVER_IDLE_SECONDS:
            self.log(
                "warning",
                f"--keep-alive is {self.settings.keep_alive:g}, but the API server reuses connections that were idle "
                f"for up to {API_SERVER_IDLE_SECONDS} seconds, so some calls may fail; set a higher value",
            )

    def on_tick(self) -> None:
        """Reload the certificate and the policy if they have changed, and update metrics and staleness."""
        self.certificate.current()
        self.metrics.refresh()
        if self.policy is not None:
            self.policy.reload()
        if self.namespaces is not None:
            self.namespaces.log_staleness()

    def on_hangup(self) -> None:
        """Toggle debug logging."""
        Log("info")(
            "info", "log level", log_level=self.log.toggle_debug(), pid=os.getpid()
        )  # This ignores --log-level.

    def on_terminating(self) -> None:
        """Become unready, so that the Service stops sending requests."""
        self._readiness["stopping"] = lambda: "the server is stopping"

    def on_draining(self, connections: int) -> None:
        self.log("info", "draining", pid=os.getpid(), connections=connections)

    def on_stopped(self) -> None:
        """Stop everything that `on_started` has started."""
        self.watchdog.stop()
        if self.recorder is not None:
            self.recorder.stop(_EVENT_FLUSH_SECONDS)
        if self.namespaces is not None:
            self.namespaces.stop()
        if self.guard is not None:
            self.guard.stop()
        self.log("info", "stopped", pid=os.getpid())

    def _connect(self) -> Client | None:
        """Return an API client, or None with --namespaces=none. Raises ConfigError."""
        if self.settings.namespaces == "none":
            return None
        kubeconfig = self.settings.kubeconfig if str(self.settings.kubeconfig) != "." else None
        return Client.connect(
            kubeconfig, user_agent=f"habitat-webhook-serve/{__version__}", page_bytes=SMALL_PAGE_BYTES
        )

    def _create_namespace_cache(self, client: Client) -> NamespaceCache:
        namespaces = NamespaceCache(
            client, self.log, on_lookup=lambda result: self.metrics.namespace_reads[result].inc()
        )
        self._readiness["namespaces"] = namespaces.not_ready_reason
        return namespaces

    def _create_keyless_rings(self, client: Client) -> KeylessRings:
        rings = KeylessRings(client, self.settings.own_namespace, self.settings.keyless_rings, self.log)
        self._readiness["keyless rings"] = rings.not_ready_reason
        return rings

    def _create_default_rings(self, client: Client) -> DefaultRings:
        rings = DefaultRings(client, self.settings.engine_settings().watch_namespaces, self.log)
        self._readiness["default rings"] = rings.not_ready_reason
        return rings

    def _create_recorder(self, client: Client) -> Recorder:
        """Return a recorder, which must be started in the process that serves."""
        return Recorder(
            client,
            controller="habitat.sh/webhook",
            instance=socket.gethostname(),
            log=self.log,
            dropped=self.metrics.exposition.events_dropped.inc,
        )

    def _on_certificate_loaded(self, not_after: datetime) -> None:
        self.metrics.certificate_loaded.inc()
        self.log("info", "certificate loaded", path=str(self.settings.tls_cert), not_after=not_after)

    def _on_certificate_refused(self, reason: str) -> None:
        self.metrics.certificate_refused.inc()
        self.log("error", f"certificate not loaded: {reason}")

    def _on_policy_loaded(self, policy: Policy) -> None:
        rules = len(policy.document.rules)
        self.metrics.policy_loaded.inc()
        self.metrics.policy_generation.set(next(self._policy_generations))
        self.metrics.policy_rules.set(rules)
        self.metrics.policy_error.set(0)
        self.log("info", "policy loaded", path=self.settings.policy, generation=policy.generation, rules=rules)
        for warning in policy.warnings:
            self.log("warning", f"{self.settings.policy}:{warning}")

    def _on_policy_refused(self, reason: str) -> None:
        """Count, log and report a policy that cannot be used."""
        self.metrics.policy_refused.inc()
        self.metrics.policy_error.set(1)
        self.log("error", f"policy not loaded, the last good one stays in force: {reason}", path=self.settings.policy)
        settings = self.settings
        if self.recorder is not None and settings.policy_config_map and settings.own_namespace:
            config_map = {"apiVersion": "v1", "kind": "ConfigMap"}
            config_map |= {"namespace": settings.own_namespace, "name": settings.policy_config_map}
            self.recorder.event(
                config_map, EventReason.POLICY_REFUSED, f"The last good policy stays in force: {reason}"
            )

    def _check_certificate(self) -> str | None:
        if self.certificate.current() is not None:
            return None
        return f"{self.settings.tls_cert} and {self.settings.tls_key} have no valid certificate and key yet"
