"""Let the node of both leaders die, be cut off, or shut down gracefully."""

import functools
import time

from testbed.node.shutdown import GracefulShutdown
from testbed.services import nodes
from testbed.services.availability import one_writer
from testbed.services.maintenance.shop import PAGE, POLL_SECONDS, Shop
from testbed.services.packages import HTTP_PORT, WEB
from testbed.services.results import Result, report
from testbed.services.scenario import Run
from testbed.services.workload import Workload, until
from webhook.inject.lifecycle import SLEEP_SECONDS

DEATHS, PARTITIONS, SHUTDOWNS = 3, 5, 3
FAILOVER_SECONDS = 20
OUTAGE_SECONDS = 30
SHOP_PODS, LARGE_RING = 10, 50
WEB_PER_SECOND = 20
_STEP = 5
"""The ring grows by this many pods at a time, so that they do not starve the others."""
_SHUTDOWNS = {"one-period": GracefulShutdown(15), "critical-period": GracefulShutdown(15, 5)}


def _grow_ring(run: Run, size: int) -> Workload:
    """Add web servers without clients. They have no probes after their start, which saves CPU time."""
    filler = run.new(WEB["healthy"], "--name=filler", "--group=filler", f"--replicas={_STEP}")
    filler.annotations["habitat.sh/probes"] = "startup"
    filler.spec["minReadySeconds"] = 0
    filler.start()
    for replicas in range(2 * _STEP, size - SHOP_PODS + 1, _STEP):
        filler.scale(replicas)
        until(f"{replicas} more pods", filler.rolled_out, poll=POLL_SECONDS)
    return filler


def _node_dies(run: Run, ring_size: int) -> None:
    shop, worker = Shop.start(run), nodes.workers(run.product)[nodes.FAILING]
    for _ in range(run.options.repeats(DEATHS) if ring_size == SHOP_PODS else 1):
        shop.arrange(nodes.FAILING, with_our_pods=True)
        filler = _grow_ring(run, ring_size) if ring_size > SHOP_PODS else None
        with shop.clients(run.scenario.name) as results:
            report(f"{worker.name}: powered off")
            began = time.time()
            worker.power_off()
            time.sleep(OUTAGE_SECONDS)
            booted = time.time()  # Many pods then start at once, which is no part of the failover.
            if filler:
                filler.scale(0)  # Small machines do not survive the start of all these pods.
            worker.boot()
        shop.report_events(began)
        for name, result in results.items():
            assert result.traffic is not None
            result.seconds = result.traffic.longest_gap_between(result.traffic.began, booted)
            result.note = "time: the longest gap before the worker boots"
            result.require(name != "redis" or result.seconds <= FAILOVER_SECONDS, f"no write for {FAILOVER_SECONDS} s")
            result.require(name != "postgresql" or result.lost == (0, 0), "acknowledged commits were lost")
            run.record(result)


def _partitions(run: Run) -> None:
    shop, worker = Shop.start(run), nodes.workers(run.product)[nodes.FAILING]
    for _ in range(run.options.repeats(PARTITIONS)):
        shop.arrange(nodes.FAILING, with_our_pods=False)
        former, result = shop.redis.workload.leader(), Result(run.scenario.name)
        with one_writer(shop.redis, result):
            time.sleep(1)
            report(f"{worker.name}: cut off")
            worker.cut()
            try:
                time.sleep(OUTAGE_SECONDS)
                result.require(shop.redis.workload.leader().uid != former.uid, "the same pod still leads")
            finally:
                worker.reconnect()
            shop.settle()
        run.record(result)


def ordinary_web_servers(run: Run, name: str, **fields: object) -> Workload:
    """Start the program of the web servers without a Supervisor. It exits on SIGTERM, as most servers do."""
    workload = run.new(WEB["healthy"], f"--name={name}", "--replicas=2")
    workload.annotations.clear()
    workload.container.update(fields)
    server = f"/bin/httpd -f -p {HTTP_PORT} -h /hab/pkgs/{WEB['healthy']}/www"
    workload.container["command"] = ["/bin/sh", "-c", f"trap exit TERM; {server} & wait"]
    workload.container["readinessProbe"] = {"httpGet": {"port": HTTP_PORT}, "periodSeconds": 1, "failureThreshold": 2}
    return workload.start()


def _shutdowns(run: Run, shutdown: GracefulShutdown) -> None:
    shop, worker = Shop.start(run), nodes.workers(run.product)[nodes.FAILING]
    controls = {"ordinary": {}, "ordinary-sleep": {"lifecycle": {"preStop": {"sleep": {"seconds": SLEEP_SECONDS}}}}}
    shop.apps |= {name: ordinary_web_servers(run, name, **fields) for name, fields in controls.items()}
    failed = dict.fromkeys(("web", *controls), 0)
    for _ in range(run.options.repeats(SHUTDOWNS)):
        shutdown.prepare(worker)
        shop.arrange(nodes.FAILING, with_our_pods=True)
        with shop.clients(run.scenario.name, WEB_PER_SECOND) as results:
            report(f"{worker.name}: shuts down")
            began = time.time()
            shutdown.shut_down(worker)
            results["redis"].seconds, results["redis"].note = time.time() - began, "time: until the worker is off"
            nodes.sleep_until(began + OUTAGE_SECONDS)
            worker.boot()
            shop.reader.follow(PAGE, "Spot nodes")
        shop.report_events(began)
        results["postgresql"].require(results["postgresql"].lost == (0, 0), "acknowledged commits were lost")
        for name, result in results.items():
            if name in failed and result.traffic:
                failed[name] += len(result.traffic.failed)
            run.record(result)
    result = Result(f"{run.scenario.name}/comparison", note=f"failed requests: {failed}")
    result.require(failed["web"] <= failed["ordinary"], f"our web servers failed more requests: {failed}")
    run.record(result)


_RUNS = {
    **{f"node-dies/{size}": functools.partial(_node_dies, ring_size=size) for size in (SHOP_PODS, LARGE_RING)},
    "partition": _partitions,
    **{f"shutdown/{name}": functools.partial(_shutdowns, shutdown=times) for name, times in _SHUTDOWNS.items()},
}
SCENARIOS = [Shop.scenario(name, run) for name, run in _RUNS.items()]
