"""Connect the simulated kubelets to a real API server. The containers of their pods all start, and never fail."""

import asyncio
import contextlib
import re
import sys
from collections.abc import Callable, Iterator
from functools import partial
from http import HTTPStatus
from ipaddress import IPv4Network
from random import Random
from types import TracebackType
from typing import Any, Self

from testbed.kubelet.api import KubeletClient
from testbed.kubelet.lifecycle import Kubelets
from testbed.kubelet.logs import ContainerLog, NoLogError, serve_logs
from testbed.kubelet.loop import Loop, WallClock
from testbed.kubelet.pod import Pod
from testbed.kubelet.registration import Registration
from testbed.kubelet.timing import Delays
from webhook.common.kube.errors import NO_RESPONSE, ApiError
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log

POD_ADDRESSES = "10.128.0.0/9"

HOLD = "simulated.kubelet/hold"
"""A pod with this annotation waits for its ring key as if the Secret did not exist."""

KEY_SECONDS = 2.5
"""The time from the address of a pod that needs a ring key until the pod runs."""

JOB_SECONDS = 0.3
"""The time for which the pod of a Job runs."""

RETRY_SECONDS = 1.0
_UID_MISMATCH = re.compile(r"\bUID in |metadata\.uid: ")
"""Matches the API server's message when the pod's name now belongs to another pod. It has no code for that."""

_TRANSIENT_STATUSES = (NO_RESPONSE, HTTPStatus.CONFLICT, HTTPStatus.TOO_MANY_REQUESTS)


class Nodes[P: Pod](Kubelets[P]):
    """Runs nodes and their pods within a `with` block. Other threads use the methods of `Kubelets` through `call`.

    It registers `count` nodes, and also runs the pods of nodes that others register. `pod_factory` takes a pod's object
    and the address of its node.
    """

    def __init__(
        self,
        client: KubeletClient,
        count: int,
        *,
        delays: Delays | None = None,
        addresses: Iterator[str] | None = None,
        pod_factory: Callable[[dict[str, Any], str], P] = Pod,
    ) -> None:
        self._client, self._count = client, count
        self._loop = Loop()
        addresses = addresses or map(str, IPv4Network(POD_ADDRESSES).hosts())
        super().__init__(WallClock(self._loop.loop), Random(), delays or Delays(), addresses)
        self._pod_factory = pod_factory
        self._by_uid: dict[str, P] = {}
        self._informer: Informer[dict[str, Any]] = Informer(
            client,
            "/api/v1/pods",
            _without_status,
            partial(self._loop.loop.call_soon_threadsafe, self._on_pod_event),
            name="pods",
            fields="spec.nodeName!=",
            log=Log("error", sys.stderr.buffer),
        )

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            stack.callback(self._client.close)
            stack.enter_context(self._loop)
            log_port = stack.enter_context(serve_logs(self._find_log))
            self._registration = stack.enter_context(Registration(self._client, self._count, log_port, self.off))
            self._informer.start()
            stack.callback(self._informer.stop)
            self._cleanup = stack.pop_all()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._cleanup.__exit__(kind, error, traceback)

    def call[T](self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function while no pod changes. Raise any error that a pod has caused since the last call."""
        return self._loop.call(function, *arguments)

    def _find_log(self, namespace: str, name: str, container: str, previous: bool) -> ContainerLog:
        for pod in self.pods.copy():
            if (pod.namespace, pod.name) == (namespace, name):
                return pod.find_log(container, previous=previous)
        raise NoLogError(f'pod "{name}" does not run on this node')

    def pod(self, uid: str) -> P | None:
        """Return the pod with this uid, or None if no node has it. Read its state on the loop's thread."""
        return self._by_uid.get(uid)

    def _on_pod_event(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        uid = (new or old)["metadata"]["uid"]
        pod = self._by_uid.get(uid)
        if pod is None:
            # Without an address, the node does not exist, so no kubelet runs the pod.
            if new and (host_address := self._registration.addresses.get(new["spec"]["nodeName"])):
                pod = self._by_uid[uid] = self._pod_factory(new, host_address)
                pod.status_task = self._loop.start(self._send_status(pod))
                (self.terminate if pod.terminating else self.create)(pod)
        elif new is None:
            self._stop(pod, clean=False)
            self._forget(self._by_uid.pop(uid))
            pod.status_task.cancel()
        else:
            peers, was_terminating, pod.body = pod.peers, pod.terminating, new
            pod.updated.set()
            if pod.peers != peers:
                self.project_peers(pod)
            if pod.terminating and not was_terminating:
                self.terminate(pod)

    def _assign_address(self, pod: P) -> None:
        """Report the address of a pod without a Supervisor together with its next state, which saves a request."""
        if pod.container is not None:
            super()._assign_address(pod)
        elif pod.body["spec"].get("hostNetwork"):
            pod.address = pod.status.address = pod.host_address
        else:
            pod.address = pod.status.address = self._take_address(pod)
            self.by_address[pod.address] = pod

    def _start(self, pod: P) -> None:
        if pod.start_task is not None:
            pod.start_task.cancel()
        pod.start_task = self._loop.start(self._prepare_and_start(pod))

    async def _prepare_and_start(self, pod: P) -> None:
        await self._prepare(pod)
        super()._start(pod)

    async def _prepare(self, pod: P) -> None:
        """Wait until the pod has all that its container needs."""
        if pod.needs_ring_key:
            self._report(pod, waiting=("CreateContainerConfigError", ""))
            await asyncio.sleep(KEY_SECONDS)
            while HOLD in pod.annotations:
                pod.updated.clear()
                await pod.updated.wait()

    def _launch(self, pod: P) -> None:
        self._on_running(pod, None)
        if pod.belongs_to_job:
            completed = {"final_phase": "Succeeded", "exit_code": 0, "running_since": None, "ready": False}
            self.clock.after(JOB_SECONDS, partial(self._report, pod, **completed))

    def _stop(self, pod: P, *, clean: bool) -> None:
        super()._stop(pod, clean=clean)
        if pod.start_task is not None:
            pod.start_task.cancel()

    def _publish(self, pod: P) -> None:
        if pod.status.address:
            pod.status_changed.set()

    async def _send_status(self, pod: P) -> None:
        """Send the pod's status whenever it has changed, one request at a time."""
        while await pod.status_changed.wait():
            pod.status_changed.clear()
            patch = {"metadata": {"uid": pod.uid}, "status": pod.status_json()}
            await self._request(partial(self._client.patch, f"{pod.path}/status", patch))

    def _confirm_deletion(self, pod: P) -> None:
        self._loop.start(self._request(partial(self._client.remove, pod.path, pod.uid)))

    async def _request[T](self, send: Callable[[], T]) -> T | None:
        """Return the API server's response, or None if the object is gone or replaced. Retry transient errors."""
        while True:
            try:
                return await asyncio.to_thread(send)
            except ApiError as error:
                if is_gone(error):
                    return None
                if error.status not in _TRANSIENT_STATUSES and error.status < HTTPStatus.INTERNAL_SERVER_ERROR:
                    raise
            await asyncio.sleep(RETRY_SECONDS)


def is_gone(error: ApiError) -> bool:
    """Return whether the pod is gone, even if another one has its name by now."""
    return error.status == HTTPStatus.NOT_FOUND or bool(_UID_MISMATCH.search(error.message))


def _without_status(pod: dict[str, Any]) -> dict[str, Any]:
    """Return a pod without the fields that change when this kubelet writes its status."""
    metadata = {key: value for key, value in pod["metadata"].items() if key not in ("managedFields", "resourceVersion")}
    return {"metadata": metadata, "spec": pod["spec"]}
