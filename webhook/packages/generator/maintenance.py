"""Choose what lets a workload survive the loss of a node sooner, and lets a drain evict its broken pods.

A workload that may already run gets neither without --recommended: the first restarts its pods, and the second changes
its disruption budget.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from webhook.common.findings.links import DOCS_URL
from webhook.common.objects.raw import mapping
from webhook.packages.generator.existing import Existing, StoredObject
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import split_path

FENCED_AFTER = "leader-fenced-after"


def with_maintenance(workload: WorkloadOptions, flags: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    """Return a workload that has its complete settings with these choices."""
    is_wanted = flags.takes_new_defaults or flags.is_recommended or (existing.is_new and not flags.declines_recommended)
    budget = existing.objects.get(("PodDisruptionBudget", workload.name), StoredObject())
    has_annotation = bool(existing.workload.option(FENCED_AFTER))
    # A budget that is deleted or unreadable was printed together with the annotation, if there is one.
    policy = mapping(budget.raw, "spec").get("unhealthyPodEvictionPolicy")
    has_policy = policy == "AlwaysAllow" if budget else has_annotation
    adopts_policy = is_wanted and policy is None
    # Without claims, pods that are not Ready may have the last copies. A single pod can be evicted anyway when Ready.
    eviction_is_safe = workload.has_claims or workload.replicas == 1
    return replace(
        workload,
        takes_new_defaults=is_wanted,
        fenced_after=_fenced_after(workload) if is_wanted or has_annotation else None,
        evicts_unready=eviction_is_safe and (adopts_policy or has_policy),
    )


def _fenced_after(workload: WorkloadOptions) -> int | None:
    """Return the plan's time, unless the settings on which it depends have changed."""
    fencing, settings = workload.plan.self_fencing, workload.own_settings
    if fencing is None or not workload.leader or any(split_path(path) in settings for path in fencing.unless_settings):
        return None
    followers = str(settings.get(split_path(fencing.setting)))
    return fencing.seconds if followers.isdecimal() and int(followers) else None


def maintenance_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Name the annotation if a running group lacks it."""
    if existing.workload and _fenced_after(workload) and not (workload.fenced_after or workload.declines_recommended):
        yield (
            f"the manifest lacks habitat.sh/{FENCED_AFTER}, which shortens a failover in a large ring: to adopt that "
            f"with a rollout, add --recommended ({DOCS_URL}/leaders.md#services-that-fence-themselves)"
        )
