"""Follow the startup of an exported image: the kubelet, /init.sh, `hab sup`, and the service.

testbed/supervisor.md describes the behavior that is modeled here.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from testbed.supervisor.startup import clap, configuration, filesystem
from testbed.supervisor.startup.expansion import arguments, environment
from testbed.supervisor.startup.gateway import State, probe_passes
from testbed.supervisor.startup.verdict import Exit, Foreign, NeverReady, Ready, Running, Start, Verdict
from testbed.supervisor.startup.world import Image, World

HELP_ARGUMENTS = ("-h", "--help", "help", "-V", "--version")
OTHER_SUBCOMMANDS = ("bash", "depart", "restart", "secret", "sh", "status", "term")
LICENSE_REQUIRED_SINCE = (0, 81)


def start(
    container: Mapping[str, Any],
    pod: Mapping[str, Any] | None = None,
    image: Image | None = None,
    world: World | None = None,
) -> Start:
    """Start a container of a pod, up to the point where the Supervisor has parsed its command line."""
    pod, image, world = pod or {}, image or Image(), world or World()
    env = environment(container, pod, world)
    command, args = arguments(container, env)
    if not command:
        # The image's CMD applies only if the container has neither command nor args.
        return init_sh(args or image.default_args, env, image)
    if command[0] == "/init.sh":
        return init_sh(command[1:] + args, env, image)
    return Foreign(f"the container runs its own command {command[0]!r}")


def init_sh(words: Sequence[str], env: Mapping[str, str], image: Image) -> Start:
    """Run the image's entrypoint, which inspects only its first argument."""
    first = words[0] if words else ""
    if first in HELP_ARGUMENTS or not first.startswith("-"):
        return hab_sup(list(words), env, image)
    return hab_sup([*image.default_args, *words], env, image)


def hab_sup(words: Sequence[str], env: Mapping[str, str], image: Image) -> Start:
    """Run `hab sup WORDS`, which checks the license before it parses its arguments."""
    wants_help = any(word in {"-h", "--help", "-V", "--version"} for word in words)
    licensed = env.get("HAB_LICENSE") in {"accept", "accept-no-persist"}
    if image.version >= LICENSE_REQUIRED_SINCE and not wants_help and not licensed:
        return Exit(1, "the licence is not accepted: HAB_LICENSE is " + repr(env.get("HAB_LICENSE")))
    if not words:
        return Exit(2, "hab sup without a subcommand")
    if words[0] in image.subcommands:
        return _hab_sup_run(words[1:], env, image)
    if words[0] in HELP_ARGUMENTS:
        return Exit(0, "prints help or its version")
    if words[0] in OTHER_SUBCOMMANDS:
        return Foreign(f"hab sup {words[0]} is not a Supervisor")
    return Exit(2, f"unrecognized subcommand {words[0]!r}")


def _hab_sup_run(words: Sequence[str], env: Mapping[str, str], image: Image) -> Start:
    try:
        parsed = clap.parse(words, env, image.version)
    except clap.UsageError as error:
        return Exit(2, str(error))
    except clap.HelpRequested:
        return Exit(0, "prints help")
    return Exit(0, "prints a configuration") if parsed.flags["generate-config"] else parsed


def container_named(pod: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return a pod's container by its name, including native sidecars. Raises LookupError."""
    spec = pod.get("spec") or {}
    for container in [*(spec.get("containers") or ()), *(spec.get("initContainers") or ())]:
        if container.get("name") == name:
            return dict(container)
    raise LookupError(f"no container {name!r} in the pod")


def predict_verdict(
    pod: Mapping[str, Any], name: str, image: Image | None = None, world: World | None = None
) -> Verdict:
    """Predict what happens to the container `name` when a kubelet runs the pod.

    The model assumes that the other members of the ring are present, and that all binds are satisfied.
    """
    image, world = image or Image(), world or World()
    container = container_named(pod, name)
    runtime = filesystem.container_runtime(container, pod)
    if runtime.root and _must_be_non_root(container, pod):
        return NeverReady("CreateContainerConfigError: runAsNonRoot, and the image will run as root")
    started = start(container, pod, image, world)
    if not isinstance(started, Running):
        return started
    if problem := filesystem.check(started, runtime) or _ring_key_problem(started):
        return problem
    if reason := configuration.service_problem(started, runtime, pod, world):
        return NeverReady(f"health stays 404: {reason}")
    return _probe_problem(started, container) or Ready(started)


def _must_be_non_root(container: Mapping[str, Any], pod: Mapping[str, Any]) -> bool:
    pod_context = (pod.get("spec") or {}).get("securityContext") or {}
    container_context = container.get("securityContext") or {}
    run_as_non_root = (
        pod_context.get("runAsNonRoot")
        if container_context.get("runAsNonRoot") is None
        else container_context.get("runAsNonRoot")
    )
    return bool(run_as_non_root)


def _ring_key_problem(supervisor: Running) -> Exit | None:
    """Detect an invalid ring key or an empty ring name. clap accepts both, but the Supervisor then exits."""
    key, ring = supervisor.flags["ring-key"], supervisor.flags["ring"]
    if key is not None and configuration.ring_key_name(str(key)) is None:
        return Exit(86, "HAB_RING_KEY is not the text of a ring key")
    return Exit(86, "the ring's name is empty") if ring == "" else None


def _probe_problem(supervisor: Running, container: Mapping[str, Any]) -> NeverReady | None:
    """Check that readiness passes for a healthy service, and that startup and liveness pass for one that waits."""
    probes: tuple[tuple[str, State], ...] = (
        ("startupProbe", "unknown"),
        ("livenessProbe", "unknown"),
        ("readinessProbe", "ok"),
    )
    for kind, state in probes:
        probe = container.get(kind)
        if probe and probe_passes(probe, supervisor, container, state) is False:
            return NeverReady(f"{kind} fails while the service is {state}: {probe}")
    return None
