"""Run the webhook behind the page: the application of `serve`, over TLS, with a development certificate.

`serve` gets namespaces from an API server and the policy from a file. Here, each review has its own, which are found by
the uid of the review.
"""

import http.client
import json
import socket
import ssl
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from uuid import uuid4
from wsgiref.types import WSGIApplication

import orjson
from werkzeug.serving import WSGIRequestHandler, make_server

from certs.dev import CERTIFICATE, KEY, issue, write
from webhook.admission.policy.policy import Policy
from webhook.admission.request import ReviewRequest
from webhook.admission.response import API_VERSION, KIND
from webhook.admission.server.app import create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.admission.server.reviewer import Reviewer
from webhook.admission.watchdog import CpuWatchdog
from webhook.common.runtime.http.tls import Certificate
from webhook.common.runtime.log import Log
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.namespaces import Namespace
from webhook.inject.patch import Pod

LOOPBACK = "127.0.0.1"
_TIMEOUT_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class ReviewEnvironment:
    """The namespace and the policy under which a workload is reviewed."""

    namespace: Namespace
    policy: Policy | None = None

    def context_for(self, pod: Pod, claims: frozenset[str] = frozenset()) -> InjectionContext:
        """Return a pod's injection context. The page does not know the shared rings, so it warns about them."""
        return replace(DEFAULT_INSTALLATION, policy=self.policy).injection_context(
            self.namespace.name, self.namespace, pod, claims
        )

    def matching_rules(self, pod: Pod) -> list[str]:
        """Return the names of the policy's rules that match a pod."""
        verdicts = self.policy.verdicts(pod, self.namespace.name, self.namespace.labels) if self.policy else ()
        return [rule.name for rule, mismatch in verdicts if not mismatch]


@dataclass(frozen=True, slots=True)
class TimedResponse:
    """The `response` of a review, and how long it took on an open connection."""

    response: dict[str, Any]
    seconds: float


class WebhookClient:
    """Sends reviews to the webhook, as the API server does. Created by `serve_webhook`."""

    def __init__(self, authority: str) -> None:
        self.port = 0
        self._trust = ssl.create_default_context(cadata=authority)
        self._environments: dict[str, ReviewEnvironment] = {}

    def build(self, request: ReviewRequest, asked: Future[Namespace | None] | None = None) -> InjectionContext:  # noqa: ARG002 - the reviewer passes it
        """Return the injection context of a request. An unknown review gets an enabled namespace."""
        environment = self._environments.get(request.uid) or ReviewEnvironment(
            Namespace(request.namespace, {INJECTION_LABEL: "enabled"}, {})
        )
        return environment.context_for(request.pod, request.claim_templates)

    def send(self, path: str, subject: Mapping[str, Any], environment: ReviewEnvironment) -> TimedResponse:
        """Review an object as if it was being created."""
        uid = str(uuid4())
        request = {"uid": uid, "operation": "CREATE", "namespace": environment.namespace.name, "object": subject}
        review = {"apiVersion": API_VERSION, "kind": KIND, "request": request}
        body = json.dumps(review, sort_keys=True).encode()  # Go sorts maps, which decides the order of messages.
        connection = http.client.HTTPSConnection(LOOPBACK, self.port, timeout=_TIMEOUT_SECONDS, context=self._trust)
        self._environments[uid] = environment
        try:
            connection.connect()  # This is not measured, because the API server reuses its connections
            started_at = time.perf_counter()
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            response = orjson.loads(connection.getresponse().read())
            seconds = time.perf_counter() - started_at
        finally:
            del self._environments[uid]
            connection.close()
        if "response" not in response:
            raise ReviewFailedError(response["message"])
        return TimedResponse(response["response"], seconds)


class ReviewFailedError(Exception):
    """The webhook responded with an HTTP error. The text is its message."""


class QuietHandler(WSGIRequestHandler):
    """Logs no requests, and sends the body of a response without waiting for an acknowledgment of the headers."""

    disable_nagle_algorithm = True
    timeout = _TIMEOUT_SECONDS

    def log(self, type: str, message: str, *args: Any) -> None:  # noqa: A002 - werkzeug's name
        """Ignore the message."""


@contextmanager
def serve_webhook() -> Iterator[WebhookClient]:
    """Serve the webhook on a free port."""
    with tempfile.TemporaryDirectory(prefix="habitat-playground-") as directory:
        files = Path(directory)
        bundle = issue([LOOPBACK], now=datetime.now(UTC))
        write(bundle, files)
        certificate = Certificate(files / CERTIFICATE, files / KEY, loaded=lambda _: None, refused=lambda _: None)
        tls = certificate.current()
    webhook = WebhookClient(bundle.ca.decode())
    with (
        cpu_watchdog() as budget,
        listening(create_app(Reviewer(webhook, ServeMetrics(), Log("error"), watchdog=budget)), tls=tls) as port,
    ):
        webhook.port = port
        yield webhook


@contextmanager
def cpu_watchdog() -> Iterator[CpuWatchdog]:
    """Run a watchdog that limits CPU time."""
    budget = CpuWatchdog()
    budget.start()
    try:
        yield budget
    finally:
        budget.stop()


@contextmanager
def listening(app: WSGIApplication, port: int = 0, tls: ssl.SSLContext | None = None) -> Iterator[int]:
    """Serve an application on the loopback interface. Yields the port. Raises OSError if it is in use."""
    listener = socket.create_server((LOOPBACK, port))
    server = make_server(
        LOOPBACK, port, app, threaded=True, request_handler=QuietHandler, ssl_context=tls, fd=listener.fileno()
    )
    if isinstance(server.socket, ssl.SSLSocket):
        # A silent client then blocks only its own thread.
        server.socket.do_handshake_on_connect = False  # type: ignore[attr-defined]  # typeshed lacks it
    thread = threading.Thread(target=server.serve_forever, daemon=True)
    thread.start()
    try:
        yield listener.getsockname()[1]
    finally:
        server.shutdown()
        thread.join()
        server.server_close()
        listener.close()


def port_if_free(port: int) -> int:
    """Return the port if it is free, or else 0, which selects any free port."""
    try:
        socket.create_server((LOOPBACK, port)).close()
    except OSError:
        return 0
    return port
