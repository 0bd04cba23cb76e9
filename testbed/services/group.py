"""Run a small leader group on chosen workers, and try a failure on it several times."""

import contextlib
import functools
import time
import uuid
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from testbed.controlplane.client import WaitError
from testbed.node.pods import Manifest
from testbed.services import nodes, replication
from testbed.services.clients import Traffic, client
from testbed.services.databases import Database, database_of, has_entries, lost_writes, other_clients
from testbed.services.nodes import Failure
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import LEADER, REPLICAS, Pod, Workload, host_volumes, until

ENTRIES = 1000
POLL_SECONDS = 1
START_SECONDS, RECOVERY_SECONDS = 180, 90
SCHEDULER = "test-services"
"""No scheduler has this name, so the pods stay pending until the scenario binds them."""

SWITCHOVER = "habitat.sh/switchover"


@dataclass(frozen=True, slots=True)
class Setup:
    """How a group starts.

    `layout` has the worker of each pod, and the leader's comes first. Without it, the scheduler places the pods.
    """

    package: str
    layout: Sequence[int] = ()
    config: str = ""
    volumes: bool = False
    replicas: int = REPLICAS
    ready_command: bool = True
    application_pods: int = 0
    """The number of web servers that share the ring."""
    read_only: bool = False
    """Whether the root file system is read-only, which makes /hab/sup a volume."""
    has_launch_script: bool = True
    """Without it, a read-only leader resumes its role after a restart."""
    requests_cpu: bool = False
    """Pods without a CPU request starve for seconds while a controller starts on the same cores."""
    resources: Manifest | None = None
    """The container's requests and limits, in place of those from `new`."""
    gateway_auth: str = ""
    """The value of `habitat.sh/gateway-auth`, in place of that from `new`."""


@dataclass
class Group:
    """A leader group, and the keys of the entries that it must keep."""

    workload: Workload
    layout: Sequence[int]
    replicas: int
    database: Database
    keys: list[str] = field(default_factory=list)
    clients: dict[str, Traffic] = field(default_factory=dict)
    """The writes since the last judgment, by key."""
    reusable: bool = True

    @classmethod
    def create(cls, run: Run, setup: Setup, tree: Path | None = None) -> Group:
        database = database_of(setup.package)
        options = ["--topology=leader", *(database.OPTIONS if setup.ready_command else ())]
        options += [f"--config={setup.config}"] if setup.config else []
        options += ["--storage=1Gi"] if setup.volumes else []
        workload = run.new(setup.package, *options, tree=tree)
        workload.spec["replicas"] = replicas = len(setup.layout) or setup.replicas
        if setup.layout:
            workload.spec["template"]["spec"]["schedulerName"] = SCHEDULER
        if setup.read_only:
            workload.container.setdefault("securityContext", {})["readOnlyRootFilesystem"] = True
        if not setup.has_launch_script:  # `hab` ignores an empty variable, and the webhook leaves it alone.
            workload.container.setdefault("env", []).append({"name": "HAB_LAUNCH_BINARY", "value": ""})
        if setup.requests_cpu:
            workload.container["resources"] = {"requests": {"cpu": "500m"}}
        if setup.resources is not None:
            workload.container["resources"] = setup.resources
        if setup.gateway_auth:
            workload.annotations["habitat.sh/gateway-auth"] = setup.gateway_auth
        if setup.volumes:
            run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
        if setup.application_pods:
            run.share_ring()
        database.prepare(workload)
        workload.apply()
        if setup.application_pods:
            run.new(WEB["healthy"], "--restricted", f"--replicas={setup.application_pods}").start()
        group = cls(workload, setup.layout, replicas, database)
        group.settle()
        return group

    def pods(self) -> list[Pod]:
        """Return the pods, and bind pending ones to the workers of the layout that lack a pod."""
        pods, product = self.workload.pods(), self.workload.product
        if self.layout:
            indexes = {worker.name: index for index, worker in enumerate(nodes.workers(product))}
            free = Counter(self.layout) - Counter(indexes[pod.node] for pod in pods if pod.node and not pod.terminating)
            for pod, worker in zip((pod for pod in pods if not pod.node), free.elements(), strict=False):
                nodes.bind(product, pod, worker)
        return pods

    def settle(self, seconds: float = START_SECONDS) -> float:
        """Wait until all members replicate and the leader's Service works, and return the Unix time since when."""
        address = self.workload.address("-leader")

        def works() -> bool:
            pods = self.pods()
            return len(pods) == self.replicas and self.database.replicates(pods) and self.database.is_master(address)

        since = replication.settle(works, seconds, POLL_SECONDS)
        if self.workload.on_rolled_out:
            self.workload.on_rolled_out(self.pods())
        return since

    def place_leader(self, worker: int | None = None) -> None:
        """Switch over until the leader runs on a worker, by default on the first one of the layout."""
        node = nodes.workers(self.workload.product)[self.layout[0] if worker is None else worker].name
        if self.workload.leader().node == node:
            return

        def placed() -> bool:
            pods = self.pods()
            leader = next((pod for pod in pods if pod.labeled(LEADER)), None)
            if leader and leader.node != node and SWITCHOVER not in leader.raw["metadata"]["annotations"]:
                target = next(pod.name for pod in pods if pod.node == node)
                self.workload.patch(leader.path, {"metadata": {"annotations": {SWITCHOVER: target}}})
            return leader is not None and leader.node == node

        until(f"a switchover to {node}", placed, RECOVERY_SECONDS, POLL_SECONDS)
        self.settle()

    def fill(self) -> None:
        """Write entries, and wait until all members have them. The key is new, so no older snapshot has it."""
        key = uuid.uuid4().hex
        self.database.write_entries(self.workload.leader().address, key, ENTRIES)
        until("all members to have the entries", lambda: len(self._holders([key])) == self.replicas, 60)
        self.keys.append(key)

    def scale(self, replicas: int) -> None:
        """Set the number of pods, and wait until the surplus ones have ended."""
        self.replicas = replicas
        self.workload.scale(replicas)
        until(f"at most {replicas} pods", lambda: len(self.pods()) <= replicas, START_SECONDS, POLL_SECONDS)

    def delete_pod(self, pod: Pod) -> None:
        """Delete a pod, and wait until it has ended."""
        self.workload.product.cluster.administer("DELETE", pod.path)
        until(f"{pod.name} to end", lambda: all(p.uid != pod.uid for p in self.pods()), START_SECONDS, POLL_SECONDS)

    @contextlib.contextmanager
    def writes(self, per_second: float, address: str = "") -> Iterator[Traffic]:
        """Write to an address during the block, or by default to the leader's Service, beside other clients."""
        others = contextlib.nullcontext() if address else other_clients(self.database, self.workload)
        address, key = address or self.workload.address("-leader"), uuid.uuid4().hex
        with others, client(functools.partial(self.database.add, address, key), per_second) as traffic:
            self.clients[key] = traffic
            yield traffic

    def judge_recovery(self, result: Result, *, may_lose_entries: bool = False, is_planned: bool = False) -> None:
        """Require that the group serves again by itself, and that its leader has the writes that it must keep.

        After a planned change, even an asynchronous group must have each acknowledged write.
        """
        began, keys, self.keys = time.time(), self.keys, []
        clients, self.clients = self.clients, {}
        try:
            result.seconds = max(0.0, self.settle(RECOVERY_SECONDS) - began)
        except WaitError:
            self.reusable = False
            holders = ", ".join(pod.name for pod in self._holders(keys)) or "no running member"
            result.misses.append(
                f"the group did not serve again in {RECOVERY_SECONDS} s\nThe entries are in {holders}."
            )
            return
        address = self.workload.leader().address
        lost = self.count_lost_entries(keys)
        result.lost = lost, None
        if is_planned or self.database.SYNCHRONOUS:
            acknowledged = sum(len(lost_writes(self.database, address, *writes)) for writes in clients.items())
            result.lost = lost, acknowledged
            result.require(not acknowledged, "acknowledged writes were lost")
        result.require(may_lose_entries or not lost, "old entries were lost")

    def count_lost_entries(self, keys: Sequence[str]) -> int:
        address = self.workload.leader().address
        return sum(ENTRIES - self.database.count_entries(address, key) for key in keys)

    def _holders(self, keys: Sequence[str]) -> list[Pod]:
        return [pod for pod in self.pods() if all(has_entries(self.database, pod, key, ENTRIES) for key in keys)]


Try = Callable[[Run, Group, Result], None]
"""Subjects a healthy, filled group to a failure, and judges it in the result."""


def repeat(run: Run, name: str, setup: Setup, attempt: Try, *, in_step: bool = True) -> None:
    """Run the tries, `in_step` with the other groups of the batch or at their own pace.

    A group that an earlier try has left unusable is replaced, in a new namespace.
    """
    if not in_step:
        run.member.leave()
    group = None
    for number in range(run.options.tries):
        result = Result(name)
        try:
            if group is None or not group.reusable:
                if number:
                    run.renew_namespace()
                group = Group.create(run, setup)
            elif setup.layout:
                group.settle()
            if setup.layout:
                group.place_leader()
            group.fill()
            attempt(run, group, result)
        except Exception as error:  # noqa: BLE001 - it is reported, with its traceback
            result.abort(error)
            group = None
        run.member.end_try()
        if group is None:
            run.member.wait_for_others()  # the worker may be about to fail
        run.record(result)


def with_failure(name: str, setup: Setup, failure: Failure, attempt: Try) -> Scenario:
    """Return a scenario that shares each failure of the worker with the other scenarios of its batch."""
    return Scenario(name, [name], lambda run: repeat(run, name, setup, attempt), batch=failure.batch, grouped=True)


def without_failure(name: str, setup: Setup, attempt: Try) -> Scenario:
    """Return a scenario that runs at its own pace on the other workers, while the failing one is powered off."""
    run_alone = functools.partial(repeat, name=name, setup=setup, attempt=attempt, in_step=False)
    return Scenario(name, [name], run_alone, batch=nodes.POWER_OFF.batch, grouped=True)
