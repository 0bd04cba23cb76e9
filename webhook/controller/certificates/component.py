"""The component of the controller that manages certificates, on its own thread."""

from __future__ import annotations

import threading
from datetime import UTC, datetime

from certs.stores import Secret
from webhook.controller.certificates.configurations import Configurations
from webhook.controller.certificates.keeper import Clock, Keeper
from webhook.controller.certificates.metrics import CertificateMetrics
from webhook.controller.process import Context
from webhook.kube.election import NotLeadingError
from webhook.kube.errors import ApiError
from webhook.kube.events import EventType
from webhook.kube.times import elapsed
from webhook.runtime.log import trace

INTERVAL_SECONDS = 5.0
"""The time between two reconciliations without changes.

Secrets are not watched, because the controller may not list them.
"""

_GATHER_SECONDS = 0.1
"""The debounce interval, because `kubectl apply` changes several objects."""

_FIRST_DELAY = 0.5
_PAUSE_SECONDS = 2.0


class Certificates:
    """A `Component` that manages the CA, the webhook's certificate and the caBundles."""

    def __init__(self, context: Context) -> None:
        client, settings = context.client, context.settings
        self._log = context.log
        self._metrics = CertificateMetrics(context.exposition)
        self._namespace = context.namespace
        self._events = context.recorder("habitat.sh/certificate-controller")
        self._configurations = Configurations(client, self._wake, resync=settings.resync, log=self._log)
        self._keeper = Keeper(
            Secret(client, self._namespace, settings.ca_secret, "Opaque"),
            Secret(client, self._namespace, settings.tls_secret, "kubernetes.io/tls"),
            self._configurations,
            settings.certificate_policy(self._namespace),
            # The API server verifies the certificates, so its clock counts.
            clock=Clock(lambda: client.clock() or datetime.now(UTC), elapsed),
            allowed=lambda: self._acting and context.leading(),
            tell=self._tell,
            tell_configuration=self._events.event,
            metrics=self._metrics,
            log=self._log,
        )
        self._acting = False
        self._reconciling = False
        self._ending = False
        self._due = False
        self._changed = threading.Condition()
        self._thread = threading.Thread(target=self._run, name="certificates", daemon=True)

    def start(self) -> None:
        self._events.start()
        for informer in self._configurations.informers:
            informer.start()
        self._thread.start()

    def stop(self) -> None:
        with self._changed:
            self._acting, self._ending = False, True
            self._changed.notify_all()
        for informer in self._configurations.informers:
            informer.stop()
        self._thread.join(_PAUSE_SECONDS)
        self._events.stop()

    def waiting(self) -> list[str]:
        return [informer.name for informer in self._configurations.informers if not informer.synced]

    def begin(self) -> None:
        with self._changed:
            self._acting = self._due = True
            self._changed.notify_all()

    def pause(self) -> None:
        with self._changed:
            self._acting = False
            if not self._changed.wait_for(lambda: not self._reconciling, timeout=_PAUSE_SECONDS):
                self._log(
                    "warning", "a reconciliation of the certificates is still running, although leadership has ended"
                )
        self._metrics.forget()

    def _wake(self) -> None:
        with self._changed:
            self._due = True
            self._changed.notify_all()

    def _run(self) -> None:
        failures = 0
        while self._wait(
            min(INTERVAL_SECONDS, _FIRST_DELAY * 2.0 ** min(failures - 1, 16)) if failures else INTERVAL_SECONDS
        ):
            try:
                again = self._keeper.reconcile()
            except NotLeadingError:
                again = False
            except ApiError as error:
                again = True
                self._metrics.failures.inc()
                self._log("warning", "certificates could not be reconciled", error=str(error))
            except Exception as error:  # noqa: BLE001 -- this thread must continue, and the text may contain a Secret
                again = True
                self._metrics.failures.inc()
                self._log("error", "certificates could not be reconciled", exception=trace(error))
            finally:
                with self._changed:
                    self._reconciling = False
                    self._changed.notify_all()
            failures = failures + 1 if again else 0

    def _wait(self, seconds: float) -> bool:
        """Wait until a reconciliation is due and this process is the leader. Return False at the end."""
        with self._changed:
            while not self._ending:
                self._changed.wait_for(lambda: self._ending or (self._acting and self._due), timeout=seconds)
                self._changed.wait_for(lambda: self._ending or self._acting)
                self._changed.wait_for(lambda: self._ending, timeout=_GATHER_SECONDS)
                if self._acting:  # leadership may have ended meanwhile
                    self._due = False
                    self._reconciling = True
                    return True
            return False

    def _tell(self, name: str, kind: EventType, reason: str, note: str) -> None:
        regarding = {
            "apiVersion": "v1",
            "kind": "Secret",
            "namespace": self._namespace,
            "name": name.rpartition("/")[2],
        }
        self._events.event(regarding, kind, reason, note)
