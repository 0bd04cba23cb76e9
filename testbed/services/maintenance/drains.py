"""Drain the node of both leaders with and without our own pods, and follow the procedures of the manual."""

import contextlib
import functools
import json
import statistics
import time
from collections.abc import Callable, Iterator, Mapping

from testbed.node.installation import NAMESPACE
from testbed.services import containers, nodes
from testbed.services.clients import client
from testbed.services.evidence import query_gateway
from testbed.services.maintenance.shop import PAGE, WRITERS, Shop
from testbed.services.results import Result, report
from testbed.services.scenario import Run
from testbed.services.workload import Pod

DRAINS, UPGRADES = 5, 3
EXTRA_SECONDS = 2.0
"""The median gap may be this much longer if the node has our pods."""
PROCEDURE = "Drain one node"
CHECK, DRAIN, UNCORDON, WAIT = 1, 2, 4, 5
"""The steps of that procedure."""
_WATCH_PER_SECOND = 2


@contextlib.contextmanager
def _same_load(shop: Shop) -> Iterator[None]:
    """Replace a webhook pod and the standby controller on the other nodes, as a drain of their node would."""
    active = shop.active_controller().name
    standby = next(pod for pod in shop.our_pods("controller") if pod.name != active)
    for pod in (standby, shop.our_pods("admission")[0]):
        shop.run.product.cluster.administer("DELETE", pod.path)
    yield


@contextlib.contextmanager
def _no_replacements(shop: Shop) -> Iterator[None]:
    """Let no pod of ours start, so that the controller changes without that load."""
    cluster, metadata = shop.run.product.cluster, {"name": "no-pods", "namespace": NAMESPACE}
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": {"hard": {"pods": "0"}}}
    with cluster.temporary(quota):
        time.sleep(1)  # A quota applies once it has a status.
        yield
    # A change ends the backoff of a ReplicaSet.
    cluster.kubectl("annotate", "replicasets", "--all", "--overwrite", "-n", NAMESPACE, f"retry={time.time()}")


_Context = Callable[[Shop], contextlib.AbstractContextManager[object]]
_VARIANTS: Mapping[str, tuple[bool, _Context]] = {
    "our-pods": (True, contextlib.nullcontext),
    "same-load": (False, _same_load),
    "no-replacements": (True, _no_replacements),
    "quiet": (False, contextlib.nullcontext),
}
"""Whether the node has the active controller and a webhook pod, and what else happens during its drain."""


def _follow(shop: Shop, node: str, *steps: int) -> None:
    shop.reader.words["node-1"] = node
    shop.reader.follow(PAGE, PROCEDURE, *steps)


@contextlib.contextmanager
def _handing_over(leader: Pod, result: Result) -> Iterator[None]:
    """Require that a leader follows its successor before its preStop hook unloads its service."""
    (service,) = json.loads(query_gateway(leader, "/services"))
    group, own_id, successors = service["service_group"], service["sys"]["member_id"], set()

    def watch(_: int) -> None:
        if not successors:
            election = json.loads(query_gateway(leader, "/butterfly"))["election"]["list"][group]["election"]
            has_stepped_down = election["status"] == "Finished" and election["member_id"] != own_id
            # A Supervisor that has unloaded its service has removed the service's spec.
            if has_stepped_down and containers.has_file(leader, f"/hab/sup/default/specs/{group.split('.')[0]}.spec"):
                successors.add(election["member_id"])

    with client(watch, _WATCH_PER_SECOND, serial=True):
        yield
    result.require(successors, "the leader stopped before it had handed over")


def _judge(shop: Shop, results: Mapping[str, Result], since: float) -> None:
    events = shop.report_events(since)
    results["redis"].require(not any("--force" in event for event in events), "an Event advised --force")
    for name, result in results.items():
        result.require(name not in WRITERS or result.lost == (0, 0), "acknowledged writes were lost")
        shop.run.record(result)


def _drain(shop: Shop, variant: str) -> dict[str, Result]:
    with_our_pods, meanwhile = _VARIANTS[variant]
    node = shop.arrange(nodes.FAILING, with_our_pods=with_our_pods)
    with shop.clients(f"{shop.run.scenario.name}/{variant}") as results, contextlib.ExitStack() as during:
        for name, group in (("redis", shop.redis), ("postgresql", shop.postgresql)):
            during.enter_context(_handing_over(group.workload.leader(), results[name]))
        report(f"{node}: drain, {variant}")
        began = time.time()
        during.enter_context(meanwhile(shop))
        _follow(shop, node, DRAIN)
        results["redis"].seconds, results["redis"].note = time.time() - began, "time: until the node is drained"
        for group in shop.groups:
            group.workload.leader()
    _follow(shop, node, UNCORDON)
    _judge(shop, results, began)
    return results


def _drains(run: Run, *, requests_cpu: bool) -> None:
    shop = Shop.start(run, requests_cpu=requests_cpu)
    variants = [variant for variant in _VARIANTS if run.options.selects(f"{run.scenario.name}/{variant}")]
    tries = [{variant: _drain(shop, variant) for variant in variants} for _ in range(run.options.repeats(DRAINS))]
    for name in WRITERS if {"our-pods", "same-load"} <= set(variants) else ():
        ours, control = (
            statistics.median(traffic.longest_gap for results in tries if (traffic := results[variant][name].traffic))
            for variant in ("our-pods", "same-load")
        )
        result = Result(f"{run.scenario.name}/median/{name}", ours, note=f"{control:.1f} s without our pods")
        result.require(ours <= control + EXTRA_SECONDS, f"the median gap is {control:.1f} s without our pods")
        run.record(result)


def _upgrade(run: Run) -> None:
    shop = Shop.start(run)
    for _ in range(run.options.repeats(UPGRADES)):
        with shop.clients(run.scenario.name) as results:
            began = time.time()
            for worker in nodes.workers(run.product):
                report(f"{worker.name}: drain and reboot")
                _follow(shop, worker.name, CHECK, DRAIN)
                worker.power_off()
                worker.boot()
                _follow(shop, worker.name, UNCORDON, WAIT)
            results["redis"].seconds = time.time() - began
        _judge(shop, results, began)


def _node_pool(run: Run) -> None:
    """Move from two workers to the third. Each drain then has to wait for a disruption budget."""
    cluster, (*old, new) = run.product.cluster, (worker.name for worker in nodes.workers(run.product))
    cluster.kubectl("cordon", new)
    shop = Shop.start(run)
    cluster.kubectl("uncordon", new)
    cluster.kubectl("label", "node", *old, "pool=old")
    run.cleanup.callback(cluster.kubectl, "label", "node", *old, "pool-")
    with shop.clients(run.scenario.name) as results:
        began = time.time()
        shop.reader.follow(PAGE, "Replace a node pool")
        results["redis"].seconds = time.time() - began
    _judge(shop, results, began)


def _night(run: Run) -> None:
    shop, heading = Shop.start(run), "Stop a cluster for the night"
    with shop.clients(run.scenario.name) as results:
        began = time.time()
        shop.reader.follow(PAGE, heading, 1, 2)
        for worker in nodes.workers(run.product):
            worker.power_off()
        for worker in nodes.workers(run.product):
            worker.boot()
        shop.reader.follow(PAGE, heading, 4, 5)
    _judge(shop, results, began)


SCENARIOS = [
    Shop.scenario("drain", functools.partial(_drains, requests_cpu=False), _VARIANTS),
    Shop.scenario("drain-with-requests", functools.partial(_drains, requests_cpu=True), ["our-pods"]),
    Shop.scenario("upgrade", _upgrade),
    Shop.scenario("node-pool", _node_pool),
    Shop.scenario("night", _night),
]
