"""Test which restart counts are a crash loop, and how the state of a ring's services is stored."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from testbed.rings.model.client import ModelClient, pod
from testbed.rings.model.pods import NOW
from testbed.supervisor.lab import A, Lab
from testbed.supervisor.running.service import Package
from tests.rings.reporting.test_health import JSON
from webhook.rings.core.service import SERVICE_STATE_LENGTH
from webhook.rings.gossip.reported import Crashes, parse_identity
from webhook.rings.observation.container_state import ROUTINE_CHECK_SECONDS
from webhook.rings.observation.crash_loops import CrashCounter
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary
from webhook.rings.rounds.runner import RoundRunner

DAY = 86400


@pytest.mark.parametrize(
    ("samples", "loops"),
    [
        ([(10, 3, 9)], True),
        ([(10, 2, 9)], False),
        ([(DAY, 20_000, DAY - 1)], True),  # a controller that has just started
        ([(9 * DAY, 9, 9 * DAY - 1)], False),  # one crash a day
        ([(9 * DAY, 9, 9 * DAY - 1), (9 * DAY + 8, 11, 9 * DAY + 7)], True),
        ([(10, 3, 9), (100, 3, 9)], True),
        ([(10, 3, 9), (130, 3, 9)], False),  # it has recovered
        ([(10, 3, 9), (12, None, None)], False),  # a new configuration
    ],
)
def test_crash_loop_is_three_crashes_in_a_row(samples: list[tuple], loops: bool) -> None:
    """Each sample has its time, the restart count, and the time of the last crash."""
    counter = CrashCounter(0.0)
    for now, count, last_at in samples:
        counter.record(None if count is None else Crashes(count, "run", last_at), now)
    assert (counter.loop is not None) is loops


@pytest.mark.parametrize(
    ("reason", "hook"), [("run_hook_failed", "run"), ("init_hook_failed", "init"), ("app_config_updated", None)]
)
def test_only_a_failed_hook_is_a_crash(reason: str, hook: str | None) -> None:
    last = {"pid": 7, "termination_reason": reason, "terminated_at": 5}
    identity = parse_identity(
        [{"sys": {"member_id": "a", "hostname": "h"}, "restart_count": 4, "last_process_state": last}]
    )
    assert identity.crashes == (hook and Crashes(4, hook, 5))


@pytest.mark.parametrize("exits_after", [0, 4])
@pytest.mark.parametrize("ready", [False, True], ids=["not Ready", "Ready by the user's own probe"])
def test_round_finds_a_crash_loop_within_half_a_minute(exits_after: float, ready: bool) -> None:
    lab = Lab(1)
    lab.clock.epoch = NOW
    lab.start(A).service.package = Package(exits_after=exits_after)
    runner, pods = (
        RoundRunner(ModelClient(lab.listening.get)),
        [pod(1, has_leader_topology=False, ready=ready, running_since=NOW)],
    )
    result = runner.run(pods, NOW)
    while not any(s.crash_loop for s in result.supervisors):
        lab.run(15 if result.requeue_after is None else max(0.05, result.requeue_after))
        assert lab.clock.now < 28
        result = runner.run(pods, NOW + lab.clock.now)
    assert result.supervisors[0].crash_loop.hook == "run"


def test_warning_of_a_health_check_reaches_the_state_and_leaves_it(monkeypatch: pytest.MonkeyPatch) -> None:
    response = {"sys": {"member_id": "a", "hostname": "h"}}
    client, member = ModelClient(Lab(1).listening.get), pod(1, has_leader_topology=False, ready=True, running_since=NOW)
    monkeypatch.setattr(client, "identify", lambda _: parse_identity([response]))
    runner, named = RoundRunner(client), []
    for number, health in enumerate(("Ok", "Warning", "Critical")):
        response["health_check"] = health
        result = runner.run([member], NOW + number * ROUTINE_CHECK_SECONDS)
        text = service_state.to_text(service_state.summarize_services(member.ring, result))
        named.append(service_state.from_text(text)[member.service_group].warning.first)
    assert named == [(), (member.name,), ()]


def test_state_of_many_groups_fits_and_keeps_the_crash_loops() -> None:
    crashing = GroupSummary(frozenset({"health-check"}), CrashingPods(NameSample(5, ("a", "b", "c")), "init", 12))
    state = {f"service-{n}.default": GroupSummary() for n in range(1000)} | {"web.default": crashing}
    text = service_state.to_text(state)
    assert len(text) <= SERVICE_STATE_LENGTH
    assert service_state.from_text(text).items() <= state.items()
    assert service_state.from_text(text)["web.default"] == crashing


@given(st.fixed_dictionaries({"hooks": JSON, "crashing": JSON | st.fixed_dictionaries({"pods": JSON, "hook": JSON})}))
def test_state_that_the_controller_has_not_written_is_ignored(group: dict[str, object]) -> None:
    assert service_state.from_text(json.dumps({"web.default": group, "\x1b": {}})) == {"web.default": GroupSummary()}
