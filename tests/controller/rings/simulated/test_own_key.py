"""Test a leader group with the user's own ring key, with the shipped roles and the commands that `status` prints."""

import json
import secrets
import shlex

import pytest
from click.testing import Result

from testbed.processes.command_line import run
from testbed.processes.controller import ControllerProcess
from testbed.rings import trials
from testbed.rings.observing import get_object, leaked_key_parts, wait_for_event
from testbed.rings.simulated import Simulated
from testbed.rings.trials import Ring
from tests.controller.rings.simulated.test_trials import labeled_pods, wait_for_another_leader, wait_for_labeled_leader
from webhook.rings.core.keys import RingKey


def store_key(ring: Ring, **fields: object) -> None:
    text = RingKey("ours-20260301120000", secrets.token_bytes(32)).text
    metadata = {"name": "ours", "namespace": ring.namespace}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"ring-key": text}}
    ring.rings.cluster.apply(json.dumps(secret | fields))


def command(ring: Ring, *arguments: str) -> Result:
    return run(*arguments, "-n", ring.namespace, "--kubeconfig", ring.rings.cluster.kubeconfig)


def key_advice(ring: Ring) -> str:
    """Return the advice of the finding RingKeyUnknown, or "" if `status` has none."""
    findings = [f for r in json.loads(command(ring, "status", "-o", "json").stdout)["rings"] for f in r["findings"]]
    return next((finding["advice"] for finding in findings if finding["code"] == "RingKeyUnknown"), "")


def grant(ring: Ring) -> None:
    """Run the commands that `status` prints, and wait until the controller has the key."""
    advice = ring.rings.wait("the finding", lambda: key_advice(ring), seconds=trials.TIMEOUT)
    for line in advice.partition("run: ")[2].split(" && "):
        ring.rings.cluster.kubectl(*shlex.split(line)[1:])
    ring.rings.wait("the finding to disappear", lambda: not key_advice(ring), seconds=trials.TIMEOUT)


def test_switchover_is_refused_until_the_printed_commands_have_run(
    installation: Simulated, healer: ControllerProcess
) -> None:
    rings, nodes = installation
    with rings.namespace() as namespace:
        ring = Ring(rings, nodes, namespace, "redis")
        store_key(ring)
        assert ring.start(3, topology="leader", **{"ring-key": "ours"}).healed
        former = wait_for_labeled_leader(ring)
        rings.wait("two followers", lambda: len(rings.pods(namespace, "habitat.sh/follower=true")) == 2)
        refused = command(ring, "switchover", "deploy/redis")
        assert (refused.exit_code, labeled_pods(ring)) == (1, [former])
        assert "RingKeyUnknown" in refused.stderr
        wait_for_event(rings, namespace, "RingKeyUnknown", "Service", note="habitat-webhook:habitat-webhook-controller")

        grant(ring)
        moved = command(ring, "switchover", "deploy/redis")
        assert moved.exit_code == 0, moved.stderr
        assert wait_for_labeled_leader(ring) != former
        assert [call for call in rings.forbidden() if call.resource == "secrets"] == []
        secret = get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/ours")
        assert leaked_key_parts(rings, healer, namespace, [secret]) == []


@pytest.mark.nightly("test_own_keys.py::test_key_that_a_supervisor_ignores_is_given_up")
def test_group_gets_its_label_although_the_controller_has_the_wrong_key(
    installation: Simulated, healer: ControllerProcess
) -> None:
    rings, nodes = installation
    with rings.namespace() as namespace:
        ring = Ring(rings, nodes, namespace, "redis")
        store_key(ring)
        assert ring.start(4, topology="leader", **{"ring-key": "ours"}).healed
        former = wait_for_labeled_leader(ring)
        store_key(ring, immutable=True)  # This hides that the key has changed.
        grant(ring)
        refused = command(ring, "switchover", "deploy/redis")
        assert refused.exit_code == 1
        assert wait_for_labeled_leader(ring) == former

        rings.cluster.kubectl("delete", "pod", former, f"--namespace={namespace}", "--wait=false")
        wait_for_another_leader(ring, former)
        assert wait_for_labeled_leader(ring) != former
