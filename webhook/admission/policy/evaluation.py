"""Apply a policy to one workload, for `policy explain` and `policy test`."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.policy.follow import with_follow_checked
from webhook.admission.policy.policy import Policy
from webhook.inject.annotations.context import BUILT_IN, InjectionContext
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.workloads import KubeObject


@dataclass(frozen=True, slots=True)
class PolicyEvaluation:
    """The result of applying a policy to one workload."""

    outcome: Outcome
    decision: str
    """One of "inject", "skip" and "deny"."""

    verdicts: tuple[tuple[str, str], ...]
    """The name of each rule and the reason why it does not match, or "" if it does."""

    values: Mapping[str, tuple[str, str]]
    """The value and the source of each option. It is empty for a pod that is not injected."""

    @property
    def rules(self) -> tuple[str, ...]:
        return tuple(name for name, mismatch in self.verdicts if not mismatch)

    @property
    def problems(self) -> tuple[str, ...]:
        return tuple(str(problem) for problem in self.outcome.problems)

    def as_json(self) -> dict[str, Any]:
        """Return the result as JSON values."""
        return {
            "decision": self.decision,
            "reason": self.outcome.reason.code,
            "container": self.outcome.container,
            "rules": [{"name": name, "matched": not mismatch, "because": mismatch} for name, mismatch in self.verdicts],
            "values": {name: {"value": value, "source": source} for name, (value, source) in self.values.items()},
            "problems": list(self.problems),
            "warnings": list(self.outcome.warnings),
            "audit": list(self.outcome.audit),
        }


def evaluate(policy: Policy, workload: KubeObject, context: InjectionContext) -> PolicyEvaluation:
    """Return what the webhook would do with a workload. The policy must already be applied to `context`."""
    pod = workload.pod
    outcome = with_follow_checked(inject(pod, context), workload.value, context)
    matches = policy.verdicts(pod, context.namespace, context.namespace_labels)
    verdicts = tuple((rule.name, mismatch) for rule, mismatch in matches)
    decision = "deny" if outcome.problems else "inject" if outcome.spec else "skip"
    return PolicyEvaluation(outcome, decision, verdicts, _effective_values(outcome))


def _effective_values(outcome: Outcome) -> dict[str, tuple[str, str]]:
    if outcome.spec is None:
        return {}
    values = {}
    for option in REGISTRY:
        value, source = getattr(outcome.spec.options, option.field), outcome.spec.sources.get(option.field, BUILT_IN)
        if option.name == "service":
            value = outcome.spec.service
            source = outcome.spec.sources.get("service") or outcome.spec.sources.get("package", BUILT_IN)
        if value is not None and value != ():
            values[option.name] = (",".join(value) if isinstance(value, tuple) else str(value), source)
    return values
