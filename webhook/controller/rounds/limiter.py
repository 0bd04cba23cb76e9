"""Limit the share of a resource that each namespace gets."""

import threading
from weakref import WeakValueDictionary


class NamespaceLimiter:
    """Gives each namespace a limited share of a resource, so that one namespace cannot block the others."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._lock = threading.Lock()
        self._semaphores: WeakValueDictionary[str, threading.BoundedSemaphore] = WeakValueDictionary()

    def semaphore(self, namespace: str) -> threading.BoundedSemaphore:
        """Return the semaphore of a namespace. Keep a reference while you hold it, because unused ones are dropped."""
        with self._lock:
            return self._semaphores.setdefault(namespace, threading.BoundedSemaphore(self._limit))
