"""An API client that sends and receives plain JSON.

The API methods of the `kubernetes` package are not used: they build typed models of whole objects, which loses fields
that are newer than the package and takes several times the CPU.
"""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timedelta
from email.utils import parsedate_to_datetime
from functools import partial
from http import HTTPStatus
from pathlib import Path
from types import MappingProxyType
from typing import Any
from urllib.parse import urlencode

from urllib3 import BaseHTTPResponse, HTTPHeaderDict
from urllib3.exceptions import HTTPError

from webhook.common.kube import config, transport
from webhook.common.kube.access import Access
from webhook.common.kube.errors import (
    NO_CREDENTIAL,
    NO_RESPONSE,
    ApiError,
    ConfigError,
    decode_object,
    error_from_response,
    parse_retry_after,
)
from webhook.common.kube.pages import PAGE_BYTES, Page, read_pages
from webhook.common.kube.paths import resource_of
from webhook.common.kube.times import boot_clock
from webhook.common.kube.watch import Watch

__all__ = ["ApiError", "Client", "ConfigError"]

READ_TIMEOUT_SECONDS = 30.0
WATCH_GRACE_SECONDS = 10.0
"""How long a watch may stay silent after the server should have ended it."""

LIST_RETRY_SECONDS = 100.0
"""How long one page of a list is retried while the server is too busy.

Restarting the whole list instead would add to the load, and the list might never finish. A command retries
only for READ_TIMEOUT_SECONDS, because a person or a pipeline waits for it.
"""

_MAX_RETRIES = 10
"""How often a request is retried because the server was too busy. The number is that of client-go."""

MIN_RELOAD_INTERVAL_SECONDS = 10.0
"""The minimum time between two reloads of the configuration after a 401."""

Object = dict[str, Any]
Query = Mapping[str, str]
Body = dict[str, Any] | list[Any]

_JSON = "application/json"
_METADATA = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
_METADATA_LIST = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"


class Client:
    """Calls the API of one cluster. It is thread-safe, and every request can raise ApiError.

    Each request uses the current credential. After a 401, the client reloads its configuration and retries, so tokens
    and client certificates can be replaced at any time. It reloads at most once in MIN_RELOAD_INTERVAL_SECONDS.

    A GET on a broken keep-alive connection is retried once. A write is not, because it may have succeeded. If the
    server is too busy and sends Retry-After, the request is retried then, unless its timeout would be exceeded. The
    parameter `seconds` is that timeout, and `manager` is the field manager of a write.
    """

    on_call: Callable[[str, str, int], None] | None = None
    """Called after each request, and at the start of a watch, with the RBAC verb, the resource and the status.

    A resource may be a subresource, such as "pods/status". The status is 0 if there was no response.
    """

    default_metadata: Mapping[str, Mapping[str, str]] = MappingProxyType({})
    """The "labels" and "annotations" that every created or replaced object gets, unless it has their keys."""

    _is_command = False

    def __init__(
        self, load: Callable[[str], Access], *, context: str = "", user_agent: str, page_bytes: int = PAGE_BYTES
    ) -> None:
        self._load = load
        self._user_agent = user_agent
        self._page_bytes = page_bytes
        self._lock = threading.Lock()
        self._reloaded_at = float("-inf")
        self._server_date = "", 0.0  # The Date header of the last response, and when it arrived.
        self._access = load(context)  # It is replaced as a whole, so reading it needs no lock.

    @classmethod
    def connect(
        cls,
        kubeconfig: Path | None = None,
        *,
        context: str = "",
        user_agent: str = "habitat-webhook",
        connections: int = 16,
        page_bytes: int = PAGE_BYTES,
        as_user: bool = False,
    ) -> Client:
        """Return a client for the cluster that `config.load` finds. Raises ConfigError. Does not connect yet."""
        load = partial(config.load, kubeconfig, connections=connections, as_user=as_user)
        client = cls(load, context=context, user_agent=user_agent, page_bytes=page_bytes)
        client._is_command = as_user
        return client

    @property
    def url(self) -> str:
        return self._access.url

    @property
    def namespace(self) -> str:
        return self._access.namespace

    @property
    def verified(self) -> bool:
        return self._access.server.verify

    def close(self) -> None:
        """Close idle connections. The others close when their calls end."""
        self._access.connections.clear()

    # Reads

    def get(self, path: str, *, metadata_only: bool = False, seconds: float = READ_TIMEOUT_SECONDS) -> Object:
        """Return an object. With `metadata_only`, it is a PartialObjectMetadata without spec, status and data."""
        accept = _METADATA if metadata_only else _JSON
        return self._request_json("get", "GET", path, accept=accept, seconds=seconds)

    def clock(self) -> datetime | None:
        """Return the API server's time, based on the Date header of its last response, or None if that had none."""
        date, received_at = self._server_date
        return parsedate_to_datetime(date) + timedelta(seconds=boot_clock() - received_at) if date else None

    def list(
        self, path: str, *, labels: str = "", fields: str = "", limit: int = 500, metadata_only: bool = False
    ) -> Iterator[Page]:
        """Yield the objects of each page with the resourceVersion of the list, from which a watch can start.

        A page has at most `limit` objects. Pages of large objects have fewer, so that none exceeds the client's
        `page_bytes`. A caller that empties each page before it requests the next one has only one in memory.

        The objects have neither apiVersion nor kind. ApiError 410 means that the list took too long and must be
        restarted.
        """
        query = _selector_query(labels, fields)
        accept = _METADATA_LIST if metadata_only else _JSON
        get = partial(self._get_bytes, "list", path, accept=accept, seconds=READ_TIMEOUT_SECONDS)
        return read_pages(get, query, limit=limit, page_bytes=self._page_bytes, call=f"GET {path}")

    def watch(
        self,
        path: str,
        resource_version: str,
        *,
        labels: str = "",
        fields: str = "",
        metadata_only: bool = False,
        seconds: int = 300,
    ) -> Watch:
        """Return the events after `resource_version`. The server ends the watch after `seconds`."""
        query = _selector_query(labels, fields) | {
            "watch": "true",
            "allowWatchBookmarks": "true",
            "resourceVersion": resource_version,
            "timeoutSeconds": str(seconds),
        }
        accept = _METADATA if metadata_only else _JSON
        # The server is silent until something changes, and some proxies hold back the headers until then.
        timeout = seconds + WATCH_GRACE_SECONDS
        response = self._send("watch", "GET", path, query, accept=accept, seconds=timeout, stream=True)
        return Watch(response, f"WATCH {path}", self._connection_failed)

    def log(
        self,
        pod: str,
        container: str,
        *,
        previous: bool,
        lines: int | None,
        max_bytes: int,
        seconds: float,
        timestamps: bool = False,
    ) -> bytes:
        """Return the last `lines` of a container's log, or all of them for None, cut off after `max_bytes` bytes.

        `pod` is the API path of the pod. `previous` selects the container's previous run. With `timestamps`, each line
        begins with its time in RFC 3339 and a space.
        """
        query = {"container": container, "limitBytes": str(max_bytes)}
        query |= {} if lines is None else {"tailLines": str(lines)}
        query |= {"previous": "true"} if previous else {}
        query |= {"timestamps": "true"} if timestamps else {}
        return self._get_bytes("get", f"{pod}/log", query, max_bytes, "*/*", seconds=seconds)

    # Writes

    def create(
        self,
        path: str,
        body: Object,
        *,
        dry_run: bool = False,
        manager: str = "",
        seconds: float = READ_TIMEOUT_SECONDS,
    ) -> Object:
        """Create an object in a collection, and return it as stored."""
        query = _field_manager_query(manager) | ({"dryRun": "All"} if dry_run else {})
        return self._request_json(
            "create", "POST", path, query, body=self._with_default_metadata(body), seconds=seconds
        )

    def replace(self, path: str, body: Object, *, manager: str = "", seconds: float = READ_TIMEOUT_SECONDS) -> Object:
        """Replace an object. Fails with 409 if the body has a resourceVersion, and the object has changed since."""
        body = self._with_default_metadata(body)
        return self._request_json("update", "PUT", path, _field_manager_query(manager), body=body, seconds=seconds)

    def patch(self, path: str, body: Body, *, manager: str = "", seconds: float = READ_TIMEOUT_SECONDS) -> Object:
        """Apply a JSON Patch (a list, RFC 6902) or a merge patch (a dict, RFC 7396)."""
        return self._request_json("patch", "PATCH", path, _field_manager_query(manager), body=body, seconds=seconds)

    def delete(self, path: str, *, uid: str = "") -> None:
        """Delete an object. If `uid` is given and the object has another one, the request fails with 409."""
        body = {"preconditions": {"uid": uid}} if uid else None
        self._request_json("delete", "DELETE", path, body=body)

    def _with_default_metadata(self, body: Object) -> Object:
        if not self.default_metadata or "metadata" not in body:  # A review of permissions has none, and must have none.
            return body
        metadata = body["metadata"]
        merged = {name: {**values, **(metadata.get(name) or {})} for name, values in self.default_metadata.items()}
        return body | {"metadata": metadata | merged}

    # Sending requests

    def _get_bytes(
        self, verb: str, path: str, query: Query, max_bytes: int | None, accept: str, seconds: float
    ) -> bytes:
        """Return the body of a GET, cut off after `max_bytes`."""
        response = self._send(verb, "GET", path, query, accept=accept, seconds=seconds, stream=True)
        with contextlib.closing(response):
            try:
                return response.read(max_bytes)
            except (HTTPError, OSError) as error:
                raise self._connection_failed(error, f"GET {path}") from error

    def _request_json(self, verb: str, method: str, path: str, query: Query | None = None, **options: Any) -> Object:
        response = self._send(verb, method, path, query or {}, **options)
        return decode_object(response.data, response.status, f"{method} {path}")

    def _send(
        self,
        verb: str,
        method: str,
        path: str,
        query: Query,
        *,
        body: Body | None = None,
        accept: str = _JSON,
        seconds: float = READ_TIMEOUT_SECONDS,
        stream: bool = False,
    ) -> BaseHTTPResponse:
        """Send a request and return the successful response. Its body has been read, unless `stream` is set."""
        call, resource = f"{method} {path}", resource_of(path)
        target = f"{path}?{urlencode(query)}" if query else path
        headers = {"Accept": accept, "User-Agent": self._user_agent}
        if body is not None:
            patch = "application/json-patch+json" if isinstance(body, list) else "application/merge-patch+json"
            headers["Content-Type"] = patch if verb == "patch" else _JSON
        has_reloaded, retries = False, 0
        remaining = LIST_RETRY_SECONDS if verb == "list" and not self._is_command else seconds
        while True:
            access, credential = self._auth_headers(call)
            sent_at = boot_clock()  # A login may wait for a person, so its time does not count.
            try:
                timeout = min(seconds, remaining)
                response = transport.send(access.api, method, target, credential | headers, body, timeout)
                # Reading the body releases the connection.
                content = b"" if stream and response.status < 300 else response.data
            except (HTTPError, OSError) as error:
                self._observe(verb, resource, NO_RESPONSE)
                raise self._connection_failed(error, call) from error
            self._server_date = response.headers.get("Date", ""), boot_clock()
            self._observe(verb, resource, response.status)
            if response.status < 300:
                return response
            if response.status == 401 and not has_reloaded and self._reload(access):
                has_reloaded = True
                continue
            delay = _retry_delay(response, method)
            remaining -= boot_clock() - sent_at + (delay or 0)
            if delay is not None and retries < _MAX_RETRIES and remaining > 0:
                retries += 1
                time.sleep(delay)
                continue
            raise error_from_response(response.status, response.headers, content, call=call, resource=resource)

    def _connection_failed(self, cause: Exception, call: str) -> ApiError:
        """Return the error to raise. After a timeout, close the idle connections, each of which may be dead, too."""
        error = ApiError(NO_RESPONSE, type(cause).__name__, str(cause), call=call)
        if error.timed_out:
            self.close()
        return error

    def _observe(self, verb: str, resource: str, status: int) -> None:
        if self.on_call is not None:
            self.on_call(verb, resource, status)

    def _auth_headers(self, call: str) -> tuple[Access, HTTPHeaderDict]:
        """Return the access, and the headers with its current credential."""
        with self._lock:
            access = self._access
            try:
                authorization = access.refresh()
            except ConfigError as error:
                raise ApiError(NO_RESPONSE, NO_CREDENTIAL, str(error), call=call) from None
            except Exception as error:  # noqa: BLE001 - this reads files, runs plugins and calls identity providers
                message = f"the credential could not be renewed ({type(error).__name__})"
                # Omit the cause, which may contain a credential.
                raise ApiError(NO_RESPONSE, NO_CREDENTIAL, message, call=call) from None
        # Strip the final newline of a token file, which would cause an exception that contains the token.
        authorization = "".join(authorization.splitlines()).strip()
        headers = HTTPHeaderDict(access.impersonation)
        if authorization:
            headers["Authorization"] = authorization
        return access, headers

    def _reload(self, rejected: Access) -> bool:
        """Reload the configuration after `rejected` got a 401. Return whether there may be a new credential."""
        with self._lock:
            if self._access is not rejected:
                return True
            now = time.monotonic()
            if now - self._reloaded_at < MIN_RELOAD_INTERVAL_SECONDS:
                return False
            self._reloaded_at = now
            try:
                self._access = self._load(rejected.context)  # The current context may be another cluster by now.
            except ConfigError:
                return False  # Report the 401. The files may be valid again at the next attempt.
            rejected.connections.clear()
            return True


def _retry_delay(response: BaseHTTPResponse, method: str) -> float | None:
    """Return the seconds after which a failed request may be retried, or None if it may not.

    A write is retried only after 429, because after any other status it may have succeeded.
    """
    is_retryable = response.status == HTTPStatus.TOO_MANY_REQUESTS or (response.status >= 500 and method == "GET")
    return parse_retry_after(response.headers) if is_retryable else None


def _selector_query(labels: str, fields: str) -> dict[str, str]:
    return {name: text for name, text in (("labelSelector", labels), ("fieldSelector", fields)) if text}


def _field_manager_query(name: str) -> dict[str, str]:
    return {"fieldManager": name} if name else {}
