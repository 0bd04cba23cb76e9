"""Read what protects the data of an injected pod. `inject/pod_data.py` decides whether the pod has any.

A probe or a hook has to check replication, which only its author knows, so it counts if the user vouches for it.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, NamedTuple

from webhook.common.names.keys import CHECKS_REPLICATION, PREFIX
from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.raw import annotations_of, containers_of, mapping, objects, sequence, string
from webhook.common.objects.volumes import data_folder
from webhook.common.plans.catalog import PLANS, find_plan
from webhook.common.plans.model import Plan
from webhook.inject import record
from webhook.inject.mesh import original_probe
from webhook.inject.pod_data import Declaration, PodData, has_other_storage, place_of
from webhook.inject.record import InjectionRecord

_BOOLEANS = {"true": True, "false": False}
_OWN_HOOKS_FLAG = "--config-from"
_REPLICATION_FIELDS = [plan.replication_field for plan in PLANS if plan.replication_field]


class ReplicationCheck(Enum):
    """What is known about the data of a Ready follower, from the best to the worst. `status -o json` has the values."""

    CHECKED = "Checked"
    """The user has vouched that a follower is Ready only when it has caught up with its leader."""
    UNKNOWN = "Unknown"
    """A hook or a probe may check replication, but the user has not said so."""
    UNCHECKED = "Unchecked"
    """Nothing checks replication."""
    BROKEN = "Broken"
    """The pod runs the hooks of a public plan that is known to fail in a leader group."""


class ReadinessSource(Enum):
    """What decides whether a pod is Ready."""

    NOTHING = auto()
    HEALTH_HOOK = auto()
    """The probe asks the Supervisor, which runs the package's health-check hook if there is one."""
    OWN_COMMAND = auto()
    OWN_REQUEST = auto()
    """The user's own probe connects to the service."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Protection:
    """What the manifest of a pod says about the data of its service."""

    data: PodData
    readiness: ReadinessSource
    vouched: bool | None
    """The value of habitat.sh/checks-replication, or None if it is not set."""
    reads_replication_field: bool = False
    """Whether the readiness command reads the state of a known service's replication, as the one from `new` does."""

    package: str
    """The origin and the name of the package, as far as the pod shows them."""
    version: str = ""
    """Its version and release in the container's arguments, or else the tag of an image that is named after it."""
    plan: Plan
    has_own_hooks: bool
    """Whether the Supervisor takes the hooks from a folder instead of the package."""
    password_secret: str = ""
    """The Secret from which our hooks read the password that all members need, if the pod has those hooks."""

    @property
    def elects_leader(self) -> bool:
        return self.data.declaration.elects_leader

    @property
    def stateless(self) -> bool:
        return self.data.declaration.stateless is True

    @property
    def is_known_to_replicate(self) -> bool:
        """Whether followers would copy the leader. Any other readiness command may keep idle followers unready."""
        return self.reads_replication_field if self.vouched is None else self.vouched

    @property
    def has_known_hooks(self) -> bool:
        """Whether it runs a known database with the hooks that `new` chooses. None of these reads an open election."""
        return self.plan.is_database and self.has_own_hooks == bool(self.plan.leader.hooks)

    def replication(self, *, has_health_hook: bool | None = None) -> ReplicationCheck:
        """Return what Ready says about a follower. `has_health_hook` is None if the package's hooks are not known."""
        asks_missing_hook = self.readiness is ReadinessSource.HEALTH_HOOK and has_health_hook is False
        readiness = ReadinessSource.NOTHING if asks_missing_hook else self.readiness
        return _replication(readiness, self.plan, vouched=self.vouched, has_own_hooks=self.has_own_hooks)


def _replication(
    readiness: ReadinessSource, plan: Plan, *, vouched: bool | None, has_own_hooks: bool
) -> ReplicationCheck:
    if plan.defect and not has_own_hooks:
        return ReplicationCheck.BROKEN
    if vouched is False or readiness is ReadinessSource.NOTHING:
        return ReplicationCheck.UNCHECKED
    is_checked = vouched or readiness is ReadinessSource.OWN_COMMAND
    return ReplicationCheck.CHECKED if is_checked else ReplicationCheck.UNKNOWN


class InjectedPod(NamedTuple):
    """The parts of an injected pod from which the controller and the commands derive everything else."""

    record: InjectionRecord
    container: Mapping[str, Any]
    """The Supervisor's container, which is empty if the record names another one than the pod has."""
    protection: Protection


def read_injected(pod: Mapping[str, Any]) -> InjectedPod | None:
    """Read a pod as the API server sends it. Return None if it was not injected."""
    injection = record.read(annotations_of(pod))
    if injection is None:
        return None
    return InjectedPod(injection, _container_of(pod, injection), read_protection(pod, injection))


def _container_of(pod: Mapping[str, Any], injection: InjectionRecord) -> Mapping[str, Any]:
    return next((c for c in containers_of(pod) if c.get("name") == injection.container), {})


def read_protection(pod: Mapping[str, Any], injection: InjectionRecord) -> Protection:
    """Return the protection of an injected pod or pod template. `injection` is the record of that injection."""
    annotations, labels = annotations_of(pod), mapping(mapping(pod, "metadata"), "labels")
    container = _container_of(pod, injection)
    service = string(labels, PREFIX + "service")
    words = [word for field in ("command", "args") for word in sequence(container, field) if isinstance(word, str)]
    origin, version = _origin_and_version(service, words, string(container, "image"))
    readiness, plan = _readiness(pod, container, injection, service), find_plan(f"{origin}/{service}", version)
    vouched = _BOOLEANS.get(string(annotations, CHECKS_REPLICATION))
    has_own_hooks = any(_OWN_HOOKS_FLAG in word for word in words)
    elects_leader, folder = labels.get(PREFIX + "topology") == "leader", data_folder(service)
    replication = _replication(readiness, plan, vouched=vouched, has_own_hooks=has_own_hooks)
    data = PodData(
        declaration=Declaration(_BOOLEANS.get(string(annotations, PREFIX + "stateless")), elects_leader),
        folder=folder,
        place=place_of(pod, container, folder, injection.added.get("volumes", ())),
        has_other_storage=has_other_storage(pod, container, within=folder if plan.is_database else ""),
        is_database=plan.is_database,
        plan_has_data=plan.has_data,
        checks_replication=elects_leader and replication is ReplicationCheck.CHECKED,
    )
    return Protection(
        data=data,
        readiness=readiness,
        reads_replication_field=readiness is ReadinessSource.OWN_COMMAND and _reads_replication_field(container),
        vouched=vouched,
        package=f"{origin}/{service}" if origin else service,
        version=version,
        plan=plan,
        has_own_hooks=has_own_hooks,
        password_secret=_password_secret(pod, container, plan) if has_own_hooks and elects_leader else "",
    )


def _password_secret(pod: Mapping[str, Any], container: Mapping[str, Any], plan: Plan) -> str:
    folders = {password.folder for password in plan.leader.passwords}
    names = {string(each, "name") for each in objects(container, "volumeMounts") if each.get("mountPath") in folders}
    volumes = (each for each in objects(mapping(pod, "spec"), "volumes") if string(each, "name") in names)
    return string(mapping(next(volumes, {}), "secret"), "secretName")


def asks_supervisor(probe: Mapping[str, Any], service: str) -> bool:
    """Return whether a probe only requests what the Supervisor's gateway reports about a service."""
    return string(mapping(probe, "httpGet"), "path").startswith(f"/services/{service}/")


def _readiness(
    pod: Mapping[str, Any], container: Mapping[str, Any], injection: InjectionRecord, service: str
) -> ReadinessSource:
    probe = mapping(container, "readinessProbe")
    if not probe:
        return ReadinessSource.NOTHING
    if injection.has_created("readinessProbe") or asks_supervisor(original_probe(pod, probe), service):
        return ReadinessSource.HEALTH_HOOK
    return ReadinessSource.OWN_COMMAND if mapping(probe, "exec") else ReadinessSource.OWN_REQUEST


def _reads_replication_field(container: Mapping[str, Any]) -> bool:
    command = sequence(mapping(mapping(container, "readinessProbe"), "exec"), "command")
    return any(field in str(word) for word in command for field in _REPLICATION_FIELDS)


def _origin_and_version(service: str, words: list[str], image: str) -> tuple[str, str]:
    """Return the origin and the version of a service's package. Each is "" if the container does not show it.

    An identifier on the command line, which is where habitat.sh/package goes, takes precedence over the image's name.
    """
    reference = ImageReference.parse(image)
    identifiers = [word for word in words if not word.startswith(("-", "/", "."))]
    for identifier in (*identifiers, reference.package or ""):
        origin, _, rest = identifier.partition("/")
        name, _, version = rest.partition("/")
        if name == service:
            return origin, version or reference.tag
    return "", ""
