"""Test that the rollout of a StatefulSet replaces one member of a leader group at a time."""

import contextlib
import functools
import json
import time
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from testbed.installation.chart import RELEASE
from testbed.services import replication
from testbed.services.clients import client
from testbed.services.databases import lost_writes
from testbed.services.group import ENTRIES, POLL_SECONDS, SWITCHOVER, Group, Setup
from testbed.services.outage import webhook_down
from testbed.services.packages import HTTP_PORT, POSTGRESQL, PUBLIC_REDIS, WEB
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import LEADER, REPLICAS, Workload, host_volumes, until
from webhook.admission.rollouts import OUTAGE_SECONDS

PER_SECOND = 4
OBSERVE_SECONDS = 30
"""How long a broken release stays after its first pod has been created."""

UNDO_SECONDS = 10

_FAILING = "failing"
_UNGUARDED = "test-services/unguarded"
_SETUPS = {
    "redis": Setup(PUBLIC_REDIS, volumes=True, ready_command=False),
    "postgresql": Setup(POSTGRESQL, volumes=True),
}


@dataclass
class _Progress:
    """What a rollout has done to the pods since this was created."""

    workload: Workload
    old: set[str] = field(init=False)
    leaders: list[str] = field(default_factory=list)
    worked: set[str] = field(default_factory=set)
    """The pods that are old, or have been Ready. A handover may make them unready, but that is not a replacement."""
    deleted: int = 0
    created: int = 0
    max_replaced: int = 0

    def __post_init__(self) -> None:
        self.old = {pod.uid for pod in self.workload.pods()}
        self.worked |= self.old
        self.observe()

    def observe(self) -> None:
        pods = self.workload.pods()
        remaining = {pod.uid for pod in pods if not pod.terminating}
        self.worked |= {pod.uid for pod in pods if pod.ready}
        self.deleted, self.created = len(self.old - remaining), len(remaining - self.old)
        self.max_replaced = max(self.max_replaced, REPLICAS - len(remaining & self.worked))
        self.leaders += [pod.uid for pod in pods if pod.labeled(LEADER) and [pod.uid] != self.leaders[-1:]]

    def until(self, what: str, condition: Callable[[], object]) -> None:
        def is_met() -> object:
            self.observe()
            return condition()

        until(what, is_met, poll=POLL_SECONDS)

    def complete(self) -> None:
        self.until("the rollout to complete", self.workload.rolled_out)

    def stall(self) -> None:
        self.until("a pod of the broken release", lambda: self.created)
        end = time.monotonic() + OBSERVE_SECONDS
        self.until("the end of the observation", lambda: time.monotonic() > end)

    def judge(self, result: Result, *, deleted: int) -> None:
        result.note = f"deleted: {self.deleted}, at once: {self.max_replaced}, handovers: {self.handovers}"
        if result.judged:
            result.require(self.max_replaced <= 1, f"{self.max_replaced} pods were replaced at once")
            result.require(self.deleted == deleted, f"{self.deleted} pods were deleted instead of {deleted}")

    @property
    def handovers(self) -> int:
        return max(0, len(self.leaders) - 1)


def _release(workload: Workload, image: str) -> None:
    """Start the rollout of a new revision, even if the image stays the same."""
    changes = [
        {"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image},
        {"op": "add", "path": "/spec/template/metadata/annotations/release", "value": uuid.uuid4().hex},
    ]
    workload.kubectl("patch", workload.reference, "--type=json", f"--patch={json.dumps(changes)}")


def _move_leader(workload: Workload, ordinal: int) -> None:
    """Make the pod with an ordinal the leader, and wait until all pods are available."""
    name = f"{workload.name}-{ordinal}"

    def leads() -> bool:
        leader = workload.leader()
        if leader.name != name and SWITCHOVER not in leader.raw["metadata"]["annotations"]:
            workload.patch(leader.path, {"metadata": {"annotations": {SWITCHOVER: name}}})
        return leader.name == name and workload.rolled_out()

    replication.settle(leads, poll=POLL_SECONDS)  # The members become unready only a moment after the label has moved.


@contextlib.contextmanager
def _step(run: Run, group: Group, name: str, *, deleted: int, judged: bool = True) -> Iterator[_Progress]:
    """Write through the leader's Service during the block, and then judge the pods and the data."""
    database, address, key = group.database, group.workload.address("-leader"), uuid.uuid4().hex
    progress = _Progress(group.workload)
    with client(functools.partial(database.add, address, key), PER_SECOND / database.COST) as traffic:
        yield progress
    result = Result(name, traffic.ended - traffic.began, traffic, judged=judged)
    progress.judge(result, deleted=deleted)
    if judged:
        until("the leader's Service to work", lambda: database.is_master(address), poll=POLL_SECONDS)
        missing = sum(ENTRIES - database.count_entries(address, old) for old in group.keys)
        result.lost = missing, len(lost_writes(database, address, key, traffic))
        result.require(traffic.succeeded, "no write succeeded")
        result.require(result.lost == (0, 0), "entries or acknowledged writes were lost")
        result.require(deleted > 1 or progress.handovers <= 1, f"there were {progress.handovers} handovers")
    run.record(result)


def _releases(run: Run, name: str, setup: Setup, ordinal: int) -> None:
    group = Group.create(run, setup)
    group.fill()
    workload, image = group.workload, group.workload.container["image"]

    def break_release() -> None:
        _move_leader(workload, ordinal)
        with _step(run, group, f"{name}/broken", deleted=1) as progress:
            _release(workload, f"{image}-mistyped")
            progress.stall()

    _move_leader(workload, ordinal)
    with _step(run, group, f"{name}/good", deleted=REPLICAS) as progress:
        _release(workload, image)
        progress.complete()
    break_release()
    with _step(run, group, f"{name}/undo", deleted=1) as progress:
        workload.kubectl("rollout", "undo", workload.reference)
        progress.complete()
    break_release()
    with _step(run, group, f"{name}/corrected", deleted=REPLICAS) as progress:
        _release(workload, image)
        progress.complete()


def _unguarded(run: Run, name: str) -> None:
    """Release a mistyped image to pods for which the API server does not call the guard."""
    group = Group.create(run, _SETUPS["redis"])
    workload = group.workload
    _move_leader(workload, REPLICAS - 1)
    workload.kubectl("label", "pods", "--all", f"{_UNGUARDED}=true")
    with _step(run, group, name, deleted=1, judged=False) as progress:
        _release(workload, f"{workload.container['image']}-mistyped")
        progress.stall()


@contextlib.contextmanager
def _with_exemption(product: Product) -> Iterator[None]:
    """Exempt the pods with a label from the guard, so that the control runs beside the other groups."""
    configuration = f"validatingwebhookconfiguration/{RELEASE}"

    def select(*expressions: object) -> None:
        entry = {"name": "rollout.habitat.sh", "objectSelector": {"matchExpressions": expressions or None}}
        # Helm would refuse the next upgrade if another manager owned the field.
        product.cluster.kubectl("patch", configuration, "--field-manager=helm", "-p", json.dumps({"webhooks": [entry]}))

    select({"key": _UNGUARDED, "operator": "DoesNotExist"})
    try:
        yield
    finally:
        select()


def _web(run: Run, release: str) -> Workload:
    web = run.new(WEB[release], "--topology=leader", "--storage=1Gi")
    run.cleanup.enter_context(host_volumes(web, run.scratch, 0o777))
    web.apply()
    return web


def _crashes_when_ready(run: Run, name: str) -> None:
    """Release a package whose pods are Ready for less than minReadySeconds, right after a handover."""
    image, web = run.product.image(WEB["listens-and-exits"]), _web(run, "healthy")
    _move_leader(web, REPLICAS - 1)
    progress, result = _Progress(web), Result(name)
    _release(web, image)
    progress.stall()
    progress.judge(result, deleted=1)
    run.record(result)


def _all_down(run: Run, name: str) -> None:
    """Repair a group whose pods all run, but never listen."""
    image, web = run.product.image(WEB["healthy"]), _web(run, "hangs")
    until("all pods to run", lambda: [pod.raw["status"]["phase"] for pod in web.pods()] == ["Running"] * REPLICAS)
    time.sleep(OUTAGE_SECONDS)
    assert not any(pod.ready for pod in web.pods()), "a pod of the broken release is Ready"
    began, progress = time.monotonic(), _Progress(web)
    _release(web, image)
    progress.complete()
    run.record(Result(name, time.monotonic() - began, note=f"at once: {progress.max_replaced}"))


def _undo_in_outage(run: Run, name: str, release: str) -> None:
    """Undo a release after whose first pod all members have failed their readiness probe for a while."""
    image, web = run.product.image(WEB[release]), run.new(WEB["healthy"], "--topology=leader", "--storage=1Gi")
    check = f"test ! -e /hab/svc/web/data/{_FAILING} && wget -qO /dev/null http://127.0.0.1:{HTTP_PORT}/"
    web.container["readinessProbe"] = {
        "exec": {"command": ["/bin/sh", "-c", check]},
        "periodSeconds": 2,
        "timeoutSeconds": 9,
        "failureThreshold": 1,
    }
    run.cleanup.enter_context(host_volumes(web, run.scratch, 0o777))
    markers = [volume / _FAILING for volume in (run.scratch / web.namespace).iterdir()]
    progress = _Progress(web.start())

    def has_started() -> bool:
        pod = web.pods()[-1]
        return pod.uid not in progress.old and (
            pod.ready or (release == "hangs" and pod.raw["status"]["phase"] == "Running")
        )

    _release(web, image)
    progress.until("the first pod of the release", has_started)
    for marker in markers:
        marker.touch()
    progress.until("the outage", lambda: not any(pod.ready for pod in web.pods()))
    time.sleep(1.5 * OUTAGE_SECONDS)
    undo = _Progress(web)
    web.kubectl("rollout", "undo", web.reference)
    began = time.monotonic()
    undo.until("the deletion of the broken pod", lambda: undo.deleted)
    until_deletion = time.monotonic() - began
    undo.until("its replacement", lambda: undo.created)
    seconds = time.monotonic() - began
    for marker in markers:
        marker.unlink()
    progress.complete()
    result = Result(name, seconds)
    progress.judge(result, deleted=1)
    result.note += f"; time: until the new pod exists; the broken one was deleted after {until_deletion:.1f} s"
    result.require(seconds <= UNDO_SECONDS, f"the replacement took over {UNDO_SECONDS} s ({result.note})")
    run.record(result)


def _without_webhook(run: Run, name: str) -> None:
    """Scale down, drain a node, and delete a pod. No pod can be created meanwhile, so each step leaves one less."""
    web, cluster = _web(run, "healthy"), run.product.cluster
    web.wait_for_rollout()
    worker = web.pods()[0].node
    with webhook_down(run), contextlib.ExitStack() as cordon:
        began = time.monotonic()
        web.scale(REPLICAS - 1)
        web.wait_for_rollout()
        cordon.callback(cluster.kubectl, "uncordon", worker)
        cluster.kubectl("drain", worker, "--delete-emptydir-data", "--timeout=120s")
        web.kubectl("delete", "pods", "--all")
        result = Result(name, time.monotonic() - began, note="time: all three steps")
        result.require(not web.pods(), "a pod is left")
    run.record(result)


def _scenario(name: str, function: Callable[..., None], **arguments: object) -> Scenario:
    return Scenario(name, [name], functools.partial(function, name=name, **arguments), batch=_BATCH)


_BATCH = Batch("rollouts", _with_exemption)
WITHOUT_WEBHOOK = "rollout/webhook-down"
SCENARIOS = [
    *(
        _scenario(f"rollout/{database}/leader-{ordinal}", _releases, setup=setup, ordinal=ordinal)
        for database, setup in _SETUPS.items()
        for ordinal in range(REPLICAS)
    ),
    _scenario("rollout/unguarded", _unguarded),
    _scenario("rollout/crashes-when-ready", _crashes_when_ready),
    _scenario("rollout/all-down", _all_down),
    _scenario("rollout/undo-in-outage/never-ready", _undo_in_outage, release="hangs"),
    _scenario("rollout/undo-in-outage/was-ready", _undo_in_outage, release="healthy"),
    Scenario(
        WITHOUT_WEBHOOK, [WITHOUT_WEBHOOK], functools.partial(_without_webhook, name=WITHOUT_WEBHOOK), exclusive=True
    ),
]
