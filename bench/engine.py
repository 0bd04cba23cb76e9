"""Part (a): measure the engine's microseconds per pod, beside `jsonpatch.make_patch` for the same change."""

import gc
import time
from collections.abc import Callable
from typing import Any

import jsonpatch

from bench.errors import BenchError
from bench.report import Section
from bench.reviews import SIZES, Review, reviews
from bench.run_size import RunSize
from bench.summary import percentile
from testbed.controlplane.progress import Progress
from testbed.samples.reviews import review_in_process
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply

ENGINE = "engine"
WHOLE = "review: JSON in, JSON out"
MAKE_PATCH = "jsonpatch.make_patch"
CASES = (ENGINE, WHOLE, MAKE_PATCH)

_CONTEXT = InjectionContext(namespace="shop")
_SETTINGS = EngineSettings()

Call = Callable[[], Any]


def measure(run_size: RunSize) -> Section:
    section = Section("a", "engine, one pod", ("body", "what", "µs p50", "p10", "p90", "× make_patch"), text_columns=2)
    section.notes = [
        "engine: operations from a decoded pod.",
        "make_patch: computes the same patch as a diff, which is the usual alternative.",
    ]
    samples: dict[tuple[str, str], list[float]] = {}
    with Progress("(a) engine") as progress:
        calls = {size: [_calls_by_case(review) for review in reviews(size)] for size in SIZES}
        gc.collect()
        gc.freeze()  # The server also excludes what it has loaded from garbage collection.
        for number in range(run_size.rounds):
            progress.label = f"(a) engine, round {number + 1} of {run_size.rounds}"
            for size in SIZES:
                for case in CASES:
                    variants = [variant[case] for variant in calls[size]]
                    samples.setdefault((size, case), []).extend(_time_calls(variants, run_size.engine_calls))
                    progress.tick()
    for (size, case), microseconds in samples.items():
        _add_row(section, size, case, microseconds, percentile(samples[size, MAKE_PATCH], 50))
    return section


def _calls_by_case(review: Review) -> dict[str, Call]:
    operations = inject(review.pod, _CONTEXT).operations
    if not operations:
        raise BenchError(f"the engine does not inject the {review.size} pod of bench/reviews.py")
    patched = apply(review.pod, operations)
    return {
        ENGINE: lambda: inject(review.pod, _CONTEXT),
        WHOLE: lambda: review_in_process(review.content, _SETTINGS),
        MAKE_PATCH: lambda: jsonpatch.make_patch(review.pod, patched),
    }


def _time_calls(calls: list[Call], count: int) -> list[float]:
    """Return the microseconds of `count` calls, cycling through the variants after one warm-up call of each."""
    for call in calls:
        call()
    microseconds = []
    for number in range(count):
        call = calls[number % len(calls)]
        start = time.perf_counter_ns()
        call()
        microseconds.append((time.perf_counter_ns() - start) / 1000)
    return microseconds


def _add_row(section: Section, size: str, case: str, microseconds: list[float], reference: float) -> None:
    p10, p50, p90 = (percentile(microseconds, p) for p in (10, 50, 90))
    section.add(
        (size, case, f"{p50:.0f}", f"{p10:.0f}", f"{p90:.0f}", f"{p50 / reference:.2f}"),
        (),
        {"body": size, "what": case, "p10_us": p10, "p50_us": p50, "p90_us": p90, "calls": len(microseconds)},
    )
