"""Run the certificate reconciler on its own thread while this process is the leader."""

from collections.abc import Mapping
from datetime import UTC, datetime

from certs.stores import SecretStore
from webhook.common.findings.model import FindingKind
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.errors import ApiError
from webhook.common.kube.times import boot_clock
from webhook.common.kube.webhook_configurations import WebhookConfigurations
from webhook.common.runtime.backoff import backoff
from webhook.common.runtime.log import format_stack
from webhook.common.runtime.loop import Loop
from webhook.controller.certificates.metrics import CertificateMetrics
from webhook.controller.certificates.reconciler import CertificateReconciler
from webhook.controller.manager import ControllerContext

INTERVAL_SECONDS = 5.0
"""The time between two reconciliations. Secrets are not watched, because the controller may not list them."""

_DEBOUNCE_SECONDS = 0.1  # One `kubectl apply` changes several objects.
_INITIAL_RETRY_SECONDS = 0.5


class CertificateController:
    """A `Runnable` that manages the CA, the webhook's certificate and the caBundles."""

    def __init__(self, context: ControllerContext) -> None:
        client, settings = context.client, context.settings
        self._log = context.log
        self._metrics = CertificateMetrics(context.metrics)
        self._events = context.recorder("habitat.sh/certificate-controller")
        self._loop = Loop("certificates", self._reconcile, debounce=_DEBOUNCE_SECONDS)
        self._retries = 0
        self._is_limited = bool(settings.watched())
        configurations = WebhookConfigurations(client, self._loop.wake, resync=settings.resync, log=self._log)
        self._informers = configurations.informers
        self._reconciler = CertificateReconciler(
            SecretStore(client, context.namespace, settings.ca_secret, "Opaque"),
            SecretStore(client, context.namespace, settings.tls_secret, "kubernetes.io/tls"),
            configurations,
            settings.certificate_policy(context.namespace),
            now=lambda: client.clock() or datetime.now(UTC),  # The API server verifies certificates by its clock.
            monotonic=boot_clock,
            is_leader=lambda: self._loop.active and context.leading(),
            record_event=self._record_event,
            metrics=self._metrics,
            log=self._log,
        )

    def start(self) -> None:
        self._events.start()
        for informer in self._informers:
            informer.start()
        self._loop.start()

    def stop(self) -> None:
        self._loop.stop()
        for informer in self._informers:
            informer.stop()
        self._events.stop()

    def unsynced_watches(self) -> list[str]:
        return [informer.name for informer in self._informers if not informer.synced]

    def on_started_leading(self) -> None:
        self._loop.resume()

    def on_stopped_leading(self) -> None:
        if not self._loop.pause():
            self._log("warning", "a reconciliation of the certificates is still running, although leadership has ended")
        self._metrics.reset()

    def _record_event(self, regarding: Mapping[str, str], kind: FindingKind, note: str) -> None:
        """Record an Event. Those of cluster-scoped objects would go to the namespace default, outside the limit."""
        if self._is_limited and not regarding.get("namespace"):
            regarding = self._reconciler.tls_secret.reference
        self._events.event(regarding, kind, note)

    def _reconcile(self) -> float:
        """Reconcile once, and return the seconds until the next reconciliation."""
        requeue = True
        try:
            requeue = self._reconciler.reconcile()
        except NotLeadingError:
            requeue = False
        except ApiError as error:
            self._metrics.failures.inc()
            self._log("warning", "certificates could not be reconciled", error=str(error))
        except Exception as error:  # noqa: BLE001 -- this thread must continue, and the text may contain a Secret
            self._metrics.failures.inc()
            self._log("error", "certificates could not be reconciled", exception=format_stack(error))
        self._retries = self._retries + 1 if requeue else 0
        return backoff(self._retries - 1, _INITIAL_RETRY_SECONDS, INTERVAL_SECONDS) if requeue else INTERVAL_SECONDS
