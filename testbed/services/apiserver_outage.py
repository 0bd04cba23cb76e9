"""Restart consumers of a bind to a Service while the API server is down."""

import contextlib
import functools
import os
import signal
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed.node.cluster import NodeCluster
from testbed.services import containers, nodes
from testbed.services.clients import client, http_get
from testbed.services.consumers import consumer, provider, serves, start
from testbed.services.packages import HTTP_PORT, PROXIES
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until

OUTAGE_SECONDS, LIMIT_SECONDS, AFTERMATH_SECONDS, PER_SECOND = 300, 20, 45, 2

_STOPS = {"early": (1, signal.SIGKILL), "sigterm": (120, signal.SIGTERM), "late": (255, signal.SIGKILL)}
"""When a pod is stopped, and how. Each has its own pod, because the kubelet delays a second restart."""

_SETTINGS = {
    "open": {},
    "closed": {"habitat.sh/gateway-auth": "managed"},
    "peerless": {"habitat.sh/discovery": "services"},
}


def _launcher(network: Path) -> int | None:
    """Return the launcher that runs in a network namespace. Kubernetes cannot name the new container."""
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "comm").read_text() == "hab-launch\n" and (process / "ns/net").readlink() == network:
                return int(process.name)
    return None


def _restart(operation: str, pod: Pod, moment: float, number: signal.Signals) -> Result:
    """Stop a container, and measure the time until its pod serves again."""
    result = Result(operation)
    (launcher,) = containers.processes(pod, "hab-launch")
    network = Path(f"/proc/{launcher}/ns/net").readlink()
    nodes.sleep_until(moment)
    os.kill(launcher, number)
    try:
        until("the service to end", lambda: not serves(pod.address), LIMIT_SECONDS)
        ended_at = time.time()
        until("the next container", lambda: _launcher(network) not in (None, launcher), 2 * LIMIT_SECONDS, 1)
        result.note = f"the kubelet took {time.time() - ended_at:.0f} s"
        until("the next container to serve", lambda: serves(pod.address), 2 * LIMIT_SECONDS)
    except AssertionError as error:
        return result.abort(error)
    result.seconds = time.time() - ended_at
    result.require(result.seconds <= LIMIT_SECONDS, f"down for over {LIMIT_SECONDS} s ({result.note})")
    return result


def _run(run: Run, annotations: Mapping[str, str]) -> None:
    name, cluster = run.scenario.name, run.product.cluster
    assert isinstance(cluster, NodeCluster), "the API server of this cluster cannot be stopped"
    web = provider(run, "--replicas=1")
    forms = dict(zip(_STOPS, ("first", "members", "leader"), strict=True))
    proxies = {stop: consumer(run, PROXIES[form], stop, "backend:service/web") for stop, form in forms.items()}
    for workload in (web, *proxies.values()):
        workload.spec["replicas"] = 1
        workload.annotations.update(annotations)
    for stop, proxy in proxies.items():  # With a read-only root, the next container has the same member id.
        proxy.container["securityContext"]["readOnlyRootFilesystem"] = stop == "sigterm"
    start(web, *proxies.values())
    pods = {stop: proxy.pods()[0] for stop, proxy in proxies.items()}
    addresses = [proxy.address() for proxy in proxies.values()]
    outage = run.member.together(contextlib.ExitStack)
    with outage, ThreadPoolExecutor(len(pods)) as pool:
        run.member.together(lambda: outage.enter_context(cluster.without_apiserver()))
        began = time.time()
        restarts = [
            pool.submit(_restart, f"{name}/{stop}", pods[stop], began + seconds, number)
            for stop, (seconds, number) in _STOPS.items()
        ]
        results = [restart.result() for restart in restarts]
        nodes.sleep_until(began + OUTAGE_SECONDS)
        with client(lambda _: [http_get(address, HTTP_PORT) for address in addresses], PER_SECOND) as traffic:
            run.member.together(outage.close)
            time.sleep(AFTERMATH_SECONDS)
    results.append(Result(f"{name}/return", traffic=traffic))
    results[-1].require_no_failed_request()
    for result in results:
        run.record(result)


SCENARIOS = [
    Scenario(
        f"apiserver-down/{name}",
        [f"apiserver-down/{name}"],
        functools.partial(_run, annotations=annotations),
        batch=Batch("API server down"),
    )
    for name, annotations in _SETTINGS.items()
]
