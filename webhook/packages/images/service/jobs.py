"""Run the requested image builds one at a time. A result is remembered for later requests."""

import socket
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from http import HTTPStatus

from webhook.common.runtime.backoff import backoff
from webhook.common.runtime.log import Log, format_stack
from webhook.packages.images.service.metrics import BuildResult, ImageBuilderMetrics
from webhook.packages.images.service.request import ImageRequest
from webhook.packages.images.service.worker import BUILD_ERRORS, RequestDeniedError

MAX_QUEUED_JOBS = 100
"""Further requests are rejected until the queue has room. The controller repeats them."""

_MAX_REMEMBERED_JOBS = 1000
_INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS = 30.0, 3600.0

_SUCCESS_TTL_SECONDS = 60.0
"""How long a successful result is reused. It expires because the image can be deleted from the registry."""

JobStatus = tuple[HTTPStatus, str]
"""An HTTP status and a message.

OK means that the registry has the image, and ACCEPTED that the build is queued or running. For any other status, the
message explains why there is no image.
"""


@dataclass(slots=True)
class _Job:
    """The state of one requested image."""

    status: JobStatus
    failures: int
    """The number of consecutive failed builds."""

    expires_at: float | None = None
    """The monotonic time after which a request starts a new build. None while the job is queued or running."""


class BuildQueue:
    """Deduplicates image requests. Any thread can call `submit`, and one thread runs the builds in `run`.

    `authorize` raises RequestDeniedError for an image that must not be built. `build` returns False if the image
    already existed, and raises one of BUILD_ERRORS if it fails.
    """

    def __init__(
        self,
        authorize: Callable[[ImageRequest], None],
        build: Callable[[ImageRequest], bool],
        metrics: ImageBuilderMetrics,
        log: Log,
    ) -> None:
        self._authorize = authorize
        self._build = build
        self._metrics = metrics
        self._log = log
        self._jobs: dict[ImageRequest, _Job] = {}
        self._queue: deque[ImageRequest] = deque()
        self._changed = threading.Condition()

    def submit(self, request: ImageRequest) -> JobStatus:
        """Return the status of an image. Queue a build if the image is unknown or its last result has expired."""
        try:
            self._authorize(request)
        except RequestDeniedError as error:
            self._metrics.images["refused"].inc()
            return HTTPStatus.FORBIDDEN, str(error)
        with self._changed:
            job = self._jobs.get(request)
            if job and (job.expires_at is None or time.monotonic() < job.expires_at):
                return job.status
            if len(self._queue) >= MAX_QUEUED_JOBS:
                return HTTPStatus.SERVICE_UNAVAILABLE, f"the build queue is full ({MAX_QUEUED_JOBS} images)"
            status = HTTPStatus.ACCEPTED, f"{socket.gethostname()} queued the build at {_format_time()}"
            self._jobs.pop(request, None)  # Reinsert the job, so that it becomes the newest.
            self._jobs[request] = _Job(status, job.failures if job else 0)
            self._queue.append(request)
            self._evict_old_results()
            self._changed.notify()
            return status

    def queue_length(self) -> int:
        return len(self._queue)

    def run(self) -> None:
        """Run the queued builds. This method never returns."""
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._queue)
                request = self._queue.popleft()
                job = self._jobs[request]
                job.status = HTTPStatus.ACCEPTED, f"{socket.gethostname()} has been building it since {_format_time()}"
            self._run_job(request, job)

    def _run_job(self, request: ImageRequest, job: _Job) -> None:
        started, problem = time.monotonic(), ""
        result: BuildResult
        try:
            result = "made" if self._build(request) else "present"
        except BUILD_ERRORS as error:
            result, problem = "failed", str(error)
        except Exception as error:  # noqa: BLE001 -- one bug must not stop the other builds
            result, problem = "failed", "the image builder had an internal error; see its log"
            self._log("error", "image build failed", image=request.image, exception=format_stack(error))
        seconds = round(time.monotonic() - started, 1)
        self._metrics.images[result].inc()
        with self._changed:
            if problem:
                delay = backoff(job.failures, _INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS)
                job.failures += 1
                job.status = HTTPStatus.BAD_GATEWAY, f"{problem} (next attempt after {_format_time(delay)})"
                job.expires_at = time.monotonic() + delay
                self._log("warning", "image build failed", image=request.image, error=problem, seconds=seconds)
            else:
                job.failures = 0
                job.status = HTTPStatus.OK, ""
                job.expires_at = time.monotonic() + _SUCCESS_TTL_SECONDS
                self._log(
                    "info",
                    "image built" if result == "made" else "image already exists",
                    image=request.image,
                    seconds=seconds,
                )

    def _evict_old_results(self) -> None:
        """Drop the oldest finished jobs if there are too many."""
        finished = [request for request, job in self._jobs.items() if job.expires_at is not None]
        for request in finished[: max(0, len(self._jobs) - _MAX_REMEMBERED_JOBS)]:
            del self._jobs[request]


def _format_time(seconds_from_now: float = 0.0) -> str:
    return f"{datetime.now(UTC) + timedelta(seconds=seconds_from_now):%H:%M:%S} UTC"
