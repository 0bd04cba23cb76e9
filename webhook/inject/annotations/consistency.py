"""Find settings that contradict each other, cannot work together, or have less effect than they seem to.

See testbed/supervisor.md#command-line.
"""

from collections.abc import Mapping, Sequence

from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.binds import BINDS_VARIABLE, MAX_SERVICE_BINDS, UID_VARIABLE, ServiceBind
from webhook.inject.annotations.config_from_env import (
    CONFIG_FROM_ENV,
    check_entries,
    warn_about_references,
)
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import ARGS
from webhook.inject.annotations.flag_values import check_variables
from webhook.inject.annotations.flags import NEWER_THAN_START
from webhook.inject.annotations.options import FLAG_OPTIONS, Options
from webhook.inject.annotations.peerless import check_peerless
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.setting_warnings import (
    add_warnings,
)
from webhook.inject.annotations.spec import RING_DISCOVERY, annotated_service_binds
from webhook.inject.annotations.supervisor_env import STRICT_ENV, SUPERVISOR_VARIABLES, config_variable
from webhook.inject.annotations.variables import MAX_STRING_BYTES

_PORT_PAIRS = (("gossip-port", "http-port"), ("ctl-port", "http-port"), ("ctl-port", "gossip-port"))


def check_consistency(
    options: Options,
    service: str | None,
    sources: Mapping[str, str],
    container: ContainerSettings,
    collector: ProblemCollector,
) -> None:
    """Report problems and warnings about a pod's settings. `service` is None if the package is unknown."""
    _check_annotations(options, collector)
    _check_container(options, sources, container, collector)
    if binds := annotated_service_binds(options, container.command):
        _check_service_binds(binds, options, container, collector)
    if options.discovery == "services":
        check_peerless(options, container, collector)
    if options.event_stream_url:
        _check_event_stream(options, container, collector)
    if service:
        variable = config_variable(service)
        if options.config:
            _check_config(options.config, variable, collector)
            warn_about_references(options.config, container, collector)
        if options.config_from_env:
            _check_config_variable(CONFIG_FROM_ENV, variable, collector)
            check_entries(options, variable, container, collector)
        is_toml = variable not in SUPERVISOR_VARIABLES and not options.config_from_env
        check_variables(container, variable if is_toml else "", collector)
    add_warnings(options, sources, container, collector)


def _check_config_variable(key: str, variable: str, collector: ProblemCollector) -> None:
    """Check that the annotation `key` can use the variable that configures the package."""
    if variable in SUPERVISOR_VARIABLES:
        what = f"the package would be configured by {variable}, which the Supervisor uses itself"
        collector.add_problem(key, what, "use config-secret or config-map")


def _check_config(text: str, variable: str, collector: ProblemCollector) -> None:
    """Check that the inline configuration can be passed in an environment variable."""
    _check_config_variable(PREFIX + "config", variable, collector)
    size = len(variable) + len("=") + len(text.encode("utf-8", "surrogatepass"))
    if size > MAX_STRING_BYTES:
        what = f"the text needs a variable of {size} bytes, and Linux allows {MAX_STRING_BYTES}"
        collector.add_problem(PREFIX + "config", what, "use config-secret or config-map")


def _check_annotations(options: Options, collector: ProblemCollector) -> None:
    """Compare the annotations with each other."""
    add_problem = collector.add_problem
    if options.config_secret and options.config_map:
        add_problem(PREFIX + "config-map", "config-secret is also set, and both use the same directory", "set only one")
    if options.data_claim and options.data_volume:
        add_problem(PREFIX + "data-volume", "data-claim is also set, and both use the same directory", "set only one")
    ports = {"gossip-port": options.gossip_port, "http-port": options.http_port, "ctl-port": options.ctl_port}
    for name, other_name in _PORT_PAIRS:
        if ports[name] == ports[other_name]:
            add_problem(
                PREFIX + name, f"{ports[name]} is also the value of {PREFIX}{other_name}", "use different ports"
            )
    if options.ring_key == "managed" and options.discovery in ("external", "none"):
        what = f"managed keys are not available with discovery {options.discovery}"
        add_problem(PREFIX + "ring-key", what, "name a Secret, or use discovery managed or dns")
    if options.topology == "leader" and options.discovery == "none":
        what = "a Supervisor with discovery none has no peers to elect a leader"
        add_problem(PREFIX + "topology", what, "set another discovery, or topology standalone")
    names = set()
    for bind in options.bind:
        name = bind.partition(":")[0]
        if name in names:
            add_problem(PREFIX + "bind", f"the bind {name} has two providers", "use each name once")
            break
        names.add(name)


def _check_container(
    options: Options, sources: Mapping[str, str], container: ContainerSettings, collector: ProblemCollector
) -> None:
    """Compare the annotations with what the container sets itself."""
    flags, env, add_problem = container.command.flags, container.env, collector.add_problem
    names_key = "--ring" in flags or "HAB_RING" in env
    if names_key and "HAB_RING_KEY" in env:
        what = "HAB_RING_KEY cannot be used together with --ring or HAB_RING"
        add_problem(f"{container.field}.env", what, "remove one of them, or the Supervisor exits with 2")
    if names_key and options.ring_key != "none":
        what = "the container also sets a ring key (--ring or HAB_RING)"
        add_problem(PREFIX + "ring-key", what, "set only one")
    if options.discovery == "none" and sources.get("discovery") != ARGS and "--listen-gossip" in flags:
        what = "none sets --local-gossip-mode, which cannot be used together with the container's own --listen-gossip"
        add_problem(PREFIX + "discovery", what, "remove the flag, or set another discovery")
    if options.discovery == "none" and "HAB_LISTEN_GOSSIP" in env:
        what = "HAB_LISTEN_GOSSIP cannot be used together with --local-gossip-mode"
        add_problem(f"{container.field}.env", what, f"remove the variable, or set {PREFIX}discovery: managed")
    for name in sorted(STRICT_ENV.intersection(env)):
        if env[name] == "":
            add_problem(f"{container.field}.env", f"{name} is empty", "remove it, or the Supervisor exits with 2")
    if container.command.subcommand == "start":
        for option, flag in FLAG_OPTIONS:
            if option.field in vars(options) and flag.name in NEWER_THAN_START and flag.name not in flags:
                what = f"images whose args begin with start do not support {flag.name}"
                add_problem(option.key, what, "remove the annotation, or use a newer image, whose args begin with run")


def _check_service_binds(
    binds: Sequence[ServiceBind], options: Options, container: ContainerSettings, collector: ProblemCollector
) -> None:
    """Check that the controller can deliver the binds to Services."""
    key = PREFIX + "bind"
    if options.discovery not in RING_DISCOVERY:
        what = f"the controller delivers binds to Services, and does not manage pods with discovery {options.discovery}"
        collector.add_problem(key, what, "bind to a service group, or use discovery managed or dns")
    if options.gateway_auth_secret:
        what = "the controller delivers binds to Services, and cannot open a gateway with gateway-auth-secret"
        collector.add_problem(key, what, f"bind to a service group, or remove {PREFIX}gateway-auth-secret")
    if len(binds) > MAX_SERVICE_BINDS:
        what = f"{len(binds)} binds name a Service, and at most {MAX_SERVICE_BINDS} are allowed"
        collector.add_problem(key, what, "remove some")
    for name in (BINDS_VARIABLE, UID_VARIABLE):
        if name in container.env:
            collector.add_problem(f"{container.field}.env", f"{name} is needed for the binds to Services", "remove it")


def _check_event_stream(options: Options, container: ContainerSettings, collector: ProblemCollector) -> None:
    """Require everything that `--event-stream-url` needs (testbed/supervisor.md#command-line)."""
    flags, env = container.command.flags, container.env
    token = options.event_stream_token_secret or "--event-stream-token" in flags
    token = token or "HAB_AUTOMATE_AUTH_TOKEN" in env or container.env_from_may_set("HAB_AUTOMATE_AUTH_TOKEN")
    required = (
        ("event-stream-application", options.event_stream_application),
        ("event-stream-environment", options.event_stream_environment),
        ("event-stream-token-secret", token),
    )
    for name, value in required:
        if not value and not collector.has_problem(PREFIX + name):
            collector.add_problem(PREFIX + name, "it is missing, and event-stream-url requires it", "set it")
