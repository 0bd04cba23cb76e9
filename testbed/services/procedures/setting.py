"""Provide what the examples of the manual assume: a namespace with storage, and workloads from `new`."""

import time
from collections.abc import Callable

from testbed.manual.documented import EXAMPLE_REGISTRY
from testbed.manual.reader import Reader
from testbed.node.storage import provisioning
from testbed.services.packages import PUBLIC_REDIS
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload


def reader_for(run: Run) -> Reader:
    """Return a reader whose commands use the scenario's namespace, registry, and Builder."""
    product, folder = run.product, run.scratch / run.namespace
    run.cleanup.enter_context(provisioning(product.cluster, run.namespace, folder / "volumes"))
    words = {"shop": run.namespace, EXAMPLE_REGISTRY: product.image(PUBLIC_REDIS).partition("/core/")[0]}
    return Reader(product.cluster, folder, words, PYTHONPATH=str(product.tree), HAB_BLDR_URL=product.builder.url)


def restrict(reader: Reader) -> None:
    reader.run("kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted")


def start_redis(run: Run, *options: str) -> Workload:
    return run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi", *options).start()


def procedure(name: str, follow: Callable[[Run, Reader], None], *, exclusive: bool = False) -> Scenario:
    """Return a scenario after which `status` must find nothing wrong."""

    def execute(run: Run) -> None:
        began = time.monotonic()
        follow(run, reader_for(run))
        result, status = Result(run.scenario.name, time.monotonic() - began), run.status()
        result.require(status.returncode == 0, f"status reports an error\n{status.stdout}")
        run.record(result)

    return Scenario(f"procedures/{name}", [f"procedures/{name}"], execute, exclusive=exclusive)
