"""Check the settings of a pod against the policy, including what the container's own variables set.

The container's variables stay as they are, so they are not part of `Options`. Variables from `envFrom` are not known at
admission, but an entry of `env` takes precedence over them. If a rule limits an option, the webhook therefore sets the
variables that could bypass the rule to an empty value.
"""

from collections.abc import Container, Iterable, Mapping
from typing import Any, NamedTuple

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX, USER_TOML
from webhook.common.names.rings import Ring
from webhook.inject.annotations.config_from_env import CONFIG_FROM_ENV
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import ARGS, ENV
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.demands import MAYBE_MISSING, NOT_IN_POD, Action, Demand, Violation, quote_option_value
from webhook.inject.annotations.options import BY_NAME, ENV_OPTIONS, REGISTRY, Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.supervisor_env import STRICT_ENV, config_variable
from webhook.inject.annotations.variables import is_unresolved, possibly_unset_variables

_VARIABLES: Mapping[str, tuple[str, ...]] = {option.name: option.variables for option in REGISTRY if option.variables}

_CONFIG_FILE_OPTIONS = frozenset(
    {option.name for option in REGISTRY if option.flag or option.listen or option.alternatives.secret_flags}
    | {"discovery"}
)
"""Options that the Supervisor's configuration file can set, even if args or env set them.

See testbed/supervisor.md#command-line.
"""

CONTAINER_OPTIONS = _CONFIG_FILE_OPTIONS | {*_VARIABLES, "config", "entrypoint", "service", "package", "gateway-auth"}
"""The options that have a value in any container that runs a Supervisor, even without the webhook."""

_FILE_MAY_SET = "the Supervisor's configuration file may set"

_HIDDEN_SETTINGS = Violation("config-from-env", "it adds values to config that the rule cannot check", "remove it")

_NEVER_EMPTY = STRICT_ENV | {env.name for _, env in ENV_OPTIONS}
"""Variables that may make the Supervisor exit if they are empty."""


class StatedValues(NamedTuple):
    """What the annotations, the defaults, and the flags of a pod state. Both mappings are keyed by field name."""

    values: Mapping[str, Any]
    sources: Mapping[str, str]
    service: str | None


class ComplianceChecker:
    """Checks the effective settings of one pod against the policy.

    `options` are the settings that are injected. `can_mask` says whether variables can be added to the container.
    """

    def __init__(
        self,
        stated: StatedValues,
        options: Options,
        container: ContainerSettings,
        collector: ProblemCollector,
        *,
        can_mask: bool = True,
        has_managed_token: bool = False,
    ) -> None:
        values, self.sources, service = stated
        self.can_mask = can_mask
        self.options = options
        self.possibly_unset = possibly_unset_variables(container.env_entries)
        self.container = container
        self.collector = collector
        self.values = {_option_name(field): value for field, value in values.items()}
        self.service = service
        self.config_file_field = container.config_file_field
        self.container_sources: dict[str, str] = {}
        """The options that the container's own args or env set, and which of the two sets each."""
        self.env_from_variables: dict[str, list[str]] = {}
        """The variables that only `envFrom` could set, by option."""
        variables = dict(_VARIABLES)
        if has_managed_token:  # It occupies the variable.
            del variables["gateway-auth-secret"]
        if service is not None:
            variables["config"] = (config_variable(service),)
        for option, names in variables.items():
            if self._is_injected(option):  # including built-in defaults
                self.values.setdefault(option, getattr(options, BY_NAME[option].field))
            self._apply_container_settings(option, names)

    def _apply_container_settings(self, option: str, variables: Iterable[str]) -> None:
        """Let the container's own variables and flags override an option. An empty variable sets nothing."""
        command, env = self.container.command, self.container.env
        flags = BY_NAME[option].alternatives.secret_flags
        if any(any(command.flags.get(flag, ())) for flag in flags):
            self.values[option], self.container_sources[option] = NOT_IN_POD, ARGS
            return
        if option in self.values and BY_NAME[option].flag:
            return  # flags override the environment
        from_env_from = []
        candidates: list[Any] = []
        for variable in variables:
            if variable in env:
                self.container_sources[option] = ENV
                candidates += self._variable_value(option, variable)
                if candidates and candidates[-1] is not MAYBE_MISSING:
                    break
            elif not self._is_injected(option) and self.container.env_from_may_set(variable):
                from_env_from.append(variable)
        if self.container_sources.get(option) == ENV:
            self.values.pop(option, None)
        if candidates:
            # If the strongest variable may be unset but a weaker one is set, the option has an unknown value.
            has_fallback = candidates[0] is MAYBE_MISSING and candidates[-1] is not MAYBE_MISSING
            self.values[option] = NOT_IN_POD if has_fallback else candidates[0]
        if from_env_from:
            self.env_from_variables[option] = from_env_from
        if any(map(command.may_have, flags)):
            off_value = BY_NAME[option].off_value
            may_be_unset = self.values.get(option, off_value) in (off_value, MAYBE_MISSING)
            self.values[option] = MAYBE_MISSING if may_be_unset else NOT_IN_POD
            self.container_sources[option] = ARGS

    def _variable_value(self, option: str, variable: str) -> tuple[Any, ...]:
        """Return the value that a variable of the container gives an option, or () for none."""
        value = self.container.env[variable]
        if value is not None and not value.strip():
            return ()
        if variable in self.possibly_unset:
            return (MAYBE_MISSING,)
        if value is None or is_unresolved(value) or variable not in BY_NAME[option].value_variables:
            return (NOT_IN_POD,)
        return (_parse_variable(BY_NAME[option], value),)

    def _is_injected(self, option: str) -> bool:
        """Return whether the webhook sets the option's variable in `env`, which takes precedence over `envFrom`."""
        declared = BY_NAME[option]
        value = getattr(self.options, declared.field)
        return value != declared.default if declared.env else value not in (None, "none")

    def is_set_by_container(self, field: str) -> bool:
        """Return whether the container's own args, variables, or files set an option, or may set it."""
        name = _option_name(field)
        is_in_file = bool(self.config_file_field) and name in _CONFIG_FILE_OPTIONS
        return is_in_file or name in self.container_sources or self.sources.get(field) in (ARGS, ENV)

    def check(
        self, forced: Mapping[str, tuple[str, Any]], demands: Iterable[Demand], namespace: str
    ) -> tuple[str, ...]:
        """Report overridden forced values and unmet demands, and return the variables to set to an empty value.

        `forced` maps the name of a field to the rule that forces it and to its value.
        """
        self._check_forced(forced, namespace)
        masked: dict[str, None] = {}
        for demand in demands:
            if self._has_own_variables(forced) and "config" in {*demand.forced, *demand.allow, *demand.deny}:
                self._report(demand, _HIDDEN_SETTINGS)
            if self.config_file_field:
                self._check_config_file(demand)
            for violation in demand.violations(self.values, self.options.ring):
                self._report(demand, violation)
            for name in self.env_from_variables:
                if name in demand.allow or name in demand.deny:
                    masked |= dict.fromkeys(self._variables_to_mask(name, demand))
        return tuple(masked)

    def _check_forced(self, forced: Mapping[str, tuple[str, Any]], namespace: str) -> None:
        """Report each forced value that the container or one of its files overrides, or may override."""
        for field, (rule, value) in forced.items():
            name = _option_name(field)
            effective = self.values.get(name)
            if self.config_file_field and name in _CONFIG_FILE_OPTIONS:
                where, what = self.config_file_field, f"{rule}: {_FILE_MAY_SET} {name}"
            elif name == "config" and (user_toml_field := self._user_toml_field(forced)):
                where, what = user_toml_field, f"the file user.toml overrides config, which {rule} forces"
            elif name == "config" and self._has_own_variables(forced):
                where, what = CONFIG_FROM_ENV, f"it adds settings to config, which {rule} forces"
            elif effective == value or (
                name == "ring" and Ring.from_label(value, namespace).label_in(namespace) == effective
            ):
                continue
            else:
                where = self._field_of(name)
                what = f"{name} has another value here, but {rule} forces {quote_option_value(value)}"
            self.collector.add_problem(where, what, "remove it: pods cannot override this rule", rule=rule)
            self.collector.unmet.append((rule, Action.ENFORCE.value))

    def _check_config_file(self, demand: Demand) -> None:
        """Report a rule that the Supervisor's configuration file could bypass."""
        limited = {**demand.forced, **demand.allow, **demand.deny}.keys() & _CONFIG_FILE_OPTIONS
        if limited:
            what = f"{_FILE_MAY_SET} {', '.join(sorted(limited))}"
            self._report(demand, Violation("", what, "remove it, and set annotations instead"), self.config_file_field)

    def _has_own_variables(self, forced: Container[str]) -> bool:
        """Return whether the pod adds the values of variables to `config`, and no rule has chosen their keys."""
        return bool(self.options.config_from_env) and "config_from_env" not in forced

    def _user_toml_field(self, forced: Iterable[str]) -> str:
        """Return where the pod sets the service's user.toml, which overrides `config`, or "" if it does not."""
        for field in ("config_map", "config_secret"):
            if field not in forced and getattr(self.options, field):
                return PREFIX + _option_name(field)
        user_directory = f"/hab/user/{self.service}"
        paths = (
            "/hab/user",
            user_directory,
            f"{user_directory}/config",
            f"{user_directory}/config/{USER_TOML}",
            f"/hab/svc/{self.service}/{USER_TOML}",
        )
        return "" if self.container.mounts.keys().isdisjoint(paths) else f"{self.container.field}.volumeMounts"

    def _variables_to_mask(self, name: str, demand: Demand) -> list[str]:
        """Return the variables to set to an empty value, so that `envFrom` cannot bypass a rule."""
        variables = self.env_from_variables[name]
        if name == "event-stream-token-secret" and "event-stream-url" not in self.values:
            return []  # the token has no effect without a stream
        if name == "ring-key" and self.options.discovery == "none":
            return []  # a Supervisor without peers encrypts nothing
        if self.can_mask and _NEVER_EMPTY.isdisjoint(variables):
            if demand.action is not Action.ENFORCE:
                return []
            self.collector.warn(PodWarning.VARIABLE_MASKED, rule=demand.source, name=variables[0])
            return variables
        what = f"envFrom may set {variables[0]}, and its value is not known at admission"
        is_set = name in self.container_sources or BY_NAME[name].field in self.sources
        alternative = "" if is_set else f"set {PREFIX}{name}, or "
        self._report(demand, Violation(name, what, f"{alternative}give each envFrom a prefix"))
        return []

    def _report(self, demand: Demand, violation: Violation, where: str = "spec") -> None:
        demand.report(violation, self._field_of(violation.option) if violation.option else where, self.collector)

    def _field_of(self, name: str) -> str:
        """Return where the pod sets an option: in an annotation, or in the container's args or env."""
        source = self.container_sources.get(name) or self.sources.get(BY_NAME[name].field)
        if source == ARGS:
            return self.container.args_field
        return f"{self.container.field}.{ENV}" if source == ENV else BY_NAME[name].key


def _parse_variable(option: Option, text: str) -> Any:
    """Return the value that a rule judges. The Supervisor may accept a number that we do not, such as 010."""
    if isinstance(option.kind.parse(option.example), str):
        return text
    return NOT_IN_POD if option.kind.describe_problem(text) else option.kind.parse(text)


def _option_name(field: str) -> str:
    """Return the option's name: `Options` has underscores instead of dashes."""
    return field.replace("_", "-")
