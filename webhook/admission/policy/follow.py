"""Check the channel that a workload follows against a policy.

`habitat.sh/follow` is an annotation of the workload, not of its pods, so the engine never sees it.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from webhook.common.objects.raw import annotations_of, controller_of
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.options import FOLLOW
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.outcome import Outcome
from webhook.inject.reasons import Reason
from webhook.inject.workloads import workload_settings


def check_follow(workload: Mapping[str, Any], context: InjectionContext) -> ProblemCollector:
    """Check the channel of a workload against the rules. A workload that follows no channel meets all of them."""
    collector, rules = ProblemCollector([], []), context.rules
    if not rules.demands or controller_of(workload):  # An owner passes its annotations on, and is checked itself.
        return collector
    channel = workload_settings(annotations_of(workload))[0].get(FOLLOW.key)
    for demand in rules.demands if channel else ():
        for violation in demand.channel_violations(str(channel)):
            demand.report(violation, FOLLOW.key, collector)
    return collector


def with_follow_checked(outcome: Outcome, workload: Mapping[str, Any], context: InjectionContext) -> Outcome:
    """Return the outcome of a workload's pod template, combined with the check of its channel."""
    collector = check_follow(workload, context)
    outcome = with_notes(outcome, collector)
    if not collector.problems:
        return outcome
    reason = outcome.reason if outcome.problems else Reason.POLICY_DENIED
    problems, docs_url = (*outcome.problems, *collector.problems), context.settings.docs_url
    return replace(outcome, reason=reason, operations=[], spec=None, problems=problems, docs_url=docs_url)


def with_notes(outcome: Outcome, collector: ProblemCollector) -> Outcome:
    """Return an outcome with more warnings, audit entries and unmet rules."""
    if not collector.unmet:
        return outcome
    return replace(
        outcome,
        warnings=(*outcome.warnings, *collector.warnings),
        audit=(*outcome.audit, *collector.audit),
        unmet=(*outcome.unmet, *collector.unmet),
    )
