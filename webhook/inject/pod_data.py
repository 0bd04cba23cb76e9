"""Say whether a pod has data, and where.

A manifest rarely proves either. So the answer depends on what a wrong guess costs, and each question has its own name:

| question | it decides | a wrong yes would |
|---|---|---|
| `may_have_data` | the long liveness probe | only delay the restart of a hung Supervisor |
| `PodData.is_expected` | the notes of `status` about data | teach users to skip notes |
| `PodData.is_evident` | warnings at `kubectl apply`, and waits in a rollout | fail pipelines, and hold rollouts |
| `Declaration.has_data` | whether the autoscaler may discard an injected emptyDir | keep nodes for good |
| `Declaration.is_replicated` | the scripts and checks of a leader group | change nothing outside such a group |

README.md in this folder has the answers for each kind of pod.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping, sequence, string
from webhook.common.objects.volumes import data_folder, is_ephemeral, mount_containing, writable_mounts
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.spec import SupervisorSpec

Fields = Mapping[str, Any]

_DATABASE = re.compile(r"(?:consul|elasticsearch|etcd|mysql|postgresql|postgresql-with-ext|rabbitmq|redis)[0-9]*")
"""The services in webhook/common/plans that replicate or cluster their data. The engine reads no files, so a test
compares the two."""

_SINGLE_DATABASES = ("mariadb", "mssql")
"""Other plans with data keep the short liveness probe, because a web application is of no use while it is not Ready."""

_RUNTIME_PATH = re.compile(r"(?:/var)?/run(?:/(?!(?:data|desktop|media|mnt)(?:/|$)).*)?|.*\.sock(?:et)?|/dev/log")
"""Where the agents of a node have their sockets. Some systems mount disks at the four exceptions."""

_SIDE_PATH = re.compile(r"^/var/log(?:/|$)|^(?!/hab/svc/).*/backups?(?![a-z])")


class Declaration(NamedTuple):
    """What the annotations say about data."""

    stateless: bool | None
    elects_leader: bool

    @classmethod
    def of(cls, options: Options) -> Declaration:
        return cls(options.stateless, options.topology == "leader")

    @property
    def is_replicated(self) -> bool:
        """Whether the pod belongs to a leader group that is not declared as stateless."""
        return self.elects_leader and not self.stateless

    @property
    def has_data(self) -> bool:
        return self.is_replicated or self.stateless is False


class Place(Enum):
    """Where the service writes its data folder."""

    NO_VOLUME = auto()
    """The folder is read-only, in the container's file system, or on an injected emptyDir."""
    POD_VOLUME = auto()
    """It is on a volume of the user's that ends with the pod."""
    PERSISTENT_VOLUME = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class PodData:
    """What an injected pod shows about the data of its service."""

    declaration: Declaration
    folder: str
    place: Place
    has_other_storage: bool
    """Whether another persistent volume may have the data. A known database writes only below its data folder."""
    is_database: bool
    plan_has_data: bool
    """These two say what is known about its public plan."""
    checks_replication: bool

    @property
    def is_evident(self) -> bool:
        """Whether there is evidence of data: a volume for it, a check of replication, or a known database."""
        has_evidence = self.place is not Place.NO_VOLUME or self.checks_replication or self.is_database
        return has_evidence and not self.declaration.stateless

    @property
    def is_usual(self) -> bool:
        """Whether the service is of a kind whose data should outlive a pod, whatever volumes it has."""
        return (self.declaration.elects_leader or self.plan_has_data) and not self.declaration.stateless

    @property
    def is_expected(self) -> bool:
        return self.is_evident or self.is_usual

    @property
    def is_persistent(self) -> bool:
        """Whether the data folder outlives the pod."""
        return self.place is Place.PERSISTENT_VOLUME

    @property
    def may_persist(self) -> bool:
        return self.is_persistent or self.has_other_storage

    @property
    def is_lost_with_pod(self) -> bool:
        """Whether the pod has the only copy of data that should outlive it, on no persistent volume."""
        has_data = self.is_usual or self.declaration.has_data
        return has_data and not (self.may_persist or self.declaration.elects_leader)

    @property
    def needs_volume(self) -> bool:
        """Whether the service presumably has data in its data folder, which is lost with the pod."""
        return (self.is_evident or self.declaration.is_replicated) and not self.is_persistent


def is_known_database(service: str) -> bool:
    """Return whether a service has the name of a public plan that replicates or clusters its data."""
    return bool(_DATABASE.fullmatch(service))


def has_database_name(service: str) -> bool:
    return is_known_database(service) or service in _SINGLE_DATABASES


def may_have_data(pod: Fields, container: Fields, spec: SupervisorSpec) -> bool:
    """Return whether a pod that is not injected yet declares data, can store some, or has the name of a database."""
    options = spec.options
    if options.stateless:
        return False
    if Declaration.of(options).has_data or options.resolve_members == "true":
        return True
    if options.data_volume or options.data_claim or has_database_name(spec.service):
        return True
    has_volume = place_of(pod, container, data_folder(spec.service)) is not Place.NO_VOLUME
    return has_volume or any(_storage_paths(pod, container))


def place_of(pod: Fields, container: Fields, folder: str, injected: Collection[str] = ()) -> Place:
    """Return where a folder is. `injected` has the names of the volumes that the webhook has added."""
    innermost = mount_containing(container, folder)
    for mount, volume in writable_mounts(pod, [innermost] if innermost else []):
        if not is_ephemeral(volume):
            return Place.PERSISTENT_VOLUME
        if mount.get("name") not in injected:
            return Place.POD_VOLUME
    return Place.NO_VOLUME


def has_other_storage(pod: Fields, container: Fields, within: str = "") -> bool:
    """Return whether a container can write to a persistent volume in a folder, other than one for logs or backups."""
    inside = (paths for paths in _storage_paths(pod, container) if not within or paths[0].startswith(f"{within}/"))
    return any(not any(map(_SIDE_PATH.search, paths)) for paths in inside)


def _storage_paths(pod: Fields, container: Fields) -> Iterator[tuple[str, str]]:
    """Yield the mount path and the host path of each writable, persistent mount, except for agents' sockets."""
    for mount, volume in writable_mounts(pod, sequence(container, "volumeMounts")):
        path, on_node = string(mount, "mountPath"), mapping(volume, "hostPath")
        is_socket = on_node.get("type") in ("Socket", "CharDevice")
        if not (is_ephemeral(volume) or is_socket or _RUNTIME_PATH.fullmatch(string(on_node, "path"))):
            yield path, string(on_node, "path")
