"""Create pods by dry run at a steady rate, to see whether admissions fail while a test disturbs the webhook."""

import contextlib
import http.client
import json
import ssl
import threading
import time
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from testbed.controlplane.client import Cluster
from testbed.node.pods import Manifest

THREADS = 4
TIMEOUT_SECONDS = 30.0


@dataclass(slots=True)
class LoadResult:
    """The outcome of all requests of a load."""

    admitted: int = 0
    """The number of pods that were admitted and injected."""
    seconds: float = 0.0
    slowest: float = 0.0
    """The duration of the slowest request, in seconds."""
    failed: list[str] = field(default_factory=list)
    """The message of each failure."""


class Load:
    """Sends requests from several threads. `token` belongs to an account that may create pods."""

    def __init__(self, cluster: Cluster, token: str, namespace: str, pod: Manifest, per_second: float) -> None:
        self.result = LoadResult()
        self._interval = THREADS / per_second
        self._cluster, self._token, self._namespace, self._body = cluster, token, namespace, json.dumps(pod)
        self._stopped = threading.Event()
        self._lock = threading.Lock()
        self._started = time.monotonic()
        self._threads = [threading.Thread(target=self._send_requests) for _ in range(THREADS)]
        for thread in self._threads:
            thread.start()

    def wait_for_admissions(self, count: int) -> None:
        """Wait until `count` more pods have been admitted."""
        goal = self.result.admitted + count
        self._cluster.wait(f"{count} admissions", lambda: self.result.admitted >= goal, seconds=120)

    def stop(self) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()
        self.result.seconds = time.monotonic() - self._started

    def _send_requests(self) -> None:
        context = ssl.create_default_context(cafile=self._cluster.ca)
        host = urllib.parse.urlsplit(self._cluster.url).netloc
        client = http.client.HTTPSConnection(host, context=context, timeout=TIMEOUT_SECONDS)
        due = time.monotonic()
        with contextlib.closing(client) as connection:
            while not self._stopped.is_set():
                started = time.monotonic()
                try:
                    failure = self._create_pod(connection)
                except (OSError, http.client.HTTPException) as error:
                    connection.close()
                    failure = repr(error)
                with self._lock:
                    self.result.slowest = max(self.result.slowest, time.monotonic() - started)
                    self.result.admitted += not failure
                    if failure:
                        self.result.failed.append(failure)
                due = max(due + self._interval, time.monotonic() - 1)  # catch up by at most a second
                self._stopped.wait(max(0.0, due - time.monotonic()))

    def _create_pod(self, connection: http.client.HTTPSConnection) -> str:
        """Send one request. Return why it failed, or "" if the pod was injected."""
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {self._token}"}
        connection.request("POST", f"/api/v1/namespaces/{self._namespace}/pods?dryRun=All", self._body, headers)
        response = connection.getresponse()
        content: dict[str, Any] = json.loads(response.read())
        if response.status != 201:
            return f"{response.status} {content.get('message')}"
        return "" if "habitat.sh/injected" in content["metadata"]["annotations"] else "the pod was not injected"


@contextlib.contextmanager
def running_load(cluster: Cluster, namespace: str, pod: Manifest, *, per_second: float = 100) -> Iterator[Load]:
    """Run a load as the namespace's default ServiceAccount, which is granted the role `edit`.

    The block starts when the first pod has been admitted. The load's result is complete after the block.
    """
    account = f"system:serviceaccount:{namespace}:default"
    can_i = ("auth", "can-i", "create", "pods", f"--namespace={namespace}")
    if cluster.kubectl(*can_i, as_=account, check=False).strip() != "yes":
        grant = ("--clusterrole=edit", f"--serviceaccount={namespace}:default", f"--namespace={namespace}")
        cluster.kubectl("create", "rolebinding", "load", *grant)
        cluster.wait(
            "the load's permissions", lambda: cluster.kubectl(*can_i, as_=account, check=False).strip() == "yes"
        )
    load = Load(cluster, cluster.token(namespace, "default"), namespace, pod, per_second)
    try:
        load.wait_for_admissions(1)
        yield load
    finally:
        load.stop()
