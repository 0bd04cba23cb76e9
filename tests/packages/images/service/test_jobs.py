"""The build queue: deduplication, retries, and its size limit."""

import threading
from http import HTTPStatus

import pytest

from testbed.controlplane.client import wait_for
from tests.controller.follow.clock import Clock
from webhook.common.runtime.log import Log
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.service import jobs as module
from webhook.packages.images.service.jobs import MAX_QUEUED_JOBS, BuildQueue
from webhook.packages.images.service.metrics import ImageBuilderMetrics
from webhook.packages.images.service.request import ImageRequest
from webhook.packages.images.service.worker import RequestDeniedError


def image_request(name: str) -> ImageRequest:
    return ImageRequest(f"registry/acme/{name}:1", f"acme/{name}/1/20261102120000", "stable")


class FakeWorker:
    """Builds one image each time `may_build` is released, and fails with the next of `problems`."""

    def __init__(self) -> None:
        self.may_build = threading.Semaphore(0)
        self.built: list[ImageRequest] = []
        self.problems: list[str] = []
        self.queue = BuildQueue(self.authorize, self.build, ImageBuilderMetrics(), Log("error"))

    def authorize(self, request: ImageRequest) -> None:
        if "foreign" in request.image:
            raise RequestDeniedError("it is foreign")

    def build(self, request: ImageRequest) -> bool:
        self.may_build.acquire()
        self.built.append(request)
        if self.problems:
            raise PackageError(self.problems.pop(0))
        return True

    def finish(self, request: ImageRequest) -> module.JobStatus:
        """Allow one build, and return the status after it."""
        self.may_build.release()
        return wait_for("the image", lambda: self._final_status(request))

    def _final_status(self, request: ImageRequest) -> module.JobStatus | None:
        job = self.queue._jobs[request]
        return None if job.expires_at is None else job.status


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(module, "time", clock)
    return clock


@pytest.fixture
def worker(clock: Clock) -> FakeWorker:
    worker = FakeWorker()
    threading.Thread(target=worker.queue.run, daemon=True).start()
    return worker


def test_queue_builds_an_image_once_for_many_requests(worker: FakeWorker) -> None:
    web = image_request("web")
    assert {worker.queue.submit(web)[0] for _ in range(50)} == {HTTPStatus.ACCEPTED}
    assert worker.finish(web)[0] == HTTPStatus.OK
    assert worker.queue.submit(web)[0] == HTTPStatus.OK
    assert worker.built == [web]


def test_queue_reports_a_failure_and_retries_with_backoff(worker: FakeWorker, clock: Clock) -> None:
    web, delays = image_request("web"), []
    worker.problems = ["no hook", "no hook", "no hook"]
    for _ in range(3):
        assert worker.queue.submit(web)[0] == HTTPStatus.ACCEPTED
        status, message = worker.finish(web)
        assert (status, message.partition(" (")[0]) == (HTTPStatus.BAD_GATEWAY, "no hook")
        assert worker.queue.submit(web) == (status, message)
        delays.append(worker.queue._jobs[web].expires_at - clock.now)
        clock.sleep(delays[-1])
    assert delays == sorted(delays)
    assert delays[2] > 2 * delays[0]
    worker.queue.submit(web)
    assert worker.finish(web)[0] == HTTPStatus.OK


def test_full_queue_rejects_requests_and_denied_ones_take_no_room(worker: FakeWorker) -> None:
    worker.queue.submit(image_request("first"))
    wait_for("the first to begin", lambda: worker.queue.queue_length() == 0)
    for number in range(MAX_QUEUED_JOBS):
        assert worker.queue.submit(image_request(f"web{number}"))[0] == HTTPStatus.ACCEPTED
    assert worker.queue.submit(image_request("late"))[0] == HTTPStatus.SERVICE_UNAVAILABLE
    assert worker.queue.submit(image_request("foreign")) == (HTTPStatus.FORBIDDEN, "it is foreign")
    assert worker.queue.queue_length() == MAX_QUEUED_JOBS
