"""The settings of `habitat-webhook controller`: those of the rings and the Lease, and those of the certificates."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta

from certs.authority import CertificateError, subject_alternative_names
from certs.rotation import RotationPolicy
from webhook.annotations.kinds import URL
from webhook.builder.defaults import PUBLIC_URL, TARGETS, builder_url, registry_list
from webhook.controller.rings.settings import RingSettings
from webhook.runtime.settings import (
    Bounds,
    SettingError,
    check_bounds,
    check_cluster_domain,
    check_namespace,
    check_object_name,
)
from webhook.runtime.settings import setting as _setting

CERTIFICATES = ("managed", "none")


@dataclass(frozen=True, slots=True)
class ControllerSettings(RingSettings):
    certificates: str = _setting(
        "managed",
        "managed: issue the CA and the webhook's certificate, and update the caBundle of webhook configurations "
        "labeled habitat.sh/ca-bundle=managed. none: another tool does this, such as cert-manager.",
        choices=CERTIFICATES,
    )
    service: str = _setting("habitat-webhook", "Name of the webhook's Service, for which the certificate is issued.")
    cluster_domain: str = _setting("cluster.local", "DNS domain of the cluster, for the full name of the Service.")
    tls_names: str = _setting("", "More DNS names and IP addresses for the webhook's certificate, separated by commas.")
    ca_secret: str = _setting(
        "habitat-webhook-ca", "Secret for the CA, in the namespace of the Lease. Created if it does not exist."
    )
    tls_secret: str = _setting("habitat-webhook-tls", "Secret for the webhook's certificate, in the same namespace.")
    ca_days: int = _setting(365, "Lifetime of a CA in days. The next one is published after two thirds of it.")
    leaf_days: int = _setting(
        30, "Lifetime of the webhook's certificate in days. It is renewed after two thirds of it."
    )
    ca_settle: float = _setting(60.0, "Seconds that a new CA must be in every caBundle before it signs.")
    policy: str = _setting(
        "", "File with the webhook's policy. Pods that it excludes do not count as missing a Supervisor."
    )
    excluded_namespaces: str = _setting("", "More namespaces that are never sent to the webhook, separated by commas.")

    follow: bool = _setting(
        default=False,
        doc="Update the images of workloads that follow a Builder channel. Requires permission to patch workloads.",
    )
    follow_builder: str = _setting(PUBLIC_URL, "Address of Builder.")
    follow_token_file: str = _setting("", "File with a token for Builder, needed for private packages.")
    follow_target: str = _setting(TARGETS[0], "Platform of the packages.", choices=TARGETS)
    follow_interval: float = _setting(60.0, "Seconds between two rounds of requests to Builder.")
    follow_patience: float = _setting(
        600.0, "Seconds without progress after which the rollout of a StatefulSet or a DaemonSet has failed."
    )
    follow_registries: str = _setting(
        "docker.io",
        "Registries that may be asked for images, as host or host:port, separated by commas. http://host:port is asked "
        "without TLS.",
    )
    follow_registry_config: str = _setting(
        "", "File with credentials for registries, like ~/.docker/config.json. The registries in it may be asked, too."
    )
    follow_unchecked: bool = _setting(default=False, doc="Do not check whether the image of a release exists.")
    follow_ca: str = _setting("", "File with more certificate authorities, for Builder and registries.")
    follow_image_builder: str = _setting(
        "", "Address of an image builder, which makes missing images, such as http://image-builder:8081."
    )

    def validate(self) -> None:
        """Raise SettingError for the first invalid setting."""
        RingSettings.validate(self)
        try:
            builder_url(self.follow_builder)
        except ValueError as error:
            raise SettingError(f"--follow-builder: {error}") from None
        if self.follow_image_builder:
            try:
                URL.parse(self.follow_image_builder)
            except ValueError as error:
                raise SettingError(f"--follow-image-builder: {error}; {URL.allowed}") from None
        self.registries()
        check_bounds(self, _BOUNDS)
        check_cluster_domain(self.cluster_domain)
        for name in ("service", "ca_secret", "tls_secret"):
            check_object_name(getattr(self, name), name)
        if self.ca_secret == self.tls_secret:
            raise SettingError(f"--ca-secret and --tls-secret are both {self.ca_secret!r}; use two different Secrets")
        for namespace in self.excluded():
            check_namespace(namespace, "--excluded-namespaces")
        if self.ca_days < 3 * self.leaf_days:
            raise SettingError(
                f"--ca-days {self.ca_days} and --leaf-days {self.leaf_days}: a CA must live at least three times as "
                "long as the certificates that it signs"
            )
        try:
            subject_alternative_names(self.names("namespace"))
        except CertificateError as error:
            raise SettingError(f"--service, --tls-names: {error}") from None

    def names(self, namespace: str) -> list[str]:
        """Return the names in the webhook's certificate if it runs in that namespace."""
        full = f"{self.service}.{namespace}.svc"
        further = [name.strip() for name in self.tls_names.split(",") if name.strip()]
        return [full, f"{full}.{self.cluster_domain}", *further]

    def registries(self) -> list[str]:
        """Return the registries that may be asked for images."""
        return registry_list(self.follow_registries, "--follow-registries")

    def excluded(self) -> frozenset[str]:
        return frozenset(self.excluded_namespaces.replace(",", " ").split())

    def certificate_policy(self, namespace: str) -> RotationPolicy:
        """Return how the CA and the certificate are renewed."""
        return RotationPolicy(
            self.names(namespace),
            timedelta(days=self.ca_days),
            timedelta(days=self.leaf_days),
            timedelta(seconds=self.ca_settle),
        )


_BOUNDS: Bounds = {
    "ca_days": (3, 3650),
    "leaf_days": (1, 90),
    "ca_settle": (1, 3600),
    "follow_interval": (1, 86_400),
    "follow_patience": (1, 86_400),
}
