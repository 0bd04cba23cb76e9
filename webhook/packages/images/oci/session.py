"""Authenticate requests to a container registry with a password or a bearer token.

A credential is sent only to its registry, and to the token service that the registry names. That service must be on the
registry's domain or be trusted explicitly.

The protocol is described in https://distribution.github.io/distribution/spec/auth/token/ and, for identity tokens, in
https://distribution.github.io/distribution/spec/auth/oauth/
"""

import math
import re
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import BinaryIO
from urllib.parse import urlencode, urljoin, urlsplit

from webhook import __version__
from webhook.common.text import quote_value
from webhook.packages.images.http import HttpClient, HttpRequestError, Response
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.realms import realm_is_trusted

IDENTITY_TOKEN_USER = "<token>"  # noqa: S105 - a marker, not a secret
"""The user name that marks a password as an identity token, as in Docker's credential helpers."""

_DEFAULT_TOKEN_LIFETIME_SECONDS = 60.0
"""The assumed lifetime of a token if the token service does not state one."""

_MAX_TOKEN_REDIRECTS = 3

Scopes = tuple[str, ...]
"""The permissions of a token, such as ("repository:core/redis:pull,push",)."""

_ITEM = re.compile(r'([\w!#$%&\'*+.^`|~-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?')


class RegistrySession:
    """Sends authenticated requests to the registry API at `url`. It is safe for concurrent use.

    `credential` returns the value for `Authorization: Basic`, or "" for anonymous access. It is called only when the
    registry requires authentication. `trusted` lists token services on other domains that may receive the credential,
    such as https://auth.example.com.

    Error messages name `setting` as the place to correct the credential, and use `trust_advice` to explain how to trust
    a token service.
    """

    def __init__(
        self,
        http: HttpClient,
        url: str,
        credential: Callable[[], str],
        trusted: Collection[str] = (),
        *,
        setting: str,
        trust_advice: str,
    ) -> None:
        self._http = http
        self._url = url
        self._credential = credential
        self._trusted = trusted
        self._setting = setting
        self._trust_advice = trust_advice
        self._lock = threading.Lock()
        self._challenge = _Challenge()
        self._has_pinged = False
        self._cached_headers: dict[Scopes, tuple[str, float]] = {}

    def send(
        self,
        url: str,
        headers: dict[str, str],
        method: str,
        scopes: Scopes,
        body: bytes | Iterable[bytes] | None = None,
        timeout: float | None = None,
        output: BinaryIO | None = None,
    ) -> Response:
        """Send a request like `HttpClient.send`, and authenticate if the registry requires it.

        A request to another server is sent without credentials. Raises HttpRequestError, and RegistryError if no token
        can be obtained.
        """
        if url_origin(url) != url_origin(self._url):
            return self._http.send(url, headers, method, body, timeout, output)
        value = self._authorization(scopes)
        response = self._http.send(url, headers | _authorization_header(value), method, body, timeout, output)
        if response.status != HTTPStatus.UNAUTHORIZED and (response.status != HTTPStatus.FORBIDDEN or value):
            return response
        renewed = self._authorization(scopes, value, _parse_challenge(response))
        if renewed in ("", value):
            return response
        return self._http.send(url, headers | _authorization_header(renewed), method, body, timeout, output)

    def _authorization(self, scopes: Scopes, rejected: str = "", challenge: _Challenge | None = None) -> str:
        """Return the value of the Authorization header, or "" if the registry has not required one.

        After a failed request, `rejected` is the value that was sent, and `challenge` is the registry's response to it.
        """
        with self._lock:
            if challenge and challenge.scheme:
                self._challenge = challenge
            elif challenge and not self._challenge.scheme and not self._has_pinged:
                # Docker requests this URL first, so some registries send their challenge only there.
                self._challenge = _parse_challenge(self._http.send(f"{self._url}/v2/", {}))
                self._has_pinged = True
            value, expires_at = self._cached_headers.get(scopes, ("", 0.0))
            if value in ("", rejected) or time.monotonic() >= expires_at:
                # A registry can require additional scopes. Order matters: some token services read only the first.
                required_scopes = challenge.parameters.get("scope", "").split() if challenge else ()
                ordered = (*required_scopes, *scopes) if rejected else (*scopes, *required_scopes)
                value, seconds = self._authenticate(tuple(dict.fromkeys(ordered)))
                self._cached_headers[scopes] = value, time.monotonic() + seconds
            return value

    def _authenticate(self, scopes: Scopes) -> tuple[str, float]:
        """Return a header value that satisfies the current challenge, and its lifetime in seconds."""
        if self._challenge.scheme == "basic" and (credential := self._credential()):
            return f"Basic {credential}", math.inf
        if self._challenge.scheme == "bearer":
            token, seconds = self._fetch_token(scopes)
            return f"Bearer {token}", seconds
        return "", 0.0

    def _fetch_token(self, scopes: Scopes) -> tuple[str, float]:
        realm, service = (self._challenge.parameters.get(name, "") for name in ("realm", "service"))
        for _ in range(_MAX_TOKEN_REDIRECTS):
            if not realm_is_trusted(realm, self._url, self._trusted):
                raise RegistryError(
                    f"{self._url} names the token service {quote_value(realm)}, which is not on its domain; if you "
                    f"trust it, {self._trust_advice}"
                )
            response = self._request_token(realm, service, scopes)
            if response.status not in range(300, 400) or "Location" not in response.headers:
                break
            with suppress(ValueError):
                realm = urljoin(realm, response.headers["Location"].partition("?")[0])
        if response.status == HTTPStatus.TOO_MANY_REQUESTS or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            raise HttpRequestError(f"has a token service that returned {response.status_line}")
        try:
            content = response.json()
        except ValueError:
            content = None
        fields = content if isinstance(content, dict) else {}
        token = fields.get("token") or fields.get("access_token")
        if response.status != HTTPStatus.OK or not isinstance(token, str) or not re.fullmatch(r"[\x21-\x7e]+", token):
            raise RegistryError(
                f"{quote_value(realm)} returned {response.status_line}, without a token; check {self._setting}"
            )
        seconds = fields.get("expires_in")
        # Renew the token early, so that it does not expire during a slow request.
        return token, (seconds if isinstance(seconds, int) and seconds > 0 else _DEFAULT_TOKEN_LIFETIME_SECONDS) * 0.8

    def _request_token(self, realm: str, service: str, scopes: Scopes) -> Response:
        credential = self._credential()
        if identity := _identity_token(credential):
            form = {
                "grant_type": "refresh_token",
                "service": service,
                "scope": " ".join(scopes),
                "client_id": f"habitat-webhook/{__version__}",
                "refresh_token": identity,
            }
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
            response = self._http.send(realm, headers, "POST", urlencode(form).encode())
            if response.status not in (HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED):  # It supports OAuth 2.
                return response
        query = urlencode([*([("service", service)] if service else []), *(("scope", scope) for scope in scopes)])
        headers = {"Authorization": f"Basic {credential}"} if credential else {}
        return self._http.send(f"{realm}{'&' if '?' in realm else '?'}{query}", headers)


def encode_credential(user: str, password: str) -> str:
    """Encode a user name and a password for `Authorization: Basic`."""
    return b64encode(f"{user}:{password}".encode()).decode()


def _parse_challenge(response: Response) -> _Challenge:
    return _Challenge.parse(response.headers.get_all("WWW-Authenticate", []))


def _authorization_header(value: str) -> dict[str, str]:
    return {"Authorization": value} if value else {}


def _identity_token(credential: str) -> str:
    """Return the identity token in a credential, or "" if the credential has a password."""
    try:
        user, _, password = b64decode(credential).decode().partition(":")
    except ValueError:
        return ""
    return password if user == IDENTITY_TOKEN_USER else ""


def url_origin(url: str) -> tuple[str, str | None, int]:
    """Return the scheme, host, and port of a URL. Raises ValueError.

    The default port is filled in, because some registries add :443 to the URLs that they return.
    """
    parts = urlsplit(url)
    return parts.scheme, parts.hostname, parts.port or (443 if parts.scheme == "https" else 80)


@dataclass(frozen=True, slots=True)
class _Challenge:
    """A challenge in a WWW-Authenticate header (RFC 9110, section 11.6.1)."""

    scheme: str = ""
    """The scheme in lowercase, or "" if there was no supported challenge."""

    parameters: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, headers: Iterable[str]) -> _Challenge:
        """Return the first Basic or Bearer challenge. Registries can offer other schemes before it."""
        challenges: list[tuple[str, dict[str, str]]] = []
        for item in _ITEM.finditer(", ".join(headers)):
            name, quoted, plain = item.groups()
            if quoted is None and plain is None:
                challenges.append((name.lower(), {}))
            elif challenges:
                challenges[-1][1][name.lower()] = plain if quoted is None else re.sub(r"\\(.)", r"\1", quoted)
        return next((cls(*challenge) for challenge in challenges if challenge[0] in ("basic", "bearer")), cls())
