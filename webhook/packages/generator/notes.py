"""List what a generated manifest still needs, the settings without the expected effect, and an older image."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from webhook.common.commands import command
from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.image_reference import ImageReference, release_number
from webhook.common.objects.quantity import parse_quantity
from webhook.common.objects.raw import string
from webhook.common.plans.catalog import PLANS
from webhook.common.text import closest_match, escape_controls, list_names
from webhook.inject.annotations.binds import EXPORTS_TABLE, ServiceBind, service_binds
from webhook.inject.annotations.options import Options
from webhook.packages.generator.clustered import cluster_notes
from webhook.packages.generator.data_notes import data_notes
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.gateway import gateway_notes
from webhook.packages.generator.generate import Manifest
from webhook.packages.generator.headless_service import missing_port_notes
from webhook.packages.generator.losses import public_passwords
from webhook.packages.generator.maintenance import maintenance_notes
from webhook.packages.generator.model import (
    WorkloadOptions,
    bind_placeholders,
    default_name,
    has_unknown_port_setting,
    leader_service_name,
)
from webhook.packages.generator.network_policy import network_policy_notes
from webhook.packages.generator.presets import preset_notes
from webhook.packages.generator.resources import memory_notes, request_notes
from webhook.packages.generator.setting_paths import (
    SettingPath,
    config_flag,
    flatten,
    parse_settings,
    split_path,
    toml_key,
)
from webhook.packages.generator.settings import has_setting
from webhook.packages.generator.var_folder import var_notes
from webhook.packages.generator.volume_owner import owner_notes
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import loopback_peers, loopback_settings
from webhook.packages.images.habitat.release import release_sort_key
from webhook.packages.images.habitat.reloading import BindUse

_MAX_UNUSED_NOTES = 20


_VERSION = re.compile(r"v?([0-9]{1,9}(?:\.[0-9]{1,9})+)")
"""The start of a tag such as 13.20-alpine. A single number may be that of a build."""

_BINDS_PAGE = f"{DOCS_URL}/binds.md"
_MAX_LISTED_BINDS = 10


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
    yield from _setting_notes(description, workload)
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


def _setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield notes on settings that are kept, overridden, or unused. Their values may be secret."""
    if kept := list_names([toml_key(path) for path in workload.kept_settings]):
        yield (
            f"the running workload differs from a new one in {kept}, and stays that way. To change it, edit its "
            "annotation habitat.sh/config, or give --config a new value"
        )
    flags = parse_settings(workload.config_flags)
    in_file = parse_settings(workload.user_toml)
    source = workload.config_secret or workload.config_map
    for origin, settings in (("--config", flags), ("habitat.sh/config-from-env", workload.env_settings)):
        if overridden := [toml_key(path) for path, value in settings.items() if in_file.get(path, value) != value]:
            yield f"{origin} has no effect on {list_names(overridden)}, because {USER_TOML} in {source} wins: edit that"
    yield from _unused_setting_notes(description, workload)
    yield from _dotted_name_notes(workload)


def _durability_notes(workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note if the service lacks its durable format."""
    durable = workload.durable_format
    if durable is None or not workload.storage or split_path(durable.path) in workload.env_settings:
        return
    if not has_setting(workload.own_settings, durable):
        condition = f"unless {USER_TOML} sets" if workload.has_unknown_settings else "without"
        risk = durable.risk(replaces_unhealthy_leader=False)
        yield f"{condition} {durable.path}, {risk}. Convert the data first: {DOCS_URL}/{durable.procedure}"


def _unused_setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if description.used_settings is not None:
        used, verdict = description.used_settings, "has no effect, because no template reads it"
    elif workload.database and description.config is not None:
        used = frozenset([*flatten(description.config), *map(split_path, workload.database.password_settings)])
        verdict = "may have no effect, because it is not among the package's defaults"
    else:
        return
    used |= {(EXPORTS_TABLE, bind.name) for bind in service_binds(workload.binds)}  # The controller reads them.
    parents = {path[:length] for path in used for length in range(len(path))}
    added = {split_path(setting.path) for setting in workload.added_settings}
    unused = [
        path
        for path in workload.own_settings
        if path not in parents and path not in added and used.isdisjoint(path[:end] for end in range(len(path) + 1))
    ]
    for path in unused[:_MAX_UNUSED_NOTES]:
        spelling = _working_spelling(path, used, workload)
        advice = f"did you mean {spelling}?" if spelling else "--defaults lists the settings"
        yield f"the setting {toml_key(path)} {verdict}: {advice}"


def _dotted_name_notes(workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note for each setting of the service whose name has a dot, which TOML takes for a table."""
    table = workload.setup.free_settings
    nested = [path for path in workload.own_settings if table and path[0] == table and path[2:]]
    for path in nested[:_MAX_UNUSED_NOTES]:
        spelling = toml_key((table, ".".join(path[1:])))
        yield f"the setting {toml_key(path)} has no effect, because a dot makes a table in TOML: write {spelling}"


def _working_spelling(path: SettingPath, used: frozenset[SettingPath], workload: WorkloadOptions) -> str:
    setup, key = workload.setup, toml_key(path)
    if key in setup.renamed_settings:
        return setup.renamed_settings[key]
    similar = closest_match(key, sorted(map(toml_key, used)))
    # The tables of the public plan have settings that the service itself does not know.
    known_tables = {known[0] for known in (*used, *map(split_path, setup.renamed_settings)) if known}
    if setup.free_settings and (len(path) == 1 or not (similar or path[0] in known_tables)):
        return toml_key((setup.free_settings, ".".join(path)))
    return similar


def downgrade_warnings(workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    image = string(running.container, "image")
    before, after = ImageReference.parse(image).tag, ImageReference.parse(workload.image).tag
    if _is_older(after, before):
        yield (
            f"the manifest takes {workload.name} back from {before} to the older {after}, which may not read the data "
            f"of the newer one. To keep the running release, use {command('--image {}', image)} in place of your "
            "--image and --repository"
        )


def _is_older(tag: str, other: str) -> bool:
    if release_number(tag) and release_number(other):
        return release_sort_key(tag) < release_sort_key(other)
    ours, theirs = _version(tag), _version(other)
    return ours[: len(theirs)] < theirs[: len(ours)]  # The tag 2.4 may stand for 2.4.1.


def _version(tag: str) -> list[int]:
    match = _VERSION.match(tag)
    return [int(number) for number in match[1].split(".")] if match else []


def bind_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the notes on the services that the workload uses, and on the members of its own group."""
    if description.binds and not workload.binds:
        yield f"the pods start only with the services that they use: add --bind {bind_placeholders(description.binds)}"
    yield from _export_notes(description, workload)
    yield from _rollout_note(description, workload)
    if (hook := description.hook_with_own_members) and not workload.plan.cluster:
        yield (
            f"{hook} of the package lists svc.members, so all pods restart the service at once whenever one of them is "
            f"added or replaced: move that list into a file in config, and add a reconfigure hook ({_BINDS_PAGE})"
        )


def discovery_notes(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    """Yield a note if the service needs the other members of its group, and a default could take them away."""
    if workload.cluster:  # Its manifest sets the discovery.
        return
    stays_member = workload.leader or not all(map(ServiceBind.parse, workload.binds))
    if description.template_with_own_members and not stays_member and running.option("discovery") in ("", "services"):
        yield escape_controls(
            f"{description.template_with_own_members} of the package lists svc.members, which has only the pod itself "
            "with discovery services. If the pod or the default of its namespace sets that, set "
            f"habitat.sh/discovery: managed on the pod template ({DOCS_URL}/rings.md#services)"
        )


def _export_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note for each bind that needs an export which our hooks for the other service leave empty."""
    declared = {**(description.binds or {}), **(description.optional_binds or {})}
    for bind in workload.binds:
        name, _, target = bind.partition(":")
        service = ServiceBind.parse(bind)
        provider = (
            service.service.removesuffix("-leader").removesuffix("-followers") if service else target.partition(".")[0]
        )
        plans = [plan for plan in PLANS if provider in plan.names]
        for export, section in (entry for plan in plans for entry in plan.leader.missing_exports.items()):
            if export not in declared.get(name, "").split():
                continue
            if service is None:
                yield (
                    f"the service starts only if {target} exports {export}, which a leader group from `new` does not "
                    f"by default: {DOCS_URL}/{section}"
                )
            elif (EXPORTS_TABLE, name, export) not in workload.own_settings and not workload.has_unknown_settings:
                flag = f"--config-from-secret {EXPORTS_TABLE}.{name}.{export}={provider}-passwords/password"
                condition = f"if {provider} is a leader group, " if service.service == provider else ""
                yield (
                    f"the service needs the export {export}, which a single server has, but a leader group from `new` "
                    f"does not: {condition}add {flag} ({_BINDS_PAGE})"
                )


def _rollout_note(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield one note for all binds to service groups whose pods cannot be replaced without harm to this service."""
    given = {bind.partition(":")[0]: bind for bind in workload.binds}
    uses = {
        name: use
        for name, use in description.fragile_binds.items()
        if (not ServiceBind.parse(given[name]) if name in given else name in (description.binds or {}))
    }
    if not uses:
        return
    effects = []
    if restarting := [name for name, use in uses.items() if use.restarts]:
        effects.append(f"restarts in all pods at once when a pod behind the bind {list_names(restarting)} is replaced")
    if stale := [name for name, use in uses.items() if not use.restarts]:
        effects.append(
            f"may keep the addresses of replaced pods behind the bind {list_names(stale)}, because its reconfigure "
            "hook does not seem to reload it"
        )
    files = list_names(list(dict.fromkeys(use.path for use in uses.values())))
    flags = " ".join(_cure(name, given.get(name, ""), use) for name, use in list(uses.items())[:_MAX_LISTED_BINDS])
    # In a leader group, `first` is the leader, and the Service of all members would send writes to followers.
    may_need_leader = any("first" in use.fields and "leader" not in use.fields for use in uses.values())
    advice = ", with -leader after the name of a Service whose group has a leader" if may_need_leader else ""
    yield escape_controls(
        f"the service {', and '.join(effects)} (see {files}). Bind to a Kubernetes Service instead: {flags}{advice} "
        f"({_BINDS_PAGE})"
    )


def _cure(name: str, bind: str, use: BindUse) -> str:
    """Return the flag that binds to the Service which `new` prints for the provider."""
    service = default_name(bind.partition(":")[2].partition(".")[0]) or "SERVICE"
    return f"--bind {ServiceBind(name, leader_service_name(service) if 'leader' in use.fields else service)}"
