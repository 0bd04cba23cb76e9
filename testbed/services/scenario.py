"""Run a scenario in a namespace of its own, and record its results."""

import contextlib
import fnmatch
import math
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import CompletedProcess

from testbed.services import evidence, silence
from testbed.services.cohort import Cohort, Member
from testbed.services.former_members import make_old
from testbed.services.product import Product
from testbed.services.results import Result, progress_line, report
from testbed.services.workload import Workload, until

LABELS = {"habitat.sh/injection": "enabled", "app.kubernetes.io/created-by": "test-services"}


def matches(operation: str, pattern: str) -> bool:
    return fnmatch.fnmatchcase(operation, pattern) or fnmatch.fnmatchcase(operation, f"{pattern}/*")


@dataclass(frozen=True, slots=True)
class Options:
    """What to run, and how much of it. See `--help`."""

    patterns: Sequence[str]
    scale: float
    entries: int
    rings: int
    kept_connection: bool
    annotations: Mapping[str, str]
    groups: int
    tries: int
    probe_period: int | None
    with_controller: bool
    former_members: int = 0

    def selects(self, operation: str) -> bool:
        return any(matches(operation, pattern) for pattern in self.patterns or ["*"])

    def repeats(self, full: int) -> int:
        return math.ceil(round(full * self.scale, 6))


@dataclass(frozen=True, slots=True)
class Batch:
    """Scenarios with equal batches run at once, as one cohort, inside the context that `stage` returns."""

    name: str
    stage: Callable[[Product], contextlib.AbstractContextManager[object]] = contextlib.nullcontext


@dataclass(frozen=True, slots=True)
class Scenario:
    """Operations that share a workload.

    An exclusive scenario changes the installation, so it runs alone. A grouped one runs once for each of `--groups`.
    """

    name: str
    operations: Sequence[str]
    run: Callable[[Run], None]
    exclusive: bool = False
    batch: Batch | None = None
    grouped: bool = False


@dataclass
class Run:
    """One execution of a scenario. `number` tells apart its executions, with all groups and Supervisors.

    Logs are saved below the folder `evidence`. Whatever is added to `cleanup` ends with the namespace.
    """

    scenario: Scenario
    product: Product
    options: Options
    scratch: Path
    evidence: Path
    number: int = 0
    member: Member = field(default_factory=lambda: Member(Cohort()))
    cleanup: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)
    namespace: str = ""
    finished: bool = False
    results: list[Result] = field(default_factory=list)

    def new(self, ident: str, *options: str, tree: Path | None = None) -> Workload:
        workload = Workload.new(self.product, self.namespace, ident, *options, tree=tree)
        workload.annotations.update(self.options.annotations)
        if self.options.former_members:
            workload.on_rolled_out = lambda pods: make_old(pods, self.options.former_members)
        if self.options.probe_period and "readinessProbe" in workload.container:
            workload.container["readinessProbe"]["periodSeconds"] = self.options.probe_period
        return workload

    def share_ring(self) -> None:
        """Put all later workloads of the namespace into the ring default."""
        self.product.cluster.kubectl(
            "annotate", "namespace", self.namespace, "default.habitat.sh/ring=default", "--overwrite"
        )

    def record(self, result: Result) -> None:
        result.supervisor = self.product.packages.version
        self.results.append(result)
        report(progress_line(result))
        if result.misses:
            folder = self.evidence / f"{result.operation.replace('/', '-')}-{self.namespace}-{len(self.results)}"
            evidence.save(self.product, self.namespace, result, folder)
            report(f"logs and Events: {folder}")

    def status(self, *options: str) -> CompletedProcess[str]:
        return self.product.attempt("status", "-n", self.namespace, *options)

    def save_status(self, operation: str, began: float) -> None:
        """Save the output of `status` during a failure. It takes CPU time, so only the first group does this, once."""
        if self.number == 0 and all(result.operation != operation for result in self.results):
            name = f"{operation.replace('/', '-')}-{self.product.packages.version}-{time.time() - began:.0f}s.txt"
            evidence.save_status(self.product, self.namespace, self.evidence / "status" / name)

    def renew_namespace(self) -> None:
        """Delete the namespace with its workloads, and continue in a new one."""
        self.cleanup.close()
        self.namespace = self.cleanup.enter_context(self.product.cluster.namespace(labels=LABELS))

    def execute(self) -> None:
        """Run the scenario. An error ends it and counts as a miss, but other scenarios continue."""
        with self.cleanup:
            try:
                with contextlib.ExitStack() as membership:
                    membership.callback(self.member.leave)
                    self.renew_namespace()
                    report(f"{self.scenario.name}: started in namespace {self.namespace}")
                    with silence.checked(self.scenario.name, self.status, self.record):
                        self.scenario.run(self)
            except Exception as error:  # noqa: BLE001 - it is reported, with its traceback
                self.record(Result(self.scenario.name).abort(error))
        self.finished = True
        # Terminating pods would take CPU time from the next scenario.
        with contextlib.suppress(AssertionError):
            until("the pods to end", lambda: not self.product.cluster.get("pods", "-n", self.namespace)["items"], 60, 1)

    def delete_namespace(self) -> None:
        """Clean up after an interrupt, which does not unwind the threads that run scenarios."""
        if self.namespace and not self.finished:
            self.product.cluster.delete({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}})
