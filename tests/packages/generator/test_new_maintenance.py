"""What `new` adds for failovers and drains, and that a running workload gets it only on request."""

import pytest

from tests.packages.generator.test_new_existing import POSTGRESQL, REDIS, WEB, api, new

__all__ = ["api", "new"]

FENCED, POLICY = "habitat.sh/leader-fenced-after", "unhealthyPodEvictionPolicy"


def added(printed):
    return printed.annotations.get(FENCED), printed.objects["PodDisruptionBudget"]["spec"].get(POLICY)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (REDIS, ("12", "AlwaysAllow")),
        ((*REDIS, "--replicas=1"), (None, "AlwaysAllow")),
        ((*REDIS, "--config=min-slaves-to-write = 2"), ("12", "AlwaysAllow")),
        ((*REDIS, "--config=min-slaves-to-write = false"), (None, "AlwaysAllow")),
        ((*REDIS, '--config=min-slaves-to-write = "0"'), (None, "AlwaysAllow")),
        ((*REDIS, "--config=min-slaves-max-lag = 30"), (None, "AlwaysAllow")),
        ((*REDIS, "--no-recommended"), (None, None)),
        ((*REDIS, "--offline"), (None, None)),
        ((*REDIS, "--offline", "--recommended"), ("12", "AlwaysAllow")),
        (POSTGRESQL, (None, "AlwaysAllow")),
        (("core/etcd", "--clustered"), (None, "AlwaysAllow")),
        ((*WEB, "--topology=leader"), (None, None)),
        ((*WEB, "--topology=leader", "--replicas=1"), (None, "AlwaysAllow")),
    ],
)
def test_new_workload_gets_what_is_safe_for_it(line, expected, new):
    assert added(new(*line)) == expected


def test_running_group_adopts_both_only_with_the_flag_and_then_keeps_them(new, api):
    first = new(*REDIS, "--no-recommended").apply(api)
    again = new(*REDIS)
    assert (again.text, f"lacks {FENCED}" in again.notes) == (first.text, True)
    adopted = new(*REDIS, "--recommended").apply(api)
    again = new(*REDIS, "--no-recommended")
    assert (added(adopted), again.text, FENCED in again.notes) == (("12", "AlwaysAllow"), adopted.text, False)


@pytest.mark.parametrize("flag", ["--replicas=1", "--config=min-slaves-max-lag = 30"])
def test_annotation_goes_with_the_settings_that_it_describes(flag, new, api):
    new(*REDIS).apply(api)
    assert FENCED not in new(*REDIS, flag).annotations


def test_own_time_stays(new, api):
    new(*REDIS).apply(api).annotations[FENCED] = "32"
    assert new(*REDIS, "--config=min-slaves-max-lag = 30").annotations[FENCED] == "32"


def test_own_eviction_policy_stays(new, api):
    new(*REDIS, "--no-recommended").apply(api).objects["PodDisruptionBudget"]["spec"][POLICY] = "IfHealthyBudget"
    assert added(new(*REDIS, "--recommended"))[1] != "AlwaysAllow"


def test_group_without_claims_loses_the_policy_when_it_grows(new, api):
    new(*WEB, "--topology=leader", "--replicas=1").apply(api)
    assert added(new(*WEB, "--topology=leader", "--replicas=3")) == (None, None)
