"""Test which members a round probes."""

from dataclasses import replace
from itertools import product

import pytest

from testbed.rings.model.client import pod, reported
from testbed.rings.model.pods import NOW
from webhook.rings.leaders.evidence.votes import VoteCache
from webhook.rings.observation.supervisors import LiveSupervisor, Observation
from webhook.rings.rounds.schedule import ProbeSchedule


@pytest.mark.parametrize(("size", "leader"), [(n, k) for n, k in product(range(2, 7), range(1, 7)) if k <= n])
@pytest.mark.parametrize("ready", [True, False])
def test_quiet_rounds_probe_every_member_in_turn(size: int, leader: int, ready: bool) -> None:
    numbers, schedule, seen = range(1, size + 1), ProbeSchedule(VoteCache()), []
    pods = {n: pod(n, leader_label="true") if n == leader else pod(n, ready=ready) for n in numbers}
    members = [LiveSupervisor(pods[n], f"id{n}") for n in numbers]
    for _ in range(3 * size):
        targets = schedule.select_targets(members, (), NOW, thorough=False)
        probed = [replace(m, reported=reported(*numbers, leader=leader)) if m.pod in targets else m for m in members]
        observed = Observation(
            pods=[m.pod for m in members],
            supervisors=probed,
            voters=probed,
            terminating=(),
            ended=(),
            probe_count=len(targets),
            membership_changed=False,
            probes_failed=False,
        )
        schedule.update(observed, (), (), {})
        seen.append({target.name for target in targets})
    assert set().union(*seen[-size:]) == {member.pod.name for member in members}
