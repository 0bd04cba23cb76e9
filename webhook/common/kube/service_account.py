"""Access the API server with the ServiceAccount of the pod in which this process runs."""

import os
import ssl
from pathlib import Path

from webhook.common.kube import transport
from webhook.common.kube.access import Access, Credentials
from webhook.common.kube.errors import ConfigError
from webhook.common.runtime.files import LatestContent

SERVICE_ACCOUNT_FOLDER = Path("/var/run/secrets/kubernetes.io/serviceaccount")

_HOST_VARIABLE, _PORT_VARIABLE = "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"


def has_service_account() -> bool:
    """Return whether this process runs in a pod that has a ServiceAccount token."""
    return _HOST_VARIABLE in os.environ and (SERVICE_ACCOUNT_FOLDER / "token").is_file()


def pod_namespace() -> str:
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
            server, LatestContent(ca), lambda: Credentials(f"Bearer {token.read_text()}"), namespace=pod_namespace()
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
