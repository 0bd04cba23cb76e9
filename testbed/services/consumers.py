"""Start consumers of a bind, and watch them with clients during an operation."""

import contextlib
import json
import time
from collections.abc import Callable, Mapping

from testbed.services.clients import FAILURES, Traffic, client, http_get
from testbed.services.evidence import query_gateway
from testbed.services.packages import HTTP_PORT, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import Workload, until
from webhook.common.names.rings import own_ring_of
from webhook.inject.annotations.binds import ServiceBind

PER_SECOND = 10
SETTLE_SECONDS = 5
"""A consumer learns of the end of a provider, and restarts, within this time."""


def provider(run: Run, *options: str) -> Workload:
    """Enforce Pod Security in the namespace, and return the manifests of a web server."""
    run.product.cluster.kubectl(
        "label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted", "--overwrite"
    )
    return _prepared(run.new(WEB["healthy"], "--restricted", *options))


def consumer(run: Run, ident: str, name: str, bind: str, *options: str) -> Workload:
    """Return the manifests of two pods with a bind. Their name is also that of their group."""
    workload = run.new(ident, f"--name={name}", f"--group={name}", "--replicas=2", "--restricted", *options)
    workload.annotations["habitat.sh/bind"] = bind
    if not ServiceBind.parse(bind):
        workload.annotations.setdefault("habitat.sh/ring", own_ring_of(bind.partition(":")[2]))
    return _prepared(workload)


def _prepared(workload: Workload) -> Workload:
    """Let a rollout go on as soon as a new pod is Ready, which leaves the controller the least time.

    Pods without a CPU request would starve for seconds while a controller starts on the same cores.
    """
    workload.container["resources"] = {"requests": {"cpu": "200m"}}
    workload.spec["minReadySeconds"] = 0
    return workload


def start(*workloads: Workload) -> None:
    """Apply the workloads at once, as one manifest would, and wait for all of them."""
    for workload in workloads:
        workload.apply()
    for workload in workloads:
        workload.wait_for_rollout()


def serves(address: str, path: str = "/") -> bool:
    try:
        http_get(address, HTTP_PORT, path)
    except FAILURES:
        return False
    return True


def processes(workload: Workload) -> set[tuple[str, int, int | None]]:
    """Return what changes when a pod is replaced, or its container or its service restarts."""
    pods = (pod for pod in workload.pods() if not pod.terminating)
    return {(p.uid, p.restarts, json.loads(query_gateway(p, "/services"))[0]["process"]["pid"]) for p in pods}


def observe(
    operation: Callable[[], object], workloads: Mapping[str, Workload], path: str = "/", per_second: int = PER_SECOND
) -> dict[str, Result]:
    """Run an operation with a client for the Service of each workload. The keys name the results.

    The note of a result says how many of its pods have restarted their service.
    """
    addresses = {name: workload.address() for name, workload in workloads.items()}
    until("all Services to respond", lambda: all(serves(address, path) for address in addresses.values()), 60)
    # A gateway shows the process of its service up to a second after the start.
    until("all processes", lambda: all(pid for w in workloads.values() for _, _, pid in processes(w)), 30)
    before = {name: processes(workload) for name, workload in workloads.items()}
    traffic: dict[str, Traffic] = {}
    with contextlib.ExitStack() as clients:
        for name, address in addresses.items():
            request = lambda _, address=address: http_get(address, HTTP_PORT, path)  # noqa: E731
            traffic[name] = clients.enter_context(client(request, per_second))
        began = time.monotonic()
        operation()
        seconds = time.monotonic() - began
        time.sleep(SETTLE_SECONDS)
    results = {name: Result(name, seconds, traffic[name]) for name in workloads}
    for name, workload in workloads.items():
        after = processes(workload)
        if restarted := {uid for uid, _, _ in before[name] - after} & {uid for uid, _, _ in after}:
            results[name].note = f"{len(restarted)} pods restarted"
    return results


def require_undisturbed(result: Result) -> Result:
    result.require_no_failed_request()
    result.require(not result.note, result.note)
    return result
