"""Declare the keys of a plan's TOML file, which is a `Plan`. CONTRIBUTING.md says how to add one."""

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct, field

from webhook.common.objects.image_reference import major_version

FILES_FOLDER = "/etc/service-cluster"


class _Table(Struct, frozen=True, forbid_unknown_fields=True):
    """A table of the file."""


class Setting(_Table, frozen=True, kw_only=True):
    """A setting that `new` adds to habitat.sh/config, unless the user sets it."""

    path: str
    """The name of the setting, with a dot after each table."""
    value: Any
    reason: str
    """The clause that explains the setting in the manifest."""
    extra_lines: Sequence[str] = ()
    """Lines of the form `KEY: VALUE` that follow the value, unless the user has added their key in the same way."""
    is_essential: bool = False
    """Whether the service, or its cluster, fails with another value."""
    min_replicas: int = 0
    max_replicas: float = math.inf


class DurableFormat(Setting, frozen=True, kw_only=True):
    """A setting that keeps recent writes in a power failure, but makes the service ignore the data from before."""

    loss: str
    """What a power failure loses without it."""
    procedure: str
    """The section of the manual that says how to convert existing data."""

    def is_turned_off_in(self, configuration: Mapping[str, Any]) -> bool:
        """Return whether a configuration has the setting at its top level, and gives it another value."""
        return str(configuration.get(self.path, self.value)).lower() != str(self.value).lower()

    def risk(self, *, replaces_unhealthy_leader: bool) -> str:
        """Return the clause that says what a service risks without the setting. A handover restarts all members."""
        clause = f"a power failure loses {self.loss}"
        if replaces_unhealthy_leader:
            clause += ". If all volumes are full, a handover by habitat.sh/leader-unhealthy-after loses them, too"
        return clause


class FencingSettings(_Table, frozen=True, kw_only=True):
    """The names of the settings with which a leader refuses writes."""

    followers: str
    """The setting with the number of followers that a write needs."""
    max_lag: str
    """The setting with the seconds for which a follower counts after its last acknowledgment."""


class SelfFencing(_Table, frozen=True, kw_only=True):
    """How the service refuses writes as an isolated leader. `self_fencing.py` reads its settings."""

    spellings: Annotated[Sequence[FencingSettings], Meta(min_length=1)]
    """The names that the service accepts. If a configuration has several, the first counts."""
    exception: str = ""
    """The writes that versions before `complete_since` accept nevertheless, as a clause."""
    complete_since: int = 0

    @property
    def setting(self) -> str:
        """The setting that messages tell the user to change."""
        return self.spellings[0].followers

    def exception_in(self, version: str) -> str:
        """Return the exception, unless a version is known not to have it."""
        return "" if (major_version(version) or 0) >= self.complete_since else self.exception


class Password(_Table, frozen=True, kw_only=True, eq=False):
    """A password that `new` generates and prints in a Secret, unless the user sets one of its settings."""

    key: str
    """The key of the Secret from which clients read it."""
    settings: Sequence[str] = ()
    """The paths of the settings that get it, through habitat.sh/config-secret."""
    folder: str = ""
    """Where to mount the Secret, if the hooks read the password from a file instead of those settings."""
    variable: str = ""
    """The variable that has it in the container, for the service's own client."""
    unless: Mapping[str, Any] = field(default_factory=dict)
    """The values of settings with which the service runs without this password."""
    is_for_clients: bool = True
    length: int = 48
    """The number of hexadecimal digits."""

    @property
    def is_in_user_toml(self) -> bool:
        """Whether the service reads it from its configuration, instead of from its own key of the Secret."""
        return bool(self.settings) and not self.folder


class Variable(_Table, frozen=True, kw_only=True):
    """A variable of the container. It has one of the four kinds of values."""

    name: str
    value: str = ""
    """The text, in which `{{cfg.PATH}}` stands for a setting. If that is not known, the variable is left out.

    `{{cluster.service}}` stands for the headless Service, and `{{cluster.quorum}}` for the majority of the members.
    """
    pod_field: str = ""
    resource: str = ""
    """These two take the value from Kubernetes' downward API, such as status.podIP or limits.memory."""
    storage_share: float = 0.0
    """The value is this part of --storage in bytes, up to `max_bytes`. Without a volume, the variable is left out."""
    max_bytes: float = math.inf
    reason: str = ""
    """The clause that explains the variable in the manifest."""


class Setup(_Table, frozen=True, kw_only=True):
    """What `new` adds to a manifest."""

    ready_command: str = ""
    hooks: str = ""
    """The folder of `webhook/packages/hooks` whose default.toml, config, and hooks replace those of the package."""
    annotations: Mapping[str, str] = field(default_factory=dict)
    """Further annotations of the pods, by their full names."""
    settings: Sequence[Setting] = ()
    passwords: Sequence[Password] = ()
    variables: Sequence[Variable] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    """The files that settings and variables refer to, by their names in FILES_FOLDER."""
    needs_shared_memory: bool = False
    """Whether the 64 MB that a container runtime gives /dev/shm are too few."""
    renamed_settings: Mapping[str, str] = field(default_factory=dict)
    """The path under `hooks` of each setting of the public plan that has another name there."""
    free_settings: str = ""
    """The table in which `hooks` accept any setting of the service."""
    missing_exports: Mapping[str, str] = field(default_factory=dict)
    """The exports of the package that `hooks` leave empty, each with the section of the manual that helps."""

    def settings_for(self, replicas: int) -> list[Setting]:
        """Return the settings for a group of this size."""
        return [setting for setting in self.settings if setting.min_replicas <= replicas <= setting.max_replicas]


class Preset(Setup, frozen=True, kw_only=True):
    """A setup for workloads without the topology leader, with the conditions under which they get it."""

    shape: Literal["any", "single", "cluster"] = "any"
    """`cluster` is a workload with --clustered, and `single` is one without it."""
    for_new: str = ""
    """If the preset could harm a workload that runs, this names it for a note. It then needs --recommended there."""
    is_for_whole_group: bool = False
    """Whether it would harm a group of several workloads. One that may share its group then needs --recommended."""
    unless_settings: Sequence[str] = ()
    """The preset is left out if the user sets one of these, or has a configuration file or a bind that may."""
    unless_command: str = ""
    """The preset is left out if the user's readiness command has this word."""


def combine(presets: Iterable[Setup]) -> Setup:
    """Return one setup with the settings, passwords, variables, files, and annotations of several."""
    result = Setup()
    for preset in presets:
        result = Setup(
            ready_command=preset.ready_command or result.ready_command,
            annotations={**result.annotations, **preset.annotations},
            settings=(*result.settings, *preset.settings),
            passwords=(*result.passwords, *preset.passwords),
            variables=(*result.variables, *preset.variables),
            files={**result.files, **preset.files},
        )
    return result


class Cluster(_Table, frozen=True, kw_only=True):
    """What a service with its own consensus needs. The defaults are for a package that is not known."""

    defect: str = ""
    """What goes wrong in several pods without lasting names and volumes. It turns on the warning ClusterPlanFails."""
    member_settings: Sequence[str] = ()
    member_variables: Sequence[str] = ()
    """A manifest with one of these words in its settings, or with such a variable, may name the members itself."""
    member: str = "{}"
    separator: str = " "
    """These two say how the variable with the members spells and joins their host names."""
    ports: Mapping[str, int] = field(default_factory=dict)
    """The TCP ports between the members that the package does not declare, by name. Only new clusters get them."""
    start_delay: int = 0
    """The seconds for which a new pod waits, so that caches of DNS no longer have its old address."""


class Plan(_Table, frozen=True, kw_only=True):
    """What is known about a public plan. The facts come from its folder in habitat-sh/core-plans."""

    origin: str
    names: Sequence[str]
    """The packages that are built from the plan, or from a copy of it."""
    min_version: tuple[int, ...] = ()
    """The first numbers of the oldest version."""
    max_version: int | None = None
    """The first number of the newest version."""

    requests: Mapping[str, str] = field(default_factory=dict)
    """The resources that a small instance needs, with its Supervisor."""
    heap_setting: str = ""
    """The setting with the size of the Java heap, from which the request for memory follows."""
    shutdown_timeout: int | None = None
    """The seconds that the service needs to stop, in a cluster or with the presets for new workloads."""
    run_hook_lacks_exec: bool = False
    """Whether the run hook dies of its signal, while the service is still stopping. It turns on RunHookWithoutExec."""
    runs_as_root: bool = False
    """Whether the service keeps the privileges of a pod that starts as root. It turns off the warnings about those."""
    must_own_data: bool = False
    """Whether its hooks fail on a volume that belongs to root. Other known plans get no marker for that."""
    is_untried: bool = False
    """Whether it is not known if they do. It then gets that marker, as an unknown package does."""
    development_mode: str = ""
    """The boolean setting with which the service keeps its data in memory, and listens on all addresses."""
    production_capability: str = ""
    """The capability without which the service starts only in that mode."""
    keeps_data: bool = False
    """Whether the service stores data of its users, although it is neither `is_database` nor a `cluster`."""
    data_in_var: str = ""
    """The folder of the service that has its data, if that is not its data folder. It turns on DataInVar."""
    data_variable: str = ""
    """The variable with which a manifest can move that data."""
    cluster: Cluster | None = None
    presets: Sequence[Preset] = ()
    login: Setup = field(default_factory=Setup)
    """The password of a new single server. A running one never gets it, because its clients have the old one."""
    public_passwords: Sequence[str] = ()
    """The settings whose default lets anyone log in. `new` refuses a new workload that would keep one."""
    lacks_login: bool = False
    """Whether any client can read the data. A new workload then admits only its own namespace."""

    is_database: bool = False
    """Whether the service keeps data, and replicates it in a leader group. Only such a plan has the keys below.

    The controller then protects that data, and `kubectl apply` warns about manifests that risk it.
    """
    defect: str = ""
    """What goes wrong in a leader group that runs the plan's own hooks, as a clause. It turns on LeaderPlanFails."""
    remedy: str = ""
    """How to get a working service despite the defect, as sentences."""
    replication_field: str = ""
    """A word of `leader.ready_command` in every release. It identifies a group from `new`, whatever its image."""
    needs_empty_volume: bool = False
    """Whether the service refuses to initialize a data folder that has the lost+found of a new file system."""
    password_settings: Sequence[str] = ()
    """The settings that have a password under the package's own hooks."""
    durable_format: DurableFormat | None = None
    self_fencing: SelfFencing | None = None
    leader: Setup = field(default_factory=Setup)

    @property
    def has_data(self) -> bool:
        """Whether `new` gives the service a volume, and `status` advises one."""
        return bool(self.keeps_data or self.data_in_var or self.is_database or self.cluster)

    def covers(self, version: str) -> bool:
        """Return whether a version is within the limits. A version that does not begin with a number always is."""
        major = major_version(version)
        numbers = tuple(map(int, re.findall("[0-9]{1,9}", version)))
        return major is None or (
            self.min_version <= numbers and (self.max_version is None or major <= self.max_version)
        )


UNKNOWN_PLAN = Plan(origin="", names=())
