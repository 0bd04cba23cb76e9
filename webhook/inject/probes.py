"""Give a Supervisor's container the probes that it lacks (testbed/supervisor.md#gateway).

The readiness probe checks the health of the service. The liveness probe only checks that the Supervisor responds: while
a service waits for a quorum or for binds, its health is 500, and a liveness probe would kill the pod. The startup probe
waits for the service (`startup.py`). Where that check is off, it only waits for the Supervisor, or for a liveness probe
of the user's that would kill a waiting pod.

`host` is never set, because the Pod Security Standard `baseline` forbids it since Kubernetes 1.34.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from webhook.inject import own_probes, startup
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.earlier import EarlierChoices
from webhook.inject.gateway_requests import (
    WATCH_SECONDS,
    gateway_scheme,
    health_path,
    needs_command,
    query_once,
    watch,
    wget_command,
)
from webhook.inject.patch import Patch, covers
from webhook.inject.pod_data import may_have_data
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.shell import FOR_PROBE, Shell
from webhook.inject.startup import PROBE_TIMEOUT_SECONDS
from webhook.inject.target import Target

Fields = Mapping[str, Any]

_TIMING: Mapping[str, dict[str, Any]] = {
    # A new pod becomes Ready within a second of its service. A restarting service reports 500 for two seconds, which
    # must make the pod unready. A busy Supervisor that does not respond keeps its traffic for ten seconds.
    "readiness": {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 2},
    # Five minutes: a version that is not in the image is downloaded before the gateway listens.
    "startup": {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 300},
    "liveness": {"periodSeconds": 10, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 3},
}

DATA_LIVENESS_SECONDS = 300
"""The liveness probe of a pod with data fails only after this time. A pod without CPU time looks like one that hangs,
and a restart loses what was only in memory. A failover may wait for it (`rings/core/liveness.py`)."""

_WATCH_TIMEOUT_SECONDS = WATCH_SECONDS + 10
"""The kubelet's limit for a script that watches the gateway. It matters only if the script itself is frozen."""


class Probe(NamedTuple):
    """A probe to inject."""

    action: dict[str, Any]
    timing: dict[str, Any]
    facts: ScriptFacts = NO_SCRIPT


def write(patch: Patch, target: Target, probes: Mapping[str, Probe]) -> None:
    """Add the probes that `plan` has returned."""
    for field, (action, timing, facts) in probes.items():
        patch.set_field(target.container, target.path, field, {**action, **timing})
        patch.parts[field] = [action, timing]
        if facts.checks_process:
            patch.declare(action["exec"]["command"][-1], facts)


def plan(
    target: Target,
    spec: SupervisorSpec,
    collector: ProblemCollector,
    *,
    pod: Fields,
    shell: Shell,
    earlier: EarlierChoices,
) -> tuple[dict[str, Probe], Shell]:
    """Return the requested probes that the container lacks, by field, and the shell that it has or now needs."""
    container = target.container
    if own_probes.warn_if_gateway_is_unusable(spec, collector):
        return {}, shell
    own_probes.warn_about_conflicts(container, spec, earlier, collector)
    missing = [name for name in spec.options.probes if container.get(f"{name}Probe") is None]

    # Readiness and liveness come first. If they require a shell, the startup probe can use that shell, too.
    planned: dict[str, Probe] = {}
    for name in ("readiness", "liveness"):
        if name in missing:
            planned[name], shell = _gateway_probe(name, shell, spec, earlier)
    if "liveness" in planned and may_have_data(pod, container, spec):
        planned["liveness"] = planned["liveness"]._replace(timing=_for_data(_TIMING["liveness"]))

    early_liveness = own_probes.early_liveness_probe(container, spec)
    if early_liveness and _was_injected(early_liveness, earlier):
        early_liveness = {}
    awaits_service = container.get("startupProbe") is not None
    if "startup" in missing:
        if check := startup.plan(pod, target, spec, shell, collector, earlier):
            action, facts = check
            planned["startup"], awaits_service = Probe(action, startup.TIMING, facts), True
        elif early_liveness and spec.options.ready_port == "auto" and not target.native_sidecar:
            planned["startup"], awaits_service = Probe(*startup.from_liveness_probe(early_liveness)), True
        else:
            planned["startup"], shell = _gateway_probe("startup", shell, spec, earlier)
    if not awaits_service:
        own_probes.warn_about_early_liveness(early_liveness, collector)
    return {f"{name}Probe": planned[name] for name in missing}, shell


def _for_data(liveness_timing: Fields) -> dict[str, Any]:
    return {**liveness_timing, "failureThreshold": DATA_LIVENESS_SECONDS // liveness_timing["periodSeconds"]}


def _was_injected(liveness_probe: Fields, earlier: EarlierChoices) -> bool:
    """Return whether a liveness probe is an injected one that a mesh has rewritten.

    The record lists it only until the next injection. After that, its timing and that of the startup probe show it.
    """
    has_timing = any(covers(liveness_probe, each) for each in (_TIMING["liveness"], _for_data(_TIMING["liveness"])))
    return (has_timing and covers(earlier.startup_probe, _TIMING["startup"])) or "livenessProbe" in earlier.probes


def _gateway_probe(name: str, shell: Shell, spec: SupervisorSpec, earlier: EarlierChoices) -> tuple[Probe, Shell]:
    """Return a probe that queries the gateway, and the shell that the container has or now needs."""
    route, timing = health_path(spec) if name == "readiness" else "/", _TIMING[name]
    if not needs_command(spec):
        request = {"path": route, "port": spec.options.http_port, "scheme": gateway_scheme(spec).upper()}
        return Probe({"httpGet": request}, timing), shell
    shell = shell if shell.path else FOR_PROBE
    if name == "readiness":
        timing = timing | {"timeoutSeconds": _WATCH_TIMEOUT_SECONDS}
    timeout = earlier.edited_timeouts.get(f"{name}Probe", timing["timeoutSeconds"])
    wget = wget_command(spec, route, has_token=spec.gateway.has_token)
    watches = name == "readiness" and timeout >= _WATCH_TIMEOUT_SECONDS
    script = watch(wget) if watches else query_once(wget, timeout)
    return Probe({"exec": {"command": [shell.path, "-c", script]}}, timing), shell
