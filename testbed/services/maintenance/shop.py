"""Run ten pods in one ring: two web servers, two proxies, Redis, and PostgreSQL. Each service has a client."""

import contextlib
import functools
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from testbed.manual.reader import Reader
from testbed.node.installation import Installation
from testbed.services import consumers, nodes, postgresql, replication
from testbed.services.clients import Redis, Traffic, client, http_get
from testbed.services.databases import lost_writes
from testbed.services.group import POLL_SECONDS, Group
from testbed.services.packages import HTTP_PORT, POSTGRESQL, PROXIES, PUBLIC_REDIS, WEB
from testbed.services.procedures.setting import reader_for
from testbed.services.results import Result, report
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import LEADER, REPLICAS, Pod, Workload, until

PAGE = "node-maintenance.md"
WRITERS = ("redis", "redis-kept", "postgresql")
PER_SECOND, KEPT_PER_SECOND = 3, 1000
_BATCH = 20
"""The client that keeps its connection sends this many commands at once, so that it takes little CPU time."""


@dataclass
class Shop:
    """The application, in the namespace of a run. `apps` are its workloads without data, by name."""

    run: Run
    reader: Reader
    redis: Group
    postgresql: Group
    apps: dict[str, Workload]

    @classmethod
    def scenario(cls, name: str, run: Callable[[Run], None], variants: Iterable[str] = ()) -> Scenario:
        """Return a scenario that has the cluster to itself, and restores all workers at its end."""

        def restoring(started: Run) -> None:
            try:
                run(started)
            finally:
                nodes.restore(started.product)

        name = f"maintenance/{name}"
        return Scenario(name, [f"{name}/{variant}" for variant in variants] or [name], restoring, exclusive=True)

    @classmethod
    def start(cls, run: Run, *, requests_cpu: bool = False) -> Shop:
        """Start the application. Pods without a CPU request are the first to starve."""
        reader, options = reader_for(run), ("--topology=leader", "--storage=1Gi")
        redis, database = run.new(PUBLIC_REDIS, *options), run.new(POSTGRESQL, *options, "--restricted")
        replication.prepare(redis)
        postgresql.set_password(database)
        web = run.new(WEB["healthy"], "--replicas=2")
        proxy = run.new(PROXIES["first"], "--replicas=2")
        proxy.annotations["habitat.sh/bind"] = "backend:service/web"
        for workload in (redis, database, web, proxy):
            workload.container["resources"] = {"requests": {"cpu": "100m"}} if requests_cpu else {}
        consumers.start(redis, database, web, proxy)
        groups = Group(redis, (), REPLICAS, replication), Group(database, (), REPLICAS, postgresql)
        shop = cls(run, reader, *groups, {"web": web, "proxy": proxy})
        shop.settle()
        for group in groups:
            group.fill()
        return shop

    @property
    def groups(self) -> tuple[Group, Group]:
        return self.redis, self.postgresql

    def settle(self) -> None:
        """Wait until all pods are Ready, including ours, and both groups replicate."""
        self.run.product.wait_until_running()
        for workload in self.apps.values():
            until(f"{workload.name} to be Ready", functools.partial(_all_ready, workload), poll=POLL_SECONDS)
        for group in self.groups:
            group.settle()

    def arrange(self, index: int, *, with_our_pods: bool) -> str:
        """Give a worker both leaders and one pod of each other workload, and return its name.

        It also gets the active controller and a webhook pod, or else none of our pods.
        """
        product = self.run.product
        node, *others = (worker.name for worker in _starting_with(nodes.workers(product), index))
        ours = [self.our_pods(role) for role in ("controller", "admission")]
        sets = [workload.pods() for workload in (*self.apps.values(), *(group.workload for group in self.groups))]
        wanted, unwanted = (sets + ours, []) if with_our_pods else (sets, ours)
        surplus = [pod for pods in wanted for pod in _on(node, pods)[1:]]
        surplus += [pod for pods in unwanted for pod in _on(node, pods)]
        self._replace(surplus, cordoned=[node])
        self._replace([_most_crowded(pods) for pods in wanted if not _on(node, pods)], cordoned=others)
        if with_our_pods and self.active_controller().node != node:
            self._replace([self.active_controller()], cordoned=[node])
        for group in self.groups:
            group.place_leader(index)
        time.sleep(nodes.STANDBY_SECONDS)
        return node

    def our_pods(self, role: str) -> list[Pod]:
        pods = Installation(self.run.product.cluster, 0.0).pods(role).values()
        return [Pod(raw) for raw in pods if raw["status"]["phase"] not in ("Failed", "Succeeded")]

    def active_controller(self) -> Pod:
        return Pod(Installation(self.run.product.cluster, 0.0).active_controller())

    def _replace(self, pods: Sequence[Pod], *, cordoned: Sequence[str]) -> None:
        if not pods:
            return
        cluster = self.run.product.cluster
        cluster.kubectl("cordon", *cordoned)
        try:
            for pod in pods:
                cluster.administer("DELETE", pod.path)
            self.settle()
        finally:
            cluster.kubectl("uncordon", *cordoned)

    @contextlib.contextmanager
    def clients(self, operation: str, web_per_second: int = PER_SECOND) -> Iterator[dict[str, Result]]:
        """Yield a result for each client, by name. After the block, wait for the recovery, and count lost writes."""
        keys = {name: uuid.uuid4().hex for name in WRITERS}
        groups = {"redis": self.redis, "redis-kept": self.redis, "postgresql": self.postgresql}
        results = {name: Result(f"{operation}/{name}") for name in (*groups, *self.apps)}
        with contextlib.ExitStack() as running:
            for name, group in groups.items():
                address = group.workload.address("-leader")
                add = functools.partial(group.database.add, address, keys[name])
                writer = _kept_connection(address, keys[name]) if name == "redis-kept" else client(add, PER_SECOND)
                results[name].traffic = running.enter_context(writer)
            for name, workload in self.apps.items():
                get = functools.partial(_get, workload.address())
                results[name].traffic = running.enter_context(client(get, web_per_second))
            time.sleep(2)
            yield results
            self.settle()
        for name, group in groups.items():
            result, address = results[name], group.workload.leader().address
            assert result.traffic is not None
            lost = lost_writes(group.database, address, keys[name], result.traffic)
            result.lost = group.count_lost_entries(group.keys), len(lost)
            result.require(not result.lost[0], "old entries were lost")

    def report_events(self, since: float) -> list[str]:
        """Print and return the controller's Events about the ring since a Unix time."""
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(since))
        events = [
            f"{event['reason']}: {event['message']}"
            for event in self.run.product.cluster.get("events", "-n", self.run.namespace)["items"]
            if event["involvedObject"]["kind"] == "Service" and (event.get("eventTime") or "") >= stamp
        ]
        report("\n  ".join(["Events:", *events]))
        return events


@contextlib.contextmanager
def _kept_connection(address: str, key: str) -> Iterator[Traffic]:
    """Write KEPT_PER_SECOND numbers a second. The client connects again after an error, as libraries do."""
    connection, writes = Redis(address), Traffic()

    def send(batch: int) -> None:
        numbers = range(batch * _BATCH, (batch + 1) * _BATCH)
        for number in connection.pipeline({number: ("SADD", key, number) for number in numbers}):
            writes.succeeded[number] = time.time()

    with contextlib.closing(connection), client(send, KEPT_PER_SECOND / _BATCH, serial=True) as batches:
        writes.failed = batches.failed
        yield writes
    writes.ended = batches.ended


def _get(address: str, _number: int) -> None:
    http_get(address, HTTP_PORT)


def _all_ready(workload: Workload) -> bool:
    return [pod.ready for pod in workload.pods()] == [True] * workload.spec["replicas"]


def _starting_with(workers: Sequence[nodes.Worker], index: int) -> list[nodes.Worker]:
    return [*workers[index:], *workers[:index]]


def _on(node: str, pods: Sequence[Pod]) -> list[Pod]:
    """Return the pods on a node, with a leader first."""
    return sorted((pod for pod in pods if pod.node == node), key=lambda pod: not pod.labeled(LEADER))


def _most_crowded(pods: Sequence[Pod]) -> Pod:
    """Return a pod on the node that has most of them, but no leader."""
    return max(pods, key=lambda pod: (not pod.labeled(LEADER), len(_on(pod.node, pods))))
