"""Read which probes, volumes and tokens protect the service of a pod."""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.admission.clustered import Clustering, read_clustering
from webhook.admission.protection import InjectedPod, Protection, asks_supervisor
from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.raw import annotations_of, containers_of, mapping, objects, sequence, string
from webhook.common.objects.secrets import secret_names
from webhook.diagnosis.old_pods import OldTraits
from webhook.diagnosis.status.image import ImageAdvice, read_image_advice
from webhook.diagnosis.status.volume_owner import MountedFolders, read_mounted_folders
from webhook.diagnosis.variables import ConfigVariables
from webhook.inject import eviction, known_scripts, launch_obstacles, record, saved_state
from webhook.inject.annotations.config_from_env import CONFIG_FROM_ENV, template_variables
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.annotations.variables import referenced_names
from webhook.inject.mesh import original_probe
from webhook.inject.probes import DATA_LIVENESS_SECONDS
from webhook.inject.startup import required_port
from webhook.inject.uninject import has_edited_timing
from webhook.rings.core.pods import RingPod

_LEADER_DELAYS = ("restart-delay", "shutdown-timeout")
_SHORT_DIGEST_LENGTH = len("sha256:") + 12
_CONTAINER_STATUSES = ("initContainerStatuses", "containerStatuses")
_GROUP_BIND = re.compile(r"(?:--bind=)?[\w-]+:([\w-]+\.[\w-]+)(?:@[\w-]+)?")
_CLOSED_GATEWAY = re.compile(r"--http-disable|--ca-certs|--listen-http[= ](?:127\.|\[::1\]|localhost:)")


@dataclass(frozen=True, slots=True)
class Safeguards:
    """What the manifest of a pod does to protect its service."""

    container: str
    """The name of the Supervisor's container."""

    protection: Protection
    image: ImageAdvice = field(default_factory=ImageAdvice, kw_only=True)
    clustering: Clustering = field(default_factory=Clustering, kw_only=True)
    folders: MountedFolders = field(default_factory=MountedFolders, kw_only=True)
    old: OldTraits = field(default_factory=OldTraits, kw_only=True)
    has_own_probe: bool = False
    """Whether a readiness or startup probe of the user's checks the service itself, instead of its Supervisor."""

    optional_ports: tuple[int, ...] | None = None
    """The ports for which the injected startup script waits, or None if the pod has no such script."""

    required_port: int | None = None
    """The port without which the injected startup probe never passes."""

    labels: Mapping[str, str] = field(default_factory=dict)
    """The labels that disruption budgets and Services select."""

    ports: frozenset[int] = frozenset()
    """The numbers of the ports that any of its containers declares."""

    config_secrets: frozenset[str] = frozenset()
    """The Secrets that hold configuration of the service."""

    secrets: frozenset[str] = frozenset()
    """The Secrets that any container uses, except for the ring's key and the managed token."""

    required_secrets: frozenset[str] = frozenset()
    """The Secrets of its variables without which the container does not start, except for those of the controller."""

    variables: ConfigVariables = field(default_factory=ConfigVariables)
    """The variables that habitat.sh/config-from-env needs."""

    stop_seconds: int = 0
    """The time that the injected preStop script gives the service, or 0 without that script."""

    bound_groups: frozenset[str] = frozenset()
    """The service groups that the container's arguments bind to."""

    has_open_gateway: bool = False
    """Whether other pods can query the Supervisor's gateway without a token or a certificate."""

    keeps_saved_state: bool = False
    """Whether its next container is the same member of the ring, with the same elections."""

    lacks_restart_script: bool = False
    """Whether it is in a leader group with data, and a restarted container would not know the other members."""

    script_obstacle: str = ""
    """The change without which a new pod would keep that state, or lack that script, too."""

    has_short_liveness_probe: bool = False
    """Whether its injected liveness probe is not the one for pods with data."""

    missing_delays: tuple[str, ...] = ()
    """The options that `new` sets for a leader group, and that its Supervisor lacks."""

    loses_applied_in_restart: bool = False
    """Whether it waits for its ring, and has no place to keep the applied configuration for its next container."""

    release: str = ""
    """The version of its package, or else the tag or the start of the digest of its image."""

    restarts: int = 0
    """How often the kubelet has restarted any of its containers."""

    is_pending: bool = False
    is_exposed_to_karpenter: bool = False
    """Whether its only copy of the data is on an injected emptyDir, which Karpenter may delete."""

    @property
    def checks_service(self) -> bool:
        """Whether a probe checks more than that the service's process exists."""
        return self.has_own_probe or bool(self.optional_ports or self.required_port)


def read_safeguards(pod: Mapping[str, Any], injected: InjectedPod, ring_pod: RingPod) -> Safeguards:
    """Return the safeguards of an injected pod, as the API server sends it."""
    injection, container, protection = injected
    probes = {name: original_probe(pod, mapping(container, name)) for name in ("readinessProbe", "startupProbe")}
    own_probes = {name for name, probe in probes.items() if probe and not injection.has_created(name)}
    startup = {} if "startupProbe" in own_probes else probes["startupProbe"]
    checks = known_scripts.of_startup_probe(startup, injection)
    required = required_port(startup, checks)
    service = ring_pod.service_group.partition(".")[0]
    env = {variable.get("name"): variable for variable in sequence(container, "env")}
    config = mapping(env, config_variable(service))
    secrets = {ring_pod.config.secret, _secret_name(config)}
    launch = known_scripts.of_launch_script(pod, injection)
    spec = mapping(pod, "spec")
    keeps_saved_state = saved_state.is_on_volume(container, spec) and not launch.renews_member_id
    variables = template_variables(string(config, "value")) if launch.fills_config else []
    entries = string(annotations_of(pod), CONFIG_FROM_ENV).replace(",", " ").split()
    secrets.update(_secrets_behind((variable.name for variable in variables), container))
    hook = known_scripts.of_pre_stop_hook(mapping(mapping(container, "lifecycle"), "preStop"), injection)
    words = [*sequence(container, "command"), *sequence(container, "args")]
    words += ["--listen-http", string(mapping(env, "HAB_LISTEN_HTTP"), "value")]
    lacks_script = protection.data.declaration.is_replicated and not launch.rejoins
    keeps_files = saved_state.is_on_volume(container, spec) or saved_state.has_own_shared_memory(container, spec)
    image, status = ImageReference.parse(ring_pod.image), mapping(pod, "status")
    return Safeguards(
        container=injection.container,
        protection=protection,
        clustering=read_clustering(pod, container, injection, protection),
        image=read_image_advice(pod, container, injection),
        folders=read_mounted_folders(pod, container, injection, service),
        has_own_probe=any(not asks_supervisor(probes[name], service) for name in own_probes),
        optional_ports=checks.ports if checks.checks_process and not required else None,
        required_port=required,
        labels=mapping(mapping(pod, "metadata"), "labels"),
        ports=frozenset(port.get("containerPort") for c in containers_of(pod) for port in sequence(c, "ports")),
        config_secrets=frozenset(secrets - {""}),
        secrets=frozenset(secret_names(pod)) - {ring_pod.key.secret, *_managed_secrets(ring_pod)},
        required_secrets=_required_secrets(container, ring_pod),
        variables=ConfigVariables.read(variables, container, entries, has_own_token=not ring_pod.gateway.managed_token),
        stop_seconds=hook.stop_seconds or launch.stop_seconds,
        bound_groups=frozenset(match[1] for word in words if (match := _GROUP_BIND.fullmatch(str(word)))),
        has_open_gateway=not (ring_pod.gateway.has_token or _CLOSED_GATEWAY.search(" ".join(map(str, words)))),
        keeps_saved_state=keeps_saved_state,
        lacks_restart_script=lacks_script,
        script_obstacle=launch_obstacles.obstacle_in(pod, container) if lacks_script else "",
        has_short_liveness_probe=_has_short_liveness_probe(container, injection),
        missing_delays=tuple(name for name in _LEADER_DELAYS if not _has_flag(words, name)),
        old=OldTraits.read(pod, injection, launch),
        loses_applied_in_restart=ring_pod.waits_for_ring and not keeps_files,
        release=protection.version or image.tag or image.digest[:_SHORT_DIGEST_LENGTH] or "latest",
        restarts=sum(each.get("restartCount", 0) for name in _CONTAINER_STATUSES for each in objects(status, name)),
        is_pending=status.get("phase") == "Pending",
        is_exposed_to_karpenter=eviction.is_exposed_to_karpenter(pod, injection, protection.data),
    )


def _has_short_liveness_probe(container: Mapping[str, Any], injection: record.InjectionRecord) -> bool:
    if not injection.has_created("livenessProbe") or has_edited_timing(container, "livenessProbe", injection):
        return False
    probe = mapping(container, "livenessProbe")
    seconds: int = probe.get("periodSeconds", 0) * probe.get("failureThreshold", 0)
    return 0 < seconds < DATA_LIVENESS_SECONDS


def _has_flag(words: Iterable[str], option: str) -> bool:
    flag = BY_NAME[option].flag
    return flag is not None and any(flag.name in str(word) for word in words)


def _required_secrets(container: Mapping[str, Any], pod: RingPod) -> frozenset[str]:
    references = [mapping(mapping(variable, "valueFrom"), "secretKeyRef") for variable in sequence(container, "env")]
    references += [mapping(source, "secretRef") for source in sequence(container, "envFrom")]
    names = (string(reference, "name") for reference in references if not reference.get("optional"))
    return frozenset(names).difference(("", *_managed_secrets(pod)))


def _managed_secrets(pod: RingPod) -> tuple[str, ...]:
    return (pod.ring.key_secret_in(pod.namespace), pod.ring.token_secret_in(pod.namespace)) if pod.ring else ()


def _secret_name(variable: Mapping[str, Any]) -> str:
    return string(mapping(mapping(variable, "valueFrom"), "secretKeyRef"), "name")


def _secrets_behind(names: Iterable[str], container: Mapping[str, Any]) -> Iterator[str]:
    """Yield the Secrets that may supply some variables, also through `$(NAME)` in their values."""
    wanted = set(names)
    for variable in reversed(sequence(container, "env")):  # A value can refer only to the variables before it.
        if variable.get("name") in wanted:
            wanted.remove(variable["name"])
            wanted.update(referenced_names(string(variable, "value")))
            yield _secret_name(variable)
    undeclared = sorted(wanted)
    for source in sequence(container, "envFrom"):
        prefix = string(source, "prefix")
        index = bisect_left(undeclared, prefix)
        if index < len(undeclared) and undeclared[index].startswith(prefix):
            yield string(mapping(source, "secretRef"), "name")
