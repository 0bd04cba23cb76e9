"""Get credentials from a plugin or an `auth-provider`, by the rules of `plugin/pkg/client/auth` in client-go.

The code of `kubernetes` (version 37) is not used. Its `exec_provider` hides a plugin's prompt if standard output is a
pipe, lets the plugin consume piped input, ignores `interactiveMode`, and crashes if a plugin fails in a terminal. Its
OIDC code requires a client secret and an old token, has its own rules for TLS and proxies, and does not verify a
provider without a configured CA.
"""

import json
import os
import shutil
import subprocess
import threading
import time
from base64 import b64encode, urlsafe_b64decode
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import quote_plus, urljoin, urlsplit

import yaml
from urllib3 import BaseHTTPResponse, make_headers
from urllib3.exceptions import HTTPError

from webhook.common.kube import transport
from webhook.common.kube.access import Credentials
from webhook.common.kube.errors import ConfigError
from webhook.common.kube.kubeconfig import Entry, Loader, parse_document
from webhook.common.kube.tls import Certificates
from webhook.common.objects.raw import mapping, string
from webhook.common.runtime.files import replacing
from webhook.common.runtime.platform import find_program, is_path
from webhook.common.text import escape_controls

_STDIN = 0
_MODES = ("Never", "IfAvailable", "Always")
_CLUSTER_FIELDS = ("server", "tls-server-name", "insecure-skip-tls-verify", "proxy-url", "disable-compression")
_EXTENSION = "client.authentication.k8s.io/exec"

_EXPIRY_MARGIN_SECONDS = 10
_TIMEOUT_SECONDS = 30.0
_MAX_REQUESTS = 10


class Plugin:
    """Returns the credentials from a user's plugin, and runs the plugin again when they expire. Raises ConfigError.

    The plugin writes to our standard error, and has no timeout, because it may wait for a person to log in.
    """

    def __init__(self, user: Entry, cluster: Entry) -> None:
        settings = user.child("exec")
        for key in ("command", "apiVersion"):
            if not settings.text(key):
                raise user.error(f"has an `exec` without `{key}`")
        label = f"the credential plugin {settings.text('command')!r} of {user.label}"
        self._settings, self._cluster = Entry(user.file, label, settings.fields), cluster
        self._credentials: Credentials | None = None
        self._expires: datetime | None = None

    def __call__(self) -> Credentials:
        if self._credentials is None or (self._expires and datetime.now(UTC) >= self._expires):
            self._credentials, self._expires = self._parse(self._run())
        return self._credentials

    def _run(self) -> bytes:
        """Run the plugin, and return its standard output."""
        settings, interactive = self._settings, self._is_interactive()
        name = settings.text("command")
        variables = {variable.text("name"): variable.text("value") for variable in settings.children("env")}
        try:
            # Search our own PATH first. `subprocess` would search only the one that `env` sets for the plugin.
            program = find_program(str(settings.path("command")) if is_path(name) else name)
            command = shutil.which(program) or program
            return subprocess.run(
                [command, *settings.list_of("args", str)],
                env=os.environ | variables | {"KUBERNETES_EXEC_INFO": self._request(interactive=interactive)},
                stdin=None if interactive else subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                check=True,
            ).stdout
        except FileNotFoundError:
            hint = escape_controls(" ".join(settings.text("installHint").split()))
            problem = f"was not found; {hint or 'install it'}"
        except (OSError, ValueError) as error:
            problem = f"cannot be started ({error}); check `exec` in the kubeconfig"
        except subprocess.CalledProcessError as error:
            cause = f"exit code {error.returncode}" if error.returncode > 0 else f"signal {-error.returncode}"
            problem = f"failed with {cause}; log in again, or run it manually"
        raise settings.error(problem)

    def _is_interactive(self) -> bool:
        mode, is_terminal = self._settings.text("interactiveMode") or "IfAvailable", os.isatty(_STDIN)
        if mode not in _MODES:
            raise self._settings.error(f"has the `interactiveMode` {mode!r}; allowed: {', '.join(_MODES)}")
        if mode == "Always" and not is_terminal:
            raise self._settings.error(
                "has `interactiveMode: Always`, but standard input is not a terminal; "
                "run the command in a terminal, and pass manifests as files"
            )
        return is_terminal and mode != "Never"

    def _request(self, *, interactive: bool) -> str:
        spec: dict[str, Any] = {"interactive": interactive}
        if self._settings.fields.get("provideClusterInfo"):
            spec["cluster"] = _cluster_info(self._cluster)
        request = {"kind": "ExecCredential", "apiVersion": self._settings.text("apiVersion"), "spec": spec}
        # Shell scripts search this text, so it has no spaces, as in Go. An extension may have a value with a YAML tag.
        return json.dumps(request, separators=(",", ":"), default=str)

    def _parse(self, output: bytes) -> tuple[Credentials, datetime | None]:
        """Return the credentials in a plugin's output, and when they expire. Errors never quote the output."""
        try:
            response = parse_document(output)
        except yaml.YAMLError:
            response = None
        version = self._settings.text("apiVersion")
        if not isinstance(response, dict) or response.get("apiVersion") != version:
            raise self._invalid(f"no ExecCredential of the version {version}")
        status = mapping(response, "status")
        token, certificate, key = (string(status, name) for name in ("token", "clientCertificateData", "clientKeyData"))
        if not token and not (certificate and key):
            raise self._invalid("no credential")
        timestamp = status.get("expirationTimestamp")
        try:
            expires = datetime.fromisoformat(str(timestamp)) if timestamp else None
        except ValueError:
            raise self._invalid("an `expirationTimestamp` that is not in RFC 3339 format") from None
        if expires is not None:
            # Go's zero time, in the year 1, means that the credentials do not expire.
            expires = expires.replace(tzinfo=expires.tzinfo or UTC) if expires.year > 1 else None
        return Credentials(f"Bearer {token}" if token else "", certificate.encode(), key.encode()), expires

    def _invalid(self, result: str) -> ConfigError:
        return self._settings.error(f"returned {result}; run it manually")


def _cluster_info(cluster: Entry) -> dict[str, Any]:
    """Return what a plugin gets with `provideClusterInfo` (`ConfigToExecCluster` in `rest/exec.go`)."""
    info = {key: cluster.fields[key] for key in _CLUSTER_FIELDS if cluster.fields.get(key)}
    if ca := cluster.reader("certificate-authority")():
        info["certificate-authority-data"] = b64encode(ca).decode()
    extensions = {entry.text("name"): entry.fields.get("extension") for entry in cluster.children("extensions")}
    return info | {"config": extensions.get(_EXTENSION)}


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
                _save(previous, tokens)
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


def _save(settings: Entry, tokens: Mapping[str, str]) -> None:
    text = _with_tokens(settings.file.read_bytes(), settings, tokens)
    with replacing(settings.file) as file:
        file.write(text.encode())


def _with_tokens(content: bytes, settings: Entry, tokens: Mapping[str, str]) -> str:
    """Return a kubeconfig with new tokens for each user that has the same refresh token."""
    try:
        document = json.loads(content)
    except ValueError:
        # kubectl reads `y` and 012345678901 differently from PyYAML, so each value keeps its spelling and its quotes.
        root = next(yaml.compose_all(content, Loader))
        for node in _mappings(root):
            if {key.value: value.value for key, value in node.value}.get("refresh-token") == settings.text(
                "refresh-token"
            ):
                node.value = [pair for pair in node.value if pair[0].value not in tokens]
                node.value += [(_quoted(key), _quoted(value)) for key, value in tokens.items()]
        return str(yaml.serialize(root, allow_unicode=True))
    for entry in document["users"]:
        provider = mapping(mapping(entry, "user"), "auth-provider")
        if provider.get("config") == settings.fields:
            provider["config"].update(tokens)
    return json.dumps(document, indent=2)


def _mappings(root: yaml.Node | None) -> Iterator[yaml.Node]:
    """Yield each mapping of a document once, however many aliases it has."""
    pending, seen = [root], set()
    while pending:
        if (node := pending.pop()) in seen:
            continue
        seen.add(node)
        if isinstance(node, yaml.MappingNode):
            pending += [value for _, value in node.value]
            yield node
        elif isinstance(node, yaml.SequenceNode):
            pending += node.value


def _quoted(text: str) -> yaml.Node:
    return yaml.ScalarNode("tag:yaml.org,2002:str", text, style='"')


def _no_token(user: Entry, reason: str) -> ConfigError:
    return user.error(f"got no token from its identity provider ({reason}); log in again")
