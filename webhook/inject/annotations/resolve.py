"""Resolve annotations, policy, defaults and the container's own settings into one SupervisorSpec.

The order of precedence is (docs/reference/policy.md#who-wins): values that the policy forces, the container's own
args and env, the pod's annotations, namespace defaults, policy defaults, and built-in defaults.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX, set_by_user
from webhook.common.names.rings import DEFAULT_RING, Ring, is_shared, may_join, rings_shared_with
from webhook.common.text import quote_value
from webhook.inject.annotations.compliance import ComplianceChecker, StatedValues
from webhook.inject.annotations.consistency import check_consistency
from webhook.inject.annotations.container import DISCOVERY_BY_FLAG, ContainerSettings
from webhook.inject.annotations.context import ARGS, BUILT_IN, POD, InjectionContext
from webhook.inject.annotations.demands import MAYBE_MISSING, NOT_IN_POD
from webhook.inject.annotations.flags import PEERS_FILE, UNPROBED_FLAGS
from webhook.inject.annotations.implicit_ring import implicit_ring
from webhook.inject.annotations.kinds import SERVICE
from webhook.inject.annotations.layers import apply_layer
from webhook.inject.annotations.options import BY_NAME, Options
from webhook.inject.annotations.overrides import FIELD_BY_FLAG, ContainerOverrides
from webhook.inject.annotations.peerless import needs_for_peers
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE, KEY_CACHE, RING_DISCOVERY, Gateway, SupervisorSpec
from webhook.inject.annotations.variables import is_unresolved

Forced = dict[str, tuple[str, Any]]
"""The rule and the value of each forced field."""

_MAX_LISTED_RINGS = 5


def resolve(
    annotations: Mapping[str, Any],
    context: InjectionContext,
    container: ContainerSettings,
    collector: ProblemCollector,
) -> SupervisorSpec | None:
    """Return the Supervisor's settings, or None if there are problems. All problems are added to `collector`."""
    return _Resolver(context, container, collector).run(annotations)


def resolve_uninjected(
    annotations: Mapping[str, Any], context: InjectionContext, container: ContainerSettings
) -> tuple[StatedValues, Forced]:
    """Return the values that a container has if nothing is injected, and the values that the policy would force."""
    return _Resolver(context, container, ProblemCollector([], [])).run_uninjected(annotations)


class _Resolver:
    """Resolves the settings of one pod. `values` and `sources` are keyed by field name, and each step updates them."""

    def __init__(self, context: InjectionContext, container: ContainerSettings, collector: ProblemCollector) -> None:
        self.context = context
        self.container = container
        self.collector = collector
        self.values: dict[str, Any] = {}
        self.sources: dict[str, str] = {}
        self.overrides = ContainerOverrides(container, self.values, self.sources, collector)

    def run(self, annotations: Mapping[str, Any]) -> SupervisorSpec | None:
        forced = self._apply_layers(annotations)
        self.overrides.apply_flags()
        self.overrides.apply_listen_addresses()
        service = self._resolve_service()
        self._resolve_discovery()
        if self.values.get("discovery") == "services" and "discovery" not in forced:
            self._keep_members_in_ring()
        self._resolve_ring(service)
        self._avoid_forbidden_defaults()
        values = self.values if self._keeps_ring_key() else self.values | {"ring_key": "none"}
        options = Options.from_values(values)
        check_consistency(options, service, self.sources, self.container, self.collector)
        gateway = self._resolve_gateway(
            options, is_stated="gateway_auth" in forced or self.sources.get("gateway_auth") == POD
        )
        masked_variables: tuple[str, ...] = ()
        if self.context.rules.has_conditions:
            stated, has_token = self._stated_values(values, service), gateway is Gateway.MANAGED_TOKEN
            checker = ComplianceChecker(stated, options, self.container, self.collector, has_managed_token=has_token)
            masked_variables = checker.check(forced, self.context.rules.demands, self.context.namespace)
        if self.collector.problems or service is None:
            return None
        http_host, command, ipv6 = self.overrides.http_host, self.container.command, self.context.settings.ipv6
        return SupervisorSpec(
            options, self.sources, service, http_host, command, gateway, forced, masked_variables, ipv6
        )

    def run_uninjected(self, annotations: Mapping[str, Any]) -> tuple[StatedValues, Forced]:
        forced = self._apply_layers(annotations)
        service = self.values.get("service") or _package_name(self.values.get("package"))  # It describes the image.
        self.values.clear()
        self.sources.clear()
        self.values |= {"service": service, "entrypoint": "custom", "discovery": "external"}
        self.sources["entrypoint"] = ARGS
        self.overrides.apply_flags()
        self.overrides.apply_listen_addresses()
        service = self._resolve_service()
        for flag in sorted(self.container.command.wrapper_flags.intersection(DISCOVERY_BY_FLAG)):
            self.values["discovery"], self.sources["discovery"] = DISCOVERY_BY_FLAG[flag], ARGS
        self._resolve_discovery()
        return self._stated_values(self.values | {"ring_key": "none", "gateway_auth": "none"}, service), forced

    def _apply_layers(self, annotations: Mapping[str, Any]) -> Forced:
        """Apply forced values, annotations and defaults."""
        rules = self.context.rules
        for layer in rules.forced:
            apply_layer(layer.source, layer.values.items(), self.values, self.sources, self.collector)
        forced = {field: (self.sources[field], value) for field, value in self.values.items()}
        cleared: set[str] = set()  # An empty value also turns off the option in all weaker layers.
        self._apply_unless_cleared(POD, set_by_user(annotations), cleared)
        for layer in rules.defaults:
            self._apply_unless_cleared(layer.source, layer.values, cleared)
        return forced

    def _apply_unless_cleared(self, source: str, texts: Mapping[str, Any], cleared: set[str]) -> None:
        """Apply a layer without the options in `cleared`, to which its own empty values are added first."""
        if "" in texts.values():
            cleared.update(name for name, text in texts.items() if text == "" and name in BY_NAME)
        if cleared:
            texts = {name: text for name, text in texts.items() if name not in cleared}
        apply_layer(source, texts.items(), self.values, self.sources, self.collector)

    def _stated_values(self, values: dict[str, Any], service: str | None) -> StatedValues:
        """Return the values for the policy, in which those that are not known at admission are marked."""
        may_have, unknown_values = self.container.command.may_have, self.overrides.unknown_values
        possible_flags = {field: ARGS for flag, field in FIELD_BY_FLAG.items() if may_have(flag)}
        if values.get("discovery") == "none":  # A Supervisor without peers needs no key, so its lack violates no rule.
            values = self.values
        values = values | {field: NOT_IN_POD if field in values else MAYBE_MISSING for field in possible_flags}
        if service is not None:
            values["service"] = service
        if "ring" not in self.sources:  # An implicit ring meets no requirement to set one.
            values.pop("ring", None)
        values |= dict.fromkeys(unknown_values, NOT_IN_POD)
        sources = self.sources | unknown_values | possible_flags
        if self.container.command.has_added_wrapper:  # A tenant can forge the record that makes a command look added.
            values["entrypoint"], sources["entrypoint"] = "custom", ARGS
        return StatedValues(values, sources, service)

    def _resolve_service(self) -> str | None:
        """Return the package name from the args, or else from the annotations."""
        annotated: str | None = self.values.get("service")
        package: str | None = self.values.get("package")
        ident = self.container.command.ident
        if package and annotated and _package_name(package) != annotated:
            what = f"{quote_value(annotated)}, but habitat.sh/package is {quote_value(package)}"
            self.collector.add_problem(
                PREFIX + "service", what, "the service is the name of the package: set only one of them"
            )
        if ident is not None and _package_name(ident) is None and not ident.endswith(".hart") and "$(" not in ident:
            what = f"{self.container.command.ident_location} is not a package identifier"
            self.collector.add_problem(self.container.args_field, what, "allowed: origin/name[/version[/release]]")
        if ident is not None:
            if package and package != ident:
                self.collector.warn(
                    PodWarning.ANNOTATION_OVERRIDDEN, setting="the package in args", key=f"{PREFIX}package"
                )
            self.values["package"], self.sources["package"] = ident, ARGS
            known_prefix = _known_prefix(ident)
            if known_prefix != ident or _package_name(ident) is None:
                self.overrides.unknown_values["package"] = ARGS
            if _package_name(known_prefix) is None:
                self.overrides.unknown_values["service"] = ARGS
        if ident is None or _package_name(ident) is None:
            service = annotated or _package_name(package)
            if service is None and not any(
                self.collector.has_problem(PREFIX + name) for name in ("service", "package")
            ):
                what = "the name of the Habitat package is not known"
                self.collector.add_problem(PREFIX + "service", what, f"set {PREFIX}service or {PREFIX}package")
            return service
        if annotated and _package_name(ident) != annotated and not package:
            self.collector.warn(PodWarning.ANNOTATION_OVERRIDDEN, setting="the package in args", key=f"{PREFIX}service")
        try:
            return SERVICE.parse(_package_name(ident) or "")
        except ValueError:
            what = f"{self.container.command.ident_location} does not name a Habitat package"
            self.collector.add_problem(self.container.args_field, what, SERVICE.allowed)
            return None

    def _resolve_discovery(self) -> None:
        """Derive the kind of discovery from the user's own flags and from the list of peers."""
        flags = self.container.command.flags
        source = self.sources.get("discovery", BUILT_IN)
        requested = self.values.get("discovery")
        flag = next((flag for flag in DISCOVERY_BY_FLAG if flag in flags), None) if flags else None
        if flag == "--peer-watch-file" and self.container.command.value(flag) == PEERS_FILE:
            flag = None  # The flag was injected, and the pod is a copy that has lost its record.
        if flag:
            mode = DISCOVERY_BY_FLAG[flag]
            if source == POD and requested != mode:
                self.collector.warn(
                    PodWarning.ANNOTATION_OVERRIDDEN, setting=f"{flag} in args", key=f"{PREFIX}discovery"
                )
            elif (requested or "managed") in RING_DISCOVERY and self.sources.get("peer") in (None, ARGS):
                self.collector.advise(PodWarning.OWN_PEERS, flag=flag, mode=mode)
            if self.sources.get("peer") not in (None, ARGS):
                self.collector.warn(PodWarning.ANNOTATION_OVERRIDDEN, setting=f"{flag} in args", key=f"{PREFIX}peer")
                del self.values["peer"], self.sources["peer"]
            self.values["discovery"], self.sources["discovery"] = mode, ARGS
            if flag == "--peer-watch-file":  # its peers are not in the pod
                self.overrides.unknown_values["peer"] = ARGS
        elif self.values.get("peer"):
            self._resolve_peers(source, requested)
        elif requested == "external" and not self.collector.has_problem(PREFIX + "peer"):
            what = "external requires peers, and none are set"
            self.collector.add_problem(PREFIX + "discovery", what, f"set {PREFIX}peer: host[:port]")

    def _resolve_peers(self, source: str, requested: str | None) -> None:
        """Use discovery external if peers are listed, and report a problem if the pod also asks for another kind."""
        if requested in (None, "external") or source != POD:
            self.values["discovery"], self.sources["discovery"] = "external", self.sources["peer"]
        elif self.sources["peer"] == POD:
            what = f"peers are set, but {PREFIX}discovery is {requested}"
            self.collector.add_problem(PREFIX + "peer", what, "set discovery to external, or remove the peers")
        else:  # from --peer in args: the pod's `discovery` overrides it if --peer-watch-file is ours
            del self.values["peer"], self.sources["peer"]

    def _keep_members_in_ring(self) -> None:
        """Ignore the default `discovery: services` for a pod that needs peers. That is its purpose, so do not warn."""
        if self.sources["discovery"] != POD and any(needs_for_peers(Options.from_values(self.values), self.container)):
            del self.values["discovery"], self.sources["discovery"]

    def _avoid_forbidden_defaults(self) -> None:
        """Take the other value of an option whose built-in default a rule forbids. A default never makes a pod fail."""
        for option, other in ((BY_NAME["gateway-auth"], "none"), (BY_NAME["config-update"], "live")):
            if option.field not in self.values and self.context.rules.forbids(option.name, option.default):
                self.values[option.field], self.sources[option.field] = other, BUILT_IN

    def _resolve_gateway(self, options: Options, *, is_stated: bool) -> Gateway:
        """Return what closes the gateway. A default leaves alone a gateway that the pod closes by itself."""
        is_managed = options.gateway_auth == "managed"
        by_webhook = Gateway.MANAGED_TOKEN if options.discovery in RING_DISCOVERY else Gateway.LOOPBACK
        if is_managed and is_stated and by_webhook is Gateway.MANAGED_TOKEN:
            return by_webhook
        if options.gateway_auth_secret or GATEWAY_TOKEN_VARIABLE in self.container.env:
            return Gateway.OWN_TOKEN
        is_local = self.overrides.http_host.startswith(("127.", "[::1]"))
        if is_local or not self.container.command.flags.keys().isdisjoint(UNPROBED_FLAGS):
            return Gateway.OWN_FLAGS
        return by_webhook if is_managed else Gateway.NOTHING

    def _keeps_ring_key(self) -> bool:
        """Return whether the option `ring-key` applies.

        Its built-in default does not apply to a pod that sets its own key, cannot store a key, is not in a managed
        ring, or joins a ring that runs without a key.
        """
        requested, can_store = self.values.get("ring_key"), self.container.can_store_key
        if requested is not None:
            if requested != "none" and not can_store:
                what = f"a read-only volume is mounted at {KEY_CACHE}, where the Supervisor writes the ring's key"
                self.collector.add_problem(PREFIX + "ring-key", what, "remove that mount, or set ring-key: none")
            return True
        if self.container.has_own_key or self.values.get("discovery", "managed") not in RING_DISCOVERY:
            return False
        if not can_store:
            self.collector.warn(PodWarning.KEY_FOLDER_READ_ONLY, folder=KEY_CACHE)
        return can_store and not self._joins_without_key()

    def _joins_without_key(self) -> bool:
        """Return whether the pod joins a ring that runs without a key, unless the policy requires a key."""
        if not self.context.keyless_rings:
            return False
        ring = Ring.from_label(self.values.get("ring", DEFAULT_RING), self.context.namespace)
        if str(ring) not in self.context.keyless_rings or self.context.rules.forbids("ring-key", "none"):
            return False
        self.collector.warn(PodWarning.RING_RUNS_WITHOUT_KEY, ring=ring.name)
        return True

    def _resolve_ring(self, service: str | None) -> None:
        """Choose a ring unless one is named, and allow rings in other namespaces only if they are shared.

        Rings in the pod's own namespace get their short name.
        """
        name: str = self.values.get("ring", "")
        is_in_ring = self.values.get("discovery", "managed") in RING_DISCOVERY
        if not name and service and is_in_ring and not self.collector.has_problem(PREFIX + "ring"):
            chosen = implicit_ring(
                service, Options.from_values(self.values), self.context, self.container, self.collector
            )
            if chosen != DEFAULT_RING:  # The digest of a pod in that ring stays as it was.
                self.values["ring"] = chosen
        if "." not in name:
            return
        namespace, shared = self.context.namespace, self.context.settings.shared_rings
        ring = Ring.from_label(name, namespace)
        self.values["ring"] = ring.label_in(namespace)
        if may_join(shared or (), ring, namespace):
            return
        if shared is None:
            self.collector.warn(PodWarning.RING_MUST_BE_SHARED, ring=name)
            return
        source = self.sources["ring"]
        what = f"{quote_value(name)} is a ring in namespace {ring.namespace} that is not shared"
        addition = f"{name} to"
        if is_shared(shared, ring):
            what, addition = f"{what} with namespace {namespace}", f"{namespace} to its namespaces in"
        allowed = rings_shared_with(shared, namespace)
        listed = allowed[:_MAX_LISTED_RINGS] + ["…"] * (len(allowed) > _MAX_LISTED_RINGS)
        self.collector.add_problem(
            PREFIX + "ring",
            what if source == POD else f"{what} (from {source})",
            f"allowed: a ring in this namespace, such as {ring.name}"
            + (f", or a shared one: {', '.join(listed)}" if listed else "")
            + f"; to share it, ask the platform team to add {addition} the Helm value rings.shared",
        )


def _package_name(ident: str | None) -> str | None:
    """Return the package name in an identifier. The path of an archive (.hart) does not contain one."""
    parts = (ident or "").split("/")
    return parts[1] if 2 <= len(parts) <= 4 and parts[0] and parts[1] and not parts[-1].endswith(".hart") else None


def _known_prefix(ident: str) -> str:
    """Return the parts of an identifier that come before any value that is not in the pod."""
    return ident.partition("$(")[0].rpartition("/")[0] if is_unresolved(ident) else ident
