"""Test that `status` reports a controller that is down, and none that is being upgraded."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import yaml

from testbed.releases import LAST_RELEASE
from testbed.services import containers, nodes
from testbed.services.group import POLL_SECONDS
from testbed.services.hazards.starvation import DATABASES, start_group
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import until

NAME, NOTICE_SECONDS = "hazards/no-controller", 90
_CODE = "ControllerDown"


def _team_variables(run: Run) -> dict[str, str]:
    """Return the variables of a user who may read only the scenario's namespace."""
    cluster, kubeconfig = run.product.cluster, run.scratch / f"{run.namespace}.kubeconfig"
    cluster.kubectl("create", "rolebinding", "team", "-n", run.namespace, "--clusterrole=view", "--user=team")
    settings = yaml.safe_load(cluster.kubectl("config", "view", "--minify", "--flatten"))
    settings["users"][0]["user"]["as"] = "team"
    kubeconfig.write_text(yaml.safe_dump(settings))
    return {"KUBECONFIG": str(kubeconfig)}


def _time_until_reported(run: Run, operation: str) -> None:
    result, began = Result(f"{NAME}/{operation}"), time.time()
    until(_CODE, lambda: (s := run.status()).returncode == 1 and _CODE in s.stdout, NOTICE_SECONDS, 3 * POLL_SECONDS)
    result.seconds, result.note = time.time() - began, f"time: until an error; load {os.getloadavg()[0]:.1f}"
    run.save_status(result.operation, began)
    run.record(result)


def _upgrade(run: Run) -> None:
    result, codes = Result(f"{NAME}/upgrade"), []
    run.product.install(tree_of(LAST_RELEASE))
    with ThreadPoolExecutor(1) as pool:
        upgrade = pool.submit(run.product.install)
        while not upgrade.done():
            codes.append(run.status().returncode)
        upgrade.result()
    result.require(not any(codes), "status has reported an error")
    result.note = f"{len(codes)} runs of status"
    run.record(result)


def _without_controller(run: Run) -> None:
    group = start_group(run, DATABASES["redis"], "closed")
    _upgrade(run)
    variables, administrator = _team_variables(run), run.product.variables
    with nodes.without_controllers(run):
        _time_until_reported(run, "administrator")
        try:
            run.product.variables = variables
            assert "nothing is wrong\n" not in run.status().stdout, "status hides what it could not check"
            containers.kill(group.workload.leader())
            _time_until_reported(run, "team")
        finally:
            run.product.variables = administrator
    group.settle()


SCENARIOS = [
    Scenario(NAME, [f"{NAME}/{name}" for name in ("upgrade", "administrator", "team")], _without_controller, True)
]
