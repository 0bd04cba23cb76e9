"""Run the same images as root and hardened, and compare what their services find and serve, also after restarts."""

import contextlib
import functools
import itertools
import json
import signal
import statistics
import time
from collections.abc import Callable, Mapping
from datetime import datetime
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.client import KubectlError
from testbed.node import comparison
from testbed.node.comparison import USERS, Case
from testbed.node.pods import Manifest, Pods
from testbed.releases import LAST_RELEASE
from testbed.services import containers, nodes, runtimes
from testbed.services.clients import FAILURES, http_get
from testbed.services.databases import database_of
from testbed.services.exporter import exported_image
from testbed.services.group import Group
from testbed.services.nodes import FAILING, POWER_OFF
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import REPLICAS, Pod, host_volumes, until

SERVE_SECONDS = 20
"""The time in which a restarted container must serve."""
FIRST_VOLUMES = "b77fff5e"
"""This commit has the first format of the volumes of hardened pods."""
DELAY_SECONDS = 1
"""A pod may be Ready this much later than with the last release."""

_IMAGES = {"plain": runtimes.PLAIN, "hook": runtimes.WITH_INSTALL_HOOK}
_GIVE_UP_SECONDS = 15
_RELEASED, _THIS_TREE = "old", "new"

Cases = Mapping[str, tuple[str, Case]]
"""The kind of image and the case of each pod, by its name."""


def _manifest(run: Run, name: str, kind: str, case: Case, program: str, **annotations: str) -> Manifest:
    image = exported_image(run.product, _IMAGES[kind], runtimes.packages())
    manifest = case.manifest(name, image, discovery="none", config=f'program = "{program}"', **annotations)
    manifest["spec"] |= {"nodeName": nodes.workers(run.product)[FAILING].name, "terminationGracePeriodSeconds": 1}
    del manifest["spec"]["containers"][0]["imagePullPolicy"]
    return manifest


def _pods(run: Run) -> dict[str, Pod]:
    listed = run.product.cluster.administer("GET", f"/api/v1/namespaces/{run.namespace}/pods")["items"]
    return {pod.name: pod for pod in map(Pod, listed)}


def _serves(pod: Pod, program: str) -> bool:
    with contextlib.suppress(*FAILURES):
        return bool(pod.address) and http_get(pod.address, comparison.PORT) == runtimes.RESPONSES[program]
    return False


def _wait_until_served(run: Run, program: str, cases: Cases, before: Mapping[str, Pod]) -> dict[str, float]:
    """Return the time from the start of each next container to its first response, or infinity without one."""
    seconds: dict[str, float] = {}

    def all_are_done() -> bool:
        for name, pod in _pods(run).items():
            running = pod.container.get("state", {}).get("running")
            if name in seconds or not running or (name in before and pod.restarts <= before[name].restarts):
                continue
            age = time.time() - datetime.fromisoformat(running["startedAt"]).timestamp()
            if _serves(pod, program):
                seconds[name] = age
            elif age > 3 * SERVE_SECONDS:
                seconds[name] = float("inf")
        return len(seconds) == len(cases)

    until("each container to serve", all_are_done, 400, 1)
    return seconds


def _compare(run: Run, event: str, cases: Cases, seconds: Mapping[str, float], starts: int) -> None:
    pods = Pods(run.product.cluster, run.namespace)

    def read_facts() -> dict[str, dict[str, str]] | None:
        with contextlib.suppress(KubectlError):  # The API server's connection to a kubelet dies in a reboot.
            return {name: comparison.facts_in(pods.log(name)) for name in cases}
        return None

    facts = until("the logs", read_facts, 60, 1)
    for name, (kind, case) in cases.items():
        result = Result(f"{run.scenario.name}/{event}", seconds[name])
        result.require(seconds[name] <= SERVE_SECONDS, f"{name} does not serve within {SERVE_SECONDS} s")
        result.require(facts[name].get("starts") == str(starts), f"the data of {name} is not that of {starts} starts")
        root = next(other for other, (image, pod) in cases.items() if (image, pod.user) == (kind, comparison.ROOT))
        if starts > 1 and case.user != comparison.ROOT:
            faults = comparison.faults_after_restart(facts[name], starts)
        else:
            faults = comparison.differences(facts[name], facts[root])
        for text in faults:
            is_unreadable = case.user == "1000" and text.startswith(("/hab/svc/web/var/", "/hab/svc/web/static/"))
            result.require(is_unreadable and " is None," in text, f"{name}: {text}")
        run.record(result)


def _reboot(run: Run, _: Mapping[str, Pod]) -> None:
    with POWER_OFF.during(run):
        pass


def _kill(_: Run, pods: Mapping[str, Pod]) -> None:
    for pod in pods.values():
        containers.kill(pod)


def _fail_liveness_probe(_: Run, pods: Mapping[str, Pod]) -> None:
    for pod in pods.values():
        containers.kill(pod, "hab-sup", signal.SIGSTOP)


_RESTARTS: Mapping[str, Callable[[Run, Mapping[str, Pod]], None]] = {
    "sigkill": _kill,
    "liveness": _fail_liveness_probe,
    "reboot": _reboot,
}


def _restarts(run: Run, program: str, kind: str) -> None:
    """Let half of the pods name their port. It is the other half for the next program, and for the other image."""
    offset = list(runtimes.RESPONSES).index(program) + list(_IMAGES).index(kind)
    chosen = [Case(user, bool(limit), (limit + offset) % 2 == 1) for user in USERS for limit in range(2)]
    cases = {case.name: (kind, case) for case in chosen}
    # The liveness probe of a pod with data would wait for five minutes.
    manifests = [_manifest(run, name, kind, case, program, stateless="true") for name, (_, case) in cases.items()]
    Pods(run.product.cluster, run.namespace).apply(manifests)
    _compare(run, "start", cases, _wait_until_served(run, program, cases, {}), 1)
    for starts, (event, restart) in enumerate(_RESTARTS.items(), 2):
        until("all pods to be Ready", lambda: all(pod.ready for pod in _pods(run).values()), 60, 1)
        before = _pods(run)
        restart(run, before)
        _compare(run, event, cases, _wait_until_served(run, program, cases, before), starts)


def _seconds_to_serve(run: Run, program: str, manifests: list[Manifest]) -> dict[str, float]:
    """Create pods at once, and return how long each one that serves has taken to become Ready."""
    cluster, seconds = run.product.cluster, dict[str, float]()
    path, began = f"/api/v1/namespaces/{run.namespace}/pods", time.monotonic()
    for manifest in manifests:
        cluster.administer("POST", path, manifest)
    while len(seconds) < len(manifests) and time.monotonic() - began < _GIVE_UP_SECONDS:
        for name, pod in _pods(run).items():
            if name not in seconds and pod.ready and _serves(pod, program):
                seconds[name] = time.monotonic() - began
        time.sleep(0.1)
    cluster.administer("DELETE", f"{path}?gracePeriodSeconds=0")
    return seconds


def _injected(run: Run, tree: Path, manifests: list[Manifest]) -> list[Manifest]:
    stdin = json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests})
    items: list[Manifest] = json.loads(run.product.run("inject", "-f", "-", tree=tree, stdin=stdin))["items"]
    return items


def _releases(run: Run, program: str) -> None:
    """Start each pod as the last release and this tree inject it. The webhook changes none without its label."""
    run.product.cluster.kubectl("label", "namespace", run.namespace, "habitat.sh/injection-")
    cases = [(kind, Case(*fields)) for kind in _IMAGES for fields in itertools.product(USERS, *[(False, True)] * 2)]
    trees = {_RELEASED: tree_of(LAST_RELEASE), _THIS_TREE: ROOT}
    by_release = [
        _injected(run, tree, [_manifest(run, f"{version}-{n}", *case, program) for n, case in enumerate(cases)])
        for version, tree in trees.items()
    ]
    pullers = [_manifest(run, kind, kind, Case(comparison.ROOT), program) for kind in _IMAGES]
    _seconds_to_serve(run, program, pullers)
    delays: dict[str, list[float]] = {}
    for number, ((kind, case), *manifests) in enumerate(zip(cases, *by_release, strict=True)):
        first = number % len(trees)
        seconds = _seconds_to_serve(run, program, manifests[first:] + manifests[:first])
        own = seconds.get(f"{_THIS_TREE}-{number}")
        result = Result(f"{run.scenario.name}/serves", own)
        result.require(own, f"{kind}-{case.name} does not serve")
        run.record(result)
        if own and (earlier := seconds.get(f"{_RELEASED}-{number}")):
            group = ("root" if case.user == comparison.ROOT else "hardened") + "-port" * case.names_port
            delays.setdefault(group, []).append(own - earlier)
    for name, values in delays.items():
        median, note = statistics.median(values), f"{len(values)} pairs, {min(values):.1f} to {max(values):.1f} s"
        result = Result(f"{run.scenario.name}/delay/{name}", median, note=note)
        result.require(median <= DELAY_SECONDS, f"the median delay is over {DELAY_SECONDS} s: {note}")
        run.record(result)


def _upgrade(run: Run, package: str) -> None:
    """Take a database with the first format of volumes through an upgrade, a rollout, and the kill of its leader."""
    product, tree, database = run.product, tree_of(FIRST_VOLUMES), database_of(package)
    run.member.together(lambda: product.install(tree))
    workload = run.new(package, "--topology=leader", "--storage=1Gi", "--restricted", tree=tree)
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    database.prepare(workload)
    group = Group(workload.start(), (), REPLICAS, database)
    group.settle()

    def kill_leader() -> None:
        old = workload.leader()
        containers.kill(old)
        until("its next container", lambda: any(p.uid == old.uid and p.restarts > old.restarts for p in group.pods()))

    steps = {"upgrade": lambda: run.member.together(product.install), "rollout": workload.restart, "kill": kill_leader}
    keys: list[str] = []
    for name, step in steps.items():
        result = Result(f"{run.scenario.name}/{name}")
        group.fill()
        keys = group.keys = [*keys, *group.keys]
        with group.writes(2) as result.traffic:
            step()
            group.judge_recovery(result)
        run.record(result)


SCENARIOS = [
    *(
        Scenario(name, [name], functools.partial(_upgrade, package=package), batch=Batch("hardened/upgrade"))
        for name, package in (("hardened/upgrade/redis", PUBLIC_REDIS), ("hardened/upgrade/postgresql", POSTGRESQL))
    ),
    *(
        Scenario(
            name, [name], functools.partial(_restarts, program=program, kind=kind), batch=Batch(name, nodes.reserved)
        )
        for program, kind in itertools.product(runtimes.RESPONSES, _IMAGES)
        if (name := f"hardened/{program}/{kind}")
    ),
    *(
        Scenario(name, [name], functools.partial(_releases, program=program), exclusive=True)
        for program in runtimes.RESPONSES
        if (name := f"hardened/releases/{program}")
    ),
]
