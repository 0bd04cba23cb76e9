"""Compare the memory of our informer with that of `kubernetes`: `python -m bench.informer_memory [PODS]`."""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

from bench.reviews import VARIANTS, reviews
from testbed.servers.scripted import Request, scripted
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply

OURS, WHOLE, THEIRS = INFORMERS = ("webhook.common.kube", "webhook.common.kube, whole objects", "kubernetes.informer")
STATUS = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "message": "x" * 40}] * 5}


def project(raw: dict[str, Any]) -> tuple[str, ...]:
    metadata = raw["metadata"]
    return (
        metadata["namespace"],
        metadata["name"],
        metadata["uid"],
        metadata["creationTimestamp"],
        raw["status"]["podIP"],
    )


def pod(number: int, injected: list[dict[str, Any]]) -> bytes:
    shape = injected[number % VARIANTS]
    identity = {"name": f"redis-{number}", "namespace": "shop", "uid": f"{number:036}", "resourceVersion": "1"}
    metadata = shape["metadata"] | {"creationTimestamp": "2026-01-15T08:42:20Z"} | identity
    address = f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}"
    return json.dumps({**shape, "metadata": metadata, "status": STATUS | {"podIP": address}}).encode()


def measure_informer(informer: str, kubeconfig: str) -> None:
    """List the pods, and print the MiB before, at the peak and after, and the CPU seconds. Needs a new process."""
    if informer == THEIRS:
        import kubernetes

        kubernetes.config.load_kube_config(kubeconfig)
        theirs = kubernetes.informer.SharedInformer(kubernetes.client.CoreV1Api().list_pod_for_all_namespaces)
        start, synced = theirs.start, lambda: len(theirs.cache.list_keys())
    else:
        client, keep = Client.connect(Path(kubeconfig)), project if informer == OURS else dict
        ours: Any = Informer(client, "/api/v1/pods", keep, lambda *_: None, name="pods", log=Log())
        start, synced = ours.start, lambda: ours.synced
    before, cpu = memory_mib("VmRSS"), time.process_time()
    start()
    while not synced():
        time.sleep(0.05)
    print(json.dumps([before, memory_mib("VmHWM"), memory_mib("VmRSS"), time.process_time() - cpu]), flush=True)
    os._exit(0)  # The watch of the `kubernetes` informer cannot be stopped.


def memory_mib(field: str) -> float:
    lines = Path("/proc/self/status").read_text().splitlines()
    return next(int(line.split()[1]) / 1024 for line in lines if line.startswith(field))


def main(count: int) -> None:
    shapes = [review.pod for review in reviews("7 KiB", {"habitat.sh/service": "redis"})]
    injected = [apply(shape, inject(shape, InjectionContext(namespace="shop")).operations) for shape in shapes]
    items = [pod(number, injected) for number in range(count)]

    def respond(request: Request) -> None:
        query = {name: values[0] for name, values in parse_qs(urlsplit(request.path).query).items()}
        if "watch" in query:
            time.sleep(60)  # The watch stays silent until the informer has exited.
        begin, limit = int(query.get("continue", 0)), int(query.get("limit", count))
        continuation = {"continue": str(begin + limit)} if begin + limit < count else {}
        head = json.dumps({"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "1", **continuation}})
        request.send(200, head[:-1].encode() + b', "items": [' + b",".join(items[begin : begin + limit]) + b"]}")

    print(f"{count:,} injected pods of {len(items[0]) / 1024:.1f} KiB; MiB of RSS, and CPU seconds of the list\n")
    print(f"{'informer':<28} {'before':>8} {'highest':>8} {'after':>8} {'CPU s':>8}")
    with tempfile.TemporaryDirectory() as folder, scripted(respond) as server:
        path = str(server.kubeconfig(Path(folder) / "config"))
        for informer in INFORMERS:
            child = [sys.executable, "-m", "bench.informer_memory", informer, path]
            figures = json.loads(subprocess.run(child, check=True, stdout=subprocess.PIPE).stdout)
            print(
                f"{informer:<28} {figures[0]:>8.1f} {figures[1]:>8.1f} {figures[2]:>8.1f} {figures[3]:>8.2f}",
                flush=True,
            )


if __name__ == "__main__":
    if len(sys.argv) == 3:
        measure_informer(*sys.argv[1:])
    else:
        main(int(sys.argv[1]) if sys.argv[1:] else 2000)
