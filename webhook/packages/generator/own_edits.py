"""Carry what the user has put into the running workload over into its new manifest.

`kubectl apply` removes whatever the previous manifest had and the new one lacks, and overwrites whatever the new one
has. So every field of the running workload stays, unless `_command_fields` lists it as one that the command decides.

Such a field may differ because the user has changed a flag, or has edited the workload. If the last applied manifest
proves an edit, and the new one would undo it in a workload that may keep data, the command stops. Otherwise, the
command wins, and `comparison` names the change.
"""

from collections.abc import Iterator

from webhook.common.manifests.edit import edit_text, serialize_document
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.common.names.keys import CONFIG_CHECKSUM, HOOKS_FOLDER, PREFIX, RECOMMENDED, SERVICE_USER
from webhook.common.objects.owner_patches import PATCH_CONTAINERS
from webhook.common.objects.raw import mapping
from webhook.common.plans.members import MEMBERS_VARIABLE, SIZE_VARIABLE
from webhook.common.plans.self_fencing import DEFAULT_SECONDS
from webhook.common.runtime.errors import CommandError
from webhook.common.text import list_names
from webhook.packages.generator.existing import StoredWorkload
from webhook.packages.generator.fields import (
    ANNOTATIONS,
    CONFIG,
    POD,
    PROBE_HANDLERS,
    REPLICAS,
    TEMPLATE,
    FieldPath,
    Fields,
    field_name,
    join_object,
    split_object,
)
from webhook.packages.generator.maintenance import FENCED_AFTER, UNHEALTHY_AFTER, has_withdrawn_timeout
from webhook.packages.generator.manifest import is_printed_probe
from webhook.packages.generator.model import WorkloadOptions, named_ports
from webhook.packages.generator.passwords import running_reference
from webhook.packages.generator.presets import outdated_variables
from webhook.packages.generator.settings import LAST_CONFIG_FLAGS
from webhook.packages.generator.var_folder import has_var_mount, var_mount
from webhook.packages.images.building.system import HAB_ID
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.naming import default_repository

_POD_SECURITY = (*POD, "securityContext")
_ROLLOUT_TRIGGERS = {(*ANNOTATIONS, name) for name in ("kubectl.kubernetes.io/restartedAt", CONFIG_CHECKSUM)}


def keep_own_edits(
    manifest: str, description: Description, workload: WorkloadOptions, running: StoredWorkload
) -> tuple[str, list[str]]:
    """Return the manifest with the user's edits, and notes on them. Raises CommandError if it would undo one."""
    if not running:
        return manifest, []
    part = read_stream(manifest, "the manifest")[0]
    document = value_of(part.root, "the manifest") if part.root else {}
    is_update = running.kind == document["kind"]
    printed = split_object(document)
    applied = running.last_applied.fields if is_update else {}
    live = _live_fields(running, applied, is_update=is_update)
    if applied and (workload.storage or workload.leader):
        _check_patches(workload, printed, live, applied)

    decided = set(_command_fields(description, workload, running, printed, live))
    own = {path: value for path, value in live.items() if not _is_below(path, decided)}
    own |= _patch_images(workload, running, live)
    kept = {path: value for path, value in own.items() if printed.get(path) != value}
    if not kept:
        return manifest, []
    # Another order of variables or volumes would cause a rollout.
    merged = printed | kept
    edited = join_object({path: merged[path] for path in live if path in merged} | merged)
    text = edit_text(part, document, edited) or serialize_document(part, edited)
    return text + manifest[len(part.text) :], [_kept_note(workload, kept)]


def _live_fields(running: StoredWorkload, applied: Fields, *, is_update: bool) -> Fields:
    """Return the fields of the running workload that belong into a manifest."""

    def belongs(path: FieldPath) -> bool:
        if path[0] == "metadata":  # Controllers write their own labels and annotations there.
            is_applied = path in applied or running.is_applied_on_server(path)
            return path[1] in ("labels", "annotations") and is_applied and path[-1] != LAST_CONFIG_FLAGS
        # The other fields of a Deployment do not exist in a StatefulSet.
        return path not in _ROLLOUT_TRIGGERS and (is_update or path[:2] in (TEMPLATE, REPLICAS))

    return {path: value for path, value in running.fields.items() if belongs(path)}


def _patch_images(workload: WorkloadOptions, running: StoredWorkload, live: Fields) -> Fields:
    """Return the new image for the init containers of our patches that have had the image of the service."""
    images = ((*POD, "initContainers", name, "image") for name in PATCH_CONTAINERS)
    return {path: workload.image for path in images if live.get(path, "") == running.container.get("image")}


def _option(name: str) -> FieldPath:
    return (*ANNOTATIONS, PREFIX + name)


def _container(workload: WorkloadOptions) -> FieldPath:
    return (*POD, "containers", workload.name)


def _is_below(path: FieldPath, parents: set[FieldPath]) -> bool:
    return any(path[:length] in parents for length in range(1, len(path) + 1))


def _command_fields(
    description: Description, workload: WorkloadOptions, running: StoredWorkload, printed: Fields, live: Fields
) -> Iterator[FieldPath]:
    """Yield the fields that follow a flag or the package, so that the running workload may have an outdated value."""
    container = _container(workload)
    yield from (REPLICAS, (*container, "image"), CONFIG)  # `settings` has merged the configuration.
    yield from ((*POD, "initContainers", name) for name in ("remove-lost-found", "wait-for-dns"))
    yield ("spec", "volumeClaimTemplates", "data", "spec", "resources")
    # A plan without presets has the marker only for its volume.
    if workload.keeps_files_private or (workload.declines_recommended and not workload.plan.presets):
        yield (*ANNOTATIONS, RECOMMENDED)
    if workload.setup.hooks and not workload.own_hooks_volume:
        yield from ((*POD, "volumes", "hooks"), (*container, "volumeMounts", HOOKS_FOLDER))
    if workload.cluster:
        yield from ((*container, "env", name) for name in (SIZE_VARIABLE, MEMBERS_VARIABLE))
    yield from ((*container, "env", name) for name in outdated_variables(workload, running))
    yield from map(_option, ("service", "group", "topology", "bind", "config-secret"))
    yield from (path for path in (_option("package"), _option("data-volume")) if path in printed)
    if workload.plan.self_fencing and running.option(FENCED_AFTER) == str(DEFAULT_SECONDS):
        yield _option(FENCED_AFTER)
    # What an earlier line has said about the data must not outlast its flags.
    if is_printed_probe(mapping(running.container, "readinessProbe")) and not workload.ready_command:
        yield _option("checks-replication")
    was_without_data = running.is_leader_group and not (running.storage or running.ready_command)
    if was_without_data and (not workload.leader or workload.ready_command or workload.has_claims):
        yield _option("stateless")
    if has_withdrawn_timeout(running):
        yield _option(UNHEALTHY_AFTER)
    if workload.secret_settings:
        yield _option("config-from-env")
        yield from ((*container, "env", setting.variable) for setting in workload.secret_settings)
    has_default_image = running.container.get("image", "").startswith(f"{default_repository(description.package)}:")
    if workload.never_pulls or (has_default_image and live.get((*container, "imagePullPolicy")) == "Never"):
        yield (*container, "imagePullPolicy")
    architecture = (*POD, "nodeSelector", "kubernetes.io/arch")
    if architecture in printed or live.get(architecture) == "arm64":
        yield architecture
    if description.ports:  # A pod is never Ready while it declares a port that the service no longer opens.
        yield (*container, "ports")
        names = {"auto", "none", *(port.name for port in named_ports(description, workload) if not port.is_disabled)}
        if running.option("ready-port") not in names and not running.option("ready-port").isdecimal():
            yield _option("ready-port")
    if workload.ready_command and "readinessProbe" not in running.container:
        yield _option("ready-port")
    if workload.ready_command:
        yield from ((*container, "readinessProbe", handler) for handler in PROBE_HANDLERS)
    elif is_printed_probe(mapping(running.container, "readinessProbe")):
        yield (*container, "readinessProbe")
    if has_var_mount(description, running) and not workload.keeps_var:
        yield (*container, "volumeMounts", var_mount(description)["mountPath"])
    yield from _password_fields(workload, running)
    if _changes_restricted(workload, live):
        yield from ((*_POD_SECURITY, name) for name in ("runAsNonRoot", "runAsUser", "runAsGroup", "seccompProfile"))
        yield from ((*container, "securityContext", name) for name in ("allowPrivilegeEscalation", "capabilities"))
    if workload.leader != running.is_leader_group:
        yield from map(_option, ("shutdown-timeout", "restart-delay"))
        yield ("spec", "strategy")
    if workload.leader != running.is_leader_group or (
        workload.leader and running.kind == "Deployment" and workload.storage
    ):
        yield from ((*POD, "topologySpreadConstraints"), (*POD, "affinity", "podAntiAffinity"))


def _password_fields(workload: WorkloadOptions, running: StoredWorkload) -> Iterator[FieldPath]:
    """Yield the references to Secrets that `passwords` has read. It does not know other sources of a password."""
    for password in workload.setup.passwords:
        if password not in workload.passwords and not running_reference(password, running):
            continue
        if password.variable:
            yield (*_container(workload), "env", password.variable)
        if password.folder and password not in workload.password_volumes:
            yield (*_container(workload), "volumeMounts", password.folder)
            yield (*POD, "volumes", running.volume_at(password.folder).get("name", "passwords"))


def _changes_restricted(workload: WorkloadOptions, live: Fields) -> bool:
    """Return whether the user has added --restricted to the command, or has removed it."""
    non_root, user, group = (live.get((*_POD_SECURITY, name)) for name in ("runAsNonRoot", "runAsUser", "runAsGroup"))
    return not non_root if workload.restricted else bool(non_root) and user in (HAB_ID, SERVICE_USER) and group == 0


def _check_patches(workload: WorkloadOptions, printed: Fields, live: Fields, applied: Fields) -> None:
    """Raise CommandError if a flag that has not changed would undo an edit in the cluster.

    The edit cannot be kept instead, because the next run would take the manifest's value for that of an earlier flag.
    """
    probe = (*_container(workload), "readinessProbe", "exec")
    flags = {_option(name): f"--{name}" for name in ("bind", "group", "topology")}
    flags |= {_option("config-secret"): "--secret", probe: "--ready-command"}
    if live.get(REPLICAS, 1) > workload.replicas:
        flags[REPLICAS] = "--replicas"
    for path, flag in flags.items():
        is_patched = path in printed and live.get(path) not in (applied.get(path), printed[path])
        is_from_plan = path == probe and path in live and workload.ready_command == workload.setup.ready_command
        if is_patched and (printed[path] == applied.get(path) or is_from_plan):
            raise CommandError(
                f"the manifest would undo a change of {field_name(path, workload.name)} that was made to "
                f"{workload.name} in the cluster. To keep it, make {flag} match the running workload. Otherwise, undo "
                "it with `kubectl edit`"
            )


def _kept_note(workload: WorkloadOptions, kept: Fields) -> str:
    names = list_names(list(dict.fromkeys(field_name(path, workload.name) for path in kept)))
    has_values = any("env" in path and "value" in value for path, value in kept.items() if isinstance(value, dict))
    advice = ". Check its variables for passwords before you put it into Git" if has_values else ""
    return f"the manifest keeps {names} of the running workload; use `kubectl edit` to change that{advice}"
