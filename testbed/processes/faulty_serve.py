"""Run `habitat-webhook serve` with faults that a test triggers by the prefix of a review's uid.

| uid       | effect                                                                             |
|-----------|------------------------------------------------------------------------------------|
| `fail`    | The engine raises an exception.                                                    |
| `slow`    | The engine takes half a second.                                                    |
| `loop`    | The engine never returns. It is interrupted sooner than in a real server.          |
| `held`    | The engine blocks until the review `release` arrives.                              |
| `wait`    | The lookup of the namespace is pending until the review `free` arrives.            |
| `expire`  | The deadline of every open connection moves SKIPPED_SECONDS closer.                |

Reviews with any other uid are handled normally.
"""

import functools
import gc
import threading
import time
from concurrent.futures import Future
from typing import Any

from webhook.admission import watchdog as budget
from webhook.admission.context import ContextBuilder
from webhook.admission.decision import ReviewResponse
from webhook.admission.lookups import NamespacePending
from webhook.admission.pods import mutate_pod
from webhook.admission.request import ReviewRequest
from webhook.admission.server import service
from webhook.cli.main import main
from webhook.common.runtime.http.connection import Connection
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.namespaces import Namespace

SLOW_SECONDS = 0.5

SKIPPED_SECONDS = 300

_RELEASED = threading.Event()


def faulty_engine(request: ReviewRequest, context: InjectionContext) -> ReviewResponse:
    if request.uid.startswith("fail"):
        raise RuntimeError(f"quoting {request.uid}")
    if request.uid.startswith("slow"):
        time.sleep(SLOW_SECONDS)
    if request.uid.startswith("held"):
        _RELEASED.wait()
    if request.uid.startswith("release"):
        _RELEASED.set()
    if request.uid.startswith("expire"):
        _skip_time()
    while request.uid.startswith("loop"):
        pass
    return mutate_pod(request, context)


def _skip_time() -> None:
    """Move all deadlines closer, so that a test of timeouts does not depend on how fast the machine is."""
    for connection in gc.get_objects():
        if type(connection) is Connection:
            connection.deadline -= SKIPPED_SECONDS


class PendingContextBuilder:
    """Replaces ContextBuilder, to simulate a namespace that has to be looked up."""

    def __init__(self, *arguments: Any) -> None:
        self.real = ContextBuilder(*arguments)
        self.lookup_result: Future[Namespace | None] = Future()

    def build(self, request: ReviewRequest, lookup: Future[Namespace | None] | None = None) -> InjectionContext:
        if request.uid.startswith("wait") and lookup is None:
            raise NamespacePending(self.lookup_result)
        if request.uid.startswith("free"):
            self.lookup_result.set_result(None)
        return self.real.build(request, lookup)


def run_faulty_serve() -> None:
    """Install the faults, and run the command line."""
    budget.MAX_CPU_SECONDS, budget._CHECK_INTERVAL_SECONDS = 0.2, 0.05
    service.Reviewer = functools.partial(service.Reviewer, engine=faulty_engine)
    service.ContextBuilder = PendingContextBuilder
    main()
