"""Test that a standby controller takes over the healing of rings."""

import time

from testbed.controlplane.suspension import suspended
from testbed.processes.controller import ControllerProcess
from testbed.rings import trials
from testbed.rings.simulated import Simulated
from testbed.rings.trials import Ring
from webhook.inject.membership import LEADER_LABEL
from webhook.rings.messages import SETTLE_SECONDS


def messages_sent(controller: ControllerProcess) -> float:
    return controller.metric("gossip_messages_total")


def is_quiet(controller: ControllerProcess) -> bool:
    """A leader can have its label before the messages to its followers have been sent and counted."""
    before = messages_sent(controller)
    time.sleep(2 * SETTLE_SECONDS)
    return messages_sent(controller) == before


def test_leader_that_dies_while_its_controller_is_suspended_is_replaced_by_the_next_controller(
    installation: Simulated, healer: ControllerProcess
) -> None:
    rings, nodes = installation
    with rings.namespace() as namespace, rings.controller("second", "--gossip=managed") as second:
        ring = Ring(rings, nodes, namespace, "redis")
        second.wait_ready()
        assert ring.start(3, topology="leader").healed
        assert messages_sent(second) == 0, "a standby sends no messages"
        selector = f"{LEADER_LABEL}=true"
        rings.wait("the first to label the leader", lambda: rings.pods(ring.namespace, selector))
        rings.wait("the first to finish its work", lambda: is_quiet(healer), seconds=trials.TIMEOUT)
        sent_before = messages_sent(healer)
        with suspended(healer.pid):
            assert trials.leader_killed(ring).healed
            rings.wait("the second to repair the ring", lambda: messages_sent(second), seconds=trials.TIMEOUT)
        rings.wait("the first to stop leading", lambda: not healer.leads)
        assert ring.settle(3).problems == ()
        assert messages_sent(healer) == sent_before
    rings.wait("the first to lead again", lambda: healer.leads)
