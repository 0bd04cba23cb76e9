"""Find the cluster and the credential: the pod's ServiceAccount, or a kubeconfig."""

import os
import re
import ssl
from base64 import b64encode
from collections.abc import Callable, Sequence
from pathlib import Path
from urllib.parse import quote, unquote

import urllib3
from urllib3 import HTTPHeaderDict

from webhook.common.kube import transport
from webhook.common.kube.access import Access, Credentials
from webhook.common.kube.errors import ConfigError
from webhook.common.kube.kubeconfig import Entry, NoContextError, select_context
from webhook.common.kube.plugins import Plugin, provider_authorization
from webhook.common.runtime.files import LatestContent

DEFAULT_KUBECONFIG = "~/.kube/config"


_LOGIN = re.compile(r"(?<=://)([^/]*)@")
_HEADER_NAME_PUNCTUATION = "!#$&'*+^`|"
"""The characters that a header name may contain, besides letters, digits and `_.-~`."""


SERVICE_ACCOUNT_FOLDER = Path("/var/run/secrets/kubernetes.io/serviceaccount")

_HOST_VARIABLE, _PORT_VARIABLE = "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"


def load(kubeconfig: Path | None, context: str, *, connections: int, as_user: bool = False) -> Access:
    """Load the given kubeconfig, or else the pod's ServiceAccount, or else $KUBECONFIG or ~/.kube/config.

    An empty `context` means the current one, and a named one selects the kubeconfig even in a pod. `connections` is the
    number of connections that stay open; more are opened on demand. `as_user` prefers $KUBECONFIG and ~/.kube/config to
    the ServiceAccount, as kubectl does.

    Raises ConfigError.
    """
    in_pod = kubeconfig is None and not context and _has_service_account()
    if in_pod and not as_user:
        return load_service_account(connections)
    candidates = [str(kubeconfig)] if kubeconfig else os.environ.get("KUBECONFIG", "").split(os.pathsep)
    names = [name for name in candidates if name] or [DEFAULT_KUBECONFIG]
    # Unlike Path.expanduser, this leaves "~" alone if the user has no home directory, as in many containers.
    files = [Path(os.path.expanduser(name)) for name in names]  # noqa: PTH111
    try:
        return _load_context(files, context, connections)
    except NoContextError:
        if not in_pod:
            raise
    return load_service_account(connections)


def _load_context(files: Sequence[Path], context: str, connections: int) -> Access:
    """Return the access for a context, or for the current one if `context` is empty. Raises ConfigError."""
    try:
        return _build_access(*select_context(files, context), connections)
    except OSError as error:
        raise ConfigError(f"{', '.join(map(str, files))}: {error.strerror}: {error.filename}") from None


def _build_access(context: Entry, cluster: Entry, user: Entry, connections: int) -> Access:
    read_ca, verify = (
        cluster.reader("certificate-authority"),
        cluster.fields.get("insecure-skip-tls-verify") is not True,
    )
    ca = read_ca()
    if ca and not verify:
        raise cluster.error("has a certificate authority and `insecure-skip-tls-verify: true`; remove one of them")
    url = cluster.text("server").partition("?")[0].rstrip("/")
    if not url:
        raise cluster.error("has no `server`")
    if "://" not in url:
        url = f"http{'s' if ca or not verify else ''}://{url}"
    url, login = _without_login(url)
    server = transport.Server(url, connections, cluster.text("proxy-url"), cluster.text("tls-server-name"), verify)
    if not server.is_valid:
        raise cluster.error("has a `server` that is not a valid address; allowed: https://HOST:PORT")
    if not verify:
        # urllib3 would warn on every request. Callers check `Client.verified` instead.
        urllib3.disable_warnings(urllib3.exceptions.InsecureRequestWarning)
    try:
        return Access(
            server,
            read_ca,
            _user_credentials(user, cluster, login) if server.has_tls else Credentials,  # None are sent without TLS.
            namespace=context.text("namespace") or namespace(),
            context=context.name,
            impersonation=_impersonation_headers(user),
        )
    except ssl.SSLError as error:
        problem = f"a certificate or key of {cluster.label} or {user.label} is invalid"
        raise ConfigError(f"{context.file}: {problem} ({getattr(error, 'reason', None) or error})") from None


def _without_login(url: str) -> tuple[str, str]:
    """Return a URL without `user:password@`, so that messages can name it, and the Authorization header for that."""
    match = _LOGIN.search(url)
    if not match:
        return url, ""
    name, _, password = match[1].partition(":")
    return url[: match.start()] + url[match.end() :], _basic_authorization(unquote(name), unquote(password))


def _basic_authorization(name: str, password: str) -> str:
    return f"Basic {b64encode(f'{name}:{password}'.encode()).decode()}"


def _user_credentials(user: Entry, cluster: Entry, login: str) -> Callable[[], Credentials]:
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


def _impersonation_headers(user: Entry) -> HTTPHeaderDict:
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


def _has_service_account() -> bool:
    """Return whether this process runs in a pod that has a ServiceAccount token."""
    return _HOST_VARIABLE in os.environ and (SERVICE_ACCOUNT_FOLDER / "token").is_file()


def namespace() -> str:
    """Return the namespace of this pod, or "default" outside of a pod."""
    file = SERVICE_ACCOUNT_FOLDER / "namespace"
    return file.read_text().strip() if file.is_file() else "default"


def load_service_account(connections: int) -> Access:
    """Return the access of this pod. Raises ConfigError.

    The kubelet replaces the token before it expires, and the CA when it changes. So each request reads both.
    Without a CA, those of the system apply, as with `InClusterConfig` in `rest/config.go` of client-go.
    """
    host, port = os.environ.get(_HOST_VARIABLE, ""), os.environ.get(_PORT_VARIABLE, "")
    if not host or not port:
        raise ConfigError(
            f"the variables {_HOST_VARIABLE} and {_PORT_VARIABLE} are {host!r} and {port!r}; "
            "Kubernetes sets both in a pod"
        )
    token, ca = SERVICE_ACCOUNT_FOLDER / "token", SERVICE_ACCOUNT_FOLDER / "ca.crt"
    _check_readable(token)
    server = transport.Server(f"https://{f'[{host}]' if ':' in host else host}:{port}", connections)
    try:
        return Access(
            server, LatestContent(ca), lambda: Credentials(f"Bearer {token.read_text()}"), namespace=namespace()
        )
    except ssl.SSLError as error:
        raise ConfigError(f"the ServiceAccount of this pod cannot be used: {ca}: {error}") from None


def _check_readable(file: Path) -> None:
    try:
        empty = not file.read_bytes().strip()
    except OSError as error:
        raise ConfigError(f"the ServiceAccount of this pod cannot be used: {file}: {error.strerror}") from None
    if empty:
        raise ConfigError(f"the ServiceAccount of this pod cannot be used: {file} is empty")
