"""Write the notes on whether clients can reach a generated workload."""

from collections.abc import Iterator

from webhook.common.text import list_names
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.headless_service import missing_port_notes
from webhook.packages.generator.model import WorkloadOptions, has_unknown_port_setting
from webhook.packages.generator.network_policy import network_policy_notes
from webhook.packages.generator.setting_paths import config_flag
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import loopback_peers, loopback_settings


def notes_about_ports(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if not workload.is_in_development_mode(description):
        yield from reachability_notes(description, workload)
    yield from missing_port_notes(description, workload, existing)
    yield from network_policy_notes(description, workload, existing)
    if guessed := [f"{port.setting} = {port.number}" for port in description.ports if port.is_guess]:
        yield (
            f"{description.package} declares no port, so the Service uses that of the default setting "
            f"{list_names(guessed)}: check that clients connect to it"
        )
    if has_unknown_port_setting(description, workload):
        numbers = list_names([str(port.number) for port in description.ports if not port.setting])
        yield f"Builder does not show which setting sets the port {numbers}: if --config changes it, edit the manifest"


def reachability_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    config = workload.effective_config(description)
    for path, value in loopback_settings(config, description.ports):
        yield (
            f"the service seems to listen only on loopback, so other pods cannot reach it. The value for all addresses "
            f"depends on the service, so this one is a guess: {config_flag(path, value)}"
        )
    chosen = {".".join(path) for path in workload.own_settings}
    peers = [path for path in loopback_peers(config, description.ports) if path not in chosen]
    if peers and description.ports and not (workload.binds or description.binds or workload.has_unknown_settings):
        yield (
            f"the default of {list_names(peers)} is loopback, which is this pod. If it names another service, set it "
            "to the name of that Service with --config, and check the port beside it"
        )
    for location in description.loopback_lines[:1]:
        yield f"{location} of the package makes the service listen on loopback, out of reach of other pods: change it"
    # Redis and its forks listen on all addresses in this mode, but refuse the commands of other hosts.
    if config.get("protected-mode") in ("yes", True) and not (
        config.get("requirepass") or workload.has_unknown_settings
    ):
        yield (
            "in protected mode, the service refuses other pods: set requirepass, or allow access without a password "
            f"with {config_flag('protected-mode', 'no')}"
        )
