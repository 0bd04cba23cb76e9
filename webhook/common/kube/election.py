"""Leader election with a Lease (coordination.k8s.io/v1).

There are never two leaders at once, because:

- Each write has the resourceVersion that was read, so if two candidates want the same Lease, one gets 409.
- A candidate waits for the full duration that the holder has promised, starting when the candidate itself saw the Lease
  change. It never compares clocks: the times in the Lease are only for people.
- The leader measures from before it sent the last successful renewal, and only for `renew_deadline`, which is shorter
  than the duration. So it has stopped before another can start, even if the response was slow or the machine was
  suspended. `leading` evaluates this each time.

A write that was sent while leading can still arrive late, up to its timeout. So every write must have a
precondition, such as a uid or the old value, and all writes of this controller have one.

`kubernetes.leaderelection` (version 37) is not used, because it uses the wall clock, measures the deadline after a
renewal, has no timeouts, notices the deadline only after a call has returned, never releases the Lease, cannot be
stopped, does not update leaseTransitions, and ends when leadership is lost once.
"""

import math
import threading
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.kube.times import boot_clock, micro_time
from webhook.common.runtime.backoff import jittered
from webhook.common.runtime.log import Log, format_stack

_POLL_SECONDS = 0.25
"""How often a stop or an expired deadline is checked for while a request is in flight."""


class NotLeadingError(Exception):
    """Another process may hold the Lease by now, so nothing may be written."""


class LeaseElection:
    """A candidate for the Lease `namespace`/`name`.

    `identity` must be unique to this process, such as the host name and a UUID. Other candidates wait for `duration`
    after the last renewal, the leader acts for `renew_deadline` after it, and attempts are `retry_period` apart. The
    caller ensures retry_period < renew_deadline < duration.

    Both callbacks run on the thread of `run`. `on_started_leading` must return quickly, because it delays the next
    renewal. `on_stopped_leading` must not return before all work has stopped.
    """

    def __init__(
        self,
        client: Client,
        namespace: str,
        name: str,
        identity: str,
        *,
        duration: float,
        renew_deadline: float,
        retry_period: float,
        on_started_leading: Callable[[], None],
        on_stopped_leading: Callable[[], None],
        log: Log,
    ) -> None:
        self.identity = identity
        self._client = client
        self._name = name
        self._collection = path_to("/apis/coordination.k8s.io/v1/namespaces", namespace, "leases")
        self._duration = duration
        self._renew_deadline = renew_deadline
        self._retry_period = retry_period
        self._request_timeout = renew_deadline / 2  # This leaves time for a second request if one is lost.
        self._on_started_leading = on_started_leading
        self._on_stopped_leading = on_stopped_leading
        self._log = partial(log, lease=f"{namespace}/{name}", identity=identity)
        self._valid_until = float("-inf")
        self._callbacks_active = False  # Whether the last callback was `on_started_leading`.
        self._stopping = False
        self._claimed = False  # Whether the Lease may have our identity.
        self._lease: dict[str, Any] | None = None  # The result of our last write.
        self._observed_spec: dict[str, Any] | None = None  # The last spec that was read.
        self._observed_at = 0.0
        self._last_error = ""

    @property
    def leading(self) -> bool:
        """Whether this process is certainly the only leader. Check this before each write."""
        return not self._stopping and boot_clock() < self._valid_until

    @property
    def vacant(self) -> bool:
        """Whether no leader has been seen to renew the Lease lately. It may have died, or the API server be down."""
        return not self.leading and boot_clock() - self._observed_at > 3 * self._retry_period

    def run(self, stop: threading.Event) -> None:
        """Take part in the election until `stop` is set, then release the Lease. Call this only once.

        Leadership can begin and end several times. Without an API server, it ends at the deadline.
        """
        attempt = threading.Thread()
        try:
            while not stop.is_set():
                attempt = self._attempt(stop)
                self._notify()
                pause = jittered(self._retry_period)
                stop.wait(min(pause, max(0.0, self._valid_until - boot_clock())) if self._callbacks_active else pause)
        finally:
            self._stopping = True
            self._notify()
            if attempt.is_alive():
                attempt.join(self._request_timeout)
            if not attempt.is_alive():  # Otherwise its write could undo the release, so let the Lease expire.
                self._release()

    def _release(self) -> None:
        """Release the Lease, so that another candidate does not have to wait."""
        if not self._claimed:
            return
        self._claimed = False
        try:
            lease = self._lease or self._read()
            self._lease = None
            if _holder(lease) != self.identity:
                return
            now = micro_time(datetime.now(UTC))
            spec = {"holderIdentity": "", "leaseDurationSeconds": 1, "acquireTime": now, "renewTime": now}
            self._write(lease, spec)
            self._log("info", "lease released")
        except ApiError as error:
            self._log("warning", f"lease not released, it expires in {self._duration:g} seconds", error=str(error))

    # These methods run on the thread of `run`.

    def _attempt(self, stop: threading.Event) -> threading.Thread:
        """Try once in a separate thread, so that a slow call cannot delay the end of leadership."""
        thread = threading.Thread(target=self._try_acquire_or_renew, name=f"election-{self._name}", daemon=True)
        thread.start()
        while thread.is_alive() and not stop.is_set():
            thread.join(_POLL_SECONDS)
            if self._callbacks_active and not self.leading:
                self._notify()
        return thread

    def _notify(self) -> None:
        """Run the matching callback if leadership has changed."""
        if self.leading == self._callbacks_active:
            return
        self._callbacks_active = not self._callbacks_active
        if not self._callbacks_active:
            self._log("info", "stopped leading")
            self._run_callback(self._on_stopped_leading, "stopping the leader's work failed")
            return
        self._log("info", "started leading")
        if not self._run_callback(self._on_started_leading, "starting the leader's work failed"):
            self._valid_until = float("-inf")
            self._notify()
            self._release()  # Another candidate may succeed.

    def _run_callback(self, callback: Callable[[], None], failure: str) -> bool:
        try:
            callback()
        except Exception as error:  # noqa: BLE001 - a failing callback must not end the election
            self._log("error", failure, exception=format_stack(error))
            return False
        return True

    # These methods run on the thread of an attempt.

    def _try_acquire_or_renew(self) -> None:
        try:
            self._acquire_or_renew()
        except ApiError as error:
            if error.status == 409 and not error.denied:
                self._log("debug", "another candidate was faster")
            elif self._last_error != error.reason:
                self._last_error = error.reason
                self._log("warning", "the lease cannot be read or written", error=str(error))
        except Exception as error:  # noqa: BLE001 - the exception would be lost with this thread
            self._log("error", "election failed", exception=format_stack(error))
        else:
            if self._last_error:
                self._last_error = ""
                self._log("info", "the lease can be written again")

    def _acquire_or_renew(self) -> None:
        # Until there is a response, it is unknown whether the write has succeeded.
        lease, self._lease = self._lease, None
        if lease is None:
            lease = none_on_status(self._read, 404) or {}
        if lease and not self._may_acquire(lease):
            self._claimed = False
            self._valid_until = float("-inf")
            return
        now = micro_time(datetime.now(UTC))
        spec = {"holderIdentity": self.identity, "leaseDurationSeconds": math.ceil(self._duration), "renewTime": now}
        if _holder(lease) != self.identity:
            transitions = (lease.get("spec") or {}).get("leaseTransitions")
            spec |= {"acquireTime": now, "leaseTransitions": (transitions or 0) + 1 if lease else 0}
        self._claimed = True
        sent_at = boot_clock()
        self._lease = self._write(lease, spec)
        self._valid_until = sent_at + self._renew_deadline

    def _may_acquire(self, lease: dict[str, Any]) -> bool:
        """Return whether the Lease is ours, was released, or has expired."""
        spec = lease.get("spec") or {}
        if spec != self._observed_spec:
            self._observed_spec, self._observed_at = spec, boot_clock()
        if _holder(lease) in ("", self.identity):
            return True
        return boot_clock() >= self._observed_at + (spec.get("leaseDurationSeconds") or self._duration)

    def _read(self) -> dict[str, Any]:
        return self._client.get(path_to(self._collection, self._name), seconds=self._request_timeout)

    def _write(self, lease: dict[str, Any], spec: dict[str, Any]) -> dict[str, Any]:
        """Store the Lease with some changed fields. Create it if it does not exist."""
        if not lease:
            body = {
                "apiVersion": "coordination.k8s.io/v1",
                "kind": "Lease",
                "metadata": {"name": self._name},
                "spec": spec,
            }
            return self._client.create(self._collection, body, seconds=self._request_timeout)
        body = lease | {"spec": (lease.get("spec") or {}) | spec}
        return self._client.replace(path_to(self._collection, self._name), body, seconds=self._request_timeout)


def _holder(lease: dict[str, Any]) -> str:
    return (lease.get("spec") or {}).get("holderIdentity") or ""
