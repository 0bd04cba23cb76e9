"""Let a firewall reject the controllers, and replace both of them meanwhile. No client may notice."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Callable, Iterator

from testbed.node.network import POD_ADDRESSES
from testbed.services import containers, nodes
from testbed.services.group import Group, Setup
from testbed.services.packages import POSTGRESQL, RECONFIGURING_REDIS
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import until

REJECTED_SECONDS, PER_SECOND = 120, 2
RESTART_AT_SECONDS = (40, 70)
"""First the standby takes over, and then a controller that has never reached the group."""

Firewall = Callable[[Group], contextlib.AbstractContextManager[object]]


@contextlib.contextmanager
def _rejecting(group: Group, verdict: str, *, only_leader: bool = False) -> Iterator[None]:
    """Admit only the pods of the group, and the nodes, which have the first address of their range of pods."""
    pods = group.pods()
    members = ", ".join(pod.address for pod in pods)
    others = f"ip saddr {POD_ADDRESSES} ip saddr != {{ {members} }} ip saddr & 0.0.0.255 != 0.0.0.1"
    with contextlib.ExitStack() as rules:
        for pod in [group.workload.leader()] if only_leader else pods:
            rules.enter_context(containers.firewall(pod, f"{others} {verdict}"))
        yield


_NEW = "tcp flags & (syn | ack) == syn"
FIREWALLS: dict[str, Firewall] = {
    "icmp": functools.partial(_rejecting, verdict=f"{_NEW} reject"),
    "reset": functools.partial(_rejecting, verdict=f"{_NEW} reject with tcp reset"),
    "reset-leader": functools.partial(_rejecting, verdict="ip protocol tcp reject with tcp reset", only_leader=True),
}


def _replace_active_controller(product: Product) -> None:
    active = next(pod for pod in nodes.controllers(product) if product.lease_holder().startswith(pod.name))
    product.cluster.administer("DELETE", active.path)
    product.wait_until_running()


def _reject(run: Run, group: Group, firewall: Firewall, result: Result) -> None:
    until("the controller to reach the group", lambda: run.status().returncode == 0, poll=10)
    group.fill()
    leader = group.workload.leader()
    began = run.member.together(time.time)
    with group.writes(PER_SECOND, group.workload.address("-leader")) as result.traffic:
        with firewall(group):
            for seconds in RESTART_AT_SECONDS:
                nodes.sleep_until(began + seconds)
                run.member.together(lambda: _replace_active_controller(run.product))
            nodes.sleep_until(max(began + REJECTED_SECONDS, time.time() + nodes.STANDBY_SECONDS))
            shown = run.status().stdout
            result.note = f"rejected for {time.time() - began:.0f} s"
        until("the controller to reach the group again", lambda: run.status().returncode == 0, poll=10)
    group.judge_recovery(result)
    result.require_no_failed_request()
    result.require(group.workload.leader().uid == leader.uid, "the leader has changed")
    result.require("NetworkPolicy" in shown and "--force" not in shown, f"status gave the wrong advice\n{shown}")


def _run(run: Run, setup: Setup) -> None:
    group = Group.create(run, setup)
    for name, firewall in FIREWALLS.items():
        if run.options.selects(operation := f"{run.scenario.name}/{name}"):
            _reject(run, group, firewall, result := Result(operation))
            run.record(result)
        run.member.end_try()


_SETUPS = {
    "rejected/redis": Setup(RECONFIGURING_REDIS, requests_cpu=True),
    "rejected/postgresql": Setup(POSTGRESQL, volumes=True, requests_cpu=True),
}
SCENARIOS = [
    Scenario(name, [f"{name}/{f}" for f in FIREWALLS], functools.partial(_run, setup=setup), batch=Batch("rejected"))
    for name, setup in _SETUPS.items()
]
