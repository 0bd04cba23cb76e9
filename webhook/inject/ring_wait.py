"""Write the step of the launch script that keeps a service down until its Supervisor has heard its ring.

A Supervisor cannot know whether it is the first of its group. So the controller lists the running members in an
annotation of the pod (`webhook.rings.core.awaited`), and `scripts/launch-wait.sh` waits until the census has them.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.rings import Ring
from webhook.common.objects import applied_groups
from webhook.inject import filesystem, gateway_requests
from webhook.inject.annotations.context import POD, InjectionContext
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.scripts import Script
from webhook.inject.volumes import Storage

WAIT_SECONDS = 30
MEMBERS_FILE = "awaited-members"
NO_MEMBERS = "none"
"""The list for the first pods of a ring. An empty one means that the controller has not written it yet."""

_SCRIPT = Script("launch-wait.sh")
_SPECS = "/hab/sup/default/specs"
_REQUEST_SECONDS = 5


def has_applied_values(spec: SupervisorSpec, context: InjectionContext, *, has_waited: bool) -> bool:
    """Return whether a pod waits although nothing sets the option. One that exists is judged as it was injected."""
    if "wait_for_ring" in spec.sources or not (has_waited if context.pod_exists else context.applied_groups):
        return False
    if context.rules.forbids("wait-for-ring", "true"):
        return False
    ring = Ring.from_label(spec.options.ring, context.namespace)
    entry = applied_groups.entry(str(ring), f"{spec.service}.{spec.options.group}")
    return spec.in_ring and (context.pod_exists or entry in context.applied_groups)


def can_wait(
    spec: SupervisorSpec,
    pod_spec: Mapping[str, Any],
    storage: Storage,
    launch_obstacle: str,
    collector: ProblemCollector,
) -> bool:
    """Return whether a pod with the option gets the step, and warn if not. A default may be needless for some pods."""
    is_own_choice = spec.sources.get("wait_for_ring") == POD
    if reason := _why_needless(spec):
        if is_own_choice:
            collector.advise(PodWarning.CANNOT_WAIT_FOR_RING, obstacle=reason)
        return False
    obstacle = launch_obstacle or _obstacle(spec, pod_spec, storage)
    if obstacle and not spec.has_applied_values:
        collector.advise(PodWarning.CANNOT_WAIT_FOR_RING, obstacle=obstacle)
    return not obstacle


def _why_needless(spec: SupervisorSpec) -> str:
    if spec.options.discovery in ("services", "none"):
        return f"a pod with discovery {spec.options.discovery} has no peers; remove it"
    if spec.options.topology == "leader":
        return "a leader group waits for its election instead; remove it"
    if spec.command.subcommand and not spec.options.package:
        return "the arguments name no package; set habitat.sh/package"
    return ""


def _obstacle(spec: SupervisorSpec, pod_spec: Mapping[str, Any], storage: Storage) -> str:
    if not spec.in_ring:
        return "the controller does not know an external ring; use a ConfigMap"
    for flag, effect in UNPROBED_FLAGS.items():
        if flag in spec.command.flags:
            return f"{flag} {effect}; remove that flag"
    volume = filesystem.writable_volume(_SPECS, pod_spec, storage)
    if volume is not None and "emptyDir" not in volume:  # A later pod without the script could find its service down.
        return "a persistent volume has the Supervisor's state; remove it from /hab/sup"
    return ""


def step(spec: SupervisorSpec, folder: str) -> str:
    """Return the step. `folder` is where MEMBERS_FILE is mounted."""
    # An open gateway ignores the header, and the token may come from `envFrom`.
    wget = gateway_requests.wget_command(spec, "/census", has_token=True, output="-")
    return _SCRIPT.render(
        service=spec.service,
        wget=f"timeout {_REQUEST_SECONDS} {wget}",
        members=f"{folder}/{MEMBERS_FILE}",
        none=NO_MEMBERS,
        seconds=WAIT_SECONDS,
    )
