"""Part (e): measure loading a cluster-wide policy, and deciding by it with a warm and a cold cache."""

import gc
import time
import tracemalloc
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from bench.report import Section, at_most
from bench.reviews import reviews
from bench.run_size import RunSize
from bench.summary import percentile
from testbed.controlplane.progress import Progress
from webhook.admission.policy.grammar import MAX_RULES
from webhook.admission.policy.policy import Policy
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject

_HEADER = "apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules:\n"
_LABELS = {"habitat.sh/injection": "enabled", "tier": "web", "kubernetes.io/metadata.name": "shop"}
_MATCHING = "  - {{name: r{n}, match: {{namespaces: ['sh*']}}, require: [service], deny: {{channel: [c{n}]}}}}\n"
_NOT_MATCHING = (
    "  - {{name: r{n}, match: {{namespaces: [team-{n}]}}, force: {{channel: c{n}}}}}\n",
    "  - {{name: r{n}, match: {{namespaces: ['team-{n}-*']}}, defaults: {{group: g{n}}}}}\n",
    "  - {{name: r{n}, match: {{podSelector: {{matchLabels: {{team: t{n}}}}}}}, force: {{channel: c{n}}}}}\n",
    "  - {{name: r{n}, match: {{namespaceSelector: {{matchLabels: {{tier: t{n}}}}}}}, require: [license]}}\n",
    "  - {{name: r{n}, match: {{images: ['registry-{n}.example.com/*']}}, refuse: not here}}\n",
)


@dataclass(frozen=True, slots=True)
class _PolicyShape:
    """A policy with a number of `rules`, of which `matching` match the pod."""

    rules: int
    matching: int

    def text(self) -> bytes:
        others = (_NOT_MATCHING[n % len(_NOT_MATCHING)].format(n=n) for n in range(self.rules - self.matching))
        matching = (_MATCHING.format(n=n) for n in range(self.rules - self.matching, self.rules))
        rules = "".join([*others, *matching])
        return (_HEADER + (rules or "  []\n")).encode()


_SHAPES = (
    _PolicyShape(0, 0),
    _PolicyShape(100, 3),
    _PolicyShape(MAX_RULES, 3),
    _PolicyShape(MAX_RULES, 100),
    _PolicyShape(MAX_RULES, MAX_RULES),
)


def measure(run_size: RunSize) -> Section:
    columns = (
        "rules",
        "matching",
        "read ms",
        "MiB",
        "rules µs p50",
        "decision µs p50",
        "p99",
        "first µs p50",
        "p99",
    )
    section = Section("e", "a cluster-wide policy", columns, text_columns=2)
    section.notes = [
        "rules: finding the rules for a pod. decision: that, and the engine. All figures are CPU time.",
        "first: the first decision in a namespace.",
        f"A policy can have at most {MAX_RULES:,} rules.",
    ]
    with Progress("(e) policy") as progress:
        for shape in _SHAPES:
            _add_row(section, shape, run_size.engine_calls, progress.tick)
    return section


def _add_row(section: Section, shape: _PolicyShape, calls: int, tick: Callable[[], None]) -> None:
    content = shape.text()
    read = min(_cpu_seconds(lambda: Policy.from_bytes(content)) for _ in range(3)) * 1e3
    tick()
    policy, mib = _load_and_measure(content)
    pod = next(iter(reviews("7 KiB"))).pod
    context = InjectionContext(namespace="shop", namespace_labels=_LABELS)
    rule_times = [_cpu_seconds(lambda: policy.rules(pod, "shop", _LABELS)) * 1e6 for _ in range(calls)]
    tick()
    decision_times = [_cpu_seconds(lambda: inject(pod, policy.apply_to(context, pod))) * 1e6 for _ in range(calls)]
    tick()
    cold_times = [
        _cpu_seconds(lambda fresh=fresh: inject(pod, policy.apply_to(fresh, pod))) * 1e6
        for fresh in _fresh_contexts(calls // 4)
    ]
    tick()
    figures = [read, mib, percentile(rule_times, 50), percentile(decision_times, 50), percentile(decision_times, 99)]
    figures += [percentile(cold_times, 50), percentile(cold_times, 99)]
    verdict = at_most(f"decision, {shape.rules} rules", percentile(decision_times, 99), 1000, " µs")
    cells = [f"{shape.rules:,}", f"{shape.matching:,}", *(f"{figure:.3g}" for figure in figures)]
    section.add(
        cells,
        [verdict],
        {"rules": shape.rules, "matching": shape.matching, "decision_us": decision_times, "first_us": cold_times},
    )


def _fresh_contexts(count: int) -> Iterator[InjectionContext]:
    for number in range(max(count, 20)):
        yield InjectionContext(namespace=f"shop-{number}", namespace_labels=_LABELS)


def _cpu_seconds(call: Callable[[], Any]) -> float:
    """Return the CPU time of a call, which other load on the machine affects less than elapsed time."""
    start = time.thread_time()
    call()
    return time.thread_time() - start


def _load_and_measure(content: bytes) -> tuple[Policy, float]:
    """Return the policy, and the MiB that it keeps in memory."""
    gc.collect()
    tracemalloc.start()
    try:
        policy = Policy.from_bytes(content)
        gc.collect()
        return policy, tracemalloc.get_traced_memory()[0] / 2**20
    finally:
        tracemalloc.stop()
