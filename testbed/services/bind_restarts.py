"""Restart the containers of consumers whose Supervisors keep their saved state, alone in a ring and with peers."""

import contextlib
import json
import signal
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime

from testbed.node.pods import Pods
from testbed.services import containers, nodes
from testbed.services.clients import FAILURES
from testbed.services.consumers import consumer, provider, serves
from testbed.services.evidence import query_gateway
from testbed.services.nodes import FAILING, POWER_OFF
from testbed.services.packages import PROXIES
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, until

START_SECONDS = 15
OUTAGE_SECONDS = 5

_PLACEHOLDER = "name-of-the-proxy"
_SIGNALS = {"sigterm": signal.SIGTERM, "sigkill": signal.SIGKILL}


def _proxies(run: Run) -> dict[str, Workload]:
    """Return single pods by the names of their results: one in the provider's ring, and one in a ring of its own."""
    proxies = {}
    for form, package in PROXIES.items():
        for company in ("alone", "peers"):
            name = f"{company}-{form}"
            proxy = _renamed(consumer(run, package, _PLACEHOLDER, "backend:service/web"), name)
            proxy.spec["replicas"] = 1
            proxy.container["securityContext"]["readOnlyRootFilesystem"] = True  # This makes /hab/sup an emptyDir.
            proxy.container["resources"] = {"requests": {"cpu": "50m"}}
            proxy.annotations.update({"habitat.sh/ring": name} if company == "alone" else {})
            proxies[f"{company}/{form}"] = proxy
    return proxies


def _renamed(workload: Workload, name: str) -> Workload:
    """Return a copy with another name, so that `new` runs only once for each package."""
    manifests = json.loads(json.dumps(workload.manifests).replace(_PLACEHOLDER, name))
    return Workload(workload.product, workload.namespace, manifests, workload.on_rolled_out)


def _pods(run: Run, proxies: Mapping[str, Workload]) -> dict[str, Pod]:
    listed = [
        Pod(raw) for raw in run.product.cluster.administer("GET", f"/api/v1/namespaces/{run.namespace}/pods")["items"]
    ]
    by_group = {pod.raw["metadata"]["labels"]["habitat.sh/group"]: pod for pod in listed}
    return {name: by_group[proxy.name] for name, proxy in proxies.items() if proxy.name in by_group}


def _started_at(pod: Pod, before: Pod) -> float | None:
    """Return the start of the container that has replaced an earlier one."""
    running = pod.container.get("state", {}).get("running") if pod.restarts > before.restarts else None
    return datetime.fromisoformat(running["startedAt"]).timestamp() if running else None


def _measure(run: Run, proxies: Mapping[str, Workload], before: Mapping[str, Pod]) -> list[Result]:
    """Wait until each next container serves, and return the times from its start to that of its service.

    Both are recorded in whole seconds, so neither the kubelet's back-off nor the pace of this loop counts.
    """
    waiting, results = dict(proxies), []

    def all_are_done() -> bool:
        for name, pod in _pods(run, waiting).items():
            if (started_at := _started_at(pod, before[name])) is None:
                continue
            if serves(pod.address) and (up_since := _up_since(pod)):
                results.append(Result(name, up_since - started_at))
                results[-1].require(up_since - started_at <= START_SECONDS, f"down for over {START_SECONDS} s")
                del waiting[name]
        return not waiting

    until("the next containers to serve", all_are_done, 300, 1)
    return results


def _up_since(pod: Pod) -> float | None:
    with contextlib.suppress(*FAILURES):
        process = json.loads(query_gateway(pod, "/services"))[0]["process"]
        return process["state_entered"] if process["pid"] else None
    return None


def _start(run: Run, web: Workload, proxies: Mapping[str, Workload], worker: int | None = None) -> None:
    """Apply all manifests at once, assign the proxies to a worker if one is given, and wait until each serves."""
    manifests = [manifest for workload in (web, *proxies.values()) for manifest in workload.manifests]
    Pods(run.product.cluster, run.namespace).apply(manifests)
    until("all pods", lambda: len(_pods(run, proxies)) == len(proxies))
    if worker is not None:
        for pod in _pods(run, proxies).values():
            nodes.bind(run.product, pod, worker)
    until("all proxies to serve", lambda: all(p.ready and serves(p.address) for p in _pods(run, proxies).values()))
    for pod in _pods(run, proxies).values():
        mounts = pod.raw["spec"]["containers"][0]["volumeMounts"]
        assert any(mount["mountPath"] == "/hab/sup" for mount in mounts), f"{pod.name} would not keep its saved state"


def _stop(pod: Pod, number: signal.Signals) -> None:
    """Send SIGTERM to the container's first process, as the kubelet does, or SIGKILL to all."""
    containers.kill(pod, "hab-launch" if number is signal.SIGTERM else None, number)


def _restart(run: Run, proxies: Mapping[str, Workload], signal_name: str) -> None:
    before = _pods(run, proxies)
    for pod in before.values():
        _stop(pod, _SIGNALS[signal_name])
    _record(run, signal_name, _measure(run, proxies, before))


def _record(run: Run, cause: str, results: Sequence[Result]) -> None:
    for result in results:
        run.record(replace(result, operation=f"{run.scenario.name}/{cause}/{result.operation}"))


def _restarts(run: Run) -> None:
    """Restart the containers three times before a reboot and three times after it, which resets the back-off."""
    web, proxies = provider(run, "--replicas=1"), _proxies(run)
    for proxy in proxies.values():
        proxy.spec["template"]["spec"]["schedulerName"] = "none"
    _start(run, web, proxies, FAILING)
    for signal_name in ("sigterm", "sigterm", "sigkill"):
        _restart(run, proxies, signal_name)
    before = _pods(run, proxies)
    POWER_OFF.prepare(run)
    with POWER_OFF.during(run):
        time.sleep(OUTAGE_SECONDS)
    _record(run, "reboot", _measure(run, proxies, before))
    for signal_name in ("sigterm", "sigkill", "sigterm"):
        _restart(run, proxies, signal_name)


SCENARIOS = [Scenario("binds/restart", ["binds/restart"], _restarts, batch=POWER_OFF.batch)]
