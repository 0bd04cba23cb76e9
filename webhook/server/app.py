"""The ASGI applications: `/mutate` and `/validate` for the API server; `/livez`, `/readyz` and `/metrics` for others.

There is no web framework: its routing alone would take longer than a review (bench/), and it would take 7 MiB.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from concurrent.futures import Future
from http import HTTPStatus
from typing import Any, NamedTuple, Protocol, TypeAlias

from prometheus_client import CONTENT_TYPE_LATEST

from webhook.admission.advice import answer as advise
from webhook.admission.budget import Budget
from webhook.admission.events import OwnerEvents
from webhook.admission.lookups import NamespaceError, NamespacePending
from webhook.admission.review import (
    Answer,
    Decision,
    ReviewError,
    ReviewRequest,
    TooMuchError,
    answer,
    read,
    read_workload,
)
from webhook.annotations.situation import Situation
from webhook.inject.budget import items
from webhook.objects.namespaces import Namespace
from webhook.runtime.log import Log, trace
from webhook.server.bodies import INLINE_BYTES, Bodies, Receive, announced
from webhook.server.errors import JSON, ErrorKind, RequestError
from webhook.server.metrics import EndpointName, ServeMetrics

Scope: TypeAlias = Mapping[str, Any]
Send: TypeAlias = Callable[[Mapping[str, Any]], Awaitable[None]]
ASGI: TypeAlias = Callable[[Scope, Receive, Send], Awaitable[None]]
Engine: TypeAlias = Callable[[ReviewRequest, Situation], Answer]
Asked: TypeAlias = Future[Namespace | None] | None

INLINE_ITEMS = 500
"""A pod with more args, variables and other items is reviewed in a thread: 8,000 fit into 64 KiB, and take 25 ms."""

_SHORT_BYTES = 8 * 1024
"""A review of this size has too few items to be worth counting."""


class SituationSource(Protocol):
    """Finds the situation of a review. `serve` uses `webhook.admission.situations.SituationBuilder`."""

    def of(self, request: ReviewRequest, asked: Asked = None) -> Situation:
        """Return the situation of a review for the engine."""


class Endpoint(NamedTuple):
    """A path for the API server."""

    name: EndpointName
    read: Callable[[bytes], ReviewRequest]
    engine: Callable[[Any, Situation], Answer]


class _ManyItemsError(Exception):
    """A pod has more than INLINE_ITEMS."""


class Admission:
    """Answers the API server. engine: reviews pods; only tests replace it."""

    def __init__(
        self,
        surroundings: SituationSource,
        metrics: ServeMetrics,
        log: Log,
        *,
        engine: Engine = answer,
        budget: Budget | None = None,
        bodies: Bodies | None = None,
        events: OwnerEvents | None = None,
    ) -> None:
        self.surroundings = surroundings
        self.metrics = metrics
        self.log = log
        self.endpoints = {
            "/mutate": Endpoint("mutate", read, engine),
            "/validate": Endpoint("validate", read_workload, advise),
        }
        self.budget = budget or Budget()
        self.bodies = bodies or Bodies()
        self.events = events

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["method"] != "POST" or scope["path"] not in self.endpoints:
            await _misdirected(scope, send, self.metrics, "POST", self.endpoints)
            return
        try:
            status, body = await self._receive(scope, receive)
        except RequestError as error:
            status, body = self.error(error, client=scope["client"][0])
        await respond(send, status, body, JSON, *([(b"connection", b"close")] if status == 408 else ()))

    async def _receive(self, scope: Scope, receive: Receive) -> tuple[int, bytes]:
        """Read and answer a review. Costly ones are answered in a thread, while other clients are served."""
        length, body = announced(scope["headers"]), None
        if length <= INLINE_BYTES:
            # Most bodies arrive with their head, and need no timer.
            body = (await receive()).get("body") if "received" in scope["state"] else None
            body = await self.bodies.read(receive) if body is None else body
            with contextlib.suppress(_ManyItemsError):
                return await self._answer(scope["path"], body, inline=True)
        with self.bodies.room(max(length, INLINE_BYTES)) as large:
            return await self._answer(scope["path"], body or await self.bodies.read(receive, large), inline=False)

    async def _answer(self, path: str, body: bytes, *, inline: bool) -> tuple[int, bytes]:
        began, asked = time.perf_counter(), None
        while True:
            try:
                if inline:
                    return self.review(path, body, began, asked, inline=True)
                return await asyncio.to_thread(_without_collection, self.review, path, body, began, asked)
            except NamespacePending as pending:
                asked = pending.answer  # it waits below, because the exception refers to the parsed review
            with contextlib.suppress(NamespaceError):  # the next call raises it again
                await asyncio.wrap_future(asked)

    def review(
        self, path: str, body: bytes, began: float, asked: Asked = None, *, inline: bool = False
    ) -> tuple[int, bytes]:
        """Return the HTTP status and the answer to the review in a body.

        began: when the body was complete.
        asked: the future from an earlier NamespacePending, which this raises if the namespace must be read first.
        inline: whether this runs in the event loop. It then raises _ManyItemsError instead of taking long.
        """
        endpoint = self.endpoints[path]
        try:
            request = endpoint.read(body)
        except ReviewError as error:
            return self.error(RequestError(ErrorKind.BAD_REQUEST, str(error)))
        except TooMuchError as error:
            self.metrics.errors[ErrorKind.TOO_LARGE].inc()
            self.log("warning", str(error), status=200)
            return 200, error.body
        if inline and len(body) > _SHORT_BYTES and items(request.pod) > INLINE_ITEMS:
            raise _ManyItemsError
        about: dict[str, Any] = {"uid": request.uid, "namespace": request.namespace, "owner": request.owner}
        try:
            result = self.budget.run(self._decide, endpoint, request, asked)
        except NamespacePending:
            raise
        except NamespaceError as error:
            return self.error(RequestError(ErrorKind.NAMESPACE, str(error)), **about)
        except Exception as error:  # noqa: BLE001 - any exception is a bug, and the API server needs an answer
            message = f"habitat-webhook failed to review request {request.uid}; search its log for this uid"
            return self.error(RequestError(ErrorKind.INTERNAL, message), **about, exception=trace(error))
        seconds = time.perf_counter() - began
        self._record(endpoint, result.decision, seconds)
        if self.events is not None and endpoint.name == "mutate":
            self.events.record(request, result.decision)
        return result.status, result.body

    def _decide(self, endpoint: Endpoint, request: ReviewRequest, asked: Asked) -> Answer:
        return endpoint.engine(request, self.surroundings.of(request, asked))

    def error(self, error: RequestError, **fields: Any) -> tuple[int, bytes]:
        """Count and log an error, and return its HTTP status and answer."""
        self.metrics.errors[error.kind].inc()
        self.log("error" if error.status >= 500 else "warning", str(error), status=error.status, **fields)
        return error.status, error.body()

    def _record(self, endpoint: Endpoint, decision: Decision, seconds: float) -> None:
        self.metrics.duration[endpoint.name].observe(seconds)
        about: dict[str, Any] = {}
        if endpoint.name == "validate":
            about = {"cautions": decision.cautions}
            self.metrics.workload(decision)
        else:
            self.metrics.reviews[decision.reason].inc()
            for _, action in decision.unmet:
                self.metrics.policy_unmet[action].inc()
        if decision.policy:
            about |= {"policy": decision.policy, "rules": decision.rules, "unmet": decision.unmet}
        self.log(
            "info",
            "review" if endpoint.name == "mutate" else "workload review",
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
            **about,
        )


def _without_collection(review: Callable[..., tuple[int, bytes]], *args: Any) -> tuple[int, bytes]:
    """Pause garbage collection, which would stop the event loop for 10 ms to visit the objects of a large review."""
    gc.disable()
    try:
        return review(*args)
    finally:
        gc.enable()


async def respond(send: Send, status: int, body: bytes, content_type: bytes = JSON, *more: tuple[bytes, bytes]) -> None:
    """Send an answer. more: further headers."""
    headers = [(b"content-type", content_type), (b"content-length", b"%d" % len(body)), *more]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": body})


async def _misdirected(scope: Scope, send: Send, metrics: ServeMetrics, method: str, paths: Iterable[str]) -> None:
    """Refuse a request that has another path (404), or another method (405).

    method: the one that all of the paths have.
    """
    asked = scope["path"]
    kind = ErrorKind.METHOD if asked in paths else ErrorKind.NOT_FOUND
    metrics.errors[kind].inc()
    there = ", ".join(f"{method} {path}" for path in paths)
    error = RequestError(kind, f"{HTTPStatus(kind.status).phrase}: {scope['method']} {asked[:60]}; available: {there}")
    allow = ((b"allow", method.encode()),) if kind is ErrorKind.METHOD else ()
    await respond(send, error.status, error.body(), JSON, *allow)


class Health:
    """Answers probes and Prometheus. It does not depend on the API server.

    conditions: for being ready. Each returns None, or a sentence that says what is missing.
    """

    def __init__(self, metrics: ServeMetrics) -> None:
        self.conditions: dict[str, Callable[[], str | None]] = {}
        self.metrics = metrics
        self.pages: dict[str, Callable[[], tuple[int, bytes]]] = {
            "/livez": lambda: (200, b"ok\n"),
            "/readyz": self._ready,
            "/metrics": lambda: (200, metrics.text()),
        }

    async def __call__(self, scope: Scope, _receive: Receive, send: Send) -> None:
        path = scope["path"]
        if scope["method"] != "GET" or path not in self.pages:
            await _misdirected(scope, send, self.metrics, "GET", self.pages)
            return
        status, body = self.pages[path]()
        await respond(send, status, body, CONTENT_TYPE_LATEST.encode() if path == "/metrics" else b"text/plain")

    def _ready(self) -> tuple[int, bytes]:
        missing = "".join(f"[-] {name}: {reason}\n" for name, holds in self.conditions.items() if (reason := holds()))
        return (503, missing.encode()) if missing else (200, b"ok\n")
