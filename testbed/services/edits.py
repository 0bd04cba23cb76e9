"""Test that no ordinary edit erases data, and that the ways out of a stalled rollout work as `status` prints them."""

import contextlib
import functools
import json
import re
import shlex
import time
from collections.abc import Callable, Iterator

from testbed.node.installation import Installation
from testbed.services import nodes, replication
from testbed.services.clients import redis
from testbed.services.databases import lost_writes
from testbed.services.group import ENTRIES, POLL_SECONDS, START_SECONDS, Group
from testbed.services.packages import REDIS
from testbed.services.results import Result, report
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import REPLICAS, Pod, Workload, host_volumes, until

PER_SECOND = 5
COPY_SECONDS, STALL_SECONDS, STATUS_POLL_SECONDS = 30, 25, 10
DELAY_SECONDS, PEERS_SECONDS = 30, 5
LEADER_GROUP, VOLUMES = ("--topology=leader", *replication.OPTIONS), "--storage=1Gi"
DEFAULT_RING = "default.habitat.sh/ring"
COMMANDS = {"undo": "kubectl rollout undo", "move": "kubectl delete pod", "start-empty": "habitat-webhook switchover"}
"""The beginning of the command that `status` prints for each way out."""

Attempt = Callable[[Run, Result], None]


def _start(run: Run, *options: str, replicas: int = REPLICAS, stateless: bool = False) -> Group:
    workload = run.new(REDIS, *options)
    workload.spec["replicas"] = replicas
    workload.annotations.update({"habitat.sh/stateless": "true"} if stateless else {})
    if VOLUMES in options:
        run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    workload.apply()
    group = Group(workload, (), replicas, replication)
    until("the first rollout", workload.rolled_out, START_SECONDS, POLL_SECONDS)
    if "--topology=leader" in options:
        group.settle()
        group.fill()
    else:
        replication.write_entries(group.pods()[0].address, "standalone", ENTRIES)
        group.keys.append("standalone")
    return group


def _replace(group: Group, workload: Workload) -> None:
    group.workload, group.replicas = workload, REPLICAS
    workload.apply()


@contextlib.contextmanager
def _judged(group: Group, result: Result, address: str = "", *, keeps_data: bool = True) -> Iterator[set[str]]:
    """Yield the UIDs of the pods. Write until the rollout ends, and require that the leader then has every write."""
    with group.writes(PER_SECOND, address) as result.traffic:
        ((key, traffic),) = group.clients.items()
        yield {pod.uid for pod in group.pods()}
        until("the rollout", group.workload.rolled_out, START_SECONDS, POLL_SECONDS)
        group.keys = group.keys if keeps_data else []
        group.judge_recovery(result)
    result.seconds = traffic.ended - traffic.began
    result.require(traffic.succeeded, "no write succeeded")
    if not keeps_data:
        result.lost = None
    elif result.lost:
        result.lost = result.lost[0], len(lost_writes(replication, group.workload.leader().address, key, traffic))
        result.require(not result.lost[1], "acknowledged writes were lost")


def _advice(run: Run) -> str:
    """Return what `status` advises about a stalled rollout, or "" if it reports none."""
    rings = json.loads(run.product.attempt("status", "-n", run.namespace, "-o", "json").stdout)["rings"]
    findings = (finding for ring in rings for finding in ring["findings"])
    return next((finding["advice"] for finding in findings if finding["code"] == "DataInAnotherGroup"), "")


def _restart_controllers(run: Run) -> None:
    Installation(run.product.cluster, 0.0).kubectl("delete", "pods", "-l", "app.kubernetes.io/component=controller")
    run.product.wait_until_running()


def _leave_stall(run: Run, group: Group, result: Result, old: set[str], way: str, address: str) -> None:
    """Wait for the stall, and take a way out of it. In every second try, both controllers restart in between."""

    def new_pods() -> list[Pod]:
        return [pod for pod in group.pods() if pod.uid not in old and pod.address]

    until("a new pod to run", new_pods, START_SECONDS, POLL_SECONDS)
    time.sleep(STALL_SECONDS)
    if len(run.results) % 2:
        result.operation += " (controllers restarted)"
        run.member.together(lambda: _restart_controllers(run))
        time.sleep(STALL_SECONDS)
    if any(pod.ready for pod in new_pods()):
        result.misses.append("the rollout did not stall")
        return
    advice = until("status to report the stall", lambda: _advice(run), 60, STATUS_POLL_SECONDS)
    result.require(replication.is_master(address), "the old pods did not serve during the stall")
    if way == "revert":
        group.workload.kubectl("annotate", "namespace", run.namespace, f"{DEFAULT_RING}-")
        group.workload.kubectl("delete", "pod", *(pod.name for pod in new_pods()))
    elif way == "scale":
        group.scale(0)
        group.scale(REPLICAS)
    else:
        command = re.search(rf"{COMMANDS[way]} .+?(?=\. |$)", advice)
        assert command, f"status prints no command for {way}\n{advice}"
        report(f"{result.operation}: {command[0]}")
        program, *arguments = shlex.split(command[0])
        (run.product.cluster.kubectl if program == "kubectl" else run.product.run)(*arguments)


def _move(run: Run, result: Result, options: tuple[str, ...], setting: str, way: str) -> None:
    """Give the next pods another ring or group, in the template or through a default of the namespace."""
    group = _start(run, *options)
    last = f"{group.workload.name}-{REPLICAS - 1}"
    if VOLUMES in options and group.workload.leader().name != last:
        # The rollout replaces this pod first, so the new group begins with the claim of the old leader.
        run.product.run("switchover", group.workload.reference, "-n", run.namespace, "--to", last)
        group.settle()
    with _judged(group, result, keeps_data=way != "start-empty") as old:
        if setting == DEFAULT_RING:
            group.workload.kubectl("annotate", "namespace", run.namespace, f"{setting}=other")
            group.workload.kubectl("rollout", "restart", group.workload.reference)
        else:
            group.workload.annotations[setting] = "other"
            group.workload.apply_during_rollout()
        _leave_stall(run, group, result, old, way, group.workload.address("-leader"))


def _move_without_controllers(run: Run, result: Result) -> None:
    """Start the first moved container while no controller can see it, as in an outage of the API server."""
    group = _start(run, *LEADER_GROUP)
    workload = group.workload
    delay = {"name": "delay", "image": workload.container["image"], "command": ["/bin/sleep", str(DELAY_SECONDS)]}
    with _judged(group, result) as old:
        workload.annotations["habitat.sh/group"] = "other"
        workload.spec["template"]["spec"]["initContainers"] = [delay]
        workload.apply_during_rollout()
        until("status to report the stall", lambda: _advice(run), 60, POLL_SECONDS)
        until("the new pod's address", lambda: all(pod.address for pod in group.pods()), 60, POLL_SECONDS)
        time.sleep(PEERS_SECONDS)
        with nodes.without_controllers(run):
            assert sum("running" in pod.container["state"] for pod in group.pods()) == REPLICAS, "it started too early"
            time.sleep(DELAY_SECONDS + STALL_SECONDS)
        _leave_stall(run, group, result, old, "undo", workload.address("-leader"))


def _standalone_to_leader(run: Run, result: Result) -> None:
    group = _start(run, VOLUMES, replicas=1)
    address = group.workload.address()  # A standalone pod has no other Service.
    with _judged(group, result, address) as old:
        _replace(group, run.new(REDIS, *LEADER_GROUP, VOLUMES))
        _leave_stall(run, group, result, old, "move", address)


def _one_to_three(run: Run, result: Result) -> None:
    group = _start(run, *LEADER_GROUP, VOLUMES, replicas=1)
    delay = ("repl-diskless-sync", "yes", "repl-diskless-sync-delay", COPY_SECONDS)
    redis(group.workload.leader().address, "CONFIG", "SET", *delay)
    with _judged(group, result):
        _replace(group, run.new(REDIS, *LEADER_GROUP, VOLUMES, "--config=snapshots = true"))


def _deployment_to_statefulset(run: Run, result: Result) -> None:
    group = _start(run, *LEADER_GROUP)
    deployment, statefulset = group.workload, run.new(REDIS, *LEADER_GROUP, VOLUMES)
    run.cleanup.enter_context(host_volumes(statefulset, run.scratch, 0o777))
    with _judged(group, result):
        _replace(group, statefulset)
        statefulset.kubectl("rollout", "status", statefulset.reference, f"--timeout={START_SECONDS}s")
        deployment.kubectl("delete", deployment.reference)


def _stateless_ring(run: Run, result: Result) -> None:
    group = _start(run, *LEADER_GROUP, stateless=True)
    with _judged(group, result, keeps_data=False):
        group.workload.annotations["habitat.sh/ring"] = "other"
        group.workload.apply()


def _repeat(run: Run, attempt: Attempt) -> None:
    """Run each try in a new namespace, because an edit can be made only once."""
    for number in range(run.options.tries):
        result = Result(run.scenario.name)
        try:
            if number:
                run.renew_namespace()
            attempt(run, result)
        except Exception as error:  # noqa: BLE001 - it is reported, with its traceback
            result.abort(error)
        run.member.end_try()
        run.record(result)


_MOVES = [
    ("deployment/group", LEADER_GROUP, "habitat.sh/group", ("undo", "start-empty")),
    ("deployment/default-ring", LEADER_GROUP, DEFAULT_RING, ("revert",)),
    ("statefulset/ring", (*LEADER_GROUP, VOLUMES), "habitat.sh/ring", (*COMMANDS, "scale")),
    ("statefulset/group", (*LEADER_GROUP, VOLUMES), "habitat.sh/group", ("move",)),
]
_STALLING: dict[str, Attempt] = {"standalone-to-leader": _standalone_to_leader}
_STALLING |= {
    f"{name}/{way}": functools.partial(_move, options=options, setting=setting, way=way)
    for name, options, setting, ways in _MOVES
    for way in ways
}
_ROLLING: dict[str, Attempt] = {
    "one-to-three": _one_to_three,
    "deployment-to-statefulset": _deployment_to_statefulset,
    "stateless-ring": _stateless_ring,
}
SCENARIOS = [
    Scenario(f"edit/{name}", [f"edit/{name}"], functools.partial(_repeat, attempt=attempt), batch=batch, grouped=True)
    for batch, attempts in (
        (Batch("edits that stall"), _STALLING),
        (Batch("edits that roll out"), _ROLLING),
        (Batch("edits without controllers"), {"deployment/group/no-controller": _move_without_controllers}),
    )
    for name, attempt in attempts.items()
]
