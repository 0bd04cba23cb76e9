"""The work for any input is linear in its size: twice as much of anything takes at most twice the work."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from testbed.samples.hostile import PARTS, hostile_pod
from tests.admission.policy.helpers import policy
from tests.support.work import counted, peak, peak_of_one_run, steps
from webhook.admission.warnings import ReviewedWorkload, check_workload
from webhook.admission.workloads import ALL_CHECKS
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.engine import inject
from webhook.inject.patch import Pod
from webhook.inject.workloads import KubeObject

SIZE = 40
MAX_GROWTH = 2.6
"""The maximum ratio between the extra work from size 2 to 4 and that from size 1 to 2. Linear is 2, quadratic is 4."""

STEPS, MEMORY = 500, 96 * 1024
"""The allowance for one-time costs, such as a longer message or a hash table that is resized."""


def assert_linear(call: Callable[[Any], object], make: Callable[[int], Any], size: int = SIZE) -> None:
    """Measure a call with inputs of three sizes, and assert that its steps and its memory grow linearly."""
    calls = [partial(call, counted(make(factor * size))) for factor in (1, 2, 4)]
    for each in calls:
        each()  # A first call can compile regular expressions.
    single, double, quadruple = map(steps, calls)
    is_linear = quadruple - double <= MAX_GROWTH * max(double - single, 0) + STEPS
    if size == SIZE and (double < single or not is_linear):
        # Twice as much may be beyond a limit, such as 63 letters, and be refused with less work. Other parts of the
        # input can hide that drop. Work that really grows faster does so at larger sizes, too.
        assert_linear(call, make, 2 * size)
        return
    assert is_linear, "steps grow faster than the input"
    if peak_of_one_run(calls[-1]) > MEMORY:  # otherwise the check cannot fail
        single, double, quadruple = map(peak, calls)
        assert quadruple - double <= MAX_GROWTH * max(double - single, 0) + MEMORY, "bytes grow faster than the input"


POLICY = policy(
    """
    - name: values
      match: {images: ["core/*", "!*evil*"]}
      allow: {bind: ["*:*.default", "a*"], peer: ["host*"]}
      deny: {event-meta: ["secret=*"], group: ["*x*y*"]}
      require: [group]
    - name: defaults
      defaults: {topology: leader, ring-key: managed, channel: stable}
    - name: later
      action: warn
      force: {log-format: json}
    """
)


def review_pod_and_workload(pod: Pod) -> None:
    """Do all the work that the reviews of a pod and of its workload do."""
    context = POLICY.apply_to(InjectionContext(namespace="shop", namespace_labels={INJECTION_LABEL: "enabled"}), pod)
    for template in (pod, {"spec": pod["spec"]}):  # the second: all annotations are in the wrong place
        workload = {"metadata": pod["metadata"], "spec": {"template": template}}
        reviewed = ReviewedWorkload(
            KubeObject(workload, (), "apps/v1", "StatefulSet"), context, inject(template, context)
        )
        check_workload(replace(reviewed, before=reviewed), ALL_CHECKS)


@pytest.mark.parametrize(
    "quadratic",
    [
        lambda texts: [text for text in texts for other in texts if text is other],
        lambda texts: [text for text in texts if text + "." in texts],
        lambda texts: [[text] * len(texts) * 40 for text in texts],
    ],
    ids=["loops", "comparisons", "memory"],
)
def test_work_that_grows_faster_is_noticed(quadratic: Callable[[list[str]], object]) -> None:
    with pytest.raises(AssertionError, match="grow faster"):
        assert_linear(quadratic, lambda size: [str(number) for number in range(size)])


@pytest.mark.parametrize("part", PARTS)
def test_twice_as_much_of_anything_takes_at_most_twice_the_work(part: str) -> None:
    assert_linear(review_pod_and_workload, partial(hostile_pod, [part]))


@given(parts=st.lists(st.sampled_from(sorted(PARTS)), min_size=2, max_size=5, unique=True))
def test_work_is_linear_for_combinations_of_parts(parts: list[str]) -> None:
    assert_linear(review_pod_and_workload, partial(hostile_pod, parts))
