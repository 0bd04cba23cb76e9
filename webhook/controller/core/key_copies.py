"""Keep copies of the keys of a namespace's implicit rings, so that the controller survives the loss of its master key.

Without a ring's key, the controller cannot appoint its leaders, and a failover can lose data. RBAC grants access to
Secrets only by exact names, which are not known for these rings. So their keys are copied into one Secret of a known
name. No pod mounts it. A copy is only a safeguard, so no pod waits for it, and a refusal is no error.
"""

import base64
import threading
from collections.abc import Callable, Mapping

from webhook.common.kube.client import ApiError
from webhook.common.kube.errors import none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import Ring
from webhook.common.objects.raw import mapping
from webhook.controller.core import secrets
from webhook.controller.core.context import RingContext
from webhook.controller.core.reconciliation import PostponedError, Reconciliation
from webhook.rings.core import keys
from webhook.rings.core.keys import RingKey
from webhook.rings.core.service import Object, managed_labels

NAME = "habitat-ring-key-copies"

_DEBOUNCE_SECONDS = 2.0
"""The rings of an application start together, and share one write."""


class KeyCopies:
    """Writes the Secret when the placeholder of its namespace is reconciled, which `enqueue` requests."""

    def __init__(self, context: RingContext, enqueue: Callable[[Ring, float], None]) -> None:
        self.context, self._enqueue = context, enqueue
        self._lock = threading.Lock()
        self._unwritten: dict[str, dict[str, RingKey | None]] = {}  # By namespace and ring. None removes a copy.

    def read(self, ring: Ring) -> RingKey | None:
        """Return the copy of a ring's key, if there is one. Raise ApiError."""
        return keys.read_ring_key(self._get(ring.namespace, 403, 404) or {}, ring.name)

    def put(self, ring: Ring, key: RingKey | None) -> None:
        """Store the copy of a ring's key soon, or remove it. Call this from any thread."""
        with self._lock:
            self._unwritten.setdefault(ring.namespace, {})[ring.name] = key
        self._enqueue(Ring.placeholder(ring.namespace), _DEBOUNCE_SECONDS)

    def clear(self) -> None:
        with self._lock:
            self._unwritten = {}

    def reconcile(self, run: Reconciliation) -> None:
        if run.ring.namespace in self._unwritten:
            run.attempt("key copies", lambda: self._write_changes(run.ring.namespace))

    def _write_changes(self, namespace: str) -> None:
        with self._lock:
            changes = self._unwritten.pop(namespace, {})
        try:
            self._write(namespace, changes)
        except BaseException as error:
            with self._lock:
                self._unwritten[namespace] = changes | self._unwritten.get(namespace, {})
            if isinstance(error, ApiError) and error.refused:
                self.context.log("info", "ring keys not copied", namespace=namespace, error=str(error))
                raise PostponedError from error
            raise

    def _write(self, namespace: str, changes: Mapping[str, RingKey | None]) -> None:
        client, stored = self.context.client, self._get(namespace, 404)
        before = mapping(stored or {}, "data")
        data = {name: text for name, text in before.items() if name not in changes}
        data |= {name: base64.b64encode(key.text.encode()).decode() for name, key in changes.items() if key}
        if data == before:
            return
        secret = (stored or _empty_secret(namespace)) | {"data": data}
        self.context.check_leading()
        with secrets.hiding_values(secret):
            if stored is None:
                client.create(secrets.path(namespace), secret)
            elif data:
                client.replace(_path(namespace), secret)
            else:
                client.delete(_path(namespace), uid=stored["metadata"]["uid"])

    def _get(self, namespace: str, *absent: int) -> Object | None:
        return none_on_status(lambda: self.context.client.get(_path(namespace)), *absent)


def _empty_secret(namespace: str) -> Object:
    metadata = {"name": NAME, "namespace": namespace, "labels": managed_labels("")}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": "Opaque"}


def _path(namespace: str) -> str:
    return path_to(secrets.path(namespace), NAME)
