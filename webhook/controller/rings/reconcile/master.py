"""Keep the master key in a Secret of the controller's own namespace."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable

from webhook.controller.rings import masterkey
from webhook.controller.rings.masterkey import MasterKey
from webhook.kube.client import ApiError, Client
from webhook.kube.election import NotLeadingError
from webhook.kube.errors import NO_ANSWER


class Master:
    """The master key, made when it is missing. check: seconds after which it is read again."""

    def __init__(self, client: Client, namespace: str, name: str, *, check: float, allowed: Callable[[], bool]) -> None:
        self._client = client
        self._namespace = namespace
        self._name = name
        self._collection = f"/api/v1/namespaces/{namespace}/secrets"
        self._check = check
        self._allowed = allowed
        self._lock = threading.Lock()  # of several threads one reads or makes it
        self._known: MasterKey | None = None
        self._due = -math.inf

    def clear(self) -> None:
        """Leadership begins or ends: read the Secret before the next use."""
        self._due = -math.inf

    def current(self) -> MasterKey:
        """Return the master key. Raises ApiError, NotLeadingError."""
        with self._lock:
            if self._known is None or time.monotonic() >= self._due:
                self._known = self._read() or self._make()
                self._due = time.monotonic() + self._check
            return self._known

    def _read(self) -> MasterKey | None:
        try:
            return masterkey.read(self._client.get(f"{self._collection}/{self._name}"))
        except ApiError as error:
            if error.status != 404:
                raise
            return None
        except ValueError as error:
            where = f"the Secret {self._namespace}/{self._name}"
            raise ApiError(NO_ANSWER, "NoMasterKey", f"{where} holds no master key for rings: {error}") from None

    def _make(self) -> MasterKey:
        """Create the Secret: with the key that was in it, if this process still knows it."""
        if not self._allowed():
            raise NotLeadingError
        made = self._known or masterkey.new()
        # AlreadyExists: another controller was faster. The step fails, and reads that one when it is tried again.
        self._client.create(self._collection, masterkey.secret(self._namespace, self._name, made))
        return made
