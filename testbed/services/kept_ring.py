"""Upgrade a namespace whose workloads share the ring default, replace each pod, and then separate the workloads."""

import contextlib
import dataclasses
from collections.abc import Iterator, Sequence

from testbed.installation.chart import NAMESPACE
from testbed.manual.reader import Reader
from testbed.node.installation import DEPLOYMENTS
from testbed.services import nodes, upgrade
from testbed.services.clients import client, http_get
from testbed.services.consumers import serves, start
from testbed.services.group import Group, Setup
from testbed.services.packages import HTTP_PORT, POSTGRESQL, PROXIES, REDIS, WEB
from testbed.services.procedures.setting import reader_for
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import REPLICAS, Pod, Workload, until

NAME, RELEASE = "rings/kept", "0.12.0"
PAGE, SEPARATE = "rings.md", "Separate the workloads of a namespace"
_PER_SECOND = 2


@dataclasses.dataclass(frozen=True, slots=True)
class _Application:
    web: Workload
    proxy: Workload
    idle: Workload
    groups: Sequence[Group]

    @property
    def workloads(self) -> list[Workload]:
        return [self.web, self.proxy, self.idle, *(group.workload for group in self.groups)]

    def rings(self) -> set[str]:
        return {pod.raw["metadata"]["labels"]["habitat.sh/ring"] for each in self.workloads for pod in each.pods()}


def _start(run: Run) -> _Application:
    tree = tree_of(RELEASE)
    web = run.new(WEB["healthy"], "--restricted", "--replicas=1", tree=tree)
    proxy, idle = (
        run.new(PROXIES["first"], "--restricted", f"--name={name}", "--replicas=1", tree=tree)
        for name in ("proxy", "idle")
    )
    for workload in (proxy, idle):
        workload.annotations["habitat.sh/bind"] = "backend:web.default"
    idle.spec["replicas"] = 0
    start(web, proxy, idle)
    setups = (Setup(package, volumes=True, resources={"requests": {"cpu": "100m"}}) for package in (REDIS, POSTGRESQL))
    groups = [Group.create(run, setup, tree) for setup in setups]
    # Group.create has enforced Pod Security for PostgreSQL, which the next pods of Redis would not meet.
    web.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce-")
    for group in groups:
        group.fill()
    return _Application(web, proxy, idle, groups)


@contextlib.contextmanager
def _under_load(run: Run, application: _Application, step: str, rings: set[str]) -> Iterator[Result]:
    """Require that the block keeps each acknowledged write, and ends with a served proxy and these rings."""
    result, address = Result(f"{NAME}/{step}/proxy"), application.proxy.address()
    until("the proxy to serve", lambda: serves(address), 60)
    with contextlib.ExitStack() as clients:
        result.traffic = clients.enter_context(client(lambda _: http_get(address, HTTP_PORT), _PER_SECOND))
        leaders = [group.workload.address("-leader") for group in application.groups]
        writes = [
            clients.enter_context(g.writes(_PER_SECOND, to)) for g, to in zip(application.groups, leaders, strict=True)
        ]
        yield result
        until("the proxy to serve", lambda: serves(address), 60)
    result.require(application.rings() == rings, f"the pods are in the rings {sorted(application.rings())}")
    run.record(result)
    for group, traffic in zip(application.groups, writes, strict=True):
        keys, result = group.keys, Result(f"{NAME}/{step}/{group.workload.name}", traffic=traffic)
        group.judge_recovery(result, is_planned=True)
        group.keys = keys
        run.record(result)


def _replace(workload: Workload, old: Pod) -> None:
    workload.product.cluster.administer("DELETE", old.path)
    until("a new pod", lambda: (pods := workload.pods()) and all(pod.uid != old.uid for pod in pods))


def _replace_without_controllers(run: Run, application: _Application, result: Result) -> None:
    """Replace each member while it follows. Its successor gets no peers, so the controllers return in between."""
    cluster, deployment = run.product.cluster, f"deployment/{DEPLOYMENTS['admission']}"

    def restart_webhook() -> None:
        for verb in ("restart", "status"):
            cluster.kubectl("-n", NAMESPACE, "rollout", verb, deployment)

    for ordinal in range(REPLICAS):
        for group in application.groups:
            if group.workload.leader().name == f"{group.workload.name}-{ordinal}":
                run.product.run("switchover", group.workload.reference, "-n", run.namespace)
                group.settle()
        with nodes.without_controllers(run):
            if ordinal == 0:
                run.member.together(restart_webhook)
                application.idle.scale(1)
                for workload in (application.web, application.proxy):
                    _replace(workload, workload.pods()[0])
            for group in application.groups:
                _replace(group.workload, next(p for p in group.pods() if p.name.endswith(f"-{ordinal}")))
            result.require(application.rings() == {"default"}, "a pod has left its ring without the controllers")
        for group in application.groups:
            group.settle()
    application.idle.wait_for_rollout()
    result.require(serves(application.idle.address()), "the workload that had no pods does not serve")


def _separate(run: Run, application: _Application, reader: Reader) -> None:
    reader.follow(PAGE, SEPARATE, 3)
    for name in ("proxy", "idle"):
        annotations = '{"habitat.sh/bind": "backend:service/web", "habitat.sh/ring": "proxy"}'
        patch = f'{{"spec": {{"template": {{"metadata": {{"annotations": {annotations}}}}}}}}}'
        reader.run(
            f"kubectl -n shop patch deployment/{name} -p '{patch}'", f"kubectl -n shop rollout status deployment/{name}"
        )
    for group in application.groups:
        reader.words["redis"] = group.workload.name
        reader.follow(PAGE, "Move a group to another ring", 2, 3)
        group.settle()
    until("the old ring to go", lambda: "deleted Service" in reader.follow(PAGE, SEPARATE, 5), 60, 5)
    until("status to report no error", lambda: run.status().returncode == 0, 90, 5)
    assert "ring default" not in reader.follow(PAGE, SEPARATE, 6), "status still shows the ring default"


def _run(run: Run) -> None:
    run.member.together(lambda: run.product.install(tree_of(RELEASE)))
    application = _start(run)
    with _under_load(run, application, "upgrade", {"default"}) as result:
        before = {(pod.uid, pod.restarts) for each in application.workloads for pod in each.pods()}
        run.member.together(run.product.install)
        after = {(pod.uid, pod.restarts) for each in application.workloads for pod in each.pods()}
        result.require(before == after, "a pod has restarted")
        result.require("DefaultRingShared" in run.status().stdout, "status does not note the shared ring")
    with _under_load(run, application, "without-controllers", {"default"}) as result:
        _replace_without_controllers(run, application, result)
    with _under_load(run, application, "rollout", {"default"}):
        for workload in application.workloads:
            workload.restart()
    names = {"web", "proxy", *(group.workload.name for group in application.groups)}
    with _under_load(run, application, "separate", names) as result:
        _separate(run, application, reader_for(run))
        (later,) = run.new(WEB["healthy"], "--name=later", "--group=later", "--replicas=1").start().pods()
        result.require(
            later.raw["metadata"]["labels"]["habitat.sh/ring"] == "web--later", "a new workload shares a ring"
        )


SCENARIOS = [Scenario(NAME, [NAME], _run, batch=Batch(NAME, upgrade.restored))]
