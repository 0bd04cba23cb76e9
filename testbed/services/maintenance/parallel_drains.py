"""Drain all workers at once, as a node pool with a large surge does, and drain the node of a broken pod."""

import contextlib
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from testbed.installation.manifests import parse
from testbed.node.installation import NAMESPACE
from testbed.services import nodes
from testbed.services.databases import database_of, lost_writes
from testbed.services.group import POLL_SECONDS, Group
from testbed.services.maintenance.shop import PER_SECOND, Shop
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import REPLICAS, WAIT_SECONDS, Pod, Workload, evict, host_volumes, until

DRAINS = 10
RETRY_SECONDS = 0.3
NO_NODE_SECONDS = 20
"""No node takes pods for this long. A handover, after which the followers are Ready again, needs half of that."""
_NAMES = {PUBLIC_REDIS: "redis", POSTGRESQL: "postgresql"}


def _printed(run: Run, package: str, replicas: int) -> Workload:
    line = ["new", package, f"--image={run.product.image(package)}", f"--namespace={run.namespace}", "--accept-license"]
    line += ["--topology=leader", "--storage=1Gi", f"--replicas={replicas}", "--restricted"]
    return Workload(run.product, run.namespace, list(parse(run.product.run(*line))))


def _create(run: Run, package: str, replicas: int) -> Group:
    workload, database = _printed(run, package, replicas), database_of(package)
    database.prepare(workload)
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    workload.apply()
    return Group(workload, (), replicas, database)


@contextlib.contextmanager
def _evicting(run: Run, pods: Sequence[Pod]) -> Iterator[None]:
    """Evict each pod on its own, as kubectl does, until it is gone. The block ends when all are."""

    def retry(pod: Pod) -> None:
        until(f"the eviction of {pod.name}", lambda: evict(run.product, pod), WAIT_SECONDS, RETRY_SECONDS)

    with ThreadPoolExecutor(len(pods)) as pool:
        evictions = pool.map(retry, pods)
        yield
        list(evictions)


def _drain_all(run: Run, groups: dict[str, Group]) -> None:
    """Evict all pods, including ours, while no node takes any. Then let the nodes come back."""
    cluster, workers = run.product.cluster, [worker.name for worker in nodes.workers(run.product)]
    pods = [Pod(raw) for name in (run.namespace, NAMESPACE) for raw in cluster.get("pods", "-n", name)["items"]]
    results = {package: Result(f"{run.scenario.name}/{_NAMES[package]}") for package in groups}
    with contextlib.ExitStack() as clients:
        for package, group in groups.items():
            writes = group.writes(PER_SECOND, group.workload.address("-leader"))
            results[package].traffic = clients.enter_context(writes)
        cluster.kubectl("cordon", *workers)
        began = time.time()
        with _evicting(run, pods):
            time.sleep(NO_NODE_SECONDS)
            for package, group in groups.items():
                kept = sum(bool(pod.node) and not pod.terminating for pod in group.pods())
                results[package].require(kept == REPLICAS - 1, f"{kept} pods are left")
            cluster.kubectl("uncordon", *workers)
        seconds = time.time() - began
        run.product.wait_until_running()
        for group in groups.values():
            group.settle()
    for package, group in groups.items():
        result, address = results[package], group.workload.leader().address
        lost = sum(len(lost_writes(group.database, address, *group.clients.popitem())) for _ in list(group.clients))
        result.lost, result.seconds = (group.count_lost_entries(group.keys), lost), seconds
        result.note = "time: until all drains have finished"
        result.require(result.lost == (0, 0), "acknowledged writes were lost")
        run.record(result)


def _parallel_drains(run: Run) -> None:
    groups = {package: _create(run, package, REPLICAS) for package in _NAMES}
    for group in groups.values():
        group.settle()
        group.fill()
    for _ in range(run.options.repeats(DRAINS)):
        _drain_all(run, groups)


def _broken_pod(run: Run, replicas: int) -> None:
    """Drain the node of a pod whose container runs, but never becomes Ready."""
    group, result = _create(run, PUBLIC_REDIS, replicas), Result(run.scenario.name)
    group.settle()
    group.fill()
    workload, before = group.workload, {pod.uid for pod in group.pods()}
    workload.annotations["habitat.sh/config"] += 'timeout = "invalid"\n'
    workload.apply()
    broken = until(
        "a broken pod",
        lambda: next((p for p in group.pods() if p.uid not in before and p.raw["status"]["phase"] == "Running"), None),
        poll=POLL_SECONDS,
    )
    time.sleep(NO_NODE_SECONDS)
    result.require(not next(pod for pod in group.pods() if pod.uid == broken.uid).ready, "the pod is not broken")
    began = time.time()
    selector = f"--pod-selector=statefulset.kubernetes.io/pod-name={broken.name}"
    run.product.cluster.kubectl("drain", broken.node, selector, "--delete-emptydir-data", "--timeout=90s")
    result.seconds = time.time() - began
    run.record(result)


SCENARIOS = [
    Shop.scenario("parallel-drains", _parallel_drains),
    Shop.scenario("broken-pod/alone", lambda run: _broken_pod(run, 1)),
    Shop.scenario("broken-pod/in-group", lambda run: _broken_pod(run, REPLICAS)),
]
