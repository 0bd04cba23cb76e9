"""A replacement for `webhook.common.kube.client.Client` that keeps its objects in memory, and fails on demand."""

from __future__ import annotations

import contextlib
import threading
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from webhook.common.kube.errors import NO_RESPONSE, ApiError

Object = dict[str, Any]

_TIMEOUT_SECONDS = 120


class FakeClient:
    """An API client without a server.

    `failures` are raised by the next calls, one each. With `hangs`, calls block until `gate` is set. With `versioned`,
    writes set and check the resourceVersion. `lists` and `watches` are scripts that replace the stored objects: each
    entry has the pages or the events of one call, and an exception in their place is raised.
    """

    def __init__(
        self,
        *failures: Exception,
        hangs: bool = False,
        versioned: bool = False,
        lists: Sequence[Any] | None = None,
        watches: Sequence[Any] = (),
    ) -> None:
        self.objects: dict[str, dict[str, Object]] = defaultdict(dict)
        """The objects by resource, and then by "namespace/name"."""
        self.failures = list(failures)
        self.refusals: dict[str, ApiError] = {}
        """A call that contains one of these texts raises its error."""
        self.loses_responses = False
        """Whether `create` and `replace` time out after they have stored the object."""
        self.gate = threading.Event()
        if not hangs:
            self.gate.set()
        self.versioned, self.version = versioned, 0
        self.lists, self.watches = None if lists is None else list(lists), list(watches)

        self.calls: list[str] = []
        """Each call except the scripted ones, such as "create secrets shop/key"."""
        self.get_options: list[dict[str, Any]] = []
        self.created: list[Object] = []
        self.patches: list[tuple[str, list[Object]]] = []
        """The name of the object and the operations of each successful patch."""
        self.watch_versions: list[str] = []
        self.watch_seconds: list[int] = []

    def _call(self, verb: str, path: str, name: str = "") -> tuple[dict[str, Object], str]:
        parts = path.partition("/namespaces/")[2].split("/")
        namespace, resource, name, *_ = (*parts, name) if len(parts) > 1 else ("", "namespaces", *parts)
        self.calls.append(call := f"{verb} {resource} {namespace}/{name}")
        assert self.gate.wait(_TIMEOUT_SECONDS)
        if self.failures:
            raise self.failures.pop(0)
        for text, error in self.refusals.items():
            if text in call:
                raise error
        return self.objects[resource], f"{namespace}/{name}"

    def _store(self, objects: dict[str, Object], key: str, body: Object) -> Object:
        if self.versioned:
            self.version += 1
            body = body | {"metadata": body["metadata"] | {"resourceVersion": str(self.version)}}
        objects[key] = body
        if self.loses_responses:
            raise ApiError(NO_RESPONSE, "ReadTimeoutError", "the response was lost")
        return body

    def get(self, path: str, **options: Any) -> Object:
        self.get_options.append(options)
        objects, key = self._call("get", path)
        if key not in objects:
            raise ApiError(404, "NotFound", key)
        return objects[key]

    def list(self, path: str, *, fields: str = "", **_: Any) -> Iterator[tuple[Any, str]]:
        """Yield the next scripted pages. Without a script, `fields` must select one object by its name."""
        if self.lists is None:
            objects, key = self._call("list", path, fields.removeprefix("metadata.name="))
            yield [objects[key]] if key in objects else [], ""
        else:
            yield from ((page, "100") for page in _play(self.lists.pop(0)))

    def watch(self, path: str, version: str, *, seconds: int, **_: Any) -> FakeWatch:
        self.watch_versions.append(version)
        self.watch_seconds.append(seconds)
        script = self.watches.pop(0) if self.watches else None
        if isinstance(script, Exception):
            raise script
        return FakeWatch(script)

    def create(self, path: str, body: Object, *, dry_run: bool = False, **_: Any) -> Object:
        objects, key = self._call("probe" if dry_run else "create", path, body["metadata"]["name"])
        if key in objects:
            raise ApiError(409, "AlreadyExists", key)
        if dry_run:
            return body
        self.created.append(body)
        return self._store(objects, key, body | {"metadata": body["metadata"] | {"uid": "1"}})

    def replace(self, path: str, body: Object, **_: Any) -> Object:
        objects, key = self._call("replace", path)
        if self.versioned and body["metadata"].get("resourceVersion") != objects[key]["metadata"]["resourceVersion"]:
            raise ApiError(409, "Conflict", key)
        return self._store(objects, key, body)

    def delete(self, path: str, *, uid: str) -> None:
        objects, key = self._call("delete", path)
        assert objects.pop(key)["metadata"]["uid"] == uid

    def patch(self, path: str, operations: Any, **_: Any) -> Object:
        """Record a patch. A test of the resourceVersion can fail only for an object that is in `objects`."""
        objects, key = self._call("patch", path)
        if isinstance(operations, dict):
            self.patches.append((key.partition("/")[2], [operations]))
            return {}
        tested = [o["value"] for o in operations if o["path"] == "/metadata/resourceVersion"]
        if key in objects and tested not in ([], [objects[key]["metadata"]["resourceVersion"]]):
            raise ApiError(422, "Invalid", key)
        self.patches.append((key.partition("/")[2], operations))
        return {"metadata": {"uid": "1"}} if path.startswith("/apis/apps/") else {}


class FakeWatch(contextlib.AbstractContextManager):
    """Yields scripted events. Without a script, it lasts until it is stopped."""

    def __init__(self, events: Sequence[Any] | None) -> None:
        self._events = events
        self._stopped = threading.Event()
        self.stop = self._stopped.set

    def __exit__(self, *error: object) -> None:
        pass

    def __iter__(self) -> Iterator[tuple[str, Object]]:
        yield from _play(self._events or ())
        if self._events is None:
            self._stopped.wait(_TIMEOUT_SECONDS)


def _play(script: Sequence[Any]) -> Iterator[Any]:
    for entry in script:
        if isinstance(entry, Exception):
            raise entry
        yield entry
