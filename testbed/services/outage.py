"""Follow docs/runbook.md while the webhook is down, with the commands as that page prints them."""

import contextlib
import functools
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from testbed.manual.page import commands
from testbed.node.installation import DEPLOYMENTS, NAMESPACE, Installation
from testbed.services.cuts import agreement
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.web import requests
from testbed.services.workload import LEADER, Pod, Workload, until

SWITCHES = {
    "outage/one-workload": "One workload",
    "outage/one-namespace": "One namespace",
    "outage/fail-open": "Fail open",
}
"""The heading of each off switch in the runbook."""

_INJECTED = "habitat.sh/injected"
_CONFLICT_RETRIES = 3


def follow(run: Run, heading: str, position: int = 0) -> None:
    """Run a command of the runbook in the scenario's namespace. Repeat it after a conflict, as the page says."""
    command = re.sub(r"\bshop\b", run.namespace, commands("runbook.md")[heading][position])
    cluster = run.product.cluster
    path = os.pathsep.join([str(Path(sys.executable).parent), str(cluster.access.kubectl.parent), os.environ["PATH"]])
    environment = os.environ | {"KUBECONFIG": str(cluster.kubeconfig), "PATH": path}
    for _ in range(_CONFLICT_RETRIES):
        result = subprocess.run(
            ["bash", "-o", "pipefail", "-c", command], capture_output=True, text=True, env=environment
        )
        if "(Conflict)" not in result.stderr:
            break
    assert result.returncode == 0, f"{command} failed:\n{result.stderr}"


@contextlib.contextmanager
def webhook_down(run: Run) -> Iterator[None]:
    installation, name = Installation(run.product.cluster, 0.0), DEPLOYMENTS["admission"]
    replicas = run.product.cluster.get("deployment", name, "-n", NAMESPACE)["spec"]["replicas"]
    # Helm would refuse the next upgrade if another manager owned the field.
    scale = ("patch", "deployment", name, "--field-manager=helm", "--patch")
    try:
        installation.kubectl(*scale, '{"spec": {"replicas": 0}}')
        until("the webhook's pods to end", lambda: not installation.pods("admission"))
        yield
    finally:
        installation.kubectl(*scale, f'{{"spec": {{"replicas": {replicas}}}}}')
        installation.wait_for_rollout("admission")


def _template(web: Workload) -> object:
    return web.product.cluster.get(web.kind, web.name, "-n", web.namespace)["spec"]["template"]


def _has_leader(web: Workload) -> bool:
    agreed = agreement(web.pods())
    return agreed is not None and agreed[0].uid == web.leader().uid


def _procedure(run: Run, name: str) -> None:
    web = run.new(WEB["healthy"], "--topology=leader")
    web.spec["minReadySeconds"] = 0  # keeps the outage short
    web.start()
    original, old = _template(web), {pod.uid for pod in web.pods()}
    result = Result(name, note="time until all pods are replaced")
    with requests(web) as result.traffic, contextlib.ExitStack() as switch:
        with webhook_down(run):
            began = time.monotonic()
            follow(run, "Inject the workload")
            until("a refused pod", lambda: "FailedCreate" in web.kubectl("get", "events"), 60)
            switch.callback(follow, run, SWITCHES[name], 1)
            follow(run, SWITCHES[name])
            web.wait_for_rollout()
            result.seconds = time.monotonic() - began
            result.require(not old & {pod.uid for pod in web.pods()}, "the pods were not replaced")
            result.require(_has_leader(web), "the new pods have no leader")
        switch.close()
        web.wait_for_rollout()
        follow(run, "Return to normal")
        web.wait_for_rollout()
    result.require_no_failed_request()
    result.require(_template(web) == original, "the template differs from the original")
    result.require(all(_INJECTED in pod.raw["metadata"]["annotations"] for pod in web.pods()), "a pod is not injected")
    result.require(_has_leader(web), "the group has no leader after the return to normal")
    run.record(result)


def _not_injected(run: Run) -> None:
    """Check what docs/what-is-injected.md says about pods that are switched off without an injection."""
    web = run.new(WEB["healthy"], "--topology=leader")
    web.spec["replicas"] = 1
    web.annotations["habitat.sh/inject"] = "false"
    web.apply()
    crashed: Pod = until("the Supervisor to exit", lambda: next((pod for pod in web.pods() if pod.restarts), None), 60)
    result = Result("outage/not-injected", note="crashes; with HAB_LICENSE it runs alone")
    result.require("license" in web.kubectl("logs", crashed.name).lower(), "the log does not mention the license")
    web.kubectl("set", "env", web.reference, "HAB_LICENSE=accept-no-persist")
    web.wait_for_rollout()
    with requests(web) as traffic:
        time.sleep(1)
    result.require(traffic.succeeded, "the service does not run with HAB_LICENSE")
    result.require(not any(pod.labeled(LEADER) for pod in web.pods()), "the pod has the leader label")
    run.record(result)


SCENARIOS = [
    Scenario("outage/not-injected", ["outage/not-injected"], _not_injected),
    *(Scenario(name, [name], functools.partial(_procedure, name=name), exclusive=True) for name in SWITCHES),
]
