"""Time `habitat-webhook status` beside an earlier commit, on a real API server with many pods that do not run."""

import argparse
import os
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from testbed import ROOT
from testbed.controlplane.client import Cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.releases import LAST_RELEASE
from testbed.samples.ring_pods import injected_pod, stored
from testbed.services.product import tree_of

_PODS_PER_WORKLOAD = 10
_WAIT_SECONDS = 65
"""`status` gives a new pod a minute to start."""

_COUNTING = """
import atexit, runpy, sys, urllib3
calls, urlopen = [], urllib3.HTTPConnectionPool.urlopen
urllib3.HTTPConnectionPool.urlopen = lambda *args, **options: calls.append(args[2]) or urlopen(*args, **options)
atexit.register(lambda: print(len(calls), sum("continue=" in url for url in calls), file=sys.stderr))
runpy.run_module("webhook", run_name="__main__")
"""

_STUCK_STATES: tuple[dict[str, Any], ...] = (
    {"state": {"waiting": {"reason": "ContainerCreating"}}},
    {"state": {"waiting": {"reason": "ImagePullBackOff", "message": "Back-off pulling image"}}},
    {"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 255}}},
)


def _create_pod(cluster: Cluster, namespace: str, number: int) -> None:
    """Create a pod. Every tenth workload is stuck, and its pods have an Event and an unbound claim."""
    workload, root = number // _PODS_PER_WORKLOAD, f"/api/v1/namespaces/{namespace}"
    name, is_stuck = f"web{workload}-{number}", workload % 10 == 0
    bare = injected_pod(name, namespace, group=f"web{workload}", discovery="none")
    pod = stored(bare, f"10.1.{number // 250}.{number % 250 + 1}", running=not is_stuck, owner=f"web{workload}")
    pod["metadata"]["ownerReferences"][0]["uid"] = f"owner-{workload}"
    del pod["metadata"]["resourceVersion"]
    status = pod.pop("status")
    status["containerStatuses"][0] |= {"image": "web", "imageID": "", "ready": not is_stuck}
    if is_stuck:
        status["containerStatuses"][0] |= _STUCK_STATES[workload // 10 % len(_STUCK_STATES)]
        pod["spec"].setdefault("volumes", []).append({"name": "data", "persistentVolumeClaim": {"claimName": name}})
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        cluster.administer("POST", f"{root}/persistentvolumeclaims", {"metadata": {"name": name}, "spec": claim})
    created = cluster.administer("POST", f"{root}/pods", pod)
    cluster.administer("PUT", f"{root}/pods/{name}/status", created | {"status": status})
    regarding = {"kind": "Pod", "namespace": namespace, "name": name, "uid": created["metadata"]["uid"]}
    # A pod that runs has failed its startup probe at first.
    event = {"type": "Warning", "reason": "FailedMount" if is_stuck else "Unhealthy", "message": "it has failed"}
    cluster.administer("POST", f"{root}/events", event | {"metadata": {"name": name}, "involvedObject": regarding})


def _run(tree: Path, kubeconfig: Path, namespace: str) -> tuple[float, int, int]:
    """Return the seconds of one run, its requests, and how many of those fetch a further page of a list."""
    command = [sys.executable, "-c", _COUNTING, "status", "-n", namespace]
    began = time.perf_counter()
    environment = os.environ | {"KUBECONFIG": str(kubeconfig)}
    result = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, check=False)
    assert "SupervisorExits" in result.stdout, result.stdout + result.stderr
    requests, pages = map(int, result.stderr.split()[-2:])
    return time.perf_counter() - began, requests, pages


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--compare", default=LAST_RELEASE, metavar="COMMIT", help="the reference (the last release)")
    parser.add_argument("--rounds", type=int, default=9, help="runs of each version, in turn (9)")
    arguments = parser.parse_args()
    trees, sizes = {"this tree": ROOT, arguments.compare: tree_of(arguments.compare)}, (300, 1000, 3000)
    # No controller may collect the pods, whose owners and node do not exist.
    plane = ControlPlane(
        nodes=0, controllers_flags=["--controllers=serviceaccount-controller,persistentvolume-binder-controller"]
    )
    with plane as cluster, ThreadPoolExecutor(4) as pool:
        for size in sizes:
            namespace = f"pods-{size}"
            cluster.administer("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
            accounts = f"/api/v1/namespaces/{namespace}/serviceaccounts"
            cluster.wait("the default ServiceAccount", lambda path=accounts: cluster.administer("GET", path)["items"])
            list(pool.map(_create_pod, [cluster] * size, [namespace] * size, range(size)))
        time.sleep(_WAIT_SECONDS)
        for size in sizes:
            rounds = [
                [_run(tree, cluster.kubeconfig, f"pods-{size}") for tree in trees.values()]
                for _ in range(arguments.rounds)
            ]
            for name, runs in zip(trees, zip(*rounds, strict=True), strict=True):
                seconds, requests, pages = map(statistics.median, zip(*runs, strict=True))
                print(f"{size} pods, {name}: {seconds:.2f} s, {requests - pages} requests, and {pages} further pages")
    print(f"Each time is a median. A tenth of the pods do not run. The load was {os.getloadavg()[0]:.1f}.")


if __name__ == "__main__":
    main()
