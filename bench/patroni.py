"""Compare the time without a commit with Patroni's, on the same workers, with the same PostgreSQL, in one run.

It takes the options of `python -m testbed.services`. Patroni comes from PyPI, and has its default timings.
"""

import functools
import json
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

import urllib3

from testbed.controlplane.cache import make_once
from testbed.installation.manifests import parse
from testbed.services import __main__ as services
from testbed.services import nodes, postgresql, replication
from testbed.services.clients import FAILURES
from testbed.services.group import POLL_SECONDS, SCHEDULER, START_SECONDS, Group, Setup
from testbed.services.nodes import FAILING, POWER_OFF, SECOND, THIRD
from testbed.services.packages import POSTGRESQL, POSTGRESQL_FOLDER
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, host_volumes, until

VERSION = "4.1.5"
LAYOUT = (FAILING, SECOND, THIRD)
PER_SECOND = 5
APPLICATION_PODS = 6
"""An application that binds to a database must be in its ring."""

_gaps: dict[str, list[float]] = defaultdict(list)


@functools.cache
def _installed() -> Path:
    def install(folder: Path) -> None:
        command = ["pip", "install", "--quiet", f"--target={folder}", f"patroni[psycopg3]=={VERSION}"]
        subprocess.run([sys.executable, "-m", *command], check=True, umask=0o022)
        folder.chmod(0o755)

    return make_once(f"patroni-{VERSION}", install, label="installing Patroni")


class _PatroniWorkload(Workload):
    def leader(self) -> Pod:
        def serving() -> Pod | None:
            address = postgresql.server_id(self.address("-leader"))
            return next((pod for pod in self.pods() if pod.address == address), None)

        # After a reboot, the Service can briefly reach a server whose address no pod reports.
        return until("the leader's pod", serving, 60)


class _PatroniGroup(Group):
    def settle(self, seconds: float = START_SECONDS) -> float:
        address, count = (
            self.workload.address("-leader"),
            "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'quorum'",
        )

        def works() -> bool:
            try:
                return len(self.pods()) == self.replicas == len(postgresql.sql(address, count)) + 1
            except FAILURES:
                return False

        return replication.settle(works, seconds, POLL_SECONDS)

    def place_leader(self) -> None:
        node, leader = nodes.workers(self.workload.product)[self.layout[0]].name, self.workload.leader()
        request = {"leader": leader.name, "candidate": next(pod.name for pod in self.pods() if pod.node == node)}
        url = f"http://{leader.address}:8008/switchover"
        until("a switchover", lambda: urllib3.request("POST", url, json=request, timeout=60).status < 300, 90, 2)
        self.settle()


def _patroni(run: Run) -> Group:
    values = {"image": run.product.image(POSTGRESQL), "patroni": _installed(), "programs": POSTGRESQL_FOLDER / "bin"}
    values |= {"scheduler": SCHEDULER, "user": postgresql.USER, "password": json.dumps(postgresql.PASSWORD)}
    text = Path(__file__).with_suffix(".yaml").read_text()
    for name, value in values.items():
        text = text.replace(f"<{name}>", str(value))
    workload = _PatroniWorkload(run.product, run.namespace, list(parse(text)))
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    workload.apply()
    group = _PatroniGroup(workload, LAYOUT, len(LAYOUT), postgresql)
    group.settle()
    return group


def _ours(run: Run) -> Group:
    return Group.create(run, Setup(POSTGRESQL, LAYOUT, volumes=True, application_pods=APPLICATION_PODS))


def _measure(run: Run, group: Group, operation: str, disturb: Callable[[], None]) -> None:
    result = Result(f"{run.scenario.name}/{operation}")
    with group.writes(PER_SECOND, group.workload.address("-leader")) as result.traffic:
        time.sleep(1)
        disturb()
        group.judge_recovery(result)
    _gaps[result.operation].append(result.traffic.longest_gap)
    run.record(result)


def _compare(run: Run, create: Callable[[Run], Group]) -> None:
    def power_off() -> None:
        with POWER_OFF.during(run) as began:
            nodes.sleep_until(began + nodes.OUTAGE_SECONDS)

    group = create(run)
    for _ in range(run.options.tries):
        group.fill()
        for layout in (LAYOUT[::-1], LAYOUT):
            group.layout = layout
            if group.workload.leader().node != nodes.workers(run.product)[layout[0]].name:
                _measure(run, group, "switchover", group.place_leader)
        POWER_OFF.prepare(run)
        _measure(run, group, "node-dies", power_off)
        run.member.end_try()


def main() -> int:
    _installed()
    systems = {"comparison/habitat-webhook": _ours, "comparison/patroni": _patroni}
    status = services.main(
        [
            Scenario(name, [name], functools.partial(_compare, create=create), batch=POWER_OFF.batch, grouped=True)
            for name, create in systems.items()
        ]
    )
    for operation in ("switchover", "node-dies"):
        if all(gaps := [_gaps[f"{name}/{operation}"] for name in systems]):
            ours, theirs = map(statistics.median, gaps)
            print(f"{operation}: the median gap is {ours:.1f} s, {ours / theirs:.2f} of Patroni's {theirs:.1f} s")
    return status


if __name__ == "__main__":
    sys.exit(main())
