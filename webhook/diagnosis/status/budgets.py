"""Read PodDisruptionBudgets, and find those that select a pod."""

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from webhook.common.commands import command
from webhook.common.objects.raw import mapping
from webhook.common.objects.selectors import Selector, SelectorError, parse_selector

UNREADY_POLICY, ALWAYS_ALLOW = "unhealthyPodEvictionPolicy", "AlwaysAllow"


@dataclass(frozen=True, slots=True)
class Budget:
    """A PodDisruptionBudget. The numbers are those of its status, which Kubernetes calculates."""

    namespace: str
    name: str
    selector: Selector
    expected: int = 0
    desired: int = 0
    healthy: int = 0
    allowed: int = 0
    always_evicts_unready: bool = False

    @property
    def evicts_unready(self) -> bool:
        """Whether a running pod that is not Ready can be evicted (pkg/registry/core/pod/storage/eviction.go)."""
        return self.always_evicts_unready or self.healthy >= self.desired > 0 or self.allowed > 0

    def evictable(self, count: int) -> int:
        """Return how many of `count` selected pods the limit lets drains evict at once, if these pods are Ready.

        A pod that is missing uses up a part of the limit. One that a rollout has added does not extend it.
        """
        # The budget may select other pods, too, which only `allowed` counts.
        return min(count, self.expected - self.desired, max(count - self.desired, self.allowed))

    def patch_command(self, spec: Mapping[str, Any]) -> str:
        """Return the command that sets some fields of the spec. The value None removes a field."""
        template = "kubectl patch poddisruptionbudget {} -n {} --type merge -p {}"
        return command(template, self.name, self.namespace, json.dumps({"spec": spec}))


class Budgets:
    """The budgets of some namespaces. One without a valid selector selects nothing."""

    def __init__(self, listed: Iterable[Mapping[str, Any]]) -> None:
        # Each is filed under one label that it requires, so that a pod is not compared with all of them.
        self._by_label: dict[tuple[str, ...], list[Budget]] = defaultdict(list)
        for raw in listed:
            if mapping(raw, "spec").get("selector") is not None:
                with suppress(SelectorError):
                    budget = _read(raw)
                    equal = (r for r in budget.selector.requirements if r.operator == "In" and len(r.values) == 1)
                    label = next(((r.key, r.values[0]) for r in equal), ())
                    self._by_label[budget.namespace, *label].append(budget)

    def selecting(self, namespace: str, labels: Mapping[str, str]) -> tuple[Budget, ...]:
        """Return the budgets that select a pod, sorted by name."""
        filed = (budget for label in ((), *labels.items()) for budget in self._by_label.get((namespace, *label), ()))
        return tuple(sorted((budget for budget in filed if budget.selector.matches(labels)), key=lambda b: b.name))


def _read(raw: Mapping[str, Any]) -> Budget:
    spec, status = raw["spec"], mapping(raw, "status")
    return Budget(
        raw["metadata"]["namespace"],
        raw["metadata"]["name"],
        parse_selector(spec["selector"]),
        expected=status.get("expectedPods", 0),
        desired=status.get("desiredHealthy", 0),
        healthy=status.get("currentHealthy", 0),
        allowed=status.get("disruptionsAllowed", 0),
        always_evicts_unready=spec.get(UNREADY_POLICY) == ALWAYS_ALLOW,
    )
