"""The settings of `habitat-webhook image-builder`."""

from dataclasses import dataclass

from webhook.common.runtime.settings import (
    LOG_LEVELS,
    SettingError,
    check_bounds,
    check_log_level,
    parse_address,
    setting,
)
from webhook.packages.images.habitat.defaults import PUBLIC_URL, TARGETS, parse_builder_url, parse_registry_list


@dataclass(frozen=True, slots=True)
class ImageBuilderSettings:
    origins: str = setting(
        "", "Comma-separated origins whose packages may be built into images. Dependencies can be from any origin."
    )
    registries: str = setting(
        "docker.io",
        "Comma-separated registries that images may be pushed to, as host or host:port. http://host:port disables TLS.",
    )
    registry_config: str = setting("", "Registry credentials file, in the format of ~/.docker/config.json.")
    builder: str = setting(PUBLIC_URL, "Address of Builder.")
    token_file: str = setting("", "File with a Builder token, needed for private packages and for Habitat 2.")
    target: str = setting(TARGETS[0], "Platform of the packages.", choices=TARGETS)
    supervisor: str = setting(
        "auto",
        "Supervisor to use if the version in a workload's current image is unknown. With auto, the package decides if "
        "the registry lacks that image, and the build fails otherwise. Other workloads keep their version.",
        choices=("auto", "2", "1.6"),
    )
    base_pkgs_channel: str = setting("", "Builder channel to take the Supervisor from, instead of base or stable.")
    ca: str = setting("", "File with additional CA certificates for Builder and registries.")
    cache_size: int = setting(
        10, "Maximum size of the cache in GiB. The unpacked packages of one image may use half of it."
    )
    listen: str = setting("0.0.0.0:8081", "Address for the controller's requests in plain HTTP, as host:port.")
    metrics_listen: str = setting(
        "0.0.0.0:8080",
        "Address for /livez, /readyz and /metrics in plain HTTP, as host:port. Port 0 selects a free port.",
    )
    log_level: str = setting("info", f"Lowest level that is logged: {', '.join(LOG_LEVELS)}.", choices=LOG_LEVELS)

    def validate(self) -> None:
        """Raise SettingError for the first invalid setting."""
        parse_address(self.listen, "--listen")
        parse_address(self.metrics_listen, "--metrics-listen")
        check_log_level(self.log_level)
        check_bounds(self, {"cache_size": (1, 1000)})
        if not self.allowed_origins():
            raise SettingError("--origins is empty; list the origins whose packages may be built, such as acme")
        try:
            parse_builder_url(self.builder)
        except ValueError as error:
            raise SettingError(f"--builder: {error}") from None
        if not self.registry_names():
            raise SettingError("--registries is empty; list a registry to push to, such as registry.example.com")

    def registry_names(self) -> list[str]:
        return parse_registry_list(self.registries, "--registries")

    def allowed_origins(self) -> frozenset[str]:
        return frozenset(self.origins.replace(",", " ").split())
