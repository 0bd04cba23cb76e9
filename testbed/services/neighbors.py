"""Replace a team's leader while another team uses ConfigMaps that are expensive to parse."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

from testbed.rings.installation import bare_pod
from testbed.services import containers, nodes
from testbed.services.group import Group, Setup
from testbed.services.packages import RECONFIGURING_REDIS
from testbed.services.results import Result
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.workload import LEADER, until

NAME = "neighbors/config-maps"
CONFIG_MAPS, LINES, MAX_MIB, MAX_DELAY_SECONDS = 40, 34_000, 200, 1.0


def _store(run: Run, namespace: str, number: int, version: int) -> None:
    """Store a valid user.toml of almost 1 MB, in which each line creates ten tables."""
    text = "".join(f"k{line}.a.b.c.d.e.f.g.h.i.j={version}\n" for line in range(LINES))
    body = {"metadata": {"name": f"large-{number}"}, "data": {"user.toml": text}}
    path = f"/api/v1/namespaces/{namespace}/configmaps"
    run.product.cluster.administer(*(("PUT", f"{path}/large-{number}") if version else ("POST", path)), body)


def _create_user(run: Run, namespace: str, number: int) -> None:
    """Create a pod that uses a ConfigMap, in a ring of its own. The controller reads it, but no node runs the pod."""
    pod = bare_pod(f"user-{number}", ring=f"ring-{number}", config_map=f"large-{number}")
    pod["spec"]["schedulerName"] = "none"
    run.product.cluster.administer("POST", f"/api/v1/namespaces/{namespace}/pods", pod)


def _replace_leader(run: Run, group: Group, operation: str, meanwhile: Callable[[], object]) -> Result:
    """Delete the leader, and measure until another pod is labeled."""
    result = Result(f"{NAME}/{operation}")
    group.fill()
    with group.writes(20) as result.traffic, ThreadPoolExecutor(1) as pool:
        disturbance, leader = pool.submit(meanwhile), group.workload.leader()
        time.sleep(1)
        began = time.time()
        run.product.cluster.administer("DELETE", leader.path)
        until("a new leader", lambda: any(p.labeled(LEADER) and p.uid != leader.uid for p in group.pods()), poll=0.1)
        seconds = time.time() - began
        disturbance.result()
        group.judge_recovery(result)
    result.seconds = seconds
    return result


def _peak_mib(run: Run) -> float:
    """Return the highest resident memory that a controller has had since it started."""
    pids = [pid for pod in nodes.controllers(run.product) for pid in containers.processes(pod)]
    lines = [line for pid in pids for line in Path(f"/proc/{pid}/status").read_text().splitlines()]
    return max(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) / 1024


def _run(run: Run) -> None:
    group, tries = Group.create(run, Setup(RECONFIGURING_REDIS)), range(run.options.tries)
    alone = [_replace_leader(run, group, "alone", lambda: None) for _ in tries]
    before = _peak_mib(run)
    neighbor = run.cleanup.enter_context(run.product.cluster.namespace(labels=LABELS))
    for number in range(CONFIG_MAPS):
        _store(run, neighbor, number, 0)
        _create_user(run, neighbor, number)

    def edit_all() -> None:
        for number in range(CONFIG_MAPS):
            _store(run, neighbor, number, 1)

    beside = [_replace_leader(run, group, "in-use", lambda: None) for _ in tries]
    delay = median(result.seconds or 0 for result in beside) - median(result.seconds or 0 for result in alone)
    beside[-1].require(delay <= MAX_DELAY_SECONDS, f"the median is {delay:.1f} s later than alone")
    edited = _replace_leader(run, group, "edited", edit_all)
    edited.judged = False  # The API server and etcd store 40 MB meanwhile, on the cores that the nodes use, too.
    peak = _peak_mib(run)
    memory = Result(f"{NAME}/memory", note=f"peak of {before:.0f} MiB before, and {peak:.0f} MiB after")
    memory.require(peak < MAX_MIB, f"a controller needed {peak:.0f} MiB")
    for result in (*alone, *beside, edited, memory):
        run.record(result)


SCENARIOS = [Scenario(NAME, [NAME], _run, exclusive=True)]
