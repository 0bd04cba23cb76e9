"""Load the access to a cluster from a kubeconfig or from the pod's ServiceAccount."""

import os
import ssl
from collections.abc import Sequence
from pathlib import Path

import urllib3

from webhook.common.kube import transport
from webhook.common.kube.access import Access, Credentials
from webhook.common.kube.errors import ConfigError
from webhook.common.kube.kubeconfig import Entry, NoContextError, select_context
from webhook.common.kube.service_account import has_service_account, load_service_account, pod_namespace
from webhook.common.kube.user_credentials import impersonation_headers, user_credentials, without_login

DEFAULT_KUBECONFIG = "~/.kube/config"


def load(kubeconfig: Path | None, context: str, *, connections: int, as_user: bool = False) -> Access:
    """Load the given kubeconfig, or else the pod's ServiceAccount, or else $KUBECONFIG or ~/.kube/config.

    An empty `context` means the current one, and a named one selects the kubeconfig even in a pod. `connections` is the
    number of connections that stay open; more are opened on demand. `as_user` prefers $KUBECONFIG and ~/.kube/config to
    the ServiceAccount, as kubectl does.

    Raises ConfigError.
    """
    in_pod = kubeconfig is None and not context and has_service_account()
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
    url, login = without_login(url)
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
            user_credentials(user, cluster, login) if server.has_tls else Credentials,  # None are sent without TLS.
            namespace=context.text("namespace") or pod_namespace(),
            context=context.name,
            impersonation=impersonation_headers(user),
        )
    except ssl.SSLError as error:
        problem = f"a certificate or key of {cluster.label} or {user.label} is invalid"
        raise ConfigError(f"{context.file}: {problem} ({getattr(error, 'reason', None) or error})") from None
