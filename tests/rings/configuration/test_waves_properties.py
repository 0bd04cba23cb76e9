"""Test the invariants of configuration waves with a state machine that generates events in any order."""

import math
from collections import Counter
from dataclasses import dataclass, replace
from typing import Any

from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from webhook.rings.configuration.pace import Pace
from webhook.rings.configuration.waves import ConfigPod, WavePlan, WaveState, plan_wave
from webhook.rings.observation.reconfiguration import Outcome

SETS = ("a", "b", "c")
FLAG = st.booleans()


@dataclass
class WavePatch:
    """The patch of a Ready pod in a wave. From this time on, the pod can hold back further waves."""

    at: float
    generation: str
    was_up: bool = False


class Rollouts(RuleBasedStateMachine):
    """A ring, an API server, and a controller that plans after every event.

    `pods` is the controller's cache, and `stored` has each pod's generation on the API server. They differ while the
    informer lags. Each pod mounts the configuration of its set, and a generation has the form "set:version".
    """

    def __init__(self) -> None:
        super().__init__()
        self.now = 1_000_000.0
        self.pods: dict[str, ConfigPod] = {}
        self.stored: dict[str, str | None] = {}
        self.content = dict.fromkeys(SETS, 0)
        self.member_of: dict[str, str] = {}
        self.state = WaveState()
        self.next_at: float | None = None
        self.wave_patches: dict[str, WavePatch] = {}
        self.last_wave = -math.inf
        self.in_flight: dict[str, float] = {}
        self.lagging = self.failing = self.breaks_pods = False

    @initialize(
        parts=st.integers(1, 6), seconds=st.floats(0.1, 10), more=st.floats(0, 30), sizes=st.lists(st.integers(0, 9))
    )
    def start(self, parts: int, seconds: float, more: float, sizes: list[int]) -> None:
        self.pace = Pace(parts, seconds, seconds + more)
        for name, size in zip(SETS, sizes, strict=False):
            for _ in range(size):
                self.add_pod(name, leader=False, running=True, ready=True, known=True)

    def desired_generation(self, name: str) -> str:
        return f"{name}:{self.content[name]}"

    def step(self) -> WavePlan:
        """Call `plan_wave` once, check the plan, and apply it."""
        pods = list(self.pods.values())
        plan = plan_wave(pods, self.state, self.now, self.pace)
        self.state, self.next_at = plan.state, plan.next_at
        self.check_plan(pods, plan.patch)
        for uid, wave_patch in self.wave_patches.items():
            wave_patch.was_up |= self.pods[uid].ready and self.pods[uid].generation == wave_patch.generation
        for pod in plan.patch:
            self.patch(pod)
        assert self.next_at is None or self.next_at > self.now
        stopped = {p.generation for p in self.pods.values() if not p.ready}
        if any(p.desired_generation not in (p.generation, *stopped) for p in self.pods.values()):
            assert self.next_at is not None, "a pod is stale, and no further plan is scheduled"
        return plan

    def check_plan(self, pods: list[ConfigPod], patch: tuple[ConfigPod, ...]) -> None:
        stale = [p for p in pods if p.desired_generation != p.generation]
        assert set(patch) <= set(stale), "unchanged content caused a write"
        assert len(set(patch)) == len(patch)
        for pod in patch:
            if pod.uid in self.in_flight and self.stored[pod.uid] != pod.generation:
                assert self.now >= self.in_flight[pod.uid] + self.pace.ready_timeout, (
                    "patched again before the first patch could be seen"
                )
        wave = [p for p in patch if p.running and p.generation is not None]
        for pod in stale:
            if not pod.running or pod.generation is None:
                assert pod in patch or pod.uid in self.state.sent, "neither patched at once nor in flight"
        if not wave:
            return
        assert self.now >= self.last_wave + self.pace.seconds, "two waves too close"
        changing = {p.desired_generation for p in stale}
        running = [p for p in pods if p.running and p.desired_generation in changing]
        assert len(wave) <= math.ceil(len(running) / self.pace.parts)
        for name, count in Counter(p.desired_generation for p in wave).items():
            same_set = [p for p in running if p.desired_generation == name]
            assert count <= math.ceil(len(same_set) / self.pace.parts)
            assert count == 1 or not any(p.has_leader_topology for p in same_set)
        for uid, wave_patch in self.wave_patches.items():
            pod = self.pods[uid]
            broken = pod.generation == pod.desired_generation and not pod.ready
            in_flight = pod.generation != wave_patch.generation
            assert not in_flight or self.now >= wave_patch.at + self.pace.ready_timeout, "a patch is not seen yet"
            is_waiting = self.now < wave_patch.at + self.pace.ready_timeout or not wave_patch.was_up
            assert not (broken and is_waiting and pod.generation in {p.desired_generation for p in wave}), (
                "a wave passed on a change although a pod is broken with it"
            )
        self.last_wave = self.now

    def patch(self, pod: ConfigPod) -> None:
        """Write a pod's generation if the old value still matches, as the controller does."""
        if self.failing or self.stored[pod.uid] != pod.generation:
            self.state = self.state.without(pod.uid)
            self.wave_patches.pop(pod.uid, None)
            return
        if pod.running and pod.generation is not None and pod.ready:
            self.wave_patches[pod.uid] = WavePatch(self.now, pod.desired_generation)
        else:
            self.wave_patches.pop(pod.uid, None)
        self.in_flight[pod.uid] = self.now
        self.stored[pod.uid] = pod.desired_generation
        if self.breaks_pods:
            self.pods[pod.uid] = replace(self.pods[pod.uid], ready=False)
        if not self.lagging:
            self.pods[pod.uid] = replace(self.pods[pod.uid], generation=pod.desired_generation)

    @rule(name=st.sampled_from(SETS), leader=FLAG, running=FLAG, ready=FLAG, known=FLAG)
    def add_pod(self, name: str, *, leader: bool, running: bool, ready: bool, known: bool) -> None:
        uid = f"u{len(self.member_of)}"
        generation = self.desired_generation(name) if known else None
        self.member_of[uid], self.stored[uid] = name, generation
        ready = running and ready
        self.pods[uid] = ConfigPod(
            uid, uid, generation, self.desired_generation(name), running, ready, leader, len(self.member_of), Outcome.UP
        )

    @rule(name=st.sampled_from(SETS), revert=FLAG)
    def change_content(self, name: str, *, revert: bool) -> None:
        self.content[name] += -1 if revert else 1
        for uid, member_of in self.member_of.items():
            if member_of == name and uid in self.pods:
                self.pods[uid] = replace(self.pods[uid], desired_generation=self.desired_generation(name))

    @rule(data=st.data(), change=st.sampled_from(["dies", "ready", "running"]))
    def pod_changes(self, data: st.DataObject, change: str) -> None:
        assume(self.pods)
        uid = data.draw(st.sampled_from(sorted(self.pods)))
        pod = self.pods[uid]
        if change == "dies":
            del self.pods[uid]
            self.wave_patches.pop(uid, None)
        elif change == "ready":
            self.pods[uid] = replace(pod, ready=pod.running and not pod.ready)
        else:
            self.pods[uid] = replace(pod, running=not pod.running, ready=False)

    @rule(seconds=st.floats(0.01, 40))
    def time_passes(self, seconds: float) -> None:
        """Advance the clock, and plan at each time that the controller has asked for."""
        until = self.now + seconds
        while self.next_at is not None and self.next_at <= until:
            self.now = self.next_at
            self.step()
        self.now = until

    @precondition(lambda self: not self.lagging)
    @rule()
    def informer_lags(self) -> None:
        self.lagging = True

    @precondition(lambda self: self.lagging)
    @rule()
    def informer_catches_up(self) -> None:
        self.lagging = False
        self.pods = {uid: replace(p, generation=self.stored[uid]) for uid, p in self.pods.items()}

    @rule(fail=FLAG, breaks=FLAG)
    def set_faults(self, *, fail: bool, breaks: bool) -> None:
        self.failing, self.breaks_pods = fail, breaks

    @rule()
    def restart_controller(self) -> None:
        """Drop the controller's state. Only this may bring a wave forward."""
        self.state, self.next_at = WaveState(), None
        self.wave_patches, self.in_flight, self.last_wave = {}, {}, -math.inf

    @invariant()
    def plan_after_every_event(self) -> None:
        if hasattr(self, "pace"):
            self.step()
            self.step()

    def teardown(self) -> None:
        """Check that every pod gets its generation once all have recovered and nothing is written later."""
        if not hasattr(self, "pace"):
            return
        self.failing = self.breaks_pods = False
        self.informer_catches_up()
        self.pods = {uid: replace(pod, ready=pod.running) for uid, pod in self.pods.items()}
        started_at, pods = self.now, len(self.pods)
        self.step()
        while self.next_at is not None:
            self.now = self.next_at
            self.step()
            assert self.now - started_at <= (pods + 2) * self.pace.ready_timeout
        for uid, pod in self.pods.items():
            assert pod.desired_generation == pod.generation
            assert self.stored[uid] == pod.generation
        self.now += 1000
        assert self.step().patch == ()
        assert not any(self.pods[uid].ready for uid in self.state.sent)


TestRollouts: Any = Rollouts.TestCase
