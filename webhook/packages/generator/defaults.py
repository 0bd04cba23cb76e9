"""Complete the user's flags with what a public plan needs (webhook/common/plans), and with what already runs.

People run `new` again for each release, in a pipe, so a note would come too late. One rule prevents harm: a second run
changes only what the user has changed in the command, and our own fixes.

| the workload | gets |
|---|---|
| runs | its own kind, group, passwords, configuration, hooks, format of data, size, and what `own_edits` keeps |
| is new | every default |

If the cluster does not show which of the two it is, and data depends on that, `losses.check_known` stops the command.
"""

import re
from collections.abc import Mapping
from dataclasses import replace

import rtoml

from webhook.common.names.keys import CHECKS_REPLICATION, HOOKS_FOLDER, PREFIX, STATELESS, USER_TOML
from webhook.common.objects.raw import mapping, sequence, string
from webhook.common.plans.model import Setup
from webhook.common.runtime.errors import CommandError
from webhook.inject.annotations.config_from_env import setting_keys
from webhook.inject.annotations.kinds import GROUP
from webhook.packages.generator.clustered import (
    DEFAULT_STORAGE,
    check_secrets,
    check_shape,
    shape_annotations,
    with_members,
)
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.flags import check_stateful_set_name
from webhook.packages.generator.gateway import gateway_auth
from webhook.packages.generator.headless_service import prints_headless_service
from webhook.packages.generator.maintenance import has_outdated_command, with_maintenance
from webhook.packages.generator.manifest import is_printed_probe
from webhook.packages.generator.model import FROM_VARIABLE, WorkloadOptions, bind_names, default_name, named_ports
from webhook.packages.generator.mounts import SHARED_MEMORY_FOLDER, SHARED_MEMORY_VOLUME
from webhook.packages.generator.network_policy import admits_only_namespace
from webhook.packages.generator.passwords import exports_password, with_passwords
from webhook.packages.generator.presets import preset_variables, with_presets
from webhook.packages.generator.resources import choose_resources
from webhook.packages.generator.setting_paths import Settings, split_path
from webhook.packages.generator.settings import check_data_format, with_settings
from webhook.packages.generator.var_folder import keeps_var
from webhook.packages.generator.volume_owner import has_subfolder, keeps_files_private, prepares_volume
from webhook.packages.hooks import hook_files
from webhook.packages.images.habitat.declared_values import DEFAULT_SHUTDOWN_SECONDS
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import config_value
from webhook.packages.images.habitat.setting_references import referenced_settings

_TYPES: Mapping[type, str] = {bool: ":boolean", int: ":number", float: ":number"}


def with_hooks_of(setup: Setup, description: Description) -> Description:
    """Return the description of a package in which the files of a setup, if it has any, replace those of the plan."""
    if not (files := hook_files(setup.hooks)):
        return description
    defaults = files["default.toml"]
    return replace(
        description,
        default_toml=defaults,
        config=rtoml.loads(defaults),
        hooks=frozenset(path.removeprefix("hooks/") for path in files if path.startswith("hooks/")),
        keeps_data=True,
        loopback_lines=(),
        fragile_binds={},
        hook_with_own_members="",
        used_settings=referenced_settings(files.values()),
    )


def complete(
    description: Description, flags: WorkloadOptions, existing: Existing
) -> tuple[Description, WorkloadOptions]:
    """Return the package as the pods will see it, and the workload to print. Raises CommandError if it is harmful."""
    running = existing.workload
    check_shape(flags, existing)
    flags = replace(
        flags,
        storage=_storage(flags, running),
        group=_group(description, flags, running),
        config_from_env=_config_from_env(description, flags, running),
    )
    _check_replaceable(flags, running)
    workload = replace(flags, replicas=_replicas(flags, running), binds=_binds(description, flags, running))
    workload = _with_hooks(with_presets(with_members(workload, running), existing), running)
    description = with_hooks_of(workload.setup, description)
    workload = replace(workload, env_settings=_env_settings(description, workload, running))
    workload = with_passwords(description, with_settings(workload, existing), existing)
    check_data_format(workload, existing)
    check_secrets(workload, existing)
    has_own_probe = _has_own_probe(running)
    workload = with_maintenance(replace(workload, has_own_probe=has_own_probe), flags, existing)
    annotations = {**_statements(workload, running), **shape_annotations(description, workload, running)}
    workload = replace(
        workload,
        ready_command=workload.ready_command or ("" if has_own_probe else workload.setup.ready_command),
        variables=(*workload.variables, *preset_variables(description, workload)),
        storage_class=existing.storage_class if existing.has_default_class is False else None,
        plan_annotations={
            name: running.option(name.removeprefix(PREFIX)) or text for name, text in annotations.items()
        },
        gateway_auth=gateway_auth(workload, existing),
        config_update=_config_update(workload, running),
        resources=choose_resources(description, workload, existing),
        shutdown_timeout=_shutdown_timeout(description, workload, existing),
        has_headless_service=prints_headless_service(description, flags, existing),
        keeps_var=keeps_var(description, workload, existing),
        admits_only_namespace=admits_only_namespace(description, workload, existing),
        has_subfolder=has_subfolder(workload, running),
        never_pulls=_never_pulls(workload, running),
    )
    workload = replace(workload, prepares_volume=prepares_volume(description, workload, existing))
    return description, replace(workload, keeps_files_private=keeps_files_private(description, workload, existing))


def _check_replaceable(flags: WorkloadOptions, running: StoredWorkload) -> None:
    """Raise CommandError if the manifest cannot take over the volumes and the passwords of the running workload."""
    if running and not running.container:
        raise CommandError(
            f"{flags.name} exists, but has no container of that name, so the manifest cannot keep its settings and "
            f"volumes. Rename its container to {flags.name}, or create another workload with --name"
        )
    if running and running.kind != "Deployment" and not flags.has_claims:
        raise CommandError(
            f"{flags.name} runs as a StatefulSet, and the manifest would add a Deployment without volumes to its "
            "Service. Add --storage with the size of its volumes, or delete the StatefulSet first"
        )
    if flags.has_claims:
        check_stateful_set_name(flags.name)


def _storage(flags: WorkloadOptions, running: StoredWorkload) -> str:
    """Give a new workload with data a volume. A running one keeps its kind, and the size of its volumes."""
    if flags.storage or flags.declines_storage:
        return flags.storage
    return running.storage if running else DEFAULT_STORAGE if flags.keeps_data else ""


def _group(description: Description, flags: WorkloadOptions, running: StoredWorkload) -> str:
    """Keep two workloads with data apart. Those without data share a group, as the sides of a blue-green release do."""
    if flags.group or running:
        return flags.group or running.option("group")
    if not (flags.leader or flags.has_claims or flags.keeps_data) or flags.name == default_name(
        description.package.name
    ):
        return ""
    return f"{flags.name}-group" if GROUP.describe_problem(flags.name) else flags.name


def _config_update(workload: WorkloadOptions, running: StoredWorkload) -> str:
    """State the mode that the workload depends on, because the namespace or the policy can have another default."""
    needed = "live" if exports_password(workload) else "rollout" if workload.cluster else ""
    return running.option("config-update") or needed


def _never_pulls(workload: WorkloadOptions, running: StoredWorkload) -> bool:
    """Pull no image from Docker Hub unasked. For the image that runs already, that would only start a rollout."""
    is_same_image = running.container.get("image") == workload.image
    return workload.has_default_image and (not is_same_image or running.container.get("imagePullPolicy") == "Never")


def _config_from_env(description: Description, flags: WorkloadOptions, running: StoredWorkload) -> str:
    """Merge the flags into the entries of the running workload. A setting gets the type of its default."""
    if not flags.secret_settings:
        return ""
    current, added = running.option("config-from-env"), {}
    entries = {entry.partition("=")[0]: entry for entry in current.replace(",", " ").split()}
    for setting in flags.secret_settings:
        default = config_value(description.config, setting.path)
        if isinstance(default, list | Mapping):
            raise CommandError(
                f"{setting.path} is a list or a table, and --config-from-secret sets only one value. Put the setting "
                f"into the key {USER_TOML} of a Secret, and name that with --secret"
            )
        added[setting.path] = f"{setting.path}={setting.variable}{_TYPES.get(type(default), '')}"
    return current if added.items() <= entries.items() else ", ".join((entries | added).values())


def _replicas(flags: WorkloadOptions, running: StoredWorkload) -> int:
    """Never scale down to a default. The size of a group with another topology says nothing about this one."""
    keeps_size = running and flags.has_default_replicas and running.is_leader_group == flags.leader
    return max(flags.replicas, running.replicas) if keeps_size else flags.replicas


def _binds(description: Description, flags: WorkloadOptions, running: StoredWorkload) -> tuple[str, ...]:
    """Keep the binds that the user has filled in, unless the package is known to start without any."""
    if flags.binds or description.binds == {}:
        return flags.binds
    binds = tuple(re.findall(r"[\w.:/@-]+", running.option("bind")))
    if description.binds is None or description.optional_binds is None:
        return binds
    # The Supervisor refuses a bind that this release of the package no longer has.
    declared = {*description.binds, *description.optional_binds}
    return tuple(bind for bind in binds if bind_names([bind]) <= declared)


def _env_settings(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> Settings:
    """Return the settings that come from variables. A port has the number that the running workload declares."""
    declared = {port.get("name"): port.get("containerPort") for port in sequence(running.container, "ports")}
    names = {port.number: port.name for port in reversed(named_ports(description, workload))}
    ports = {port.setting: declared.get(names.get(port.number)) for port in description.ports}
    keys = setting_keys(workload.config_from_env or running.option("config-from-env"))
    return {split_path(key): ports.get(key) or FROM_VARIABLE for key in keys}


def _statements(flags: WorkloadOptions, running: StoredWorkload) -> dict[str, str]:
    """Return what the flags say about the data of a leader group. A group that runs with them needs no rollout."""
    if not flags.leader:
        return {}
    if not flags.ready_command:
        has_no_data = flags.declines_storage and not flags.keeps_data and not flags.has_own_probe
        is_open = not running.is_leader_group or running.option("stateless")
        return {STATELESS: "true"} if has_no_data and is_open else {}
    is_recognized = flags.plan.replication_field and flags.plan.replication_field in flags.ready_command
    runs_like_this = running.is_leader_group and (running.storage, running.ready_command) == (
        flags.storage,
        flags.ready_command,
    )
    is_passive = running.option("stateless") == "true" and running.ready_command
    is_needed = not (is_recognized or runs_like_this or is_passive)
    return {CHECKS_REPLICATION: "true"} if is_needed or running.option("checks-replication") else {}


def _has_own_probe(running: StoredWorkload) -> bool:
    """Return whether the readiness probe has a form that `new` never prints, or was added by a patch."""
    probe, applied = mapping(running.container, "readinessProbe"), running.last_applied
    if has_outdated_command(running):
        return False  # It gets our fix, and `own_edits` keeps its timing.
    return bool(probe) and (
        not is_printed_probe(probe) or (bool(applied) and "readinessProbe" not in applied.container)
    )


def _with_hooks(workload: WorkloadOptions, running: StoredWorkload) -> WorkloadOptions:
    """Keep the choice of hooks, because other hooks store their data and their accounts differently."""
    hooks = running.volume_at(HOOKS_FOLDER)
    if hooks and workload.database and workload.database.leader.hooks and not workload.setup.hooks:
        raise CommandError(
            f"{workload.name} runs the hooks in {HOOKS_FOLDER}, whose data the package's hooks may not start with. "
            "Use --topology leader without --package-hooks, or create another group with --name"
        )
    if running and not hooks:
        return replace(workload, package_hooks=True)
    is_ours = re.fullmatch(rf"{workload.name}-hooks(-[0-9a-f]{{10}})?", string(mapping(hooks, "configMap"), "name"))
    shared_memory = running.volume_at(SHARED_MEMORY_FOLDER) or SHARED_MEMORY_VOLUME
    return replace(
        workload,
        own_hooks_volume={} if is_ours else hooks,
        shared_memory_volume=shared_memory if workload.setup.needs_shared_memory else {},
    )


def _shutdown_timeout(description: Description, workload: WorkloadOptions, existing: Existing) -> int | None:
    """Never shorten the time that the user has given the service with a grace period alone."""
    running = existing.workload
    has_own_time = running.has_long_grace_period and not running.option("shutdown-timeout")
    # Earlier versions have printed the default for a run hook without exec. Removing it would start a rollout.
    kept = DEFAULT_SHUTDOWN_SECONDS if running.option("shutdown-timeout") == str(DEFAULT_SHUTDOWN_SECONDS) else None
    of_plan = workload.plan.shutdown_timeout if workload.cluster or workload.is_recommended else None
    return None if has_own_time else of_plan or description.shutdown_timeout or kept
