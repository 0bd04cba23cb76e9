"""Run two PostgreSQL groups from `new` in one namespace. Their lines differ only in `--name`."""

from testbed.services import postgresql
from testbed.services.group import Group
from testbed.services.packages import POSTGRESQL
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import REPLICAS, host_volumes

NAME = "two-groups"


def _start(run: Run, *options: str) -> Group:
    workload = run.new(POSTGRESQL, "--topology=leader", "--storage=1Gi", *options)
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    postgresql.set_password(workload)
    workload.apply()
    group = Group(workload, (), REPLICAS, postgresql)
    group.settle()
    group.fill()
    return group


def _run(run: Run) -> None:
    first, second, result = _start(run), _start(run, "--name=billing"), Result(NAME)
    for group, other in ((first, second), (second, first)):
        group.delete_pod(group.workload.leader())
        group.settle()
        result.require(not group.count_lost_entries(group.keys), f"{group.workload.name} has lost rows")
        foreign = postgresql.count_entries(group.workload.leader().address, other.keys[0])
        result.require(not foreign, f"{group.workload.name} has rows of {other.workload.name}")
    run.record(result)


SCENARIOS = [Scenario(NAME, [NAME], _run)]
