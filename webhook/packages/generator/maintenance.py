"""Choose what lets a workload survive the loss of a node or a volume, and lets a drain evict its only, broken pod.

A workload that may already run gets neither without --recommended: the first restarts its pods, and the second changes
its disruption budget.
"""

from collections.abc import Iterator
from dataclasses import replace

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.raw import mapping
from webhook.common.plans import self_fencing
from webhook.packages.generator.existing import Existing, StoredObject
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import nest
from webhook.packages.generator.settings import has_setting
from webhook.packages.images.habitat.description import Description

FENCED_AFTER, UNHEALTHY_AFTER = "leader-fenced-after", "leader-unhealthy-after"
_VOLUME_URL = f"{DOCS_URL}/leaders.md#if-the-leaders-volume-fails"
_FENCING_URL = f"{DOCS_URL}/leaders.md#services-that-fence-themselves"


def takes_new_defaults(flags: WorkloadOptions, existing: Existing) -> bool:
    """Return whether the workload is known to be new, and its user accepts the recommended settings."""
    return flags.takes_new_defaults or (existing.is_new and not flags.declines_recommended)


def with_maintenance(workload: WorkloadOptions, flags: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    """Return a workload that has its complete settings with these choices."""
    is_wanted = flags.is_recommended or takes_new_defaults(flags, existing)
    budget = existing.objects.get(("PodDisruptionBudget", workload.name), StoredObject())
    has_annotation = bool(existing.workload.option(FENCED_AFTER))
    # A budget that is deleted or unreadable was printed together with the annotation, if there is one.
    policy = mapping(budget.raw, "spec").get("unhealthyPodEvictionPolicy")
    has_policy = policy == "AlwaysAllow" if budget else has_annotation
    adopts_policy = is_wanted and policy is None
    # Followers are not Ready for a moment whenever their leader changes, so drains could evict all pods of a group.
    is_alone = workload.replicas == 1
    usual = _unhealthy_after(workload)
    # A pipeline with --offline passes --recommended in each run, so there that flag must not start a rollout.
    is_seen = bool(existing.workload) or existing.is_new
    wants_time = takes_new_defaults(flags, existing) or (flags.is_recommended and is_seen)
    adopts_time = wants_time and _is_durable(workload, existing)
    return replace(
        workload,
        takes_new_defaults=is_wanted,
        fenced_after=_fenced_after(workload) if is_wanted or has_annotation else None,
        unhealthy_after=usual and (existing.workload.option(UNHEALTHY_AFTER) or (usual if adopts_time else "")),
        evicts_unready=is_alone and (adopts_policy or has_policy),
    )


def _fenced_after(workload: WorkloadOptions) -> int | None:
    """Return the usual time of the plan if it holds. Another time is the user's to declare."""
    seconds = self_fencing.min_fenced_after(nest(workload.own_settings))
    is_true = workload.leader and workload.plan.self_fencing and seconds == self_fencing.DEFAULT_SECONDS
    return self_fencing.DEFAULT_SECONDS if is_true else None


def _unhealthy_after(workload: WorkloadOptions) -> str:
    """Return the time of the plan for a group with volumes. Another readiness command may fail for other reasons."""
    setup = workload.setup
    has_usual_command = workload.ready_command in ("", setup.ready_command) and not workload.has_own_probe
    return str(setup.unhealthy_after or "") if workload.leader and workload.storage and has_usual_command else ""


def _is_durable(workload: WorkloadOptions, existing: Existing) -> bool:
    """Return whether the data survives a handover, which restarts all members, even if all volumes are full."""
    durable, is_in_doubt = workload.durable_format, bool(existing.workload) and workload.has_unknown_settings
    return durable is None or (has_setting(workload.own_settings, durable) and not is_in_doubt)


def _can_hand_over(workload: WorkloadOptions, existing: Existing) -> bool:
    is_appointed = workload.leader and existing.workload.option("leader-appointment") != "none"
    return is_appointed and workload.replicas != 1


def replaces_unhealthy_leader(workload: WorkloadOptions, existing: Existing) -> bool:
    """Return whether a leader that is not Ready hands over. The manifest keeps annotations that the user has added."""
    has_time = bool(workload.unhealthy_after or existing.workload.option(UNHEALTHY_AFTER))
    return has_time and _can_hand_over(workload, existing)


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
    if (seconds := _unhealthy_after(workload)) and not workload.unhealthy_after and _can_hand_over(workload, existing):
        lacks = f"the manifest lacks habitat.sh/{UNHEALTHY_AFTER}, which replaces a leader whose volume has failed"
        if _is_durable(workload, existing):
            yield f"{lacks}: {adopt} ({_VOLUME_URL})"
        elif workload.durable_format and workload.has_unknown_settings:
            yield (
                f"{lacks}. {USER_TOML} is empty or unreadable, so if {workload.durable_format.path} is on and stays "
                f'on, set that annotation to "{seconds}" yourself, which starts a rollout ({_VOLUME_URL})'
            )
