"""Apply the policy to an annotated pod whose own command starts a Supervisor.

Such a pod is not injected, so its annotations, the defaults, and the forced values have no effect. The rules judge what
its command, args, and variables set, and treat it as `entrypoint: custom`.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.compliance import CONTAINER_OPTIONS, ComplianceChecker
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.demands import Demand
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.resolve import resolve_uninjected


def check_hand_written(
    annotations: Mapping[str, Any], context: InjectionContext, container: ContainerSettings, collector: ProblemCollector
) -> None:
    """Add the problems, warnings, and audit entries of the rules that the container does not meet."""
    stated, forced = resolve_uninjected(annotations, context, container)
    found = ProblemCollector([], [], collector.audit, collector.unmet)
    options = Options.from_values({"ring_key": "none", "discovery": stated.values["discovery"]})
    checker = ComplianceChecker(stated, options, container, found, can_mask=False)
    for field, (rule, _) in forced.items():
        if not checker.is_set_by_container(field):
            collector.advise(PodWarning.RULE_CANNOT_FORCE, rule=rule, option=field.replace("_", "-"))
    contradictable = {field: value for field, value in forced.items() if checker.is_set_by_container(field)}
    checker.check(contradictable, map(_for_container, context.rules.demands), context.namespace)
    for warning in found.warnings:
        collector.add_advice(warning)
    cause = f"{container.field}.command starts a Supervisor, so annotations and defaults have no effect"
    advice = f"{cause}: remove it, or set {PREFIX}entrypoint: custom"
    collector.problems += (
        replace(problem, allowed=f"{problem.allowed.rstrip('.')}; {advice}") for problem in found.problems
    )


def _for_container(demand: Demand) -> Demand:
    """Return the conditions that a container can meet by itself. The other options exist only in injected pods."""
    return replace(
        demand,
        require=tuple(name for name in demand.require if name in CONTAINER_OPTIONS),
        allow={name: values for name, values in demand.allow.items() if name in CONTAINER_OPTIONS},
        deny={name: values for name, values in demand.deny.items() if name in CONTAINER_OPTIONS},
        forced={},
        defaults={},
        opt_in=None,
    )
