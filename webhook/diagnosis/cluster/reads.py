"""Read what a report can do without, and record what could not be read.

Every such request of `status`, `doctor`, and the dashboard goes through `Reads`. So the number of requests does not
grow with the number of objects, a report says what it lacks, and a command ends soon if the API server is silent.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from functools import partial
from http import HTTPStatus
from typing import Any, NamedTuple

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_RESPONSE, ApiError, none_on_status
from webhook.diagnosis.cluster.api_errors import describe_connection_error
from webhook.diagnosis.explain.resources import Resource
from webhook.diagnosis.queries import FailureLimit, list_objects
from webhook.diagnosis.unchecked import Unchecked

CACHE_SECONDS = 5.0
"""`status --watch` and the dashboard repeat a read at most this often."""

_CACHE_FACTOR = 20
"""The result of a slow read is kept this many times as long as the read has taken."""

_MAX_SINGLE_READS = 10
"""Up to this many objects are read one by one, which needs fewer permissions than a list, and reads no other object."""

_MAX_READS_WITHOUT_LIST = 500
"""This many objects are read one by one for a user who may not list them."""

_MAX_NAMESPACES = 5
"""Up to this many are listed one by one, which needs fewer permissions, and omits the objects of other teams."""

Object = dict[str, Any]
Name = tuple[str, str]
"""The namespace and the name of an object."""


class _Entry(NamedTuple):
    expires_at: float
    result: Any
    """The value, or an ApiError."""


class Reads:
    """Caches the reads of one report for the next, and lists those that have failed."""

    def __init__(self, client: Client) -> None:
        self.client, self.limit = client, FailureLimit()
        self._entries: dict[Hashable, _Entry] = {}
        self._earlier: dict[Hashable, _Entry] = {}
        self._unchecked: dict[str, Unchecked] = {}

    def begin_report(self) -> None:
        """Forget the failures of the last report, and the results that it has not used."""
        self._earlier, self._entries, self._unchecked = self._entries, {}, {}
        self.limit = FailureLimit()

    @property
    def unchecked(self) -> tuple[Unchecked, ...]:
        return tuple(self._unchecked[subject] for subject in sorted(self._unchecked))

    def note(self, unchecked: Unchecked) -> None:
        """Record that something is unknown. A failure outranks the other reasons for its subject."""
        if unchecked.has_failed or unchecked.subject not in self._unchecked:
            self._unchecked[unchecked.subject] = unchecked

    def note_error(self, subject: str, error: ApiError) -> None:
        if error.status == HTTPStatus.FORBIDDEN:
            self.note(Unchecked(subject))
        elif error.status == NO_RESPONSE:
            self.note(Unchecked(subject, f"no response ({describe_connection_error(error)})", has_failed=True))
        else:
            self.note(Unchecked(subject, f"{error.status} {error.reason}: {error.message}", has_failed=True))

    def get[T](self, subject: str, key: Hashable, fetch: Callable[[], T], seconds: float = CACHE_SECONDS) -> T | None:
        """Return a result that is at most `seconds` old. If `fetch` raises ApiError, record that, and return None."""
        result = self._cached((subject, key), fetch, seconds)
        if isinstance(result, ApiError):
            self.note_error(subject, result)
            return None
        return result

    def by_namespace[T](
        self, resource: Resource, namespaces: Collection[str], project: Callable[[Object], T], **selection: Any
    ) -> dict[str, list[T]]:
        """Return the projected objects of each namespace that could be read. `selection` is for `list_objects`."""

        def fetch(scope: str) -> dict[str, list[T]]:
            found = defaultdict(list)
            for raw in list_objects(self.client, resource.collection(scope), **selection):
                found[raw["metadata"].get("namespace", scope)].append(project(raw))
            return found

        listed: dict[str, list[T]] = {}
        for scope in scopes(namespaces):
            key = scope, project, *selection.items()
            if (found := self.get(resource.plural, key, partial(fetch, scope))) is not None:
                listed |= {name: found.get(name, []) for name in ([scope] if scope else namespaces)}
        return listed

    def find[T](
        self, resource: Resource, names: Iterable[Name], project: Callable[[Object], T], *, metadata_only: bool = False
    ) -> dict[Name, T | None]:
        """Return the projection of each object that could be read, or None if it does not exist."""
        wanted, found = frozenset(names), dict[Name, T | None]()

        def fetch_all(scope: str) -> dict[Name, T | None]:
            listed = list_objects(self.client, resource.collection(scope), metadata_only=metadata_only)
            present = {name: project(raw) for raw in listed if (name := _name_of(raw)) in wanted}
            return {name: present.get(name) for name in wanted if scope in ("", name[0])}

        def fetch_one(name: Name) -> dict[Name, T | None]:
            try:
                path = resource.path(*name)
            except ApiError:  # No object can have this name.
                return {name: None}
            raw = none_on_status(lambda: self.client.get(path, metadata_only=metadata_only), 404)
            return {name: None if raw is None else project(raw)}

        for scope in scopes({namespace for namespace, _ in wanted}) if len(wanted) > _MAX_SINGLE_READS else ():
            result = self._cached((resource, scope, project, wanted), partial(fetch_all, scope), CACHE_SECONDS)
            if not isinstance(result, ApiError):
                found |= result
            elif result.status != HTTPStatus.FORBIDDEN:
                self.note_error(resource.plural, result)
                return found
        missing = sorted(wanted - found.keys())
        if len(missing) > _MAX_READS_WITHOUT_LIST:
            self.note(Unchecked(resource.plural))
        for name in missing[:_MAX_READS_WITHOUT_LIST]:
            found |= self.get(resource.plural, (name, project), partial(fetch_one, name)) or {}
        return found

    def exist(self, resource: Resource, names: Iterable[Name]) -> dict[Name, bool]:
        """Return whether objects exist, as far as that is known. Only their metadata is read."""
        found = self.find(resource, names, bool, metadata_only=True)
        return {name: value is not None for name, value in found.items()}

    def _cached[T](self, key: Hashable, fetch: Callable[[], T], seconds: float) -> T | ApiError:
        entry, began = self._entries.get(key), time.monotonic()
        if entry is None and ((entry := self._earlier.get(key)) is None or entry.expires_at <= began):
            try:
                result: T | ApiError = self.limit.call(fetch)
                seconds = max(seconds, _CACHE_FACTOR * (time.monotonic() - began))
            except ApiError as error:
                result = error
                seconds = seconds if error.status == HTTPStatus.FORBIDDEN else CACHE_SECONDS
            entry = _Entry(time.monotonic() + seconds, result)
        self._entries[key] = entry
        value: T | ApiError = entry.result
        return value


def scopes(namespaces: Collection[str]) -> list[str]:
    """Return these namespaces if they are few, and otherwise "" for all namespaces."""
    return sorted(namespaces) if len(namespaces) <= _MAX_NAMESPACES else [""]


def stream(client: Client, resource: Resource, namespaces: Collection[str], **selection: Any) -> Iterator[Object]:
    """Yield the objects of some namespaces, with one page in memory at a time. Raises ApiError."""
    for scope in scopes(namespaces):
        listed = list_objects(client, resource.collection(scope), **selection)
        yield from (raw for raw in listed if scope or raw["metadata"]["namespace"] in namespaces)


def _name_of(raw: Object) -> Name:
    return raw["metadata"].get("namespace", ""), raw["metadata"]["name"]
