"""Compare the probes of a closed gateway with those of an open one, and with those of the previous release.

Each kind of pod has a worker of its own, so that the CPU time of its kubelet and its containerd can be counted.
"""

import contextlib
import os
import signal
import statistics
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from testbed.node.nodes import Worker
from testbed.releases import LAST_RELEASE
from testbed.services import containers, nodes, previous
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.stopping import USERS
from testbed.services.workload import REPLICAS, Pod, Workload, until
from webhook.inject.gateway import GATEWAY_AUTH

CLOSED, OPEN, PREVIOUS = KINDS = ("closed", "open", "previous")
BASELINE_SECONDS, IDLE_SECONDS, KUBELET_SECONDS = 20, 60, 40
MAX_COST_FACTOR = 2
READY_DELAY_SECONDS = 1.5
"""How much later than an open pod a closed one may become Ready. Kubernetes records whole seconds."""
NOISE_SECONDS = 0.5
"""How much two means of the same behavior differ, because the Supervisor and the probe each act once a second."""
KUBELET_NOISE_SECONDS = 2
"""How much the starts of two kubelets differ. A probe that kept watching would take 30 s more."""
RESTART_SECONDS = 90
"""The time in which the liveness probe must have replaced a hung Supervisor, with a grace period of 5 s."""


def _workload(run: Run, kind: str, user: str, worker: Worker) -> Workload:
    workload = run.new(WEB["healthy"], f"--name={kind}-{user}", *USERS[user])
    auth = "none" if kind == OPEN else "managed"
    workload.annotations.update({GATEWAY_AUTH: auth, "habitat.sh/ring": kind, "habitat.sh/restart-delay": "10"})
    workload.spec.update(replicas=run.options.repeats(REPLICAS), minReadySeconds=0)
    workload.spec["template"]["spec"].update(nodeName=worker.name, terminationGracePeriodSeconds=5)
    workload.container["resources"] = {"requests": {"cpu": "50m"}}  # Otherwise, pods with a request can starve it.
    return previous.injected_by_previous(workload) if kind == PREVIOUS else workload


def _pods(run: Run) -> list[Pod]:
    return [Pod(raw) for raw in run.product.cluster.get("pods", "-n", run.namespace)["items"]]


def _mean(values: dict[str, float], *prefix: str) -> float:
    """Return the mean for the pods of a kind, or of a kind and a user. The keys are the names of pods."""
    return statistics.mean(value for name, value in values.items() if name.startswith("-".join(prefix)))


def _stat(pid: object) -> list[str]:
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()  # It begins with field 3 (proc(5)).


def _cpu_seconds(pid: object) -> float:
    """Return the CPU time of a process and of all its descendants, including those that have ended."""
    with contextlib.suppress(OSError):  # The process may have ended.
        children = [c for file in Path(f"/proc/{pid}").glob("task/*/children") for c in file.read_text().split()]
        return sum(map(int, _stat(pid)[11:15])) / os.sysconf("SC_CLK_TCK") + sum(map(_cpu_seconds, children))
    return 0


def _millicores(processes: dict[str, Sequence[object]], seconds: int) -> dict[str, float]:
    before = {name: sum(map(_cpu_seconds, pids)) for name, pids in processes.items()}
    time.sleep(seconds)
    return {name: (sum(map(_cpu_seconds, pids)) - before[name]) * 1000 / seconds for name, pids in processes.items()}


def _idle(run: Run, node_programs: dict[str, Sequence[object]], baseline: dict[str, float]) -> None:
    """Add up the runtime's shim with its descendants, and the pod's share of what its node needs in addition."""
    shims: dict[str, Sequence[object]] = {
        pod.name: [_stat(containers.path(pod, "/").parent.name)[1]] for pod in _pods(run)
    }
    used = _millicores(shims | node_programs, IDLE_SECONDS)
    shares = {kind: (used.pop(kind) - baseline[kind]) / (len(shims) / len(KINDS)) for kind in KINDS}
    for user in USERS:
        closed, opened, before = (_mean(used, kind, user) + shares[kind] for kind in KINDS)
        note = f"{closed:.1f} millicores, {opened:.1f} if open, {before:.1f} with {LAST_RELEASE}"
        note += f"; the node's part: {', '.join(f'{share:.1f}' for share in shares.values())}"
        result = Result(f"gateway/cost/idle/{user}", note=note)
        result.require(closed <= MAX_COST_FACTOR * opened, note)
        run.record(result)


def _wait_until_ready(run: Run) -> None:
    until("all pods to be Ready", lambda: all(pod.ready for pod in _pods(run)), poll=1)
    time.sleep(3)  # The probes are watching again.


def _seconds_until_unready(run: Run, program: str, number: signal.Signals) -> dict[str, float]:
    """Signal a program in all pods at once."""
    _wait_until_ready(run)
    targets = {pod.name: list(containers.processes(pod, program)) for pod in _pods(run)}
    for pids in targets.values():
        os.kill(pids[0], number)
    began, seconds = time.time(), dict[str, float]()

    def all_unready() -> bool:
        for pod in _pods(run):
            if not pod.ready:
                seconds.setdefault(pod.name, time.time() - began)
        return len(seconds) == len(targets)

    until("all pods to leave their Services", all_unready, 60, 0.1)
    return seconds


def _seconds_unready_after_restart(run: Run) -> dict[str, float]:
    """Restart all kubelets. Some versions then count a pod as not Ready until its first probe has passed."""
    _wait_until_ready(run)
    for worker in nodes.workers(run.product):
        worker.restart_kubelet()
    began = last = time.time()
    seconds = dict.fromkeys((pod.name for pod in _pods(run)), 0.0)
    while last < began + KUBELET_SECONDS:
        time.sleep(0.2)
        unready, now = [pod.name for pod in _pods(run) if not pod.ready], time.time()
        seconds.update({name: seconds[name] + now - last for name in unready})
        last = now
    return seconds


def _compare(
    run: Run, name: str, measure: Callable[[], dict[str, float]], tries: int = 1, *, slack: float = NOISE_SECONDS
) -> None:
    """Require that closed pods take no longer than with the previous release, or than open ones to become Ready."""
    if not run.options.selects(f"gateway/cost/{name}"):
        return
    rounds = [measure() for _ in range(tries)]
    for user in USERS:
        means = {kind: statistics.mean(_mean(each, kind, user) for each in rounds) for kind in KINDS}
        note = f"{means[OPEN]:.1f} s if open, {means[PREVIOUS]:.1f} s with {LAST_RELEASE}"
        result = Result(f"gateway/cost/{name}/{user}", means[CLOSED], note=note)
        result.require(means[CLOSED] <= means[OPEN if name == "ready" else PREVIOUS] + slack, note)
        run.record(result)


def _cost(run: Run) -> None:
    workers = dict(zip(KINDS, nodes.workers(run.product), strict=True))
    workloads = [_workload(run, kind, user, worker) for user in USERS for kind, worker in workers.items()]
    programs: dict[str, Sequence[object]] = {
        kind: [worker.machine.pid_of(name) for name in ("kubelet", "containerd")] for kind, worker in workers.items()
    }
    baseline = _millicores(programs, BASELINE_SECONDS)
    for workload in workloads:
        workload.apply()
    for workload in workloads:
        workload.wait_for_rollout()
    _compare(run, "ready", lambda: {pod.name: pod.seconds_to_ready for pod in _pods(run)}, slack=READY_DELAY_SECONDS)
    if run.options.selects("gateway/cost/idle"):
        time.sleep(10)  # The rings have formed.
        _idle(run, programs, baseline)
    _compare(run, "service-dies", lambda: _seconds_until_unready(run, "httpd", signal.SIGKILL), 3)
    _compare(run, "kubelet-restarts", lambda: _seconds_unready_after_restart(run), slack=KUBELET_NOISE_SECONDS)
    if run.options.selects("gateway/cost/supervisor-hangs"):
        _compare(run, "supervisor-hangs", lambda: _seconds_until_unready(run, "hab-sup", signal.SIGSTOP))
        until("the liveness probes to act", lambda: all(pod.restarts for pod in _pods(run)), RESTART_SECONDS, 1)
        run.record(Result("gateway/cost/liveness", note="all hung Supervisors were restarted"))


_PARTS = ("ready", "idle", "service-dies", "kubelet-restarts", "supervisor-hangs")
SCENARIOS = [Scenario("gateway/cost", [f"gateway/cost/{part}" for part in _PARTS], _cost, exclusive=True)]
