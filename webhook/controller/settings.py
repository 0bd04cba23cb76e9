"""The settings of `habitat-webhook controller`. Each field is also a flag and an environment variable."""

from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import orjson

from certs.authority import CertificateError, subject_alternative_names
from certs.rotation import RotationPolicy
from webhook.common.names.installation import DEFAULT_LEASE
from webhook.common.names.keys import PREFIX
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
from webhook.controller.core.settings import CoreSettings
from webhook.inject.annotations.kinds import URL
from webhook.packages.images.habitat.defaults import PUBLIC_URL, TARGETS, parse_builder_url, parse_registry_list
from webhook.rings.configuration.pace import Pace
from webhook.rings.leaders.timings import HANDOVER_DELAY

_MODES = ("managed", "none")


@dataclass(frozen=True, slots=True)
class ControllerSettings(CoreSettings):
    kubeconfig: Path = setting(Path(), "Kubeconfig file. Default: the pod's ServiceAccount, or else $KUBECONFIG.")
    namespace: str = setting("", "Namespace of the Lease. Default: that of the ServiceAccount, or of the context.")
    lease: str = setting(DEFAULT_LEASE, "Name of the Lease for leader election.")
    # The standby has the Lease before a leader on the same dead node has had the time to step down.
    lease_duration: float = setting(10.0, "Seconds without a renewal after which another controller takes over.")
    lease_renew: float = setting(
        7.0, "Seconds that a leader may act after a renewal. Must be less than --lease-duration."
    )
    lease_retry: float = setting(1.0, "Seconds between two attempts to acquire or renew the Lease.")
    metrics_listen: str = setting(
        "0.0.0.0:8080",
        "Address for /livez, /readyz and /metrics in plain HTTP, as host:port. Port 0 selects a free port.",
    )
    ignore_config_maps: bool = setting(
        default=False, doc="Neither check nor deliver changed ConfigMaps. The controller then reads none of a team's."
    )
    watch_secrets: bool = setting(
        default=False, doc="Also deliver changed Secrets to running Supervisors. Requires permission to read Secrets."
    )
    start_rollouts: bool = setting(
        default=False,
        doc="Start a rollout when the configuration of a workload has changed, except in live mode. Requires "
        "permission to patch workloads.",
    )
    gossip: str = setting(
        "managed",
        "managed: contact Supervisors, to repair split rings, to replace leaders, and to deliver binds to Services. "
        "none: never contact them.",
        choices=_MODES,
    )
    handover_delay: float = setting(
        HANDOVER_DELAY,
        "Seconds between taking a leader out of its Service and appointing the next one. It must be longer than the "
        "nodes need to apply a change of endpoints, and shorter than the preStop hook of the leader's pod.",
    )
    object_labels: str = setting(
        "", 'Additional labels of the objects that the controller creates, as JSON, such as {"team": "platform"}.'
    )
    object_annotations: str = setting("", "Additional annotations of the objects that the controller creates, as JSON.")
    wave_parts: int = setting(4, "Number of waves in which a ring gets a changed configuration.")
    wave_seconds: float = setting(3.0, "Minimum number of seconds between two waves.")
    wave_patience: float = setting(30.0, "Seconds after which a service that is not up again stops the waves.")
    injection_check: float = setting(
        300.0, "Seconds between two searches for pods that were not injected, or lack a shell. 0 disables the search."
    )
    log_level: str = setting("info", f"Lowest level that is logged: {', '.join(LOG_LEVELS)}.", choices=LOG_LEVELS)

    certificates: str = setting(
        "managed",
        "managed: issue the CA and the webhook's certificate, and update the caBundle of webhook configurations "
        "labeled habitat.sh/ca-bundle=managed. none: another tool does this, such as cert-manager.",
        choices=_MODES,
    )
    service: str = setting("habitat-webhook", "Name of the webhook's Service, for which the certificate is issued.")
    cluster_domain: str = setting("cluster.local", "DNS domain of the cluster, for the full name of the Service.")
    tls_names: str = setting(
        "", "Additional DNS names and IP addresses for the webhook's certificate, separated by commas."
    )
    ca_secret: str = setting(
        "habitat-webhook-ca", "Secret for the CA, in the namespace of the Lease. Created if it does not exist."
    )
    tls_secret: str = setting("habitat-webhook-tls", "Secret for the webhook's certificate, in the same namespace.")
    ca_days: int = setting(365, "Lifetime of a CA in days. The next one is published after two thirds of it.")
    leaf_days: int = setting(30, "Lifetime of the webhook's certificate in days. It is renewed after two thirds of it.")
    ca_settle: float = setting(60.0, "Seconds that a new CA must be in every caBundle before it signs.")
    policy: str = setting("", "File with the webhook's policy. Pods that it excludes are not reported as uninjected.")
    excluded_namespaces: str = setting(
        "", "Additional namespaces that are never sent to the webhook, separated by commas."
    )

    follow: bool = setting(
        default=False,
        doc="Update the images of workloads that follow a Builder channel. Requires permission to patch workloads.",
    )
    follow_builder: str = setting(PUBLIC_URL, "Address of Builder.")
    follow_token_file: str = setting(
        "", "File with a Builder token, for private packages and those that need a license key."
    )
    follow_target: str = setting(TARGETS[0], "Platform of the packages.", choices=TARGETS)
    follow_interval: float = setting(60.0, "Seconds between two rounds of requests to Builder.")
    follow_patience: float = setting(
        600.0, "Seconds without progress after which the rollout of a StatefulSet or a DaemonSet has failed."
    )
    follow_registries: str = setting(
        "docker.io",
        "Registries that the controller may query, as host or host:port, separated by commas. Use http://host:port "
        "for a registry without TLS.",
    )
    follow_registry_config: str = setting(
        "", "File with registry credentials, like ~/.docker/config.json. Its registries may also be queried."
    )
    follow_unchecked: bool = setting(default=False, doc="Do not check whether the image of a release exists.")
    follow_ca: str = setting("", "File with additional certificate authorities for Builder and registries.")
    follow_image_builder: str = setting(
        "", "Address of an image builder, which builds missing images, such as http://image-builder:8081."
    )

    def validate(self) -> None:
        """Raise SettingError for the first invalid setting."""
        parse_address(self.metrics_listen, "--metrics-listen")
        check_bounds(self, _BOUNDS)
        check_log_level(self.log_level)
        if self.namespace:
            check_namespace(self.namespace, "--namespace")
        if not self.lease_retry < self.lease_renew < self.lease_duration:
            raise SettingError(
                f"--lease-retry {self.lease_retry:g}, --lease-renew {self.lease_renew:g} and --lease-duration "
                f"{self.lease_duration:g}: each must be less than the next"
            )
        self.shared()
        self.object_metadata()
        try:
            self.pace()
        except ValueError as error:
            raise SettingError(f"--wave-parts, --wave-seconds, --wave-patience: {error}") from None
        try:
            parse_builder_url(self.follow_builder)
        except ValueError as error:
            raise SettingError(f"--follow-builder: {error}") from None
        if self.follow_image_builder:
            try:
                URL.parse(self.follow_image_builder)
            except ValueError as error:
                raise SettingError(f"--follow-image-builder: {error}; {URL.allowed}") from None
        self.registries()
        check_cluster_domain(self.cluster_domain)
        for name in ("ring_keys_secret", "keyless_rings", "service", "ca_secret", "tls_secret"):
            check_object_name(getattr(self, name), name)
        if self.ca_secret == self.tls_secret:
            raise SettingError(f"--ca-secret and --tls-secret are both {self.ca_secret!r}; use two different Secrets")
        self.excluded()
        if self.ca_days < 3 * self.leaf_days:
            raise SettingError(
                f"--ca-days {self.ca_days} and --leaf-days {self.leaf_days}: a CA must live at least three times as "
                "long as the certificates that it signs"
            )
        try:
            subject_alternative_names(self.certificate_names("namespace"))
        except CertificateError as error:
            raise SettingError(f"--service, --tls-names: {error}") from None

    def object_metadata(self) -> dict[str, dict[str, str]]:
        """Return the additional "labels" and "annotations" of created objects. Raises SettingError."""
        texts = {"labels": self.object_labels, "annotations": self.object_annotations}
        return {name: _parse_metadata(text, f"--object-{name}") for name, text in texts.items() if text}

    def pace(self) -> Pace:
        """Return the pace at which a changed configuration spreads over a ring. Raises ValueError."""
        return Pace(self.wave_parts, self.wave_seconds, self.wave_patience)

    def certificate_names(self, namespace: str) -> list[str]:
        """Return the names in the webhook's certificate if it runs in that namespace."""
        service_name = f"{self.service}.{namespace}.svc"
        additional = [name.strip() for name in self.tls_names.split(",") if name.strip()]
        return [service_name, f"{service_name}.{self.cluster_domain}", *additional]

    def registries(self) -> list[str]:
        """Return the registries that the controller may query for images."""
        return parse_registry_list(self.follow_registries, "--follow-registries")

    def excluded(self) -> frozenset[str]:
        """Return the additional namespaces that are never sent to the webhook."""
        return namespace_list(self.excluded_namespaces, "--excluded-namespaces")

    def certificate_policy(self, namespace: str) -> RotationPolicy:
        """Return how the CA and the certificate are renewed."""
        return RotationPolicy(
            self.certificate_names(namespace),
            timedelta(days=self.ca_days),
            timedelta(days=self.leaf_days),
            timedelta(seconds=self.ca_settle),
        )


def _parse_metadata(text: str, source: str) -> dict[str, str]:
    try:
        values = orjson.loads(text)
    except orjson.JSONDecodeError:
        values = None
    if not isinstance(values, dict) or not all(isinstance(value, str) for value in values.values()):
        raise SettingError(f'{source} is {text!r}; allowed: a JSON object of strings, such as {{"team": "platform"}}')
    if reserved := [key for key in values if key.startswith(PREFIX)]:
        raise SettingError(f"{source} has the key {reserved[0]}; allowed: keys that do not begin with {PREFIX}")
    return values


_BOUNDS: Bounds = {
    "lease_duration": (1, 3600),
    "lease_renew": (0.5, 3600),
    "lease_retry": (0.1, 3600),
    "ring_linger": (0, 86_400),
    "wave_parts": (1, 100),
    "wave_seconds": (0.1, 3600),
    "wave_patience": (0.1, 3600),
    "resync": (1, 86_400),
    "key_check": (1, 86_400),
    "injection_check": (0, 86_400),
    "workers": (1, 64),
    "ca_days": (3, 3650),
    "leaf_days": (1, 90),
    "ca_settle": (1, 3600),
    "follow_interval": (1, 86_400),
    "handover_delay": (0, 600),
    "follow_patience": (1, 86_400),
}
