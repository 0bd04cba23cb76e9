"""Change the configuration of four pods of HAProxy under a client, by rollout and live."""

import contextlib
import functools
import time
import uuid
from collections.abc import Callable, Iterator

from testbed.node.pods import Pods
from testbed.services import consumers, containers
from testbed.services.clients import FAILURES, Redis, Traffic, client, http_get
from testbed.services.databases import lost_writes
from testbed.services.group import Group, Setup
from testbed.services.packages import GREETER, HTTP_PORT, RECONFIGURING_GREETER, REDIS
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import LEADER, Workload, until
from webhook.common.names.keys import CONFIG_GENERATION

PODS, PER_SECOND, CHANGES = 4, 20, 5
BROKEN_SECONDS, EVENT_SECONDS, RELOAD_SECONDS = 300, 30, 30
ENDPOINT_SECONDS = 5
"""Any Service sends requests to a killed container until Kubernetes has removed its endpoint."""
REFUSED, INVALID = 'timeout = "soon"', 'greeting = "hello'
ANNOTATIONS = {"configmap": "config-map", "secret": "config-secret", "file": "files-secret"}


@contextlib.contextmanager
def _starting_rollouts(product: Product) -> Iterator[None]:
    product.set_values("rings.startRollouts=true")
    try:
        yield
    finally:
        product.set_values("rings.startRollouts=false")


def write(workload: Workload, source: str, text: str) -> None:
    """Apply the object that is named after a source."""
    kind, field = ("ConfigMap", "data") if source == "configmap" else ("Secret", "stringData")
    content = {"page" if source == "file" else "user.toml": text}
    manifest = {"apiVersion": "v1", "kind": kind, "metadata": {"name": source}, field: content}
    Pods(workload.product.cluster, workload.namespace).apply([manifest])


def _start(run: Run, source: str, mode: str, package: str = GREETER) -> Workload:
    workload = run.new(package, "--restricted", f"--replicas={PODS}")
    workload.annotations.update({f"habitat.sh/{ANNOTATIONS[source]}": source, "habitat.sh/config-update": mode})
    workload.container["resources"] = {"requests": {"cpu": "100m"}}
    workload.spec["minReadySeconds"] = 0
    write(workload, source, _text(source, "first"))
    workload.start()
    until("the first greeting", lambda: _all_greet(workload, "first"), 60)
    return workload


def _text(source: str, greeting: str) -> str:
    return greeting if source == "file" else f'greeting = "{greeting}"'


def _all_greet(workload: Workload, greeting: str) -> bool:
    try:
        return all(http_get(pod.address, HTTP_PORT).decode() == greeting for pod in workload.pods())
    except FAILURES:
        return False


def _is_rolled_out(workload: Workload, greeting: str) -> bool:
    return workload.rolled_out() and _all_greet(workload, greeting)


def _requests(workload: Workload) -> contextlib.AbstractContextManager[Traffic]:
    address = workload.address()
    until("a response from the Service", lambda: consumers.serves(address), 30)
    return client(lambda _: http_get(address, HTTP_PORT), PER_SECOND)


def _roll_out(workload: Workload, source: str, text: str) -> None:
    """Change a source. The controller may not read Secrets, so they get a checksum, as from a Helm chart."""
    write(workload, source, text)
    if source != "configmap":
        path = f"/apis/apps/v1/namespaces/{workload.namespace}/deployments/{workload.name}"
        checksum = {"checksum/config": uuid.uuid5(uuid.NAMESPACE_URL, text).hex}
        workload.patch(path, {"spec": {"template": {"metadata": {"annotations": checksum}}}})


def _valid_changes(run: Run, name: str) -> None:
    source = name.rpartition("/")[2]
    workload = _start(run, source, "rollout")
    for number in range(run.options.repeats(CHANGES)):
        greeting = f"change-{number}"
        with _requests(workload) as traffic:
            _roll_out(workload, source, _text(source, greeting))
            until("the rollout", functools.partial(_is_rolled_out, workload, greeting), poll=1)
        result = Result(name, traffic.ended - traffic.began, traffic)
        result.require_no_failed_request()
        run.record(result)


def _broken_change(run: Run, name: str) -> None:
    source, text, cause = (
        ("secret", INVALID, "not valid TOML at line 1")
        if name.endswith("invalid")
        else ("configmap", REFUSED, "failing with the current ConfigMap")
    )
    workload = _start(run, source, "rollout")
    old = {pod.uid for pod in workload.pods()}
    seconds = BROKEN_SECONDS * run.options.scale
    with _requests(workload) as traffic:
        _roll_out(workload, source, text)
        time.sleep(max(seconds / 2, 90))  # The kubelets have refreshed all mounts by then.
        victim = next(pod for pod in workload.pods() if pod.uid in old and pod.ready)
        killed_at = time.time()
        containers.kill(victim)
        time.sleep(seconds / 2)
        until(
            f"{victim.name} to serve again",
            lambda: any(p.uid == victim.uid and p.restarts and p.ready for p in workload.pods()),
            60,
        )
        status = run.status()
        run.save_status(name, killed_at)
        _roll_out(workload, source, _text(source, "first"))
        until("the revert", lambda: _is_rolled_out(workload, "first"), poll=1)
    result = Result(name, traffic=traffic, note="failed only as the container was killed" if traffic.failed else "")
    others = [at for at, _ in traffic.failed if not killed_at - 1 < at < killed_at + ENDPOINT_SECONDS]
    result.require(traffic.succeeded and not others, "requests failed")
    result.require(status.returncode == 1 and cause in status.stdout, "status does not name the cause")
    result.require(run.status().returncode == 0, "status reports an error after the revert")
    run.record(result)


def _common_generation(workload: Workload) -> str | None:
    generations = {pod.raw["metadata"]["annotations"].get(CONFIG_GENERATION) for pod in workload.pods()}
    return generations.pop() if len(generations) == 1 else None


def _has_stalled(workload: Workload) -> bool:
    selector = "--field-selector=reason=ConfigurationStalls"
    return bool(workload.product.cluster.get("events", selector, "-n", workload.namespace)["items"])


def _refused_live(run: Run, name: str) -> None:
    """Use new pods for each try, so that its Event is not a repetition of the last one."""
    for number in range(run.options.repeats(CHANGES)):
        if number:
            run.renew_namespace()
        workload = _start(run, "configmap", "live")
        good = until("the generation", functools.partial(_common_generation, workload))
        began = time.monotonic()
        write(workload, "configmap", REFUSED)
        until("the Event", functools.partial(_has_stalled, workload), 2 * EVENT_SECONDS, 1)
        result = Result(name, time.monotonic() - began, note="time until the Event")
        result.require(time.monotonic() - began <= EVENT_SECONDS, f"no Event in {EVENT_SECONDS} s")
        # The kubelet may bring the change to another pod at any time. That pod is then annotated, because it crashes.
        for _ in range(EVENT_SECONDS):
            changed = [p for p in workload.pods() if p.raw["metadata"]["annotations"][CONFIG_GENERATION] != good]
            result.require(not any(consumers.serves(pod.address) for pod in changed), "a working pod was notified")
            time.sleep(1)
        run.save_status(name, time.time())
        write(workload, "configmap", _text("configmap", "first"))
        until("the revert", functools.partial(_all_greet, workload, "first"), 120)
        run.record(result)


def _reloaded_live(run: Run, name: str) -> None:
    workload = _start(run, "configmap", "live", RECONFIGURING_GREETER)

    def change() -> None:
        write(workload, "configmap", _text("configmap", "second"))
        until("the new greeting", lambda: _all_greet(workload, "second"), 120)

    result = consumers.observe(change, {name: workload})[name]
    result.require(result.seconds and result.seconds <= RELOAD_SECONDS, f"not reloaded in {RELOAD_SECONDS} s")
    run.record(consumers.require_undisturbed(result))


def _leader_group(run: Run, name: str) -> None:
    group = Group.create(run, Setup(REDIS))
    workload = group.workload
    write(workload, "configmap", "maxclients = 100")
    workload.annotations.update({"habitat.sh/config-map": "configmap", "habitat.sh/config-update": "rollout"})
    workload.start()
    group.settle()
    group.fill()
    old, leaders = {pod.uid for pod in workload.pods()}, set()

    def is_replaced() -> bool:
        pods = workload.pods()
        leaders.update(pod.uid for pod in pods if pod.labeled(LEADER))
        return old.isdisjoint(pod.uid for pod in pods) and workload.rolled_out()

    with group.writes(PER_SECOND) as traffic:
        write(workload, "configmap", "maxclients = 200")
        until("the rollout", is_replaced)
        group.settle()
    (key,) = group.clients
    lost = lost_writes(group.database, workload.leader().address, key, traffic)
    result = Result(name, traffic=traffic)
    group.judge_recovery(result)
    result.lost = (result.lost or (0,))[0], len(lost)
    result.require(not lost, "acknowledged writes were lost")
    with contextlib.closing(Redis(workload.leader().address)) as leader:
        result.require("200" in str(leader("CONFIG", "GET", "maxclients")), "the leader has the old setting")
    result.require(len(leaders) == 2, f"{len(leaders) - 1} handovers")
    run.record(result)


_OPERATIONS: dict[str, Callable[..., None]] = {
    **{f"config/rollout/{source}": _valid_changes for source in ANNOTATIONS},
    "config/rollout/refused": _broken_change,
    "config/rollout/invalid": _broken_change,
    "config/rollout/leader": _leader_group,
    "config/live/refused": _refused_live,
    "config/live/reconfigure": _reloaded_live,
}
_BATCH = Batch("rings.startRollouts", _starting_rollouts)
SCENARIOS = [
    Scenario(name, [name], functools.partial(run, name=name), batch=_BATCH) for name, run in _OPERATIONS.items()
]
