"""Replace pods after `hab config apply` and `hab file upload`, while a client checks each response."""

import contextlib
import functools
import json
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from testbed.releases import LAST_RELEASE
from testbed.services import consumers, containers, nodes, previous
from testbed.services.clients import FAILURES, ResponseError, Traffic, client, http_get
from testbed.services.defaults import plain
from testbed.services.former_members import make_old
from testbed.services.packages import BINDING_GREETER, COPYING_GREETER, GREETER, HTTP_PORT, SLOW_GREETERS, WEB
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, Workload, until
from webhook.inject.saved_state import SAVE_SECONDS
from webhook.rings.core.pods import DELETION_COST

ROLLOUTS, PER_SECOND, FORMER_MEMBERS = 5, 20, 1000
DELAY_SECONDS = 4
"""A pod that waits may be Ready this much later than one that does not."""

PROBE_SECONDS = 1
"""The period of the startup probe. Two equal pods are Ready up to this far apart."""

NEW_PODS = 20
_GOSSIP_SECONDS = 25
"""In this time, gossip reaches a pod in a ring with 100 former members, and its service restarts."""

TIMED_PODS, _PODS_AT_ONCE = 10, 2
_LATE_SECONDS = 10
"""In this time after its first start, a service gets a late value, and reloads or begins to restart."""

_TEXT = "from the ring"


class Case(NamedTuple):
    """A workload. A `complex` one is hardened, and has a closed gateway, a group other than `default`, and a bind."""

    waits: bool = True
    is_annotated: bool = True
    """Whether `habitat.sh/wait-for-ring` states `waits`."""
    is_old: bool = False
    is_complex: bool = False
    replicas: int = 3
    has_file: bool = True
    topology: str = "standalone"
    package: str = GREETER
    former_members: int = FORMER_MEMBERS


def _start(run: Run, case: Case, name: str = "greeter") -> Workload:
    options = [f"--name={name}", f"--replicas={case.replicas}", f"--topology={case.topology}"]
    if case.is_complex:
        run.new(WEB["healthy"], "--replicas=1").apply()
        workload = run.new(BINDING_GREETER, *options, "--restricted", "--group=blue")
        workload.annotations.update({"habitat.sh/bind": "backend:service/web", "habitat.sh/gateway-auth": "managed"})
    else:
        workload = run.new(case.package, *options)
    workload.annotations["habitat.sh/config"] = 'greeting = "from the manifest"'
    if case.is_annotated:
        workload.annotations["habitat.sh/wait-for-ring"] = str(case.waits).lower()
    workload.container["resources"] = {"requests": {"cpu": "200m"}}
    workload.spec["minReadySeconds"] = 0
    return workload.start()


def _apply(workload: Workload, case: Case) -> None:
    """With a file, the right response needs both: the value makes the service read that file."""
    group = "greeter." + workload.annotations.get("habitat.sh/group", "default")
    script = f"""echo 'greeting = "{"" if case.has_file else _TEXT}"' | hab config apply {group} 1"""
    if case.has_file:
        script = f"printf '{_TEXT}' >/tmp/page && hab file upload {group} 1 /tmp/page && sleep 5 && {script}"
    workload.kubectl("exec", workload.pods()[0].name, "--", "sh", "-c", script)
    until("the applied value", lambda: all(_has_value(pod) and pod.ready for pod in workload.pods()), 90)
    if case.is_old:
        workload.on_rolled_out = lambda pods: make_old(pods, case.former_members, binds=())
    time.sleep(5)  # The restart for the value may yet make a pod unready.
    workload.wait_for_rollout()


def _request(address: str) -> None:
    if (text := http_get(address, HTTP_PORT).decode()) != _TEXT:
        raise ResponseError(f"the response is {text!r}")


def _has_value(pod: Pod) -> bool:
    try:
        _request(pod.address)
    except FAILURES:
        return False
    return True


def _requests(workload: Workload) -> contextlib.AbstractContextManager[Traffic]:
    address = workload.address()
    until("a response from the Service", lambda: consumers.serves(address), 30)
    return client(lambda _: _request(address), PER_SECOND)


def _require_one_start(result: Result, workload: Workload, pod: Pod) -> None:
    until(f"the value in {pod.name}", lambda: _has_value(pod), 60)
    log = workload.kubectl("logs", pod.name)
    result.require(log.count("Starting service as") == 1, f"the service of {pod.name} has started twice")
    result.require("starts without its ring" not in log, f"{pod.name} has given up waiting")


def _rollouts(run: Run, case: Case) -> None:
    workload = _start(run, case)
    _apply(workload, case)
    for _ in range(run.options.repeats(ROLLOUTS)):
        result = Result(f"{run.scenario.name}/rollout", judged=case.waits)
        with _requests(workload) as result.traffic:
            workload.restart()
        pods = workload.pods()
        result.seconds = statistics.median(pod.seconds_to_ready for pod in pods)
        if case.waits:
            result.require_no_failed_request()
            for pod in pods:
                _require_one_start(result, workload, pod)
        run.record(result)
    if case.waits:
        _kill(run, workload)


def _kill(run: Run, workload: Workload) -> None:
    time.sleep(SAVE_SECONDS)
    old, result = workload.pods()[0], Result(f"{run.scenario.name}/kill")
    containers.kill(old)
    [new] = until("its next container", lambda: [p for p in workload.pods() if p.restarts > old.restarts and p.ready])
    result.seconds = new.seconds_to_ready
    _require_one_start(result, workload, new)
    run.record(result)


def _time_to_ready(run: Run, case: Case) -> None:
    """Replace two pods of one group at once. Nothing is applied, because a second start would delay the control."""
    workloads = [_start(run, case._replace(waits=waits), f"waits-{waits}".lower()) for waits in (True, False)]
    delays = []
    for _ in range(run.options.repeats(ROLLOUTS)):
        if case.is_old:
            make_old([pod for workload in workloads for pod in workload.pods()], FORMER_MEMBERS, binds=())
        workloads[0].kubectl("rollout", "restart", "deployment")
        for workload in workloads:
            workload.wait_for_rollout()
        waiting, control = (workload.pods()[0].seconds_to_ready for workload in workloads)
        delays.append(waiting - control)
    result = Result(run.scenario.name, statistics.median(delays), note=f"{min(delays):.0f} to {max(delays):.0f} s")
    result.require(max(delays) <= DELAY_SECONDS, f"a pod that waits is Ready over {DELAY_SECONDS} s later: {delays}")
    run.record(result)


def _other_group(run: Run, case: Case) -> None:
    """Beside a group with a value, replace a pod of this tree and one of the last release at once."""
    run.share_ring()
    _apply(_start(run, case), case)
    ours, theirs = (plain(run, WEB["healthy"], name) for name in ("ours", "theirs"))
    workloads = [ours.start(), previous.injected_by_previous(theirs).start()]

    def replace(workload: Workload) -> float:
        (old,), began = workload.pods(), time.monotonic()
        run.product.cluster.administer("DELETE", old.path)
        until("a Ready pod", lambda: any(pod.ready and pod.uid != old.uid for pod in workload.pods()))
        seconds = time.monotonic() - began
        workload.wait_for_rollout()
        return seconds

    for name, stage in (("with", contextlib.nullcontext()), ("without", nodes.without_controllers(run))):
        with stage, ThreadPoolExecutor(2) as pool:
            rounds = [list(pool.map(replace, workloads)) for _ in range(ROLLOUTS)]
        seconds, baseline = map(statistics.median, zip(*rounds, strict=True))
        result = Result(f"{run.scenario.name}/{name}-controller", seconds, note=f"{baseline:.1f} s with {LAST_RELEASE}")
        result.require(seconds <= baseline + PROBE_SECONDS, f"{LAST_RELEASE} took {baseline:.1f} s")
        run.record(result)


def _followers(run: Run, case: Case) -> None:
    workload = _start(run, case)
    _apply(workload, case)
    for _ in range(run.options.repeats(ROLLOUTS)):
        before, result = {pod.name for pod in workload.pods()}, Result(run.scenario.name)
        workload.kubectl("delete", "pod", min(before - {workload.leader().name}))
        workload.wait_for_rollout()
        [new] = (pod for pod in workload.pods() if pod.name not in before)
        _require_one_start(result, workload, new)
        status = run.status().stdout
        result.require("hab config apply" in status and _TEXT not in status, "status lacks the note, or has the value")
        run.record(result)


def _count_pods_that_act(run: Run, case: Case) -> None:
    """Add and remove one pod at a time. Gossip can reach it during its `init` hook, so the counts are not judged."""
    workload = _start(run, case)
    _apply(workload, case)
    before, result = {pod.name for pod in workload.pods()}, Result(run.scenario.name, judged=False)
    count, with_value, with_hook = run.options.repeats(NEW_PODS), 0, 0
    with _requests(workload) as result.traffic:
        for _ in range(count):
            workload.scale(case.replicas + 1)
            [pod] = until("a Ready pod", lambda: [p for p in workload.pods() if p.name not in before and p.ready])
            time.sleep(_GOSSIP_SECONDS)
            with_value += _has_value(pod)
            with_hook += "file-updated has run" in workload.kubectl("logs", pod.name)
            workload.patch(pod.path, {"metadata": {"annotations": {DELETION_COST: "-1"}}})
            workload.scale(case.replicas)
            workload.wait_for_rollout()
    result.note = f"of {count} pods, {with_value} have the value, and {with_hook} have run file-updated"
    run.record(result)


def _timing(run: Run, case: Case) -> None:
    """Count the new pods that end with the value. `status` must name the others, and its advice must cure them."""
    # A running pod of some packages would never serve the value.
    package = case.package if case.package == SLOW_GREETERS["template"] else GREETER
    holder = _start(run, case._replace(package=package, replicas=1), "holder")
    _apply(holder, case)
    workload = _start(run, case._replace(replicas=0))
    result, count, with_value, named, silent = Result(run.scenario.name), 0, 0, 0, 0
    while count < run.options.repeats(TIMED_PODS):
        workload.scale(0)
        until("the last pods to end", lambda: not workload.pods(), poll=2)
        workload.scale(_PODS_AT_ONCE)
        until("Ready pods", workload.rolled_out, poll=2)
        time.sleep(_LATE_SECONDS)
        until("a response from each pod", lambda: all(map(_answers, workload.pods())), poll=2)
        pods, unsure = workload.pods(), _named_by_status(run)
        count, with_value = count + len(pods), with_value + sum(map(_has_value, pods))
        named += sum(pod.name in unsure for pod in pods)
        silent += sum(not (_has_value(pod) or pod.name in unsure) for pod in pods)
    result.note = f"of {count} pods, {with_value} have the value, and status names {named}"
    result.require(not silent, f"status does not name {silent} pods that lack the value ({result.note})")
    if named:
        workload.annotations["habitat.sh/wait-for-ring"], workload.spec["replicas"] = "true", _PODS_AT_ONCE
        workload.apply()
        until("the rollout", workload.rolled_out, poll=2)
        pods, unsure = workload.pods(), _named_by_status(run)
        is_cured = all(_has_value(pod) and pod.name not in unsure for pod in pods)
        result.require(is_cured, "wait-for-ring has not cured the pods")
    run.record(result)


def _answers(pod: Pod) -> bool:
    try:
        http_get(pod.address, HTTP_PORT)
    except FAILURES:
        return False
    return True


def _named_by_status(run: Run) -> set[str]:
    report = json.loads(run.product.attempt("status", "-n", run.namespace, "-o", "json").stdout)
    findings = (finding for ring in report["rings"] for finding in ring["findings"])
    return {pod.partition("/")[2] for f in findings if f["code"] == "MayLackAppliedValues" for pod in f["pods"]}


def _needs_its_ring(run: Run, case: Case) -> None:
    """Replace the only pod with one that cannot become Ready without the value or the file."""
    workload = _start(run, case)
    _apply(workload, case)
    probe = {"exec": {"command": ["sh", "-c", f"wget -qO- 127.0.0.1:{HTTP_PORT} | grep -q '{_TEXT}'"]}}
    workload.container["readinessProbe"] = probe | {"periodSeconds": 1, "timeoutSeconds": 5}
    for name, config in {"probe": 'greeting = "no"', "run": 'greeting = ""', "init": "awaits_file = true"}.items():
        workload.annotations["habitat.sh/config"] = config
        [pod] = workload.start().pods()
        result = Result(f"{run.scenario.name}/{name}", pod.seconds_to_ready)
        result.require(_has_value(pod) and not pod.restarts, f"{pod.name} lacks the value, or has restarted")
        run.record(result)


@contextlib.contextmanager
def _without_gossip(product: Product) -> Iterator[None]:
    product.set_values("rings.gossip=none")
    try:
        yield
    finally:
        product.set_values("rings.gossip=managed")


_SLOW_INIT = Case(waits=False, is_old=True, package=COPYING_GREETER, former_members=100)
_CASES = {
    "default": (_rollouts, Case(is_annotated=False)),
    "other-group": (_other_group, Case(is_annotated=False, replicas=1)),
    "young": (_rollouts, Case()),
    "old": (_rollouts, Case(is_old=True)),
    "complex": (_rollouts, Case(is_complex=True)),
    "one-replica": (_rollouts, Case(replicas=1)),
    "no-gossip": (_rollouts, Case()),
    "control/young": (_rollouts, Case(waits=False, has_file=False)),
    "control/old": (_rollouts, Case(waits=False, has_file=False, is_old=True)),
    "time-to-ready/young": (_time_to_ready, Case(replicas=1)),
    "time-to-ready/old": (_time_to_ready, Case(replicas=1, is_old=True)),
    "follower/young": (_followers, Case(is_annotated=False, topology="leader")),
    "follower/old": (_followers, Case(is_annotated=False, topology="leader", is_old=True)),
    "init/new-pods": (_count_pods_that_act, _SLOW_INIT._replace(replicas=2)),
    "init/needed": (_needs_its_ring, _SLOW_INIT._replace(replicas=1, former_members=FORMER_MEMBERS)),
    "init/waits": (_rollouts, _SLOW_INIT._replace(waits=True)),
    "init/follower": (_followers, _SLOW_INIT._replace(is_annotated=False, topology="leader")),
    **{
        f"timing/{hooks}": (_timing, _SLOW_INIT._replace(package=ident, has_file=False, former_members=200))
        for hooks, ident in SLOW_GREETERS.items()
    },
}
_BATCHES = {"no-gossip": Batch("applied/no-gossip", _without_gossip), "other-group": Batch("applied/other-group")}

SCENARIOS = [
    Scenario(f"applied/{name}", [f"applied/{name}"], functools.partial(steps, case=case), batch=_BATCHES.get(name))
    for name, (steps, case) in _CASES.items()
]
