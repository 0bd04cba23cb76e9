"""What `new` adds for failovers and drains, and that a running workload gets it only on request."""

from types import SimpleNamespace

import pytest

from tests.packages.generator.test_new_existing import OWN_GROUP, POSTGRESQL, REDIS, WEB, Printed, api, new
from tests.stored import load_archives
from webhook.common.plans.catalog import find_plan

__all__ = ["api", "new"]

FENCED, POLICY = "habitat.sh/leader-fenced-after", "unhealthyPodEvictionPolicy"
UNHEALTHY = "habitat.sh/leader-unhealthy-after"


def added(printed):
    return printed.annotations.get(FENCED), printed.objects["PodDisruptionBudget"]["spec"].get(POLICY)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (REDIS, ("12", None)),
        ((*REDIS, "--replicas=1"), (None, "AlwaysAllow")),
        ((*REDIS, "--replicas=2"), ("12", None)),
        ((*REDIS, "--config=min-slaves-to-write = 2"), ("12", None)),
        ((*REDIS, "--config=min-slaves-to-write = false"), (None, None)),
        ((*REDIS, '--config=min-slaves-to-write = "0"'), (None, None)),
        ((*REDIS, "--config=min-slaves-max-lag = 30"), (None, None)),
        ((*REDIS, "--no-recommended"), (None, None)),
        ((*REDIS, "--replicas=1", "--no-recommended"), (None, None)),
        (POSTGRESQL, (None, None)),
        (("core/etcd", "--clustered"), (None, None)),
        ((*WEB, *OWN_GROUP), (None, None)),
        ((*WEB, *OWN_GROUP, "--replicas=1"), (None, "AlwaysAllow")),
    ],
)
def test_new_workload_gets_what_is_safe_for_it(line, expected, new):
    assert added(new(*line)) == expected


def test_running_group_adopts_the_annotation_only_with_the_flag_and_then_keeps_it(new, api):
    first = new(*REDIS, "--no-recommended").apply(api)
    again = new(*REDIS)
    assert (again.text, f"lacks {FENCED}" in again.notes) == (first.text, True)
    adopted = new(*REDIS, "--recommended").apply(api)
    again = new(*REDIS, "--no-recommended")
    assert (added(adopted), again.text, FENCED in again.notes) == (("12", None), adopted.text, False)


def test_running_single_pod_adopts_the_policy_only_with_the_flag_and_then_keeps_it(new, api):
    line = (*REDIS, "--replicas=1")
    new(*line, "--no-recommended").apply(api)
    assert added(new(*line)) == (None, None)
    new(*line, "--recommended").apply(api)
    assert added(new(*line)) == (None, "AlwaysAllow")


@pytest.mark.parametrize("line", [REDIS, POSTGRESQL, ("core/etcd", "--clustered")], ids=lambda line: line[0])
def test_group_loses_the_policy_that_an_earlier_release_has_printed_and_keeps_its_pods(line, new, api):
    first = new(*line)
    first.objects["PodDisruptionBudget"]["spec"][POLICY] = "AlwaysAllow"
    first.apply(api)
    again = new(*line)
    assert (added(again)[1], again.spec, again.annotations) == (None, first.spec, first.annotations)
    assert f"the manifest removes {POLICY} from PodDisruptionBudget" in again.notes


@pytest.mark.parametrize(("version", "is_named"), [("6.2.6", True), ("7.0.0", False), ("nightly", True)])
def test_writes_that_redis_does_not_fence_are_named(version, is_named):
    assert bool(find_plan("core/redis", version).self_fencing.exception_in(version)) == is_named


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


def test_single_pod_loses_the_policy_when_it_grows(new, api):
    new(*WEB, *OWN_GROUP, "--replicas=1").apply(api)
    assert added(new(*WEB, *OWN_GROUP, "--replicas=3")) == (None, None)


def test_redis_pauses_unless_its_user_prefers_availability(new, api):
    running = new(*REDIS).apply(api)
    assert UNHEALTHY not in running.annotations
    running.annotations[UNHEALTHY] = "25"
    assert new(*REDIS).apply(api).annotations[UNHEALTHY] == new(*REDIS).annotations[UNHEALTHY] == "25"


def released_redis(seconds, timeout):
    running = Printed(SimpleNamespace(exit_code=0, stdout=load_archives("workloads")["0.11.0"]["redis"], stderr=""))
    running.annotations[UNHEALTHY], running.container["readinessProbe"]["timeoutSeconds"] = seconds, timeout
    return running


@pytest.mark.parametrize("timeout", [5, 20])
@pytest.mark.parametrize(("seconds", "kept"), [("25", None), ("90", "90")])
def test_redis_loses_the_time_that_was_printed_and_gets_the_new_command(seconds, kept, timeout, new, api):
    current = new(*REDIS)
    released_redis(seconds, timeout).apply(api)
    again = new(*REDIS)
    assert (again.annotations.get(UNHEALTHY), f"removes {UNHEALTHY}" in again.notes) == (kept, not kept)
    assert again.container["readinessProbe"] == current.container["readinessProbe"] | {"timeoutSeconds": timeout}


def test_redis_keeps_a_command_that_its_user_has_edited(new, api):
    running = released_redis("25", 20)
    running.container["readinessProbe"]["exec"]["command"][-1] += "[ ! -e /tmp/stop ]"
    running.apply(api)
    assert new(*REDIS).container["readinessProbe"] == running.container["readinessProbe"]


def test_running_group_adopts_a_restart_delay_only_with_the_flag(new, api):
    delay = "habitat.sh/restart-delay"
    new(*REDIS).without(delay).apply(api)
    again = new(*REDIS)
    assert (delay in again.annotations, f"lacks {delay}" in again.notes) == (False, True)
    assert new(*REDIS, "--recommended").annotations[delay] == "10"
