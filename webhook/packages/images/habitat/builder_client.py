"""The client for Habitat Builder's API. It finds the latest release in a channel, and reads package metadata."""

import random
import time
from collections.abc import Collection, Iterable, Mapping
from functools import partial
from http import HTTPStatus
from typing import Any
from urllib.parse import quote

from webhook.common.findings.links import DOCS_URL
from webhook.common.objects.raw import objects, string
from webhook.common.text import quote_value
from webhook.packages.images.habitat.defaults import TARGETS
from webhook.packages.images.habitat.release import Package, Release, TagError, is_sortable
from webhook.packages.images.http import HttpClient, HttpRequestError, Response
from webhook.packages.images.retry import RetryPolicy

RETRY_POLICY = RetryPolicy(retries=4, initial_seconds=0.5, max_seconds=30.0)
"""Builder limits unknown clients to 2 requests per second, and sends no Retry-After header."""

MAX_FAILURE_SECONDS = 60.0
"""Once failed requests have taken this long in total, the client stops sending further ones."""

_MIN_SECONDS_PER_FAILURE = MAX_FAILURE_SECONDS / 3
"""A failed request counts as at least this long, so that the client gives up after three of them."""

_TRANSIENT_STATUSES = frozenset({422, 429, 500, 502, 503, 504})
"""Builder also responds with 422 when it cannot reach its database."""

_EXPECTED_STATUSES = frozenset({HTTPStatus.OK, HTTPStatus.NOT_FOUND})

_PARTS_WITH_RELEASE = 3
"""The number of parts after the origin in an identifier that includes a release."""

_PAGE_SIZE = 50
_MAX_LISTED_RELEASES = 500
"""The number of releases among which a version that Builder cannot sort is searched."""

ReleaseQuery = tuple[Package, str]
"""A package and a channel."""


def batch_key(query: ReleaseQuery) -> ReleaseQuery:
    """Return a key that is equal for queries that one request can resolve: those with the same origin and channel.

    A query for a specific version needs its own request.
    """
    package, channel = query
    return query if package.version else (Package(package.origin, ""), channel)


class BuilderError(Exception):
    """A request to Builder failed. The message gives the cause and the next step.

    `transient` is true if a retry may succeed. `throttled` is true if Builder is rate limiting this client, which
    affects all requests. `retry_after` is the delay in seconds that Builder requested, or 0.
    """

    def __init__(
        self, message: str, *, transient: bool = False, throttled: bool = False, retry_after: float = 0
    ) -> None:
        super().__init__(message)
        self.transient = transient
        self.throttled = throttled
        self.retry_after = retry_after


class NoReleaseError(BuilderError):
    """The channel has no release of the package, or the token does not permit reading it."""


class UnreachableError(BuilderError):
    """No usable response has arrived from Builder."""


class BuilderClient:
    """A client for one Builder instance.

    `url` is an address such as https://bldr.habitat.sh. As with `hab`, a URL that has a path is taken as the API root.
    `token` is an optional personal access token; the constructor raises ValueError if it cannot be sent in a header.
    Error messages name `setting` as the place where users configure the token.

    `target` is the platform of the packages, and `spacing` is the minimum number of seconds between requests. Callers
    that schedule their own retries pass `retry=False`.
    """

    def __init__(
        self,
        url: str,
        token: str = "",
        target: str = TARGETS[0],
        *,
        http: HttpClient | None = None,
        retry: bool = True,
        spacing: float = 0.0,
        setting: str = "HAB_AUTH_TOKEN",
    ) -> None:
        if not (token.isascii() and token.isprintable()) or " " in token:
            raise ValueError("the token contains spaces, line breaks or characters that are not ASCII")
        self.url = url.rstrip("/")
        self.target = target
        self.requests = 0
        """The number of requests that this client has sent."""

        self._api_url = self.url if "/" in self.url.partition("://")[2] else f"{self.url}/v1"
        self._headers = {"Accept": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self.http = http or HttpClient()
        self._retries = retry
        self._spacing = spacing
        self._setting = setting
        self._next_request_at = 0.0
        self._failure_seconds = 0.0

    @property
    def not_found_advice(self) -> str:
        """The advice for a package that is not found.

        Builder sends the same response if the token does not permit reading the package.
        """
        if "Authorization" in self._headers:
            return f"if the package is private, check that {self._setting} belongs to a member of its origin"
        return f"if the package is private, set {self._setting}"

    def query(self, queries: Iterable[ReleaseQuery]) -> Mapping[ReleaseQuery, Release | BuilderError]:
        """Return the latest release or an error for each query. One failure does not affect the other queries.

        All packages of one origin and channel are resolved with a single request.
        """
        batches: dict[ReleaseQuery, list[ReleaseQuery]] = {}
        for query in set(queries):
            batches.setdefault(batch_key(query), []).append(query)
        results: dict[ReleaseQuery, Release | BuilderError] = {}
        # The order is random, so that the same packages are not always skipped after repeated failures.
        for batch, batch_queries in random.sample(list(batches.items()), len(batches)):
            listed = self.query_batch(batch, batch_queries)
            results |= {query: self.query_one(query) for query in batch_queries} if listed is None else listed
        return results

    def query_batch(
        self, batch: ReleaseQuery, queries: Iterable[ReleaseQuery]
    ) -> Mapping[ReleaseQuery, Release | BuilderError] | None:
        """Resolve the queries of one `batch_key` with a single request. Return None if each needs its own request.

        Builder cannot list a specific version, and its listing fails if it cannot sort the versions of any package in
        the origin. Where the listing works, it is preferable even for one package, because Builder caches other
        responses for 15 minutes, even after the promotion of a whole channel.
        """
        package, channel = batch
        if package.version:
            return None
        try:
            listed = self._list_latest(package.origin, channel)
        except BuilderError as error:
            return dict.fromkeys(queries, error)
        return None if listed is None else {query: self._release_from_list(*query, listed) for query in queries}

    def query_one(self, query: ReleaseQuery) -> Release | BuilderError:
        """Resolve one query with its own request, and return an error instead of raising it."""
        try:
            return self.latest(*query)
        except BuilderError as error:
            return error

    def latest(self, package: Package, channel: str) -> Release:
        """Return the latest release of a package in a channel. Raises BuilderError."""
        version = (package.version,) if package.version else ()
        path = _join_path("channels", package.origin, channel, "pkgs", package.name, *version, "latest")
        response = self._get(package, path, _EXPECTED_STATUSES | {HTTPStatus.INTERNAL_SERVER_ERROR})
        if response.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            self._check_versions(package, channel)
            if not self._retries:
                raise self.status_error(response)
            response = self._get(package, path)
        if response.status == HTTPStatus.NOT_FOUND:
            raise self.no_release_error(package, channel)
        return self._parse_release(self._decode_json(response, package), package)

    def package_metadata(self, ident: str, channel: str = "", target: str = "") -> Mapping[str, Any] | None:
        """Return Builder's metadata for a package, or None if there is no such package. Raises BuilderError.

        If `ident` has no release, the latest one is used. Without a `channel`, all channels are searched, but Builder
        then leaves `config` and `manifest` empty.
        """
        origin, *rest = ident.split("/")
        prefix = ("channels", origin, channel, "pkgs") if channel else ("pkgs", origin)
        path = _join_path(*prefix, *rest, *(() if len(rest) == _PARTS_WITH_RELEASE else ("latest",)))
        response = self._get(ident, path, target=target)
        if response.status == HTTPStatus.NOT_FOUND:
            return None
        content = self._decode_json(response, ident)
        if not isinstance(content, dict):
            raise self.invalid_response_error(ident, "describes no package")
        return content

    def _release_from_list(self, package: Package, channel: str, listed: Mapping[str, Any]) -> Release | BuilderError:
        """Return the release of a package from the listing of its origin."""
        if package.name not in listed:
            return self.no_release_error(package, channel)
        try:
            return self._parse_release({"ident": listed[package.name]}, package)
        except BuilderError as error:
            return error

    def _get(
        self, subject: object, path: str, statuses: Collection[int] = _EXPECTED_STATUSES, target: str = ""
    ) -> Response:
        """Return a response with one of the given statuses, retrying transient errors. Raises BuilderError."""
        if self._failure_seconds >= MAX_FAILURE_SECONDS:
            message = f"skipped {subject}, because too many requests to {self.url} have failed; try again"
            raise BuilderError(message, transient=True)
        send, started = partial(self._send, path, statuses, f"target={target or self.target}"), time.monotonic()
        if not self._retries:
            return send()
        try:
            return RETRY_POLICY.retrying(is_transient, seconds=MAX_FAILURE_SECONDS)(send)
        except BuilderError as error:
            if error.transient:
                self._failure_seconds += max(_MIN_SECONDS_PER_FAILURE, time.monotonic() - started)
            raise

    def _list_latest(self, origin: str, channel: str) -> Mapping[str, Any] | None:
        """Return the latest release of each package in a channel, by package name.

        Return None if Builder cannot produce the listing, or if it predates this endpoint, which was added in 2020.
        """
        path = _join_path("channels", origin, channel, "pkgs", "_latest")
        response = self._get(origin, path, _EXPECTED_STATUSES | {HTTPStatus.INTERNAL_SERVER_ERROR})
        if response.status != HTTPStatus.OK:
            return None
        content = self._decode_json(response, origin)
        listed = content.get("data") if isinstance(content, dict) else None
        if not isinstance(listed, list):
            raise self.invalid_response_error(origin, "lists no packages")
        if "channel" not in content:
            return None  # An old Builder has searched for a package named "_latest".
        return {str(ident.get("name")): ident for ident in listed if isinstance(ident, dict)}

    def _check_versions(self, package: Package, channel: str) -> None:
        """Raise BuilderError if the channel has a version of the package that Builder cannot sort.

        Builder orders this list as text, so it works even then. It has the releases for all platforms.
        """
        path = _join_path("channels", package.origin, channel, "pkgs", package.name, *filter(None, [package.version]))
        for start in range(0, _MAX_LISTED_RELEASES, _PAGE_SIZE):
            try:
                response = self._send(path, (HTTPStatus.OK, HTTPStatus.PARTIAL_CONTENT), f"range={start}")
                content = response.json()
            except BuilderError, ValueError:
                return
            for ident in objects(content, "data") if isinstance(content, dict) else ():
                if not is_sortable(version := string(ident, "version")):
                    raise BuilderError(
                        f"{self.url} cannot find the latest release of {package} in the channel {channel}, because it "
                        f"cannot sort the version {quote_value(version)}; demote the releases of that version, and use "
                        "versions that begin with numbers such as 1.2.3"
                    )
            if response.status == HTTPStatus.OK:
                return

    def no_release_error(self, package: Package, *channels: str) -> NoReleaseError:
        subject = (
            f"the channel {channels[0]} has" if len(channels) == 1 else f"the channels {' and '.join(channels)} have"
        )
        return NoReleaseError(f"{subject} no release of {package} for {self.target}; {self.not_found_advice}")

    def _decode_json(self, response: Response, subject: object) -> Any:
        try:
            return response.json()
        except ValueError as error:
            raise self.invalid_response_error(subject, error) from None

    def _parse_release(self, content: Any, package: Package) -> Release:
        try:
            return Release.read(content, package)
        except TagError as error:
            raise BuilderError(f"the latest release of {package} {error}") from None
        except ValueError as error:
            raise self.invalid_response_error(package, error) from None

    def invalid_response_error(self, subject: object, problem: object) -> BuilderError:
        return BuilderError(f"the response of {self.url} for {subject} {problem}; check the address")

    def _send(self, path: str, statuses: Collection[int], query: str) -> Response:
        if (wait := self._next_request_at - time.monotonic()) > 0:
            time.sleep(wait)
        self._next_request_at = time.monotonic() + self._spacing
        self.requests += 1
        try:
            response = self.http.send(f"{self._api_url}/depot/{path}?{query}", self._headers)
        except HttpRequestError as error:
            raise self.connection_error(error) from None
        if response.status in statuses:
            return response
        raise self.status_error(response)

    def connection_error(self, error: HttpRequestError) -> BuilderError:
        advice = error.advice or "try again later"
        return UnreachableError(f"Builder at {self.url} {error}; {advice}", transient=not error.advice)

    def status_error(self, response: Response) -> BuilderError:
        """Return the error for a response with an unexpected status."""
        status = f"{self.url} returned {response.status_line}"
        if response.status == HTTPStatus.UNPROCESSABLE_ENTITY and response.body.startswith(b"Invalid package target"):
            return BuilderError(
                f"{self.url} does not serve packages for {self.target}; ask its administrator to add that platform to "
                "api.targets of builder-api"
            )
        if response.status in _TRANSIENT_STATUSES:
            throttled = response.status == HTTPStatus.TOO_MANY_REQUESTS
            message = f"{status}; try again later"
            return BuilderError(message, transient=True, throttled=throttled, retry_after=response.retry_after)
        location = response.headers.get("Location", "")
        if response.status in range(300, 400) and location:
            return BuilderError(f"{self.url} redirects to {quote_value(location)}; use the address of Builder itself")
        # Builder restricts downloads in this way (builder-api, server/resources/pkgs.rs, `download_package`).
        has_token, docs_link = "Authorization" in self._headers, f"{DOCS_URL}/image-from-a-package.md#before-you-begin"
        if response.status == HTTPStatus.UNAUTHORIZED and not has_token:
            return BuilderError(f"{status}; it needs a personal access token in {self._setting} ({docs_link})")
        if response.status == HTTPStatus.UNAUTHORIZED:  # This also happens for public packages.
            return BuilderError(
                f"{status}; it does not accept the token in {self._setting}. Create a new one in your profile there, "
                "because a token is valid only for the Builder that has issued it"
            )
        if response.status == HTTPStatus.FORBIDDEN and has_token:
            advice = "if it needs a license key, add one to the profile that the token belongs to"
            return BuilderError(f"{status}; {advice} ({docs_link})")
        return BuilderError(f"{status}; check the address of Builder and {self._setting}")

    def download_request(self, *path: str) -> tuple[str, dict[str, str]]:
        """Return the URL of a file below /depot, and the headers to request it with."""
        return f"{self._api_url}/depot/{_join_path(*path)}?target={self.target}", self._headers


def _join_path(*parts: str) -> str:
    return "/".join(quote(part, safe="") for part in parts)


def is_transient(outcome: object) -> bool:
    """Return whether the result or the error of a request calls for a retry."""
    return isinstance(outcome, BuilderError) and outcome.transient
