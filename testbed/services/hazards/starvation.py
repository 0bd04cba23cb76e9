"""Test that databases that are only slow are not restarted."""

import contextlib
import functools
import os
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path

from testbed.node import cgroups, disks, machine
from testbed.services import containers, nodes, postgresql
from testbed.services.databases import lost_writes
from testbed.services.evidence import gateway_token
from testbed.services.group import POLL_SECONDS, Group, Setup
from testbed.services.hazards.events import controller_events, print_events
from testbed.services.maintenance.failures import ordinary_web_servers
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS, WEB
from testbed.services.results import Result, report
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until

SLOW_SECONDS, STATUS_SECONDS = 120, 90
MILLICORES = 1
QUERIES, BUSY_PROCESSES = 90, 4
WRONG_REASONS = {"NodeLost", "ControllerBlocked", "GatewayClosed", "DataLost"}
DATABASES = {
    "redis": Setup(PUBLIC_REDIS, volumes=True, ready_command=False),
    "postgresql": Setup(POSTGRESQL, volumes=True),
}
_GATEWAYS = {"open": "none", "closed": "managed"}
_RESTRICTED = {
    "runAsNonRoot": True,
    "runAsUser": 42,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}

Fault = Callable[[], contextlib.AbstractContextManager[object]]


def start_group(run: Run, setup: Setup, gateway: str) -> Group:
    group = Group.create(run, replace(setup, gateway_auth=_GATEWAYS[gateway]))
    assert all(bool(gateway_token(pod)) == (gateway == "closed") for pod in group.pods()), f"a gateway is not {gateway}"
    group.fill()
    return group


def _judge_writes(group: Group, result: Result, key: str, failover: tuple[float, float] | None) -> None:
    """Count the lost writes. Asynchronous replication may lose those of the time in which a failover took place."""
    assert result.traffic is not None
    if result.lost:
        lost = lost_writes(group.database, group.workload.leader().address, key, result.traffic)
        result.lost = result.lost[0], len(lost)
        allowed = [moment for moment in lost if failover and failover[0] <= moment <= failover[1]]
        result.require(lost == allowed, "acknowledged writes were lost outside a failover")


def judge_events(run: Run, result: Result) -> None:
    wrong = sorted(print_events(run) & WRONG_REASONS)
    result.require(not wrong, f"wrong Events: {', '.join(wrong)}")


def _endure(run: Run, group: Group, fault: Fault) -> None:
    """Apply a fault for SLOW_SECONDS, at the same time as the other groups of the batch."""
    result, before = Result(run.scenario.name), {pod.uid: pod.restarts for pod in group.pods()}
    run.member.together(lambda: None)
    with group.writes(1, group.workload.address("-leader")) as result.traffic:
        (key,) = group.clients
        time.sleep(5)
        result.require(result.traffic.succeeded, "no write succeeded, so the test proves nothing")
        with fault():
            began = time.time()
            report(f"{run.scenario.name}: the fault begins")
            nodes.sleep_until(began + STATUS_SECONDS)
            run.save_status(run.scenario.name, began)
            nodes.sleep_until(began + SLOW_SECONDS)
            load = os.getloadavg()[0]
        group.judge_recovery(result)
    judge_events(run, result)
    has_failed_over = _has_elected(run, since=began)
    _judge_writes(group, result, key, (began - 1, result.traffic.ended) if has_failed_over else None)
    result.require({pod.uid: pod.restarts for pod in group.pods()} == before, "a container has restarted")
    result.note = f"{'a' if has_failed_over else 'no'} failover, load {load:.0f}"
    run.record(result)


def _has_elected(run: Run, since: float) -> bool:
    times = (e["eventTime"] for e in controller_events(run) if e["reason"] in ("LeaderElected", "LeaderHandedOver"))
    return any(datetime.fromisoformat(moment).timestamp() > since for moment in times)


@contextlib.contextmanager
def _throttled(pods: Sequence[Pod]) -> Iterator[None]:
    with contextlib.ExitStack() as limits:
        for pod in pods:
            limits.enter_context(cgroups.cpu_limit(next(containers.processes(pod)), MILLICORES))
        yield


def _starved(run: Run, setup: Setup, gateway: str) -> None:
    """Throttle all containers of a group, and two ordinary web servers as the control."""
    group, ordinary = (
        start_group(run, setup, gateway),
        ordinary_web_servers(run, "ordinary", securityContext=_RESTRICTED),
    )
    _endure(run, group, lambda: _throttled([*group.pods(), *ordinary.pods()]))
    control = Result(f"{run.scenario.name}/ordinary", judged=False)
    control.note = f"{sum(pod.restarts for pod in ordinary.pods())} restarts"
    run.record(control)


@contextlib.contextmanager
def _computing(leader: Pod) -> Iterator[None]:
    """Keep many backends busy. They all log in first, because that takes minutes once some of them compute."""
    with contextlib.ExitStack() as sessions:
        connections = [sessions.enter_context(postgresql.session(leader.address, 600)) for _ in range(QUERIES)]
        end = f"to_timestamp({time.time() + SLOW_SECONDS})"
        for connection in connections:
            connection.pgconn.send_query(f"DO $$ BEGIN WHILE clock_timestamp() < {end} LOOP END LOOP; END $$".encode())
        yield


def _cpu_limit(run: Run) -> None:
    group = start_group(run, replace(DATABASES["postgresql"], resources={"limits": {"cpu": "200m"}}), "closed")
    _endure(run, group, lambda: _computing(group.workload.leader()))


@contextlib.contextmanager
def _neighbor(run: Run, node: str) -> Iterator[None]:
    """Run a pod that requests a core, and uses all that it can get."""
    loops = "while :; do :; done & " * BUSY_PROCESSES
    container = {
        "name": "busy",
        "image": run.product.image(WEB["healthy"]),
        "command": ["/bin/sh", "-c", f"{loops}wait"],
    }
    spec = {
        "nodeName": node,
        "terminationGracePeriodSeconds": 0,
        "activeDeadlineSeconds": 2 * SLOW_SECONDS,
        "containers": [container | {"resources": {"requests": {"cpu": "1"}}}],
    }
    cluster = run.product.cluster
    with cluster.namespace() as namespace:
        manifest = {"metadata": {"name": "busy"}, "spec": spec}
        pod = Pod(cluster.administer("POST", f"/api/v1/namespaces/{namespace}/pods", manifest))
        until("the neighbor to run", lambda: Pod(cluster.administer("GET", pod.path)).ready, 60, POLL_SECONDS)
        try:
            yield
        finally:
            cluster.administer("DELETE", pod.path)


def _busy_neighbor(run: Run, setup: Setup) -> None:
    """Put both leaders on one worker. Their pods request no CPU, so they get what the neighbor leaves."""
    group = start_group(run, replace(setup, layout=(nodes.FAILING, nodes.SECOND, nodes.THIRD), resources={}), "closed")
    group.place_leader()
    node = group.workload.leader().node

    @contextlib.contextmanager
    def shared_neighbor() -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            run.member.together(lambda: stack.enter_context(_neighbor(run, node)))
            yield

    _endure(run, group, shared_neighbor)


@contextlib.contextmanager
def _own_file_system(run: Run) -> Iterator[Path]:
    """Mount a new file system where `host_volumes` puts the volumes of the namespace, here and on each worker."""
    folder = run.scratch / run.namespace
    folder.mkdir()
    machines = (machine.run, *(worker.run for worker in nodes.workers(run.product)))
    with disks.file_system(folder, folder.with_suffix(".img"), "1G", machines):
        yield folder


def _stalled_disk(run: Run, setup: Setup) -> None:
    folder = run.cleanup.enter_context(_own_file_system(run))
    _endure(run, start_group(run, setup, "closed"), lambda: disks.frozen(folder))


def _scenario(name: str, function: Callable[..., None], **arguments: object) -> Scenario:
    """Return a scenario. Those with the same fault run together, and beside no other."""
    batch = Batch(name.partition("/")[0])
    return Scenario(f"hazards/{name}", [f"hazards/{name}"], functools.partial(function, **arguments), batch=batch)


SCENARIOS = [
    *(
        _scenario(f"starved/{kind}/{gateway}", _starved, setup=setup, gateway=gateway)
        for kind, setup in DATABASES.items()
        for gateway in _GATEWAYS
    ),
    _scenario("cpu-limit", _cpu_limit),
    *(_scenario(f"busy-neighbor/{kind}", _busy_neighbor, setup=setup) for kind, setup in DATABASES.items()),
    *(_scenario(f"stalled-disk/{kind}", _stalled_disk, setup=setup) for kind, setup in DATABASES.items()),
]
