"""Test that running workloads survive an upgrade and a rollback of the installation."""

import contextlib
import functools
import json
import threading
import time
from collections.abc import Callable, Iterator

from testbed.controlplane.client import WaitError
from testbed.node.cluster import NodeCluster
from testbed.releases import LAST_RELEASE
from testbed.services import data, nodes
from testbed.services.clients import FAILURES
from testbed.services.cuts import agreed_leader, agreement
from testbed.services.evidence import query_gateway
from testbed.services.group import RECOVERY_SECONDS, Group, Setup
from testbed.services.nodes import FAILING, POWER_OFF, SECOND
from testbed.services.packages import REDIS, WEB
from testbed.services.product import Product, tree_of
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.web import requests
from testbed.services.workload import LEADER, Pod, Workload, until

FIRST_PODS = "d957f710"
"""This commit has the first format of injected pods, and of leader labels. Nothing rolls back to it."""
NODE_OPERATIONS = ("node-failure", "held-election")
_UPGRADES = ("helm-upgrade", "new-pod", "node-failure")
_OPERATIONS = {FIRST_PODS: _UPGRADES, LAST_RELEASE: (*_UPGRADES, "helm-rollback", "held-election")}
HOLD_CANDIDATE = "z" * 32
OBSERVE_SECONDS = 20
"""How long the new controller gets to disturb the workloads."""


@contextlib.contextmanager
def _leaders(group: Workload) -> Iterator[set[str]]:
    """Collect the pods that have the leader label, or that the Supervisors agree on. "" stands for no label."""
    seen: set[str] = set()
    stop = threading.Event()

    def poll() -> None:
        while not stop.wait(1):
            pods = group.pods()
            seen.update([pod.name for pod in pods if pod.labeled(LEADER)] or [""])
            if leader := agreed_leader(pods):
                seen.add(leader.name)

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield seen
    finally:
        stop.set()
        thread.join()


def _measure(run: Run, name: str, change: Callable[[], object], web: Workload | None, group: Workload) -> Result:
    def containers() -> set[tuple[str, int, bool]]:
        return {(pod.uid, pod.restarts, pod.ready) for pod in (*(web.pods() if web else ()), *group.pods())}

    result = Result(name)
    before, leader = containers(), group.leader().name
    run.member.together(lambda: None)
    with requests(web) if web else contextlib.nullcontext() as result.traffic, _leaders(group) as leaders:
        began = time.time()
        run.member.together(change)
        result.seconds = time.time() - began
        time.sleep(OBSERVE_SECONDS)
    if web:
        result.require_no_failed_request()
    result.require(containers() == before, "a pod restarted, was replaced, or is not Ready")
    result.require(leaders == {leader}, f"the leader changed\nIt was {leader}, and then: {sorted(leaders)}")
    result.require(agreed_leader(group.pods()), "the members do not agree on a leader")
    return result


def _require_no_error(run: Run, result: Result) -> None:
    doctor = run.product.attempt("doctor", "-n", run.namespace, "-o", "json")
    findings = json.loads(doctor.stdout)["findings"]
    result.note = f"doctor: {', '.join(sorted({finding['code'] for finding in findings})) or 'no findings'}"
    result.require(doctor.returncode == 0, f"{result.note}\n{doctor.stdout}")


def _holds_election(pod: Pod) -> bool:
    with contextlib.suppress(*FAILURES):
        elections = json.loads(query_gateway(pod, "/butterfly"))["election"]["list"].values()
        states = {(entry["election"]["member_id"], entry["election"]["status"]) for entry in elections}
        return not states.isdisjoint({(HOLD_CANDIDATE, "Running"), (HOLD_CANDIDATE, "NoQuorum")})
    return False


def _roll_back_while_held(run: Run, name: str, group: Group, roll_back: Callable[[], None]) -> Result:
    """Roll back while two members are down."""
    result, node = Result(name, note="time: from the worker's return"), nodes.workers(run.product)[SECOND].name
    (survivor,) = (pod for pod in group.pods() if pod.node == node)
    run.member.together(lambda: None)
    with POWER_OFF.during(run):
        with contextlib.suppress(WaitError):
            until("a held election", lambda: _holds_election(survivor), 30)
        run.member.together(lambda: None)
        result.require(_holds_election(survivor), "no election was held, so the test proves nothing")
        run.member.together(roll_back)
    began = time.time()
    try:
        result.seconds = group.settle(RECOVERY_SECONDS) - began
    except WaitError:
        result.misses.append(f"the group did not serve again in {RECOVERY_SECONDS} s")
    result.require(agreement(group.pods()), "the members do not agree on a leader")
    return result


def _scenario(run: Run, release: str) -> None:
    product, tree, name = run.product, tree_of(release), f"upgrade/{release}"
    has_workers = isinstance(product.cluster, NodeCluster)

    def selected(operation: str) -> bool:
        is_possible = operation in _OPERATIONS[release] and (has_workers or operation not in NODE_OPERATIONS)
        return is_possible and run.options.selects(f"{name}/{operation}")

    def install_previous() -> int:
        product.install(tree)
        return product.revision() or 0

    roll_back = functools.partial(product.roll_back, run.member.together(install_previous))
    web = None
    if run.number == 0:
        web = run.new(WEB["healthy"], tree=tree)
        # A ring of its own keeps the web service out of the group's census.
        web.annotations["habitat.sh/ring"] = "web"
        # Without a CPU request, a pod starves for seconds while the new webhook and controller start on the same cores.
        web.container["resources"] = {"requests": {"cpu": "100m"}}
        web.apply()
    # Whichever member leads, the failing worker takes the majority with it. So the leader need not be moved.
    setup = Setup(REDIS, (FAILING, FAILING, SECOND) if has_workers else (), ready_command=release != FIRST_PODS)
    group = Group.create(run, setup, tree)
    group.fill()
    if web:
        web.wait_for_rollout()
    assert agreement(group.pods()), "the members do not agree on a leader before the upgrade"

    result = _measure(run, f"{name}/helm-upgrade", product.install, web, group.workload)
    if web:
        _require_no_error(run, result)
    run.record(result)
    if selected("node-failure"):
        data.node_off(run, group, result := Result(f"{name}/node-failure"))
        run.record(result)
    if selected("new-pod"):
        group.fill()
        group.delete_pod(group.workload.leader())
        group.judge_recovery(result := Result(f"{name}/new-pod"))
        run.record(result)
    if selected("helm-rollback"):
        run.record(_measure(run, f"{name}/helm-rollback", roll_back, web, group.workload))
    if selected("held-election"):
        run.member.together(product.install)
        group.settle()
        run.record(_roll_back_while_held(run, f"{name}/held-election", group, roll_back))


@contextlib.contextmanager
def restored(product: Product) -> Iterator[None]:
    """Return to the installed revision at the end."""
    revision = product.revision()
    assert revision is not None
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(product.roll_back, revision)
        if isinstance(product.cluster, NodeCluster):
            cleanup.enter_context(nodes.reserved(product))
        yield


SCENARIOS = [
    Scenario(
        f"upgrade/{release}",
        [f"upgrade/{release}/{name}" for name in operations],
        functools.partial(_scenario, release=release),
        batch=Batch(release, restored),
        grouped=True,
    )
    for release, operations in _OPERATIONS.items()
]
