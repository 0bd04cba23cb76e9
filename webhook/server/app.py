"""The ASGI applications: `/mutate` and `/validate` for the API server; `/livez`, `/readyz` and `/metrics` for others.

There is no web framework: its routing alone would take longer than a review (bench/), and it would take 7 MiB.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Protocol, TypeAlias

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
from webhook.objects.namespaces import Namespace
from webhook.runtime.log import Log, trace
from webhook.server.bodies import INLINE_BYTES, Bodies, Receive, announced
from webhook.server.errors import JSON, RequestError, error_body, error_kind
from webhook.server.metrics import EndpointName, ErrorKind, ServeMetrics

Scope: TypeAlias = Mapping[str, Any]
Send: TypeAlias = Callable[[Mapping[str, Any]], Awaitable[None]]
ASGI: TypeAlias = Callable[[Scope, Receive, Send], Awaitable[None]]
Engine: TypeAlias = Callable[[ReviewRequest, Situation], Answer]


class SituationSource(Protocol):
    """Finds the situation of a review. `serve` uses `webhook.admission.situations.SituationBuilder`."""

    def of(self, request: ReviewRequest, asked: Future[Namespace | None] | None = None) -> Situation:
        """Return the situation of a review for the engine."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A path for the API server."""

    name: EndpointName
    read: Callable[[bytes], ReviewRequest]
    engine: Callable[[Any, Situation], Answer]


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
        path = scope["path"]
        if scope["method"] != "POST" or path not in self.endpoints:
            await _misdirected(scope, send, self.metrics, "POST", self.endpoints)
            return
        try:
            length = announced(scope["headers"])
            if length <= INLINE_BYTES:
                # Most bodies arrive with their head, and need no timer.
                whole = (await receive()).get("body") if "received" in scope["state"] else None
                status, body = await self._answer(path, await self.bodies.read(receive) if whole is None else whole)
            else:
                with self.bodies.room(length) as large:
                    status, body = await self._answer(path, await self.bodies.read(receive, large))
        except RequestError as error:
            status, body = self._error(error.status, str(error), kind=error.kind, client=scope["client"][0])
        await respond(send, status, body, JSON, *([(b"connection", b"close")] if status == 408 else ()))

    async def _answer(self, path: str, body: bytes) -> tuple[int, bytes]:
        """Answer a review. Large ones are answered in a thread, while other clients are served."""
        began = time.perf_counter()
        asked = None
        while True:
            try:
                if len(body) <= INLINE_BYTES:
                    return self.review(path, body, began, asked)
                return await asyncio.get_running_loop().run_in_executor(None, self.review, path, body, began, asked)
            except NamespacePending as pending:
                asked = pending.answer
                with contextlib.suppress(NamespaceError):  # the next call raises it again
                    await asyncio.wrap_future(asked)

    def review(
        self, path: str, body: bytes, began: float, asked: Future[Namespace | None] | None = None
    ) -> tuple[int, bytes]:
        """Return the HTTP status and the answer to the review in a body.

        began: when the body was complete.
        asked: the future from an earlier NamespacePending, which this raises if the namespace must be read first.
        """
        endpoint = self.endpoints[path]
        try:
            request = endpoint.read(body)
        except ReviewError as error:
            return self._error(400, str(error))
        except TooMuchError as error:
            self.metrics.errors["too_large"].inc()
            self.log("warning", str(error), status=200)
            return 200, error.body
        about: dict[str, Any] = {"uid": request.uid, "namespace": request.namespace, "owner": request.owner}
        try:
            result = self.budget.run(self._decide, endpoint, request, asked)
        except NamespacePending:
            raise
        except NamespaceError as error:
            return self._error(503, str(error), kind="namespace", **about)
        except Exception as error:  # noqa: BLE001 - any exception is a bug, and the API server needs an answer
            message = f"habitat-webhook failed to review request {request.uid}; search its log for this uid"
            return self._error(500, message, **about, exception=trace(error))
        seconds = time.perf_counter() - began
        self._record(endpoint, result.decision, seconds)
        if self.events is not None and endpoint.name == "mutate":
            self.events.record(request, result.decision)
        return result.status, result.body

    def _decide(self, endpoint: Endpoint, request: ReviewRequest, asked: Future[Namespace | None] | None) -> Answer:
        return endpoint.engine(request, self.surroundings.of(request, asked))

    def _error(self, status: int, message: str, *, kind: ErrorKind | None = None, **fields: Any) -> tuple[int, bytes]:
        self.metrics.errors[kind or error_kind(status)].inc()
        self.log("error" if status >= 500 else "warning", message, status=status, **fields)
        return status, error_body(status, message)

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


async def respond(send: Send, status: int, body: bytes, content_type: bytes = JSON, *more: tuple[bytes, bytes]) -> None:
    """Send an answer.

    more: further headers.
    """
    headers = [(b"content-type", content_type), (b"content-length", b"%d" % len(body)), *more]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": body})


async def _misdirected(scope: Scope, send: Send, metrics: ServeMetrics, method: str, paths: Iterable[str]) -> None:
    """Refuse a request that has another path (404), or another method (405).

    method: the one that all of the paths have.
    """
    asked = scope["path"]
    status = HTTPStatus.METHOD_NOT_ALLOWED if asked in paths else HTTPStatus.NOT_FOUND
    metrics.errors[error_kind(status)].inc()
    there = ", ".join(f"{method} {path}" for path in paths)
    body = error_body(status, f"{status.phrase}: {scope['method']} {asked[:60]}; available: {there}")
    allow = ((b"allow", method.encode()),) if status == HTTPStatus.METHOD_NOT_ALLOWED else ()
    await respond(send, status, body, JSON, *allow)


class Readiness:
    """The conditions for being ready. Each returns None, or a sentence that says what is missing."""

    def __init__(self) -> None:
        self.conditions: dict[str, Callable[[], str | None]] = {}
        self.stopping = False

    def missing(self) -> dict[str, str]:
        found = {name: reason for name, holds in self.conditions.items() if (reason := holds())}
        if self.stopping:
            found["stopping"] = "the server is stopping"
        return found


class Health:
    """Answers probes and Prometheus. It does not depend on the API server."""

    def __init__(self, readiness: Readiness, metrics: ServeMetrics) -> None:
        self.readiness = readiness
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
        missing = self.readiness.missing()
        text = "".join(f"[-] {name}: {reason}\n" for name, reason in missing.items()) or "ok\n"
        return 503 if missing else 200, text.encode()
