"""The address of a cluster, and the identity to use there."""

import ssl
from collections.abc import Callable
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field

from urllib3 import HTTPHeaderDict, PoolManager

from webhook.common.kube import transport
from webhook.common.kube.tls import Certificates


@dataclass(frozen=True, slots=True, repr=False)
class Credentials:
    """The credentials of a user. The client `certificate` and its `key` are PEM, or b"" if there are none."""

    authorization: str = ""
    """The value of the Authorization header."""

    certificate: bytes = b""
    key: bytes = b""


@dataclass(eq=False)
class Access:
    """Everything that is needed to send requests to one API server, like `rest.Config` in client-go.

    The constructor reads the credentials, and raises ConfigError, ssl.SSLError or OSError if they cannot be used.
    """

    server: transport.Server

    read_ca: Callable[[], bytes]
    """Returns the current certificate authorities, or b"" for those of the system."""

    read_credentials: Callable[[], Credentials]
    """Returns the current credentials. It may read files or run a plugin."""

    _: KW_ONLY
    namespace: str = "default"
    """The namespace of the context or the ServiceAccount."""

    context: str = ""
    """The name of the context in the kubeconfig, or "" for a ServiceAccount."""

    impersonation: HTTPHeaderDict = field(default_factory=HTTPHeaderDict)
    """The headers that name the user to impersonate."""

    def __post_init__(self) -> None:
        _, self._certificates = self._read()
        self.api = transport.api_client(self.server, self._certificates)

    @property
    def url(self) -> str:
        return self.server.url

    @property
    def connections(self) -> PoolManager:
        return self.api.rest_client.pool_manager

    def refresh(self) -> str:
        """Switch to the current certificates, and return the current Authorization header. This is not thread-safe."""
        authorization, certificates = self._read()
        if certificates != self._certificates:
            previous, self._certificates = self.connections, certificates
            with suppress(ssl.SSLError):  # A new certificate may be written before its key.
                self.api = transport.api_client(self.server, certificates)
                previous.clear()
        return authorization

    def _read(self) -> tuple[str, Certificates]:
        credentials = self.read_credentials()
        return credentials.authorization, Certificates(self.read_ca(), credentials.certificate, credentials.key)
