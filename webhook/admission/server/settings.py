"""Declare the settings of `habitat-webhook serve`, each once with its flag, variable, default and help."""

from dataclasses import dataclass
from pathlib import Path

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.rings import shared_rings
from webhook.common.runtime.build import commit
from webhook.common.runtime.process import cpu_limit
from webhook.common.runtime.settings import (
    LOG_LEVELS,
    Bounds,
    SettingError,
    check_bounds,
    check_cluster_domain,
    check_log_level,
    check_namespace,
    check_object_name,
    namespace_list,
    parse_address,
    setting,
)
from webhook.inject.annotations.context import EngineSettings

API_SERVER_IDLE_SECONDS = 90
"""How long the API server keeps idle connections (testbed/admission.md#connections)."""

NAMESPACE_MODES = ("watch", "none")

_TLS_CERT = Path("/etc/habitat-webhook/tls/tls.crt")
_TLS_KEY = Path("/etc/habitat-webhook/tls/tls.key")


@dataclass(frozen=True, slots=True)
class ServeSettings:
    """The settings of a server."""

    listen: str = setting("0.0.0.0:8443", "Address for the API server, as host:port. Port 0 selects a free port.")
    metrics_listen: str = setting(
        "0.0.0.0:8080",
        "Address for /livez, /readyz and /metrics in plain HTTP, as host:port. Port 0 selects a free port.",
    )
    tls_cert: Path = setting(_TLS_CERT, "Certificate chain in PEM. Changes are loaded automatically.")
    tls_key: Path = setting(_TLS_KEY, "Private key of the certificate in PEM.")
    client_ca: str = setting(
        "",
        "File with CA certificates in PEM. Only clients with a certificate from one of them are served. The API server "
        f"must be configured to send one ({DOCS_URL}/security.md). "
        "By default, any client that reaches the port is served.",
    )
    namespaces: str = setting(
        "watch",
        "watch: read the labels and defaults of namespaces from the API server. none: do not call the API server. "
        "Namespaces then have no defaults. With --own-namespace, pods that name no ring then share the ring default.",
        choices=NAMESPACE_MODES,
    )
    kubeconfig: Path = setting(Path(), "Kubeconfig file. Default: the pod's ServiceAccount, or else $KUBECONFIG.")
    events: bool = setting(
        default=False, doc="Write warnings as Events on the owners of pods. Requires permission to create Events."
    )
    own_namespace: str = setting("", "Namespace that the webhook runs in. Its pods are never injected.")
    cluster_domain: str = setting("cluster.local", "DNS domain of the cluster, for the names of Services.")
    shared_rings: str = setting(
        "",
        "Rings that pods in other namespaces may join, as a comma-separated list of name.namespace. To admit only some "
        "namespaces, write name.namespace:guest for each of them.",
    )
    watch_namespaces: str = setting("", "The controller's setting of this name. Services are read only there.")
    gossip: str = setting(
        "managed", "The controller's setting of this name, for warnings.", choices=("managed", "none")
    )
    ignore_config_maps: bool = setting(default=False, doc="The controller's setting of this name, for warnings.")
    policy: str = setting("", "File with the policy. Changes are loaded automatically. Default: no policy.")
    policy_config_map: str = setting(
        "", "ConfigMap in --own-namespace that contains the policy. If the policy is invalid, an Event on it says why."
    )
    keyless_rings: str = setting(
        "",
        "ConfigMap in --own-namespace in which the controller lists the rings that run without a key. A new server "
        "waits for the list for up to a minute. Default: no controller is installed.",
    )
    docs_url: str = setting(DOCS_URL, "URL of the documentation that error messages link to.")
    log_level: str = setting("info", f"Minimum level to log: {', '.join(LOG_LEVELS)}.", choices=LOG_LEVELS)
    workers: int = setting(
        0, "Processes that serve reviews. 0: one for each CPU of the container's limit, or one if it has no limit."
    )
    threads: int = setting(
        1, "Threads for reviews over 64 KiB, and for pods with over 500 args, variables and other items."
    )
    max_connections: int = setting(
        1000,
        "Maximum number of connections from API servers, for each worker. If it is reached, new connections wait until "
        "an idle or stalled one has been closed.",
    )
    keep_alive: float = setting(
        120.0,
        "Seconds until an idle connection is closed. Must be more than the API server's 90 seconds, or calls may fail.",
    )
    client_timeout: float = setting(10.0, "Seconds that a client has for the TLS handshake, and for sending a request.")
    shutdown_delay: float = setting(
        0.0, "Seconds to keep serving after SIGTERM, so that the Service can stop sending requests first."
    )
    drain_timeout: float = setting(10.0, "Seconds to complete open requests after --shutdown-delay.")

    def validate(self) -> None:
        """Raise SettingError for the first invalid setting."""
        parse_address(self.listen, "--listen")
        parse_address(self.metrics_listen, "--metrics-listen")
        check_bounds(self, _BOUNDS)
        check_log_level(self.log_level)
        if self.own_namespace:
            check_namespace(self.own_namespace, "--own-namespace")
        check_cluster_domain(self.cluster_domain)
        if self.keyless_rings:
            check_object_name(self.keyless_rings, "keyless_rings")
            if not self.own_namespace:
                raise SettingError("--keyless-rings needs --own-namespace, which has the ConfigMap")
        self.engine_settings()

    def worker_count(self) -> int:
        """Return the number of processes that serve reviews."""
        return self.workers or cpu_limit()

    def engine_settings(self) -> EngineSettings:
        """Return the settings that the engine needs."""
        return EngineSettings(
            own_namespace=self.own_namespace,
            cluster_domain=self.cluster_domain,
            docs_url=self.docs_url.rstrip("/"),
            shared_rings=self._shared_rings(),
            ipv6=self.listen.startswith("["),  # Only an IPv6 cluster needs an IPv6 listener.
            commit=commit(),
            watch_namespaces=namespace_list(self.watch_namespaces, "--watch-namespaces"),
            talks_to_supervisors=self.gossip == "managed",
            watches_config_maps=not self.ignore_config_maps,
        )

    def _shared_rings(self) -> frozenset[str]:
        try:
            return shared_rings(self.shared_rings)
        except ValueError as error:
            raise SettingError(f"--shared-rings: {error}") from None


_BOUNDS: Bounds = {
    "workers": (0, 64),
    "threads": (1, 64),
    "max_connections": (10, 100_000),
    "keep_alive": (1, 3600),
    "client_timeout": (0.1, 300),
    "shutdown_delay": (0, 3600),
    "drain_timeout": (0.1, 3600),
}
