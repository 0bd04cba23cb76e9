"""Test `habitat-webhook switchover` with the real controller, as a user who may only read and patch pods."""

import json
import re

from click.testing import Result

from testbed.processes.command_line import run
from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import deployment
from testbed.rings.simulated import Simulated
from testbed.rings.trials import Ring
from testbed.simulation.pod import BEHAVIOR
from tests.controller.rings.simulated.test_trials import labeled_pods, wait_for_labeled_leader


def test_switchover_reports_a_refusal_and_then_moves_the_leader(
    installation: Simulated, healer: ControllerProcess
) -> None:
    rings, nodes = installation
    with rings.namespace() as namespace:
        for arguments in (
            ("serviceaccount", "operator"),
            ("role", "operator", "--verb=get,list,watch,patch", "--resource=pods"),
            ("rolebinding", "operator", "--role=operator", f"--serviceaccount={namespace}:operator"),
        ):
            rings.cluster.kubectl("create", *arguments, f"--namespace={namespace}")
        kubeconfig = rings.cluster.kubeconfig_for(namespace, "operator")

        def switch_over(*options: str) -> Result:
            return run("switchover", "deploy/redis", "-n", namespace, "--kubeconfig", kubeconfig, *options)

        ring = Ring(rings, nodes, namespace, "redis")
        body = deployment(namespace, ring.name, 3, topology="leader")
        body["spec"]["template"]["metadata"]["annotations"][BEHAVIOR] = json.dumps({"hooks": ["suitability"]})
        rings.cluster.apply(json.dumps(body))
        assert ring.settle(3).problems == ()
        rings.wait("two followers", lambda: len(rings.pods(namespace, "habitat.sh/follower=true")) == 2)
        former = wait_for_labeled_leader(ring)
        target = next(pod.name for pod in ring.pods() if pod.name != former)

        refused = switch_over()
        assert (refused.exit_code, labeled_pods(ring)) == (1, [former])
        assert "(TargetRequired). The package has a suitability hook" in refused.stderr

        moved = switch_over("--to", target)
        assert (moved.exit_code, labeled_pods(ring)) == (0, [target]), moved.stderr
        assert re.fullmatch(rf"{target} now leads redis.default. .* no Ready leader for \d+\.\d s.\n", moved.stdout)
        metrics, group = healer.get("/metrics")[1], f'namespace="{namespace}"'
        series = [line for line in metrics.splitlines() if group in line and not line.endswith(" 0.0")]
        assert any(f'leader="{target}"' in line for line in series)
        [changes] = [line for line in series if "group_leader_changes_total" in line]
        assert changes.endswith('reason="Switchover",ring="redis"} 1.0')
