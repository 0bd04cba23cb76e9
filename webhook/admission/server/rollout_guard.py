"""Review the deletion of a pod: read its StatefulSet and the other pods, and delay a rollout that is too fast.

The objects are read for each review, because a cache could miss the deletion that was allowed a millisecond ago. They
are read by name, so the webhook needs no permission to list or watch them. Every failure allows the deletion.
"""

import time
from concurrent.futures import Future, ThreadPoolExecutor
from http import HTTPStatus
from typing import Any
from wsgiref.types import WSGIEnvironment

from webhook.admission.request import DeletionRequest, ReviewTooLargeError, parse_deletion_review
from webhook.admission.response import encode_response
from webhook.admission.rollouts import STATEFUL_SET_CONTROLLER, Delay, Member, Rollout, delay_deletion
from webhook.admission.server.errors import ErrorKind, RequestError
from webhook.admission.server.metrics import ServeMetrics
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.runtime.http import deferral
from webhook.common.runtime.log import Log

MAX_REPLICAS = 64
"""A larger StatefulSet is not guarded, because each pod takes a request."""

DEADLINE_SECONDS = 4.0
"""The time for all requests of a review, including the wait for a thread. The API server waits five seconds."""

RETRY_AFTER_SECONDS = 2
"""The controller's client retries ten times (client-go, rest/request.go), which outlasts MAX_MIN_READY_SECONDS."""

_THREADS = 5
"""The StatefulSet controller has as many workers by default."""

_DECISION = "habitat_webhook.rollout_decision"
"""The key under which a deferred request keeps the decision that it waits for."""


class _UndecidedError(Exception):
    """A review exceeds one of the limits above."""


class RolloutGuard:
    """Reviews the deletions of pods by the StatefulSet controller."""

    def __init__(self, client: Client, metrics: ServeMetrics, log: Log) -> None:
        self._client = client
        self._metrics = metrics
        self._log = log
        # The executor starts its threads on first use, so it can be created before the fork.
        self._executor = ThreadPoolExecutor(_THREADS, thread_name_prefix="rollout")

    def stop(self) -> None:
        """Cancel the queued reviews."""
        self._executor.shutdown(wait=False, cancel_futures=True)

    def review(self, body: bytes, environ: WSGIEnvironment) -> bytes:
        """Return the response that allows or delays a deletion. Raises ReviewError and RequestError."""
        try:
            request = parse_deletion_review(body)
        except ReviewTooLargeError as error:  # The other routes deny such an object, but this one has to fail open.
            raise RequestError(ErrorKind.TOO_LARGE, str(error)) from None
        if _DECISION not in environ:
            environ[_DECISION] = self._executor.submit(self._decide, request, time.monotonic() + DEADLINE_SECONDS)
        decision: Future[Delay | None] = environ[_DECISION]
        deferral.wait_for(environ, decision)
        fields = {"uid": request.uid, "namespace": request.namespace, "pod": request.name}
        try:
            delay = decision.result()
        except (ApiError, _UndecidedError) as error:
            self._metrics.rollout_reviews["unchecked"].inc()
            self._log("warning", f"the deletion of a pod is allowed without a check: {error}", **fields)
            return _response(request, None)
        result = "delayed" if delay else "allowed"
        self._metrics.rollout_reviews[result].inc()
        self._log("info", "rollout review", **fields, decision=result, reason=delay.message if delay else "")
        return _response(request, delay)

    def _decide(self, request: DeletionRequest, deadline: float) -> Delay | None:
        if request.user != STATEFUL_SET_CONTROLLER or not request.stateful_set:
            return None
        path = path_to("/apis/apps/v1/namespaces", request.namespace, "statefulsets", request.stateful_set)
        stateful_set = self._read(path, deadline)
        # Comparing the uid also keeps a forged review from revealing anything about another tenant's pods.
        if stateful_set is None or stateful_set["metadata"]["uid"] != request.stateful_set_uid:
            return None
        rollout = Rollout.from_object(stateful_set)
        if len(rollout.ordinals) > MAX_REPLICAS:
            raise _UndecidedError(f"its StatefulSet has {len(rollout.ordinals)} replicas; allowed: {MAX_REPLICAS}")
        ordinals = {rollout.pod_name(ordinal): ordinal for ordinal in rollout.ordinals}
        if request.name not in ordinals:  # The StatefulSet is scaled down.
            return None
        members = {
            ordinal: Member.from_object(pod)
            for name, ordinal in ordinals.items()
            if (pod := self._read(path_to("/api/v1/namespaces", request.namespace, "pods", name), deadline))
        }
        return delay_deletion(rollout, members, ordinals[request.name], time.time())

    def _read(self, path: str, deadline: float) -> dict[str, Any] | None:
        """Return an object, or None if it does not exist."""
        seconds = deadline - time.monotonic()
        if seconds <= 0:
            raise _UndecidedError(f"its StatefulSet and pods could not be read in {DEADLINE_SECONDS:g} seconds")
        return none_on_status(lambda: self._client.get(path, seconds=seconds), HTTPStatus.NOT_FOUND)


def _response(request: DeletionRequest, delay: Delay | None) -> bytes:
    """Return the response. A delay has status 429, as when a disruption budget delays an eviction."""
    if delay is None:
        return encode_response({"uid": request.uid, "allowed": True})
    status = {
        "status": "Failure",
        "code": HTTPStatus.TOO_MANY_REQUESTS.value,
        "reason": "TooManyRequests",
        "message": delay.message,
        "details": {"retryAfterSeconds": RETRY_AFTER_SECONDS} if delay.ends_silently else {},
    }
    return encode_response({"uid": request.uid, "allowed": False, "status": status})
