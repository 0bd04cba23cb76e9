"""Read the TOML files that describe public plans, and find the plan of a package.

A file has the fields of `Plan` as its keys, and those of `Setup` in its table `[leader]`. A file in `clustered` has
those of `ClusterPlan`, and the table `[setup]`. The facts come from the plan's folder in habitat-sh/core-plans.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib.resources import files
from importlib.resources.abc import Traversable
from typing import Any

import rtoml

from webhook.common.objects.image_reference import major_version


@dataclass(frozen=True, slots=True, kw_only=True)
class Setting:
    """A setting that `new` adds to habitat.sh/config, unless the user sets it."""

    path: str
    """The name of the setting, with a dot after each table."""
    value: Any
    reason: str
    """The clause that explains the setting in the manifest."""
    is_essential: bool = False
    """Whether the members of a cluster find each other only with this value."""
    min_replicas: int = 0
    max_replicas: float = math.inf


@dataclass(frozen=True, slots=True, kw_only=True)
class DurableFormat(Setting):
    """A setting that keeps recent writes in a power failure, but makes the service ignore the data from before."""

    loss: str
    """What a power failure loses without it."""
    procedure: str
    """The section of the manual that says how to convert existing data."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Password:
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Setup:
    """What `new --topology leader` or `new --clustered` adds to the manifest."""

    ready_command: str = ""
    hooks: str = ""
    """The folder of `webhook/packages/hooks` whose default.toml, config, and hooks replace those of the package."""
    annotations: Mapping[str, str] = field(default_factory=dict)
    """Further annotations of the pods, by their full names."""
    settings: Sequence[Setting] = ()
    passwords: Sequence[Password] = ()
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """A public plan whose service keeps data, and replicates it in a leader group."""

    origin: str
    names: Sequence[str]
    """The packages that are built from the plan, or from a copy of it."""
    min_version: int = 0
    max_version: int | None = None
    """These two limit the first number of the version. Both are inclusive."""

    defect: str = ""
    """What goes wrong in a leader group that runs the plan's own hooks, as a clause. It is "" if the group works."""
    remedy: str = ""
    """How to get a working service despite the defect, as sentences."""

    needs_empty_volume: bool = False
    """Whether the service refuses to initialize a data folder that has the lost+found of a new file system."""
    requests: Mapping[str, str] = field(default_factory=dict)
    """The resources that a small instance needs, with its Supervisor."""
    password_settings: Sequence[str] = ()
    """The settings that have a password under the package's own hooks."""
    durable_format: DurableFormat | None = None
    leader: Setup = field(default_factory=Setup)

    def covers(self, version: str) -> bool:
        """Return whether a version is within the limits. A version that does not begin with a number always is."""
        major = major_version(version)
        return major is None or (self.min_version <= major and (self.max_version is None or major <= self.max_version))


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterPlan:
    """What a service with its own consensus needs. The defaults are for a package that is not known.

    It is not a `Plan`, because the controller takes those for evidence of data that a leader has to protect.
    """

    package: str = ""
    defect: str = ""
    """What goes wrong in several pods without lasting names and volumes, as a clause."""
    member_settings: Sequence[str] = ()
    member_variables: Sequence[str] = ()
    """A manifest with one of these settings or variables may name the members in its own way, so it gets no warning."""
    data_variable: str = ""
    """The variable with which a manifest can move the service's data."""
    member: str = "{}"
    separator: str = " "
    """These two say how the variable with the members spells and joins their host names."""
    variables: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    """The files that settings refer to, by their names in CLUSTER_FILES_FOLDER."""
    start_delay: int = 0
    """The seconds for which a new pod waits, so that caches of DNS no longer have its old address."""
    shutdown_timeout: int | None = None
    requests: Mapping[str, str] = field(default_factory=dict)
    setup: Setup = field(default_factory=Setup)


def parse_plan(text: str) -> Plan:
    """Parse the TOML of one plan. An unknown or missing key raises TypeError."""
    values = rtoml.loads(text)
    values["leader"] = _parse_setup(values.get("leader", {}))
    if "durable_format" in values:
        values["durable_format"] = DurableFormat(**values["durable_format"])
    return Plan(**values)


def _parse_cluster_plan(text: str) -> ClusterPlan:
    values = rtoml.loads(text)
    values["setup"] = _parse_setup(values["setup"])
    return ClusterPlan(**values)


def _parse_setup(table: dict[str, Any]) -> Setup:
    table["settings"] = [Setting(**entry) for entry in table.get("settings", ())]
    table["passwords"] = [Password(**entry) for entry in table.get("passwords", ())]
    return Setup(**table)


def _read_files(folder: Traversable) -> list[str]:
    paths = sorted((path for path in folder.iterdir() if path.name.endswith(".toml")), key=str)
    return [path.read_text(encoding="utf-8") for path in paths]


PLANS = [parse_plan(text) for text in _read_files(files(__package__))]
CLUSTER_PLANS = {plan.package: plan for plan in map(_parse_cluster_plan, _read_files(files(__package__) / "clustered"))}
CLUSTER_FILES_FOLDER = "/etc/service-cluster"
SIZE_VARIABLE, MEMBERS_VARIABLE = "CLUSTER_SIZE", "CLUSTER_MEMBERS"

DATA_IN_VAR = {"core/crate": "var/data", "core/dex": "var", "core/rabbitmq": "var/db"}
"""The public plans that do not use their data folder, each with the folder of the service that has its data."""

RUN_HOOKS_WITHOUT_EXEC = frozenset({"core/mariadb", "core/mysql", "core/openvpn", "core/polipo", "core/wal-e"})
"""The public plans whose run hook dies of its signal, while the service is still stopping."""


def find_plan(origin: str, name: str, version: str = "") -> Plan | None:
    """Return the plan of a package, or None if it is not known. `version` may be the tag of an image."""
    return next((plan for plan in PLANS if plan.origin == origin and name in plan.names and plan.covers(version)), None)
