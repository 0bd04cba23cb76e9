"""Test that PostgreSQL as root keeps its commits when its leader restarts while no controller runs."""

from testbed.services import postgresql
from testbed.services.evidence import gateway_token
from testbed.services.group import Group
from testbed.services.packages import POSTGRESQL
from testbed.services.results import Result
from testbed.services.saved_state import kill_member
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import REPLICAS, host_volumes
from webhook.common.names.keys import LAUNCH_SCRIPT

NAME = "hazards/restart-script"


def _kill_without_controllers(run: Run) -> None:
    workload = run.new(POSTGRESQL, f"--namespace={run.namespace}", "--topology=leader", "--storage=1Gi")
    postgresql.set_password(workload)
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    workload.apply()
    group, result = Group(workload, (), REPLICAS, postgresql), Result(NAME)
    group.settle()
    group.fill()
    for pod in group.pods():
        assert not gateway_token(pod), f"the gateway of {pod.name} is closed"
        result.require(LAUNCH_SCRIPT in pod.raw["metadata"]["annotations"], "a pod has no restart script")
    kill_member(run, group, result, case="followers-up", controllers=False)
    run.record(result)


SCENARIOS = [Scenario(NAME, [NAME], _kill_without_controllers, exclusive=True)]
