"""The options of `habitat-webhook new`, and the names and ports that are derived from them."""

import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from webhook.common.commands import Quoted, command
from webhook.common.names.keys import CHECKS_REPLICATION, STATELESS
from webhook.common.plans.model import UNKNOWN_PLAN, Cluster, DurableFormat, Password, Plan, Setting, Setup, Variable
from webhook.packages.generator.setting_paths import SettingPath, Settings, flatten, nest, parse_settings, split_path
from webhook.packages.hooks import hook_files
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import Config, Port, merge_config, port_settings, split_words

FROM_VARIABLE = "(from a variable)"
"""Stands for the unknown value of a setting in habitat.sh/config-from-env."""

_MAX_PORT_NAME_LENGTH = 15
_MAX_SERVICE_NAME_LENGTH = 63
_RESERVED_PORT_PREFIX = "hab-"
"""Port names with this prefix are reserved for the ports that the webhook injects."""

_MAIN_PORT_NAMES = ("port", "http", "http-port", "http_port")
_TLS_WORDS = frozenset({"https", "ssl", "tls"})


class SecretSetting(NamedTuple):
    """A setting that --config-from-secret takes from one key of a Secret."""

    path: str
    secret: str
    key: str

    @property
    def variable(self) -> str:
        return "SETTING_" + re.sub("[.-]", "_", self.path).upper()


@dataclass(frozen=True, slots=True)
class WorkloadOptions:
    """The workload that the user's flags describe. `defaults.complete` sets the fields from `config` on."""

    name: str
    image: str
    replicas: int
    has_default_image: bool = False
    """Whether the command has no --image, so that the name would lead to Docker Hub."""
    has_default_replicas: bool = False
    """Whether the command has no --replicas."""
    namespace: str = ""
    """The namespace to write into the manifest, or "" to let kubectl choose it."""
    leader: bool = False
    """Whether the group has the leader topology."""
    cluster: Cluster | None = None
    """What the members need, if the service clusters itself."""
    group: str = ""
    """The service group, or "" for the default."""
    license: bool = False
    """Whether the user accepts Chef's license."""
    restricted: bool = False
    binds: tuple[str, ...] = ()
    config_flags: str = ""
    """The TOML from all --config flags."""
    secret_settings: tuple[SecretSetting, ...] = ()
    own_secret: str = ""
    """The Secret that the user provides, or "" to generate passwords."""
    package_hooks: bool = False
    """Whether the package keeps its hooks, even if we have others for it."""
    storage: str = ""
    """The size of each pod's volume, or "" for a Deployment without volumes."""
    declines_storage: bool = False
    """Whether the command has `--storage none`."""
    keeps_data: bool = False
    """Whether the service needs a volume. For a known plan, `status` has the same answer."""
    var_flag: bool | None = None
    """True for --keep-var, False for --no-keep-var, and None if the command has neither."""
    ready_command: str = ""
    source: str = ""
    """The path of a local build, quoted for a shell, or "" if the package was given by its identifier."""
    plan: Plan = UNKNOWN_PLAN
    is_recommended: bool = False
    """Whether the workload gets the plan's presets for new workloads. Before `complete`, this is --recommended."""
    declines_recommended: bool = False
    """Whether the command has --no-recommended."""

    config: str = ""
    """The value of habitat.sh/config."""
    added_settings: tuple[Setting, ...] = ()
    """The settings in `config` that come from the plan."""
    kept_settings: tuple[SettingPath, ...] = ()
    """The settings in which `config` follows the running workload instead of the command."""
    env_settings: Settings = field(default_factory=dict)
    """The settings in habitat.sh/config-from-env of the running workload, and those of `secret_settings`."""
    config_from_env: str = ""
    """The value of that annotation, if a flag adds to it. Otherwise, `own_edits` keeps it."""
    config_secret: str = ""
    config_map: str = ""
    user_toml: str = ""
    """The configuration in that Secret or ConfigMap, or "" if it is not known."""
    passwords: Mapping[Password, str] = field(default_factory=dict)
    """The name of the Secret from which the pods read each password."""
    secret_values: Mapping[str, str] = field(default_factory=dict)
    """The content of the Secret in the manifest, or {} if the manifest has none."""
    secret_type: str = ""
    presets: Setup = field(default_factory=Setup)
    """The plan's presets that apply, and its login."""
    has_restart_delay: bool = False
    gateway_auth: str = ""
    config_update: str = ""
    admits_only_namespace: bool = False
    """Whether the manifest has a NetworkPolicy."""
    never_pulls: bool = False
    cluster_size: int = 0
    """The number of members, which a cluster keeps while it is scaled to 0."""
    storage_class: str | None = None
    variables: Sequence[Variable] = ()
    """The variables of the container, except for passwords."""
    has_headless_service: bool = False
    """Whether the manifest has a headless Service in place of one with ports."""
    keeps_var: bool = False
    """Whether the volume also has the service's folder var."""
    prepares_volume: bool = False
    """Whether the pods get the marker for which the webhook gives an empty volume to the service's user."""
    has_subfolder: bool = False
    """Whether the data is in a folder of the volume that a pod without root creates, and therefore owns."""
    keeps_files_private: bool = False
    """Whether that marker also asks that private files stay private."""
    shutdown_timeout: int | None = None
    """The seconds to stop that the package asks for, unless the running workload has its own time."""
    plan_annotations: Mapping[str, str] = field(default_factory=dict)
    """The annotations of `setup`, with the values that the running workload has."""
    fenced_after: int | None = None
    """The value of habitat.sh/leader-fenced-after."""
    evicts_unready: bool = False
    """Whether its disruption budget always allows the eviction of a pod that is not Ready."""
    has_own_probe: bool = False
    """Whether the running workload has a readiness probe that `new` has not printed."""
    resources: Mapping[str, Any] = field(default_factory=dict)
    own_hooks_volume: Mapping[str, Any] = field(default_factory=dict)
    """The volume with which the user has replaced our hooks in the running workload."""
    shared_memory_volume: Mapping[str, Any] = field(default_factory=dict)
    password_volumes: Mapping[Password, Mapping[str, Any]] = field(default_factory=dict)
    """The volumes of the running workload that mount the Secrets in `passwords`."""

    @property
    def database(self) -> Plan | None:
        """The plan, if its service keeps data that a leader group replicates."""
        return self.plan if self.plan.is_database else None

    @property
    def kubectl(self) -> Quoted:
        """The start of a command for the namespace of the manifest."""
        return command("kubectl -n {}", self.namespace) if self.namespace else command("kubectl")

    @property
    def has_claims(self) -> bool:
        """Whether the workload is a StatefulSet. The volumes of a cluster have a default size."""
        return bool(self.storage or self.cluster)

    @property
    def may_have_claims(self) -> bool:
        """Whether a new workload with these flags is a StatefulSet."""
        return self.has_claims or (self.keeps_data and not self.declines_storage)

    @property
    def may_have_passwords(self) -> bool:
        return any(setup.passwords for setup in (self.setup, self.plan.login, *self.plan.presets))

    @property
    def is_known_cluster(self) -> bool:
        """Whether the catalog has the settings with which this service forms its cluster."""
        return bool(self.cluster and self.plan.cluster)

    @property
    def needs_majority(self) -> bool:
        """Whether the pods must not fail or be evicted together."""
        return bool(self.leader or self.cluster)

    @property
    def governing_service_name(self) -> str:
        """The `serviceName` of the StatefulSet."""
        return f"{self.name}-members" if self.cluster else self.name

    @property
    def cluster_files_name(self) -> str:
        """The name of the ConfigMap with the files of `setup`."""
        return f"{self.name}-cluster"

    @property
    def network_policy_name(self) -> str:
        return f"{self.name}-own-namespace"

    @property
    def password_settings(self) -> Sequence[str]:
        """The settings that are known to have a password under the package's own hooks."""
        if self.database:
            return self.database.password_settings
        return [path for password in self.setup.passwords for path in password.settings]

    @property
    def has_state(self) -> bool:
        """Whether the manifest for a new workload could cost a running one its data, its group, or a password."""
        return self.may_have_claims or self.leader or self.plan.has_data or bool(self.plan.public_passwords)

    @property
    def secret_name(self) -> str:
        """The name of the Secret with the passwords."""
        return self.own_secret or self.generated_secret_name

    @property
    def generated_secret_name(self) -> str:
        """The name of the Secret for generated passwords."""
        return f"{self.name}-passwords"

    @property
    def hooks_name(self) -> str:
        """The name of the ConfigMap with our hooks. It depends on their content, so new hooks arrive by a rollout."""
        digest = hashlib.sha256(json.dumps(hook_files(self.setup.hooks)).encode()).hexdigest()
        return f"{self.name}-hooks-{digest[:10]}"

    @property
    def own_settings(self) -> Settings:
        """All settings that override the package's defaults, as far as they are known."""
        return parse_settings(self.config) | self.env_settings | parse_settings(self.user_toml)

    @property
    def has_unknown_settings(self) -> bool:
        """Whether the pods read a user.toml that this command has not seen."""
        return bool(self.config_secret or self.config_map) and not self.user_toml

    @property
    def durable_format(self) -> DurableFormat | None:
        """The setting without which the service loses recent writes in a power failure."""
        return self.database.durable_format if self.database else None

    @property
    def setup(self) -> Setup:
        """What the plan adds to this workload."""
        if not self.leader:
            return self.presets
        return setup_of(self.plan, leader=self.leader, package_hooks=self.package_hooks)

    @property
    def defect(self) -> str:
        """What is known to go wrong in this leader group, or ""."""
        return self.database.defect if self.database and self.leader and not self.setup.hooks else ""

    @property
    def risks_data(self) -> bool:
        """Whether a rollout of this leader group can lose all of its data, with volumes or without."""
        has_probe = bool(self.ready_command) or self.has_own_probe
        is_stated = self.setup.annotations.get(CHECKS_REPLICATION) == "true" or STATELESS in self.plan_annotations
        return self.leader and not has_probe and not is_stated

    def is_in_development_mode(self, description: Description) -> bool:
        """Return whether the service is known to keep its data only in memory."""
        setting = self.plan.development_mode
        value = setting and flatten(self.effective_config(description)).get(split_path(setting))
        return value in (True, "true") and not self.has_unknown_settings

    def effective_config(self, description: Description) -> Config:
        """Return the package's default configuration with the user's settings applied."""
        return merge_config(description.config or {}, nest(self.own_settings))


@dataclass(frozen=True, slots=True)
class NamedPort:
    """A port in the manifest. `is_disabled` is True if the service's configuration turns it off."""

    name: str
    number: int
    protocol: str
    is_disabled: bool


def setup_of(plan: Plan, *, leader: bool, package_hooks: bool) -> Setup:
    """Return what a plan adds to a workload. Without our hooks, their settings and passwords mean nothing."""
    return plan.leader if leader and not (package_hooks and plan.leader.hooks) else Setup()


def default_name(package: str) -> str:
    """Return the name that the workload of a package and its Service have without --name."""
    return re.sub("[_.+]", "-", package.lower()).strip("-")


def leader_service_name(name: str) -> str:
    """Return the name of the Service for the leader."""
    return f"{name}-leader"


def followers_service_name(name: str) -> str:
    """Return the name of the Service for the followers. A name that would be too long is shortened with a hash."""
    suffix = "-followers"
    if len(name + suffix) > _MAX_SERVICE_NAME_LENGTH:
        suffix = f"-{hashlib.sha256(name.encode()).hexdigest()[:6]}{suffix}"
    return name[: _MAX_SERVICE_NAME_LENGTH - len(suffix)] + suffix


def bind_names(binds: Sequence[str]) -> frozenset[str]:
    """Return the NAME of each NAME:service/SERVICE or NAME:SERVICE.GROUP."""
    return frozenset(bind.partition(":")[0] for bind in binds)


def bind_placeholders(names: Sequence[str] | Mapping[str, str]) -> str:
    """Return the binds with a placeholder for the Service, for the user to fill in."""
    return ", ".join(f"{name}:service/SERVICE" for name in names)


def named_ports(description: Description, workload: WorkloadOptions) -> list[NamedPort]:
    """Return the ports with unique names, and with the numbers that the user's configuration gives them."""
    config, overrides = workload.effective_config(description), nest(workload.own_settings)
    ports: dict[tuple[int, str], NamedPort] = {}
    for port in (declared.configured(overrides) for declared in description.ports):
        for index, protocol in enumerate(port.protocols(config)):
            suffix = "-udp" if index else ""
            name = _port_name(port, workload.name, suffix)
            if not name or any(name == other.name for other in ports.values()):
                name = f"port-{port.number}{suffix}"
            ports.setdefault((port.number, protocol), NamedPort(name, port.number, protocol, port.is_disabled(config)))
    return list(ports.values())


def member_ports(workload: WorkloadOptions, declared: Sequence[NamedPort]) -> list[NamedPort]:
    """Return the further ports on which only the members of a cluster connect to each other."""
    # A running cluster may have them under other names, which would be a conflict in a server-side apply.
    ports = workload.cluster.ports if workload.cluster and workload.is_recommended else {}
    numbers = {port.number for port in declared}
    return [
        NamedPort(name, number, "TCP", is_disabled=False) for name, number in ports.items() if number not in numbers
    ]


def required_port(description: Description, workload: WorkloadOptions) -> NamedPort | None:
    """Return the port that must be open before a pod is Ready, or None if no port is known well enough.

    The other ports may be optional. A readiness command already decides whether the service works.
    """
    if workload.ready_command or workload.has_own_probe or has_unknown_port_setting(description, workload):
        return None
    overrides = nest(workload.own_settings)
    declared = [port.configured(overrides) for port in description.ports if not port.is_guess]
    # A port for TLS is usually closed until the user configures a certificate.
    candidates = [port for port in declared if _TLS_WORDS.isdisjoint(split_words(f"{port.name}.{port.setting}"))]
    candidates.sort(key=lambda port: port.name not in _MAIN_PORT_NAMES)
    named = named_ports(description, workload)
    usable = {port.number: port for port in named if port.protocol == "TCP" and not port.is_disabled}
    return next((usable[port.number] for port in candidates if port.number in usable), None)


def has_unknown_port_setting(description: Description, workload: WorkloadOptions) -> bool:
    """Return whether the user's configuration may change a port whose setting is not known."""
    known = {port.setting for port in description.ports}
    return "" in known and any(port.setting not in known for port in port_settings(nest(workload.own_settings)))


def _port_name(port: Port, service: str, suffix: str) -> str:
    """Derive a port name from the name of an export, or return "" if that gives no valid name.

    An export called http-port gives "http". An export called port gives the name of the service.
    """
    words = [word for word in re.split(r"[^a-z0-9]+", port.name.lower()) if word not in ("", "port")]
    name = re.sub("-+", "-", "-".join(words) or service if port.name else "")
    name = name[: _MAX_PORT_NAME_LENGTH - len(suffix)].strip("-")
    return name + suffix if re.search("[a-z]", name) and not (name + suffix).startswith(_RESERVED_PORT_PREFIX) else ""
