"""Review one request: parse it, build its context, run the engine, and record the decision."""

import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, Protocol
from wsgiref.types import WSGIEnvironment

from webhook.admission.context import ContextBuilder
from webhook.admission.decision import Decision, ReviewResponse
from webhook.admission.events import OwnerEvents
from webhook.admission.lookups import NamespaceError, NamespacePending
from webhook.admission.pods import mutate_pod
from webhook.admission.request import ReviewRequest, parse_pod_review, parse_workload_review
from webhook.admission.server.error_recorder import ErrorRecorder
from webhook.admission.server.errors import ErrorKind, RequestError
from webhook.admission.server.metrics import EndpointName, ServeMetrics
from webhook.admission.watchdog import CpuWatchdog
from webhook.admission.workloads import validate_workload
from webhook.common.runtime.http import deferral
from webhook.common.runtime.log import Log, format_stack
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.budget import count_items
from webhook.inject.namespaces import Namespace

type Engine = Callable[[ReviewRequest, InjectionContext], ReviewResponse]

MAX_INLINE_ITEMS = 500
"""A pod with more args, variables and other items is reviewed in a thread: 8,000 fit into 64 KiB, and take 25 ms."""

_MAX_UNCOUNTED_BYTES = 8 * 1024
"""A review of up to this size has too few items to be worth counting."""

_NAMESPACE_LOOKUP = "habitat_webhook.namespace_lookup"
"""The key under which a deferred request keeps the lookup that it waits for."""


class ContextSource(Protocol):
    """Builds the context of a review. `serve` uses `ContextBuilder`, and the playground has its own."""

    def build(self, request: ReviewRequest, lookup: Future[Namespace | None] | None = None, /) -> InjectionContext:
        """Return the injection context of a review."""


class Reviewer:
    """Reviews pods and workloads. Only tests replace `engine`, which reviews pods.

    The public methods return the body of the response. They raise ReviewError, ReviewTooLargeError and RequestError.
    """

    def __init__(
        self,
        contexts: ContextSource,
        metrics: ServeMetrics,
        log: Log,
        *,
        engine: Engine = mutate_pod,
        watchdog: CpuWatchdog | None = None,
        events: OwnerEvents | None = None,
    ) -> None:
        self.errors = ErrorRecorder(metrics, log)
        self._contexts = contexts
        self._metrics = metrics
        self._log = log
        self._engine = engine
        self._watchdog = watchdog or CpuWatchdog()
        self._events = events

    @classmethod
    def with_defaults(cls) -> Reviewer:
        """Return a reviewer that has the default settings, and does not use the API server."""
        return cls(ContextBuilder(EngineSettings()), ServeMetrics(), Log())

    def mutate_pod(self, body: bytes, environ: WSGIEnvironment) -> bytes:
        """Return the response that injects, skips or denies a pod."""
        received_at = deferral.received_at(environ)
        request = parse_pod_review(body)
        result = self._review(self._engine, request, len(body), environ)
        self._metrics.count_pod(result.decision)
        self._record("mutate", "review", result.decision, received_at)
        if self._events is not None:
            self._events.record(request, result.decision)
        return result.body

    def validate_workload(self, body: bytes, environ: WSGIEnvironment) -> bytes:
        """Return the response that allows or denies a workload, with warnings for its author."""
        received_at = deferral.received_at(environ)
        result = self._review(validate_workload, parse_workload_review(body), len(body), environ)
        self._metrics.count_workload(result.decision)
        self._record(
            "validate", "workload review", result.decision, received_at, cautions=result.decision.warning_codes
        )
        return result.body

    def _review[R: ReviewRequest](
        self, engine: Callable[[R, InjectionContext], ReviewResponse], request: R, size: int, environ: WSGIEnvironment
    ) -> ReviewResponse:
        if size > _MAX_UNCOUNTED_BYTES and count_items(request.pod) > MAX_INLINE_ITEMS:
            deferral.require_thread(environ)
        try:
            return self._watchdog.run(lambda: engine(request, self._build_context(request, environ)))
        except NamespaceError as error:
            raise RequestError(ErrorKind.NAMESPACE, str(error), **_log_fields(request)) from None
        except Exception as error:  # noqa: BLE001 - a bug, or a missing policy; the log must name the review
            message = f"habitat-webhook failed to review request {request.uid}; search its log for this uid"
            raise RequestError(
                ErrorKind.INTERNAL, message, **_log_fields(request), exception=format_stack(error)
            ) from None

    def _build_context(self, request: ReviewRequest, environ: WSGIEnvironment) -> InjectionContext:
        """Return the context of a review. If the namespace is not cached yet, wait until it has been read."""
        try:
            return self._contexts.build(request, environ.get(_NAMESPACE_LOOKUP))
        except NamespacePending as pending:
            lookup = environ[_NAMESPACE_LOOKUP] = pending.lookup
        deferral.wait_for(environ, lookup)
        return self._contexts.build(request, lookup)

    def _record(
        self, endpoint: EndpointName, message: str, decision: Decision, received_at: float, **fields: Any
    ) -> None:
        seconds = time.perf_counter() - received_at
        self._metrics.duration[endpoint].observe(seconds)
        if decision.policy:
            fields |= {"policy": decision.policy, "rules": decision.rules, "unmet": decision.unmet}
        self._log(
            "info",
            message,
            uid=decision.uid,
            namespace=decision.namespace,
            owner=decision.owner,
            operation=decision.operation,
            decision=decision.decision,
            reason=decision.reason,
            container=decision.container,
            ops=decision.ops,
            warnings=decision.warnings,
            problems=decision.problems,
            dry_run=decision.dry_run,
            duration_ms=round(seconds * 1000, 3),
            **fields,
        )


def _log_fields(request: ReviewRequest) -> dict[str, Any]:
    return {"uid": request.uid, "namespace": request.namespace, "owner": request.owner}
