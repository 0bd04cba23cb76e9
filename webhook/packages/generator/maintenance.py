"""Choose what lets a workload survive a crash or the loss of a node, and lets a drain evict its only, broken pod.

A running workload gets none of these without --recommended: they restart its pods, or change its disruption budget.
"""

from collections.abc import Iterator
from dataclasses import replace
from zlib import crc32

from webhook.common.findings.links import DOCS_URL
from webhook.common.objects.raw import mapping
from webhook.common.plans import self_fencing
from webhook.packages.generator.existing import Existing, StoredObject, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import nest
from webhook.packages.images.habitat.description import Description

FENCED_AFTER, UNHEALTHY_AFTER, RESTART_DELAY = "leader-fenced-after", "leader-unhealthy-after", "restart-delay"

RESTART_DELAY_SECONDS = 10
"""The controller needs up to 5 seconds to notice a crash, and must appoint another leader in the remaining time."""

RESTART_DELAY_VERSION = "1.6.491"
"""The first Supervisor with the flags (testbed/supervisor.md#services). An older one exits before it touches data."""

_OUTDATED_COMMANDS = (646078465, 1838725929)
"""The checksums of Redis's readiness command in 0.11.0, without its timer, and with it. An edited one is the user's."""

_FENCING_URL = f"{DOCS_URL}/leader-packages.md#services-that-fence-themselves"


def with_maintenance(workload: WorkloadOptions, flags: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    """Return a workload that has its complete settings with these choices."""
    running = existing.workload
    is_wanted = flags.is_recommended or not (running or flags.declines_recommended)
    budget = existing.objects.get(("PodDisruptionBudget", workload.name), StoredObject())
    has_annotation = bool(running.option(FENCED_AFTER))
    # A budget that is deleted or unreadable was printed together with the annotation, if there is one.
    policy = mapping(budget.raw, "spec").get("unhealthyPodEvictionPolicy")
    has_policy = policy == "AlwaysAllow" if budget else has_annotation
    adopts_policy = is_wanted and policy is None
    # Followers are not Ready for a moment whenever their leader changes, so drains could evict all pods of a group.
    is_alone = workload.replicas == 1
    return replace(
        workload,
        fenced_after=_fenced_after(workload) if is_wanted or has_annotation else None,
        evicts_unready=is_alone and (adopts_policy or has_policy),
        has_restart_delay=is_wanted or not running.is_leader_group or bool(running.option(RESTART_DELAY)),
    )


def _fenced_after(workload: WorkloadOptions) -> int | None:
    """Return the usual time of the plan if it holds. Another time is the user's to declare."""
    seconds = self_fencing.min_fenced_after(nest(workload.own_settings))
    is_true = workload.leader and workload.plan.self_fencing and seconds == self_fencing.DEFAULT_SECONDS
    return self_fencing.DEFAULT_SECONDS if is_true else None


def has_outdated_command(running: StoredWorkload) -> bool:
    """Return whether a Redis has the readiness command of 0.11.0, which passes for a follower that cannot write."""
    return crc32(running.ready_command.encode(errors="replace")) in _OUTDATED_COMMANDS


def has_withdrawn_timeout(running: StoredWorkload) -> bool:
    """Return whether a Redis has the annotation that 0.11.0 has printed. One that the user adds later stays."""
    command = running.ready_command
    is_old = "*PONG*master_link_status:up*" in command and "aof_last_write_status" not in command
    return is_old and running.option(UNHEALTHY_AFTER) == "25"


def maintenance_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Name the writes that the plan does not fence, and the annotations that a running group lacks."""
    fencing = workload.plan.self_fencing
    if fencing and workload.fenced_after and (exception := fencing.exception_in(description.release.version)):
        yield (
            f"before version {fencing.complete_since}, {exception}, and a failover loses these writes: if your "
            f"clients use them, run a newer version ({_FENCING_URL})"
        )
    if not existing.workload or workload.declines_recommended:
        return
    adopt = "to adopt that with a rollout, add --recommended"
    if _fenced_after(workload) and not workload.fenced_after:
        effect = "shortens a failover in a large ring"
        yield f"the manifest lacks habitat.sh/{FENCED_AFTER}, which {effect}: {adopt} ({_FENCING_URL})"
    if workload.leader and not workload.has_restart_delay:
        yield (
            f"the manifest lacks habitat.sh/{RESTART_DELAY}, so a leader that crashes can restart without its data, "
            f"and still lead. It needs Supervisor {RESTART_DELAY_VERSION} or newer: {adopt}"
        )
