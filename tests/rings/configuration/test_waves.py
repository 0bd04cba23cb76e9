"""Test that a configuration change reaches every pod of a ring in waves, and that pods it breaks are reported."""

import math
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from webhook.rings.configuration.pace import Pace
from webhook.rings.configuration.waves import ConfigPod, WavePlan, WaveState, plan_wave
from webhook.rings.observation.reconfiguration import Outcome

PACE = Pace()


def a_pod(number: int = 0, **fields: Any) -> ConfigPod:
    """Return a Ready pod that has the generation "old". A higher number is a younger pod."""
    defaults: dict[str, Any] = {
        "generation": "old",
        "desired_generation": "old",
        "running": True,
        "ready": True,
        "has_leader_topology": False,
        "outcome": Outcome.UP,
    }
    return ConfigPod(f"uid-{number:04}", f"web-{number}", **(defaults | {"created": 1000.0 + number} | fields))


@dataclass
class Rollout:
    """A ring whose patches take effect at once. With `unready`, a patched pod stops being Ready."""

    pods: dict[str, ConfigPod]
    now: float = 0.0
    state: WaveState = field(default_factory=WaveState)
    unready: bool = False

    @classmethod
    def from_pods(cls, *pods: ConfigPod) -> Rollout:
        return cls({p.name: p for p in pods})

    def change(self, desired: str, *names: str) -> None:
        for name in names or self.pods:
            self.update_pod(name, desired_generation=desired)

    def update_pod(self, name: str, **fields: Any) -> None:
        self.pods[name] = replace(self.pods[name], **fields)

    def step(self, now: float | None = None) -> WavePlan:
        """Plan a wave at this time, apply its patches, and return the plan."""
        self.now = self.now if now is None else now
        plan = plan_wave(list(self.pods.values()), self.state, self.now, PACE)
        self.state = plan.state
        for pod in plan.patch:
            ready = pod.ready and not self.unready
            self.update_pod(pod.name, generation=pod.desired_generation, ready=ready)
        return plan

    def patched_names(self, now: float | None = None) -> list[str]:
        """Plan and apply a wave, and return the names of the patched pods."""
        return [p.name for p in self.step(now).patch]

    def waves(self) -> list[tuple[float, list[str]]]:
        """Run the rollout to its end, and return the time and the pods of each wave."""
        waves = []
        while True:
            plan = self.step()
            if plan.patch:
                waves.append((self.now, [p.name for p in plan.patch]))
            if plan.next_at is None:
                return waves
            assert self.now < plan.next_at < 1000
            self.now = plan.next_at


def changed(count: int, *, unready: bool = False, **fields: Any) -> Rollout:
    """Return a ring whose configuration has just changed."""
    return Rollout(
        {f"web-{n}": a_pod(n, **({"desired_generation": "new"} | fields)) for n in range(count)}, unready=unready
    )


def test_change_rolls_out_in_four_waves_youngest_first() -> None:
    rollout = changed(8)
    assert rollout.waves() == [
        (0.0, ["web-7", "web-6"]),
        (3.0, ["web-5", "web-4"]),
        (6.0, ["web-3", "web-2"]),
        (9.0, ["web-1", "web-0"]),
    ]


def test_pod_that_was_patched_at_once_does_not_hold_a_wave() -> None:
    rollout = changed(8)
    rollout.update_pod("web-0", running=False, ready=False)
    assert rollout.patched_names(0) == ["web-0", "web-7", "web-6"]
    rollout.update_pod("web-0", running=True)
    assert rollout.patched_names(3.0) == ["web-5", "web-4"]


def test_wave_takes_a_quarter_of_the_pods_but_never_a_whole_workload() -> None:
    """Of ten workloads with two pods each, a wave takes five pods, but never both pods of one workload."""
    rollout = Rollout.from_pods(*(a_pod(number, desired_generation=f"new-{number // 2}") for number in range(20)))
    waves = [names for _, names in rollout.waves()]
    assert max(map(len, waves)) <= 5
    for names in waves:
        workloads = [int(name.removeprefix("web-")) // 2 for name in names]
        assert len(set(workloads)) == len(workloads)
    assert sorted(name for names in waves for name in names) == sorted(rollout.pods)


def test_pods_that_stay_unready_stop_the_waves_until_they_recover() -> None:
    rollout = changed(8, unready=True)
    assert rollout.patched_names(0) == ["web-7", "web-6"]
    held = rollout.step(3.0)
    assert (held.patch, held.failed, held.next_at) == ((), (), 30.0)
    stopped = rollout.step(30.0)
    assert (stopped.patch, [p.name for p in stopped.failed], stopped.next_at) == ((), ["web-6", "web-7"], None)
    later = rollout.step(600.0)
    assert (later.patch, later.failed) == ((), ()), "a failure is reported once"
    for name in ("web-6", "web-7"):
        rollout.update_pod(name, ready=True)
    assert rollout.patched_names(601.0) == ["web-5", "web-4"]


def test_service_that_crashes_stops_the_waves_at_once_although_its_pod_is_ready() -> None:
    rollout = changed(4)
    assert rollout.patched_names(0) == ["web-3"]
    rollout.update_pod("web-3", outcome=Outcome.PENDING)
    assert rollout.patched_names(4.0) == []
    rollout.update_pod("web-3", outcome=Outcome.CRASHED)
    assert [p.name for p in rollout.step(5.0).failed] == ["web-3"]
    assert rollout.waves() == []


def test_service_that_crashes_after_its_wave_stops_the_remaining_ones() -> None:
    rollout = changed(4)
    assert rollout.patched_names(0) + rollout.patched_names(3.0) == ["web-3", "web-2"]
    rollout.update_pod("web-3", outcome=Outcome.CRASHED)
    assert rollout.patched_names(6.0) == []


def test_stopped_change_does_not_hold_back_that_of_another_workload() -> None:
    rollout = Rollout.from_pods(*(a_pod(number, desired_generation=f"new-{number // 2}") for number in range(4)))
    assert rollout.patched_names(0) == ["web-3"]
    rollout.update_pod("web-3", outcome=Outcome.CRASHED)
    assert [names for _, names in rollout.waves()] == [["web-1"], ["web-0"]]


def test_pod_whose_supervisor_cannot_be_queried_has_to_stay_ready() -> None:
    rollout = changed(4, outcome=None)
    assert rollout.patched_names(0) == ["web-3"]
    assert (rollout.step(0).patch, rollout.step(3.0).next_at) == ((), 9.0)
    for now in range(3, 30, 3):  # A service in a crash loop is Ready every few seconds.
        rollout.update_pod("web-3", ready=now % 2 == 0)
        assert rollout.patched_names(now) == []
    assert [p.name for p in rollout.step(30.0).failed] == ["web-3"]
    rollout.update_pod("web-3", ready=True)
    assert (rollout.patched_names(31.0), rollout.patched_names(40.0)) == ([], ["web-2"])


def test_correction_reaches_all_crashing_pods_at_once_and_no_other_until_they_are_up() -> None:
    rollout = changed(8)
    for name in (*rollout.patched_names(0), "web-0"):  # The kubelet has brought the change to web-0.
        rollout.update_pod(name, outcome=Outcome.CRASHED)
    rollout.change("better")
    assert rollout.patched_names(10.0) == ["web-0", "web-6", "web-7"]
    assert rollout.patched_names(20.0) == []
    for name in rollout.pods:
        rollout.update_pod(name, outcome=Outcome.UP)
    assert rollout.patched_names(21.0) == ["web-5", "web-4"]


def test_correction_goes_first_to_the_pods_that_are_not_ready() -> None:
    rollout = changed(8, unready=True)
    rollout.step(0)
    rollout.change("better")
    assert rollout.patched_names(10.0) == ["web-7", "web-6"]


def test_pod_that_was_not_ready_before_does_not_hold_the_others() -> None:
    rollout = changed(4, has_leader_topology=True, desired_generation="old")
    rollout.update_pod("web-0", ready=False)
    rollout.change("new")
    assert rollout.patched_names(0) == ["web-0"]
    assert rollout.patched_names(3.0) == ["web-3"]


def test_content_that_changes_all_the_time_starves_no_pod_of_a_long_rollout() -> None:
    """The rollout takes longer than the ready timeout, after which a patched pod is usually forgotten."""
    rollout = changed(14, has_leader_topology=True, desired_generation="old")
    for number in range(28):
        rollout.change(f"version-{number}")
        rollout.step(number * 3.0)
    versions = {int(str(pod.generation).removeprefix("version-")) for pod in rollout.pods.values()}
    assert versions == set(range(14, 28))


def test_patch_that_failed_is_planned_again() -> None:
    rollout = changed(2)
    [pod] = rollout.step(0).patch
    rollout.update_pod(pod.name, generation="old")
    rollout.state = rollout.state.without(pod.uid)
    assert rollout.patched_names(1.0) == [], "a failure does not bring the next wave forward"
    assert rollout.patched_names(3.0) == [pod.name]


def test_deleted_pods_are_forgotten_but_the_time_of_the_last_wave_is_not() -> None:
    rollout = changed(8)
    for name in rollout.patched_names(0):
        del rollout.pods[name]
    plan = rollout.step(1.0)
    assert plan.patch == ()
    assert plan.state == WaveState(0.0)


def test_patch_that_is_not_seen_yet_is_not_repeated_and_holds_the_next_wave() -> None:
    rollout = changed(2)
    [pod] = rollout.step(0).patch
    rollout.update_pod(pod.name, generation="old")
    unseen = rollout.step(3.0)
    assert (unseen.patch, unseen.next_at) == ((), 30.0)
    rollout.change("newer")
    assert rollout.patched_names(20.0) == [], "its old value is not known, so another patch would fail"
    rollout.update_pod(pod.name, generation="new")
    assert rollout.patched_names(21.0) == ["web-0"]
    assert rollout.patched_names(24.0) == [pod.name]


@pytest.mark.parametrize(
    "fields",
    [
        {"parts": 0},
        {"seconds": 0},
        {"seconds": -1},
        {"seconds": 31},
        {"ready_timeout": math.inf},
        {"seconds": math.nan},
    ],
)
def test_invalid_pace_is_rejected(fields: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="allowed: parts ≥ 1, 0 < seconds ≤ ready_timeout"):
        Pace(**fields)
