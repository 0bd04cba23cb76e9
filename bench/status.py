"""Time `habitat-webhook status` beside an earlier commit, on a real API server with up to 10,000 pods."""

import argparse
import os
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

from testbed import ROOT
from testbed.controlplane.client import Cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.releases import LAST_RELEASE
from testbed.samples.ring_pods import injected_pod, stored
from testbed.services.product import tree_of

_PODS_PER_WORKLOAD = 10
_PODS_PER_NAMESPACE = 100
_SIZES = (1000, 3000, 10_000)

_COUNTING = """
import atexit, resource, runpy, sys, urllib3
calls, urlopen = [], urllib3.HTTPConnectionPool.urlopen
urllib3.HTTPConnectionPool.urlopen = lambda *args, **options: calls.append(args[2]) or urlopen(*args, **options)
usage = lambda: resource.getrusage(resource.RUSAGE_SELF)
pages = lambda: sum("continue=" in url for url in calls)
atexit.register(lambda: print(usage().ru_utime, usage().ru_maxrss, len(calls), pages(), file=sys.stderr))
runpy.run_module("webhook", run_name="__main__")
"""

_STUCK_STATES: tuple[dict[str, Any], ...] = (
    {"state": {"waiting": {"reason": "ContainerCreating"}}},
    {"state": {"waiting": {"reason": "ImagePullBackOff", "message": "Back-off pulling image"}}},
    {"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": {"exitCode": 255}}},
)


def _namespace_of(number: int) -> str:
    return f"team-{number // _PODS_PER_NAMESPACE:03}"


def _create_namespace(cluster: Cluster, namespace: str) -> None:
    """Create a namespace with the key of its ring, so that no pod seems to wait for that."""
    root = f"/api/v1/namespaces/{namespace}"
    cluster.administer("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
    cluster.administer("POST", f"{root}/secrets", {"metadata": {"name": "habitat-ring-default-key"}})
    cluster.wait("the default ServiceAccount", lambda: cluster.administer("GET", f"{root}/serviceaccounts")["items"])


def _create_pod(cluster: Cluster, number: int) -> None:
    """Create a pod. Every tenth workload is stuck, and its pods have an Event and an unbound claim.

    Two pods share a ConfigMap, and a workload binds to a Service. The last pod of each size lacks its ConfigMap.
    """
    namespace, workload = _namespace_of(number), number // _PODS_PER_WORKLOAD
    root, name, is_stuck = f"/api/v1/namespaces/{namespace}", f"web{workload}-{number}", workload % 10 == 0
    settings = "missing" if number + 1 in _SIZES else f"settings-{number // 2}"
    if number % 2 == 0:
        cluster.administer(
            "POST", f"{root}/configmaps", {"metadata": {"name": settings}, "data": {"user.toml": "a = 1"}}
        )
    if number % _PODS_PER_WORKLOAD == 0:
        spec = {"type": "ExternalName", "externalName": "db.example.com", "ports": [{"port": 5432}]}
        cluster.administer("POST", f"{root}/services", {"metadata": {"name": f"db{workload}"}, "spec": spec})
    options = {"group": f"web{workload}", "config_map": settings, "bind": f"db:service/db{workload}"}
    bare = injected_pod(name, namespace, discovery="services", **options)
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


def _run(tree: Path, kubeconfig: Path, last_namespace: str) -> tuple[float, ...]:
    """Return the seconds of a run, its CPU time, KiB, requests, and further pages, and whether the fault is found."""
    began, environment = time.perf_counter(), os.environ | {"KUBECONFIG": str(kubeconfig)}
    command = [sys.executable, "-c", _COUNTING, "status", "-A"]
    result = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, check=False)
    assert "SupervisorExits" in result.stdout, result.stdout + result.stderr
    has_found = f"the ConfigMap {last_namespace}/missing does not exist" in result.stdout
    return time.perf_counter() - began, *map(float, result.stderr.split()[-4:]), has_found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--compare", default=LAST_RELEASE, metavar="COMMIT", help="the reference (the last release)")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each version, in turn (3)")
    arguments = parser.parse_args()
    trees = {"this tree": ROOT, arguments.compare: tree_of(arguments.compare)}
    # No controller may collect the pods, whose owners and node do not exist.
    plane = ControlPlane(
        nodes=0, controllers_flags=["--controllers=serviceaccount-controller,persistentvolume-binder-controller"]
    )
    with plane as cluster, ThreadPoolExecutor(4) as pool:
        for before, size in pairwise((0, *_SIZES)):
            for namespace in map(_namespace_of, range(before, size, _PODS_PER_NAMESPACE)):
                _create_namespace(cluster, namespace)
            list(pool.map(partial(_create_pod, cluster), range(before, size)))
            last = _namespace_of(size - 1)
            rounds = [
                [_run(tree, cluster.kubeconfig, last) for tree in trees.values()] for _ in range(arguments.rounds)
            ]
            for name, runs in zip(trees, zip(*rounds, strict=True), strict=True):
                seconds, cpu, kib, requests, pages, has_found = map(statistics.median, zip(*runs, strict=True))
                print(
                    f"{size} pods, {name}: {seconds:.1f} s, {cpu:.1f} s of CPU time, {kib / 1024:.0f} MiB, "
                    f"{requests - pages:.0f} requests, and {pages:.0f} further pages; "
                    f"the last fault is {'found' if has_found else 'missed'}; load {os.getloadavg()[0]:.1f}",
                    flush=True,
                )
    print("Each figure is a median. A tenth of the pods do not run.")


if __name__ == "__main__":
    main()
