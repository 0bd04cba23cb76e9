"""Let a firewall reject the controllers, and replace both of them meanwhile. No client may notice."""

import contextlib
import functools
import signal
import time
from collections.abc import Callable, Iterator

from testbed.node.network import POD_ADDRESSES
from testbed.services import containers, nodes
from testbed.services.group import Group, Setup, repeat
from testbed.services.packages import POSTGRESQL, RECONFIGURING_REDIS
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until
from webhook.rings.leaders.timings import SUSPICION

REJECTED_SECONDS, PER_SECOND = 120, 2
RESTART_AT_SECONDS = (40, 70)
"""First the standby takes over, and then a controller that has never reached the group."""

RESTART_SECONDS, OBSERVE_SECONDS = 15, 30
"""The time for a Supervisor to restart and adopt its service, and for a mistake of the controller to show."""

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


@contextlib.contextmanager
def _supervisor_down(pod: Pod) -> Iterator[None]:
    """End a Supervisor, and keep its launcher from starting the next one during the block."""
    containers.kill(pod, "hab-launch", signal.SIGSTOP)
    try:
        containers.kill(pod, "hab-sup", signal.SIGHUP)
        yield
    finally:
        containers.kill(pod, "hab-launch", signal.SIGCONT)


def _restart_before_the_lease_moves(run: Run, group: Group) -> None:
    """Let the members suspect their leader, so that the standby sees a held election."""
    with _supervisor_down(group.workload.leader()):
        time.sleep(SUSPICION)
    time.sleep(RESTART_SECONDS)
    run.member.together(lambda: _replace_active_controller(run.product))


def _restart_behind_firewall(_: Run, group: Group) -> None:
    with FIREWALLS["reset-leader"](group):
        time.sleep(RESTART_SECONDS)
        containers.kill(group.workload.leader(), "hab-sup", signal.SIGHUP)
        time.sleep(RESTART_SECONDS)


def _restart_as_firewall_appears(_: Run, group: Group) -> None:
    with contextlib.ExitStack() as rules:
        with _supervisor_down(group.workload.leader()):
            time.sleep(3)
            rules.enter_context(FIREWALLS["reset-leader"](group))
        time.sleep(RESTART_SECONDS)


def _keeps_leader(run: Run, group: Group, result: Result, restart: Callable[[Run, Group], None]) -> None:
    time.sleep(nodes.STANDBY_SECONDS)
    leader = group.workload.leader()
    with group.writes(PER_SECOND) as result.traffic:
        restart(run, group)
        time.sleep(OBSERVE_SECONDS)
    group.judge_recovery(result)
    result.require_no_failed_request()
    result.require(group.workload.leader().uid == leader.uid, "the leader has changed")


def _restart_scenario(name: str, restart: Callable[[Run, Group], None]) -> Scenario:
    attempt = functools.partial(_keeps_leader, restart=restart)
    run = functools.partial(repeat, name=name, setup=_SETUPS["rejected/redis"], attempt=attempt)
    return Scenario(name, [name], run, batch=Batch(name.rpartition("/")[0]), grouped=True)


_SETUPS = {
    "rejected/redis": Setup(RECONFIGURING_REDIS, requests_cpu=True),
    "rejected/postgresql": Setup(POSTGRESQL, volumes=True, requests_cpu=True),
}
SCENARIOS = [
    Scenario(name, [f"{name}/{f}" for f in FIREWALLS], functools.partial(_run, setup=setup), batch=Batch("rejected"))
    for name, setup in _SETUPS.items()
] + [
    _restart_scenario("leader-stays/lease-moves", _restart_before_the_lease_moves),
    _restart_scenario("leader-stays/firewall/before", _restart_behind_firewall),
    _restart_scenario("leader-stays/firewall/during", _restart_as_firewall_appears),
]
