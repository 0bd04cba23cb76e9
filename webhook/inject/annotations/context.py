"""The inputs of an injection other than the pod, as plain values."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from webhook import __version__
from webhook.common.findings.links import DOCS_URL
from webhook.common.names.rings import DEFAULT_RING
from webhook.inject.annotations.demands import Action, Demand

POD, ARGS, ENV, BUILT_IN = "pod", "args", "env", "built-in"
"""The sources of a value, other than policy rules and namespaces.

They are the pod's annotations, the container's args, its env, and the built-in defaults.
"""


ONLY_DEFAULT_RING = frozenset({DEFAULT_RING})
"""The implicit rings of a namespace from 0.12.0. No pod is refused there because it names no ring."""


@dataclass(frozen=True, slots=True)
class EngineSettings:
    """The settings of an installation that the engine needs."""

    own_namespace: str = ""
    """The namespace in which the webhook runs. Its pods are never injected."""

    cluster_domain: str = "cluster.local"
    docs_url: str = DOCS_URL
    """The documentation that messages link to."""

    version: str = __version__
    commit: str = ""
    """The commit of the program. It is recorded in the pod together with `version`. Only `serve` sets it."""

    sidecars: frozenset[str] = frozenset()
    """Additional names of containers that never run the Supervisor."""

    shared_rings: frozenset[str] | None = frozenset()
    """The rings that pods in other namespaces may join, as `shared_rings` returns them.

    None means that the list is unknown. Every ring is then allowed, with a warning.
    """

    ipv6: bool = False
    """Whether the first address of pods, which the kubelet probes, is an IPv6 address."""

    empty_dir_size_limit: str = ""
    """The `sizeLimit` of injected emptyDirs, or "" for none."""

    inherits_security_context: bool = False
    """Whether the injected init container gets the securityContext of the target container, instead of its own."""

    # What the controller of the installation does. These cause warnings about workloads, and change no pod.
    watch_namespaces: frozenset[str] = frozenset()
    """The namespaces to which it is limited, or none without a limit."""
    talks_to_supervisors: bool = True
    watches_config_maps: bool = True


@dataclass(frozen=True, slots=True)
class Layer:
    """The values from one source, by option name without the prefix. Messages name the source."""

    source: str
    values: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Rules:
    """The instructions of the policy and the namespace for one pod. `policy/` controls the engine only through this."""

    forced: tuple[Layer, ...] = ()
    """Values that override the pod's own annotations."""

    defaults: tuple[Layer, ...] = ()
    """Values that the pod's own annotations override. The namespace's layer precedes those of the policy."""

    opt_in: bool = False
    """Whether to inject the pod even if it has no annotations."""

    never: bool = False
    """Whether the pod is excluded from injection."""

    demands: tuple[Demand, ...] = ()
    """The conditions that the pod's settings must meet."""

    matched: tuple[str, ...] = ()
    """The names of the rules that apply."""

    generation: str = ""
    """The version of the policy, or "" without a policy."""

    notes: tuple[str, ...] = ()
    """Warnings about the rules themselves."""

    @property
    def has_conditions(self) -> bool:
        """Whether a pod can violate these rules."""
        return bool(self.forced or self.demands)

    def forbids(self, option: str, value: object) -> bool:
        """Return whether an enforced rule refuses a value of an option."""
        return any(demand.action is Action.ENFORCE and demand.refuses(option, value) for demand in self.demands)

    def with_defaults(self, layer: Layer) -> Rules:
        """Return the rules with one more layer of defaults, which takes precedence over the other defaults."""
        return replace(self, defaults=(layer, *self.defaults))


@dataclass(frozen=True, slots=True)
class InjectionContext:
    """Everything besides the pod that the engine needs, so that the CLI and the webhook make the same decisions."""

    namespace: str = "default"
    """The namespace of the request. The pod itself may not have one yet."""

    operation: str = "CREATE"
    subresource: str = ""
    namespace_labels: Mapping[str, str] | None = None
    """None if the labels are unknown. The selector of the webhook configuration has then already checked them."""

    claim_templates: frozenset[str] = frozenset()
    """The names of a StatefulSet's volumeClaimTemplates, which become volumes of its pods."""

    settings: EngineSettings = field(default_factory=EngineSettings)
    rules: Rules = field(default_factory=Rules)
    rules_before: Rules | None = None
    """The rules that applied to the previous version of an updated workload."""

    keyless_rings: frozenset[str] = frozenset()
    """The rings that run without a key, each as "name.namespace". Their new pods must not get one."""

    applied_groups: frozenset[str] = frozenset()
    """The entries of `common/objects/applied_groups.py`. The new pods of these groups wait for their ring."""

    implicit_rings: frozenset[str] | None = frozenset()
    """The names of the namespace's rings that pods are in without naming them, or None if they are unknown.

    Only `default` has to be among them, and the others only together with it (`implicit_ring.py`).
    """

    pod_exists: bool = False
    """Whether the pod was created earlier. What Kubernetes lets others change in it since then is left alone."""

    mesh_settings: Mapping[str, str] = field(default_factory=dict)
    """The settings of a service mesh that the pod inherits from its namespace. They only cause warnings."""
