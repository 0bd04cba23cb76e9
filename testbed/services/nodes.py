"""Make one worker or all of them fail, for all scenarios of a batch at once.

The first worker is the one that fails. It is drained and cordoned during a batch, so it runs only the pods that a
scenario binds to it.
"""

import contextlib
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from testbed.node.cluster import NodeCluster
from testbed.node.installation import DEPLOYMENTS, NAMESPACE, Installation
from testbed.node.nodes import Worker
from testbed.services.product import Product
from testbed.services.results import report
from testbed.services.scenario import Batch, Run
from testbed.services.workload import Pod, until

FAILING, SECOND, THIRD = range(3)
"""The indexes of the workers."""
OUTAGE_SECONDS = 60
STANDBY_SECONDS = 10
"""A new standby has connected to all leaders after this time."""
STATUS_SECONDS = (25, 56)
"""When the output of `status` is saved: after a failover, and after Kubernetes has marked the node."""


def workers(product: Product) -> list[Worker]:
    assert isinstance(product.cluster, NodeCluster), "the nodes of this cluster cannot be made to fail"
    return product.cluster.workers


def bind(product: Product, pod: Pod, worker: int) -> None:
    """Assign a pending pod to a worker, as a scheduler does."""
    target = {"kind": "Node", "name": workers(product)[worker].name}
    binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod.name}, "target": target}
    product.cluster.administer("POST", f"{pod.path}/binding", binding)


def restore(product: Product) -> None:
    """Undo every failure and every cordon."""
    assert isinstance(product.cluster, NodeCluster), "the nodes of this cluster cannot be made to fail"
    product.cluster.restore()


@contextlib.contextmanager
def reserved(product: Product) -> Iterator[None]:
    """Keep other pods off the failing worker, and restore all workers at the end."""
    restore(product)
    try:
        failing = workers(product)[FAILING].name
        product.cluster.kubectl("drain", failing, "--force", "--delete-emptydir-data", "--timeout=120s")
        product.wait_until_running()
        yield
    finally:
        restore(product)


def controllers(product: Product) -> list[Pod]:
    return [Pod(raw) for raw in Installation(product.cluster, 0.0).pods("controller").values()]


def _scale_controllers(product: Product, replicas: int) -> None:
    deployment = f"deployment/{DEPLOYMENTS['controller']}"
    product.cluster.kubectl("scale", "-n", NAMESPACE, deployment, f"--replicas={replicas}")
    until(f"{replicas} controllers", lambda: len(controllers(product)) == replicas, poll=1)
    if replicas:
        product.wait_until_running()


@contextlib.contextmanager
def without_controllers(run: Run) -> Iterator[None]:
    """Stop both controllers during the block, once all scenarios of the batch have entered it."""
    try:
        run.member.together(lambda: _scale_controllers(run.product, 0))
        yield
    finally:
        run.member.together(lambda: _scale_controllers(run.product, 2))


def _move_active_controller(product: Product) -> None:
    """Replace controller pods until the active one runs on the failing worker, and a standby on another."""
    cluster = product.cluster
    failing, *others = (worker.name for worker in workers(product))

    def replace(pod: Pod) -> None:
        cluster.administer("DELETE", f"/api/v1/namespaces/{NAMESPACE}/pods/{pod.name}")

    if all(pod.node != failing for pod in controllers(product)):
        # With all workers cordoned, the scheduler leaves the replacement pending.
        cluster.kubectl("cordon", *others)
        try:
            replace(next(pod for pod in controllers(product) if not product.lease_holder().startswith(pod.name)))
            pending = until("a pending controller", lambda: [pod for pod in controllers(product) if not pod.node], 60)
            bind(product, pending[0], FAILING)
        finally:
            cluster.kubectl("uncordon", *others)

    def moved() -> bool:
        product.wait_until_running()
        (active,) = (pod for pod in controllers(product) if product.lease_holder().startswith(pod.name))
        if active.node != failing:
            replace(active)
        return active.node == failing

    until(f"the controller on {failing} to be the active one", moved, 120)
    time.sleep(STANDBY_SECONDS)


@dataclass(frozen=True, slots=True)
class Failure:
    """A way in which the worker fails, and the way back."""

    name: str
    begin: Callable[[Worker], None]
    end: Callable[[Worker], None]
    with_controller: bool = False
    indexes: Sequence[int] = (FAILING,)

    @property
    def batch(self) -> Batch:
        return Batch(self.name, reserved)

    def prepare(self, run: Run) -> None:
        """Wait until all groups of the batch are ready for the failure."""
        move = self.with_controller or run.options.with_controller
        run.member.together(lambda: _move_active_controller(run.product) if move else None)

    @contextlib.contextmanager
    def during(self, run: Run) -> Iterator[float]:
        """Yield the Unix time at which the failure began. It ends when all groups have left the block."""
        failing = [workers(run.product)[index] for index in self.indexes]
        names = ", ".join(worker.name for worker in failing)

        def on_all(action: Callable[[Worker], None]) -> None:
            for worker in failing:
                action(worker)

        def begin() -> float:
            time.sleep(1)  # the clients' first requests succeed
            report(f"{names}: {self.name}")
            began = time.time()
            on_all(self.begin)
            return began

        def end() -> None:
            on_all(self.end)
            report(f"{names}: back after {time.time() - began:.0f} s")

        began = run.member.together(begin)
        try:
            yield began
        finally:
            run.member.together(end)


def sleep_until(moment: float) -> None:
    time.sleep(max(0.0, moment - time.time()))


def sit_out(run: Run, operation: str, began: float) -> None:
    """Wait until the failure has lasted OUTAGE_SECONDS, and save the output of `status` meanwhile."""
    for seconds in STATUS_SECONDS:
        sleep_until(began + seconds)
        run.save_status(operation, began)
    sleep_until(began + OUTAGE_SECONDS)


def _boot_if_off(worker: Worker) -> None:
    if not worker.running:
        worker.boot()


POWER_OFF = Failure("powered off", Worker.power_off, Worker.boot)
POWER_OFF_WITH_CONTROLLER = Failure("powered off with the controller", Worker.power_off, Worker.boot, True)
POWER_FAILURE = Failure("power failure", Worker.power_off, Worker.boot, indexes=(FAILING, SECOND, THIRD))
TWO_WORKERS_OFF = Failure("both powered off", Worker.power_off, _boot_if_off, indexes=(FAILING, SECOND))
CUT = Failure("cut off", Worker.cut, Worker.reconnect)
CUT_WITH_CONTROLLER = Failure("cut off with the controller", Worker.cut, Worker.reconnect, True)
KUBELET_HANGS = Failure("kubelet hangs", Worker.hang_kubelet, Worker.resume_kubelet)
