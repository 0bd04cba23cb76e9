"""List the notes that `new` prints about a generated manifest, the most important first."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.quantity import parse_quantity
from webhook.common.text import list_names
from webhook.inject.annotations.options import Options
from webhook.packages.generator.bind_notes import bind_notes, discovery_notes
from webhook.packages.generator.clustered import cluster_notes
from webhook.packages.generator.data_notes import data_notes
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.gateway import gateway_notes
from webhook.packages.generator.generate import Manifest
from webhook.packages.generator.headless_service import missing_port_notes
from webhook.packages.generator.losses import public_passwords
from webhook.packages.generator.maintenance import maintenance_notes
from webhook.packages.generator.model import (
    WorkloadOptions,
    has_unknown_port_setting,
)
from webhook.packages.generator.network_policy import network_policy_notes
from webhook.packages.generator.presets import preset_notes
from webhook.packages.generator.resources import memory_notes, request_notes
from webhook.packages.generator.setting_notes import setting_notes
from webhook.packages.generator.setting_paths import (
    config_flag,
    split_path,
)
from webhook.packages.generator.settings import has_setting
from webhook.packages.generator.var_folder import var_notes
from webhook.packages.generator.volume_owner import owner_notes
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import loopback_peers, loopback_settings


@dataclass(frozen=True, slots=True)
class Preflight:
    """What the pods would meet in their namespace."""

    warnings: Sequence[str] = ()
    options: Options | None = None
    """The options that take effect, with the defaults of the policy and the namespace, or None if they are unknown."""
    is_offline: bool = False
    """Whether no cluster was checked, so that it is unknown whether a default accepts the license."""


def all_notes(manifest: Manifest, existing: Existing, preflight: Preflight) -> Iterator[str]:
    """Yield the notes about data, the changes of live objects, the obstacles in the namespace, and then the rest."""
    description, workload, options = manifest.description, manifest.workload, preflight.options
    yield from _notes_about_data(description, workload, existing)
    yield from gateway_notes(workload, existing.workload, options)
    yield from manifest.edit_notes
    yield from preflight.warnings
    if preflight.is_offline and not workload.license:
        yield "the pods start only if you accept Chef's license: add --accept-license"
    if workload.never_pulls:
        yield f"no node pulls {workload.image}: load that image into the cluster, or name your registry with --image"
    yield from bind_notes(description, workload)
    if not options or options.discovery == "services":
        yield from discovery_notes(description, workload, existing.workload)
    yield from _notes_about_ports(description, workload, existing)
    yield from request_notes(description, workload, existing)
    yield from memory_notes(description, workload, existing)
    yield from setting_notes(description, workload)
    yield from _password_setting_notes(description, workload)
    if workload.restricted and description.user == "root" and not workload.is_known_cluster:
        yield f"{description.package} runs its service as root, and may not work with --restricted"


def _notes_about_data(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    yield from data_notes(description, workload, existing.workload)
    yield from cluster_notes(description, workload)
    yield from var_notes(description, workload, existing)
    yield from owner_notes(workload, existing)
    yield from _durability_notes(workload)
    yield from _volume_notes(workload, existing)
    yield from _unread_notes(workload, existing)
    yield from maintenance_notes(description, workload, existing)
    yield from preset_notes(workload, existing)
    yield from _secret_notes(workload, existing)


def _notes_about_ports(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if not workload.is_in_development_mode(description):
        yield from _reachability_notes(description, workload)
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


def _volume_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if workload.storage and not existing.has_default_class:
        where = (
            "this manifest, unless it is the default" if workload.storage_class is None else "a manifest from --offline"
        )
        yield f'the claims of {workload.name} have storageClassName: "{existing.storage_class}". Add that to {where}'
    size = existing.workload.storage
    if size and parse_quantity(workload.storage) > parse_quantity(size):
        yield (
            f"the StatefulSet {workload.name} has volumes of {size}, and kubectl cannot change that. Enlarge its "
            f"claims, delete it with --cascade=orphan, and then apply this manifest "
            f"({DOCS_URL}/data-volumes.md#grow-a-volume)"
        )
    elif size and parse_quantity(workload.storage) < parse_quantity(size):
        yield f"the volumes of {workload.name} cannot shrink, so kubectl refuses this manifest: use --storage {size}"


def _secret_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    name, stored = workload.secret_name, existing.secret
    if USER_TOML in workload.secret_values and workload.config_secret != name:
        yield f"the manifest has the Secret {name}, so keep it out of Git. The service does not read its {USER_TOML}"
    elif workload.secret_values:
        keys = list_names([password.key for password in workload.passwords if password.is_for_clients])
        probe = ", and so may your readiness command" if workload.ready_command != workload.setup.ready_command else ""
        use = f". Clients need its key {keys}{probe}" if keys else ""
        yield f"the manifest has the Secret {name}, so keep it out of Git, or name your own with --secret{use}"
        if stored.error:
            yield f"if that Secret exists already, kubectl refuses to replace it: {stored.error}"
    elif needed := [text for key, text in _required_keys(workload).items() if key not in stored.values]:
        reason = f". It was not checked: {stored.error}" if stored.error else ""
        yield f"the manifest has no Secret. The pods start only if {name} exists, with {' and '.join(needed)}{reason}"


def _password_setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if public := public_passwords(description, workload):
        yield f"the package's default for {list_names(public)} is public: change it ({DOCS_URL}/passwords.md)"
    if (workload.database or workload.cluster) and not workload.has_unknown_settings:
        own, paths = workload.own_settings, {path: split_path(path) for path in workload.password_settings}
        for password in workload.setup.passwords if workload.leader else ():
            missing = [path for path in password.settings if split_path(path) not in own]
            if 0 < len(missing) < len(password.settings):
                yield f"the followers cannot log in to their leader: set {list_names(missing)} to the same password"
        printed = own.keys() - workload.env_settings.keys()
        if kept := [text for text, path in paths.items() if path in workload.kept_settings and path in printed]:
            yield f"the manifest has {list_names(kept)} of the running workload, so keep it out of Git"


def _unread_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if existing.failure:
        yield f"{workload.name} could not be read: if it runs already, the manifest keeps none of your edits"
    elif existing.may_exist_elsewhere and not workload.has_state:
        yield f"if {workload.name} runs outside of namespace {existing.namespace}, add --namespace to keep your edits"


def _required_keys(workload: WorkloadOptions) -> dict[str, str]:
    """Return a description of each key without which the workload's Secret is incomplete."""
    passwords = [password for password, name in workload.passwords.items() if name == workload.secret_name]
    keys = {password.key: f"the key {password.key}" for password in passwords if not password.is_in_user_toml}
    if workload.config_secret == workload.secret_name:
        settings = " and ".join(path for password in passwords if not password.folder for path in password.settings)
        keys[USER_TOML] = f"the key {USER_TOML}" + (f", which sets {settings}" if settings else "")
    return keys


def _reachability_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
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


def _durability_notes(workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note if the service lacks its durable format."""
    durable = workload.durable_format
    if durable is None or not workload.storage or split_path(durable.path) in workload.env_settings:
        return
    if not has_setting(workload.own_settings, durable):
        condition = f"unless {USER_TOML} sets" if workload.has_unknown_settings else "without"
        risk = durable.risk(replaces_unhealthy_leader=False)
        yield f"{condition} {durable.path}, {risk}. Convert the data first: {DOCS_URL}/{durable.procedure}"
