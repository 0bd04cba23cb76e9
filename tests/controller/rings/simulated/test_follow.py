"""Test a followed release whose service keeps restarting, with the real controller and simulated Supervisors."""

import json

import pytest

from testbed.rings.installation import deployment
from testbed.rings.observing import wait_for_event
from testbed.rings.simulated import Simulated
from testbed.rings.trials import Ring
from testbed.servers.builder import FakeBuilder
from testbed.simulation.pod import BEHAVIOR
from tests.controller.follow.lab import NEW, OLD


@pytest.mark.nightly("test_controller.py::test_failed_rollout_is_undone_once_by_the_leader")
@pytest.mark.usefixtures("healer")
def test_release_that_crashes_after_it_was_ready_is_rolled_back(installation: Simulated, builder: FakeBuilder) -> None:
    rings, nodes = installation
    with rings.namespace() as namespace:
        body = deployment(namespace, "web", 1, package="acme/web")
        body["metadata"]["annotations"] = {"habitat.sh/follow": "stable"}
        template = body["spec"]["template"]
        template["metadata"]["annotations"][BEHAVIOR] = json.dumps({"image": f"acme/web:{NEW}", "exits_after": 4})
        template["spec"]["containers"][0]["image"] = f"acme/web:{OLD}"
        builder.promote(f"acme/web/{NEW.replace('-', '/')}")
        rings.cluster.apply(json.dumps(body))
        wait_for_event(rings, namespace, "RolloutUndone", "Deployment", note=f"the service of {NEW} keeps restarting")
        assert (
            Ring(rings, nodes, namespace, "web").settle(1, new=lambda pod: pod.container["image"].endswith(OLD)).healed
        )
