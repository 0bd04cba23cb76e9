"""Mount the service's configuration, files and data: volumes, mounts and an init container.

Configuration is mounted as a directory, because changes never reach a subPath (testbed/supervisor.md#configuration).
Files are copied, because the Supervisor changes their owner, which is not possible in a mounted Secret
(testbed/supervisor.md#users). Unless a pod has `config-update: live`, the configuration is copied, too.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX, SERVICE_USER, USER_TOML
from webhook.common.objects.raw import mapping, sequence
from webhook.common.objects.volumes import data_folder
from webhook.common.text import list_names, quote_value
from webhook.inject import copy_script, init_containers
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.filesystem import Identity
from webhook.inject.init_containers import SECURITY_FIELDS, USER_FIELDS
from webhook.inject.privileges import capabilities_in
from webhook.inject.shell import DEFAULT_PATH, Shell
from webhook.inject.target import Target
from webhook.inject.volumes import Storage

COPIER = "habitat-files"
CONFIG_VOLUME = "habitat-config"
CONFIG_COPY_VOLUME = "habitat-config-copy"
"""Only pods with `config-update: rollout` have this volume."""
FILES_VOLUME = "habitat-files-source"
_DATA_VOLUME = "habitat-data"
_CONFIG_ITEMS = [{"key": USER_TOML, "path": USER_TOML}]


def prepare(
    spec: SupervisorSpec,
    pod: Mapping[str, Any],
    claims: frozenset[str],
    storage: Storage,
    collector: ProblemCollector,
    *,
    once: bool,
) -> None:
    """Add the volumes and mounts for configuration, files and data to `storage`. `once` is from `copies_once`."""
    options, service = spec.options, spec.service
    if options.config_secret:
        storage.add_volume(CONFIG_VOLUME, {"secret": {"secretName": options.config_secret, "items": _CONFIG_ITEMS}})
    elif options.config_map:
        storage.add_volume(CONFIG_VOLUME, {"configMap": {"name": options.config_map, "items": _CONFIG_ITEMS}})
    if once:
        storage.add_volume(CONFIG_COPY_VOLUME, {"emptyDir": {}})
    if options.config_secret or options.config_map:
        volume = CONFIG_COPY_VOLUME if once else CONFIG_VOLUME
        storage.add_mount(volume, f"/hab/user/{service}/config", read_only=True)
    if options.files_secret:
        storage.add_volume(FILES_VOLUME, {"secret": {"secretName": options.files_secret}})
        storage.add_volume(COPIER, {"emptyDir": {}})
        storage.add_mount(COPIER, f"/hab/svc/{service}/files")
    data = data_folder(service)
    if options.data_claim:
        storage.add_mount(_claim_volume(options.data_claim, pod, storage, collector), data)
    elif options.data_volume:
        names = [
            str(volume.get("name")) for volume in sequence(mapping(pod, "spec"), "volumes") if isinstance(volume, dict)
        ]
        if options.data_volume not in names and options.data_volume not in claims:
            what = f"the pod has no volume {quote_value(options.data_volume)}"
            allowed = list_names(sorted({*names, *claims})) or "none"
            collector.add_problem(PREFIX + "data-volume", what, f"volumes of the pod: {allowed}")
        storage.add_mount(options.data_volume, data)


def _claim_volume(claim: str, pod: Mapping[str, Any], storage: Storage, collector: ProblemCollector) -> str:
    """Return the name of the pod's writable volume for a claim, and add one if there is none.

    Before Kubernetes 1.35, a pod with two volumes for one claim can wait forever for its mounts
    (https://github.com/kubernetes/kubernetes/issues/127004).
    """
    sources = {v.get("name"): mapping(v, "persistentVolumeClaim") for v in sequence(mapping(pod, "spec"), "volumes")}
    own = [name for name, source in sources.items() if source.get("claimName") == claim]
    if writable := [str(name) for name in own if not sources[name].get("readOnly")]:
        return _DATA_VOLUME if _DATA_VOLUME in writable else writable[0]
    if own and _DATA_VOLUME not in own:
        collector.advise(PodWarning.CLAIM_NAMED_TWICE)
    storage.add_volume(_DATA_VOLUME, {"persistentVolumeClaim": {"claimName": claim}})
    return _DATA_VOLUME


def copies_once(spec: SupervisorSpec, shell: Shell, mounts: Iterable[str]) -> bool:
    """Return whether a pod keeps its first copy of its Secrets and ConfigMaps. `mounts` are the container's own."""
    options = spec.options
    if options.config_update == "live" or not (options.config_secret or options.config_map or options.files_secret):
        return False
    return bool(options.files_secret) or "config_update" in spec.sources or init_containers.can_run(shell.path, mounts)


def security_context(
    target: Target, identity: Identity, settings: EngineSettings, *, has_same_rights: bool = False
) -> dict[str, Any]:
    """Return a securityContext that meets the Pod Security Standard `restricted`, or that of the target container.

    A rule can also forbid what is stricter. OpenShift's `anyuid` allows no seccomp profile at all
    (openshift/apiserver-library-go, pkg/securitycontextconstraints/seccomp/strategy.go, `validateProfile`).
    """
    own = mapping(target.container, "securityContext")
    if settings.inherits_security_context:  # A rule may require any of its fields. A copy needs no privileges.
        return {name: False if name == "privileged" else value for name, value in own.items() if value is not None}
    if has_same_rights:
        return {name: own[name] for name in SECURITY_FIELDS if own.get(name) is not None}
    restricted: dict[str, Any] = {
        "allowPrivilegeEscalation": False,
        # A rule such as Kyverno's drop-cap-net-raw looks for the name of a capability, and does not accept ALL.
        "capabilities": {"drop": ["ALL", *sorted(capabilities_in(target.container, "drop") - {"ALL"})]},
        "readOnlyRootFilesystem": True,
        "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    if identity.root:  # every user can write to the emptyDir, and the Supervisor takes ownership as root
        return restricted | dict.fromkeys(USER_FIELDS, SERVICE_USER)
    return restricted | {name: own[name] for name in USER_FIELDS if own.get(name) is not None}


def build_copier(
    target: Target, identity: Identity, options: Options, shell: Shell, settings: EngineSettings, *, once: bool
) -> dict[str, Any] | None:
    """Return the init container that makes the copies, or None if there are none."""
    if not (once or options.files_secret):
        return None
    steps, mounts = [copy_script.COPY], _copy_mounts(FILES_VOLUME, COPIER) if options.files_secret else []
    once_in = f"/{CONFIG_COPY_VOLUME}" if once else ""
    if once_in and (options.config_secret or options.config_map):
        mounts += _copy_mounts(CONFIG_VOLUME, CONFIG_COPY_VOLUME)
        steps.append(copy_script.require_utf8(f"{once_in}/{USER_TOML}"))
    directories = [mount["mountPath"] for mount in mounts]
    if once_in and once_in not in directories:
        mounts.append({"name": CONFIG_COPY_VOLUME, "mountPath": once_in})
    path = DEFAULT_PATH if options.files_secret else shell.path
    command = [path, "-c", copy_script.script(steps, once_in), "copy", *directories]
    security = security_context(target, identity, settings)
    return init_containers.build(COPIER, target.container, command, security, mounts)


def _copy_mounts(source: str, destination: str) -> list[dict[str, Any]]:
    return [
        {"name": source, "mountPath": f"/{source}", "readOnly": True},
        {"name": destination, "mountPath": f"/{destination}"},
    ]
