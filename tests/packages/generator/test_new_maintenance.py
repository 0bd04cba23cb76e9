"""What `new` adds for failovers and drains, and that a running workload gets it only on request."""

import pytest

from tests.packages.generator.test_new_existing import POSTGRESQL, REDIS, WEB, api, new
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
        ((*REDIS, "--offline"), (None, None)),
        ((*REDIS, "--offline", "--recommended"), ("12", None)),
        (POSTGRESQL, (None, None)),
        (("core/etcd", "--clustered"), (None, None)),
        ((*WEB, "--topology=leader"), (None, None)),
        ((*WEB, "--topology=leader", "--replicas=1"), (None, "AlwaysAllow")),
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
    new(*WEB, "--topology=leader", "--replicas=1").apply(api)
    assert added(new(*WEB, "--topology=leader", "--replicas=3")) == (None, None)


@pytest.mark.parametrize(
    ("line", "seconds"),
    [
        (REDIS, "25"),
        ((*REDIS, "--offline", "--recommended"), None),
        ((*REDIS, "--ready-command=true"), None),
        ((*REDIS, '--config=appendonly = "no"'), None),
        (("core/redis", "--topology=leader"), None),
        (("core/redis", "--storage=1Gi"), None),
        ((*WEB, "--topology=leader", "--storage=1Gi"), None),
    ],
    ids=["new", "may run", "own command", "only snapshots", "no volume", "no leader", "own package"],
)
def test_only_a_new_redis_group_with_volumes_replaces_an_unhealthy_leader(line, seconds, new):
    assert new(*line).annotations.get(UNHEALTHY) == seconds


def test_running_redis_is_only_advised_to_replace_an_unhealthy_leader_and_keeps_its_own_time(new, api):
    first = new(*REDIS)
    del first.annotations[UNHEALTHY]
    first.apply(api)
    again = new(*REDIS)
    assert (again.annotations, f"lacks {UNHEALTHY}" in again.notes) == (first.annotations, True)
    new(*REDIS, "--recommended").apply(api).annotations[UNHEALTHY] = "90"
    again = new(*REDIS)
    assert (again.annotations[UNHEALTHY], "lacks" in again.notes) == ("90", False)


def test_running_redis_with_only_snapshots_is_not_advised_to_replace_its_leader_but_keeps_its_own_time(new, api):
    running = new(*REDIS, "--offline").apply(api)
    assert f"lacks {UNHEALTHY}" not in new(*REDIS).notes
    assert UNHEALTHY not in new(*REDIS, "--recommended").annotations
    running.annotations[UNHEALTHY] = "90"
    assert new(*REDIS).annotations[UNHEALTHY] == "90"


@pytest.mark.parametrize(
    ("options", "edits", "is_warned"),
    [
        ((), {}, True),
        (("--ready-command=true",), {UNHEALTHY: "25"}, True),
        (("--ready-command=true",), {}, False),
        (("--replicas=1",), {}, False),
        ((), {"habitat.sh/leader-appointment": "none"}, False),
    ],
    ids=["usual", "own command and time", "no time", "one pod", "no appointment"],
)
def test_redis_that_gives_up_its_append_only_file_is_warned_if_it_can_hand_over(options, edits, is_warned, new, api):
    running = new(*REDIS, *options).apply(api)
    running.annotations.update(edits)
    again = new(*REDIS, *options, '--config=appendonly = "no"')
    assert again.annotations.get(UNHEALTHY) == running.annotations.get(UNHEALTHY)
    assert (f"a handover by {UNHEALTHY}" in again.notes) == is_warned


@pytest.mark.parametrize("secret", [(), ("--secret=mine",)], ids=["known settings", "unreadable settings"])
@pytest.mark.parametrize(
    ("options", "edits"),
    [(("--replicas=1",), {}), ((), {"habitat.sh/leader-appointment": "none"})],
    ids=["one pod", "no appointment"],
)
def test_running_redis_that_cannot_hand_over_is_not_advised_to_restart_for_that(options, edits, secret, new, api):
    line = *REDIS, *options, *secret
    running = new(*line).apply(api)
    del running.annotations[UNHEALTHY]
    running.annotations.update(edits)
    api["secrets/mine"] = 403
    assert f"lacks {UNHEALTHY}" not in new(*line).notes


def test_running_redis_whose_secret_is_unreadable_replaces_its_leader_only_after_an_edit(new, api):
    line = *REDIS, "--secret=mine"
    running = new(*line).apply(api)
    del running.annotations[UNHEALTHY]
    api["secrets/mine"] = 403
    again = new(*line, "--recommended")
    step = 'if appendonly is on and stays on, set that annotation to "25" yourself, which starts a rollout'
    assert (UNHEALTHY in again.annotations, step in again.notes) == (False, True)
    running.annotations[UNHEALTHY] = "25"
    again = new(*line)
    assert (again.annotations[UNHEALTHY], f"lacks {UNHEALTHY}" in again.notes) == ("25", False)
