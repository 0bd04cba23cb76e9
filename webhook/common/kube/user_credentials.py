"""Derive the identity that requests carry from a user in a kubeconfig, by the rules of client-go."""

import re
from base64 import b64encode
from collections.abc import Callable
from urllib.parse import quote, unquote

from urllib3 import HTTPHeaderDict

from webhook.common.kube.access import Credentials
from webhook.common.kube.kubeconfig import Entry
from webhook.common.kube.oidc import provider_authorization
from webhook.common.kube.plugins import Plugin
from webhook.common.runtime.files import LatestContent

_LOGIN = re.compile(r"(?<=://)([^/]*)@")
_HEADER_NAME_PUNCTUATION = "!#$&'*+^`|"
"""The characters that a header name may contain, besides letters, digits and `_.-~`."""


def without_login(url: str) -> tuple[str, str]:
    """Return a URL without `user:password@`, so that messages can name it, and the Authorization header for that."""
    match = _LOGIN.search(url)
    if not match:
        return url, ""
    name, _, password = match[1].partition(":")
    return url[: match.start()] + url[match.end() :], _basic_authorization(unquote(name), unquote(password))


def _basic_authorization(name: str, password: str) -> str:
    return f"Basic {b64encode(f'{name}:{password}'.encode()).decode()}"


def user_credentials(user: Entry, cluster: Entry, login: str) -> Callable[[], Credentials]:
    """Return a function that returns the credentials of a user, with the precedence of client-go.

    The `login` in the server's URL wins: net/http sets it first (`send` in client.go), and client-go replaces no
    Authorization header (`transport/round_trippers.go`). Both functions raise ConfigError or OSError.
    """
    certificate = user.reader("client-certificate")
    key = user.reader("client-key") if certificate() else bytes
    if certificate() and not key():
        raise user.error("has a `client-certificate` without a `client-key`")
    authorization = (lambda: login) if login else _static_authorization(user)
    if not authorization:
        if user.fields.get("exec") is not None and not certificate():
            return Plugin(user, cluster)
        if user.fields.get("auth-provider") is not None:
            authorization = provider_authorization(user)
    return lambda: Credentials(authorization() if authorization else "", certificate(), key())


def _static_authorization(user: Entry) -> Callable[[], str] | None:
    """Return a function that returns the Authorization header, or None if the user has no token or password."""
    token, file = user.text("token"), user.path("tokenFile")
    if file:
        read_token = LatestContent(file, token.encode() or file.read_bytes())
        return lambda: f"Bearer {read_token().decode('latin-1').strip()}"
    if token:
        return lambda: f"Bearer {token}"
    name, password = user.text("username"), user.text("password")
    if name or password:
        return lambda: _basic_authorization(name, password)
    return None


def impersonation_headers(user: Entry) -> HTTPHeaderDict:
    """Return the headers that name another user to impersonate."""
    name, uid = user.text("as"), user.text("as-uid")
    groups, extra = user.fields.get("as-groups") or [], user.fields.get("as-user-extra") or {}
    if not name and (uid or groups or extra):
        raise user.error("has `as-uid`, `as-groups` or `as-user-extra` without `as`; add `as`")
    lists = [groups, *extra.values()] if isinstance(extra, dict) else [None]
    if not all(isinstance(values, list) and all(isinstance(value, str) for value in values) for values in lists):
        raise user.error("has an `as-groups` or `as-user-extra` that does not consist of lists of strings")
    headers = HTTPHeaderDict()
    values_by_header = {"User": [name], "Uid": [uid], "Group": groups}
    for key, values in (
        values_by_header | {f"Extra-{quote(str(key), _HEADER_NAME_PUNCTUATION)}": extra[key] for key in extra}
    ).items():
        for value in filter(None, values):
            if not value.isprintable():
                raise user.error("impersonates a user, group or extra value with control characters")
            headers.add(f"Impersonate-{key}", value.encode().decode("latin-1"))  # This sends it as UTF-8.
    return headers
