"""Get a token from the `auth-provider` of a kubeconfig, by the rules of `plugin/pkg/client/auth/oidc` in client-go.

The OIDC code of `kubernetes` (version 37) is not used. It requires a client secret and an old token, has its own rules
for TLS and proxies, and does not verify a provider without a configured CA.
"""

import json
import threading
import time
from base64 import urlsafe_b64decode
from collections.abc import Callable, Mapping
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import quote_plus, urljoin, urlsplit

from urllib3 import BaseHTTPResponse, make_headers
from urllib3.exceptions import HTTPError

from webhook.common.kube import transport
from webhook.common.kube.errors import ConfigError
from webhook.common.kube.kubeconfig import Entry
from webhook.common.kube.saved_tokens import save_tokens
from webhook.common.kube.tls import Certificates
from webhook.common.objects.raw import string

_EXPIRY_MARGIN_SECONDS = 10
_TIMEOUT_SECONDS = 30.0
_MAX_REQUESTS = 10


def provider_authorization(user: Entry) -> Callable[[], str]:
    """Return a function that returns the current Authorization header. Both raise ConfigError."""
    provider = user.child("auth-provider")
    if (name := provider.text("name")) != "oidc":
        raise provider.error(f"has the `auth-provider` {name!r}, which kubectl does not support; use `oidc`, or `exec`")
    return _OidcProvider(provider.child("config"))


class _OidcProvider:
    """Renews an expired token and saves it in the kubeconfig, because a refresh token may be valid only once."""

    def __init__(self, settings: Entry) -> None:
        self._settings, self._lock = settings, threading.Lock()

    def __call__(self) -> str:
        with self._lock:
            if _has_expired(self._settings.text("id-token"), can_renew=bool(self._settings.text("refresh-token"))):
                previous, tokens = self._settings, self._renew()
                self._settings = replace(previous, fields={**previous.fields, **tokens})
                save_tokens(previous, tokens)
            return f"Bearer {self._settings.text('id-token')}"

    def _renew(self) -> dict[str, str]:
        text = self._settings.text
        for key in ("idp-issuer-url", "refresh-token"):
            if not text(key):
                raise _no_token(self._settings, f"`{key}` is missing")
        _, discovery = self._request("GET", f"{text('idp-issuer-url').rstrip('/')}/.well-known/openid-configuration")
        url = string(discovery, "token_endpoint")
        if not url:
            raise _no_token(self._settings, "it names no token endpoint")
        form = {"grant_type": "refresh_token", "refresh_token": text("refresh-token")}
        client = {"client_id": text("client-id"), "client_secret": text("client-secret")}
        # Providers expect the client in a header or in the form. kubectl tries both, in this order.
        login = make_headers(basic_auth=":".join(map(quote_plus, client.values())))
        status, response = self._request("POST", url, fields=form, headers=login, encode_multipart=False)
        if status != HTTPStatus.OK:
            form |= {key: value for key, value in client.items() if value}
            status, response = self._request("POST", url, fields=form, encode_multipart=False)
        if not string(response, "id_token"):
            raise _no_token(self._settings, f"the response has status {status}, and no ID token")
        refresh_token = string(response, "refresh_token") or text("refresh-token")
        return {"id-token": response["id_token"], "refresh-token": refresh_token}

    def _request(self, method: str, url: str, **options: Any) -> tuple[int, Mapping[str, Any]]:
        """Return the status of a request, and the content of a successful response."""
        # Unlike other paths of a kubeconfig, this one is relative to the working directory.
        ca = self._settings.reader("idp-certificate-authority", Path())()
        try:
            response = _follow_redirects(method, url, Certificates(ca), options)
            content = response.json() if response.status == HTTPStatus.OK else {}
        except (HTTPError, OSError, ValueError) as error:
            raise _no_token(self._settings, type(error).__name__) from None  # The error's text may contain a token.
        return response.status, content if isinstance(content, dict) else {}


def _follow_redirects(method: str, url: str, certificates: Certificates, options: dict[str, Any]) -> BaseHTTPResponse:
    """Send a request as Go's client does (net/http/client.go, `redirectBehavior`). Each host has its own proxy."""
    for _ in range(_MAX_REQUESTS):
        with transport.api_client(transport.Server(url), certificates).rest_client.pool_manager as connections:
            response: BaseHTTPResponse = connections.request(method, url, timeout=_TIMEOUT_SECONDS, **options)
        if not (location := response.get_redirect_location()):
            break
        if response.status not in (HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT):
            method, options = "GET", {}
        previous, url = url, urljoin(url, location)
        if options and (urlsplit(previous).scheme, urlsplit(url).scheme) == ("https", "http"):
            break  # Go would send the refresh token unencrypted.
        if urlsplit(url).netloc != urlsplit(previous).netloc:
            options = {name: value for name, value in options.items() if name != "headers"}
    return response


def _has_expired(token: str, *, can_renew: bool) -> bool:
    """Return whether an ID token is about to expire, or is missing or malformed. kubectl renews one without an end."""
    try:
        claims = json.loads(urlsafe_b64decode(token.split(".")[1] + "=="))
        return float(claims["exp"]) < time.time() + _EXPIRY_MARGIN_SECONDS if "exp" in claims else can_renew
    except LookupError, TypeError, ValueError:
        return True


def _no_token(user: Entry, reason: str) -> ConfigError:
    return user.error(f"got no token from its identity provider ({reason}); log in again")
