"""Cache which images exist in registries, and request builds for the missing ones."""

import time
from collections.abc import Callable
from http import HTTPStatus

from webhook.controller.follow.planner import ImageBuilding
from webhook.controller.follow.schedule import round_robin
from webhook.packages.images.http import HttpClient, HttpRequestError
from webhook.packages.images.oci.registry import ImageChecker
from webhook.packages.images.service.request import PATH, ImageRequest

_MAX_CHECK_SECONDS = 5.0
"""One call of `check` returns after this time, so that other queries get their turn."""

_BUILD_POLL_SECONDS = 2.0
"""How often the image builder is polled while it builds an image."""

_TIMEOUT_SECONDS = 5.0

RequestBuild = Callable[[ImageRequest], ImageBuilding | str]
"""Requests a missing image. Returns ImageBuilding, the reason why it cannot be built, or "" if it exists."""


class ImageCache:
    """Caches whether images exist, so that the reconcile thread never waits for a registry.

    A result is valid for `interval` seconds. After a cache miss, `problem` calls `wake`, and the query thread calls
    `check`. Without `request_build`, missing images are not built.
    """

    def __init__(self, interval: float, wake: Callable[[], None], request_build: RequestBuild | None = None) -> None:
        self._interval = interval
        self._wake = wake
        self._request_build = request_build
        self._results: dict[ImageRequest, tuple[ImageBuilding | str, float]] = {}
        self._pending: dict[ImageRequest, str] = {}

    @property
    def seconds_until_due(self) -> float:
        """The time after which a cached result may have changed."""
        is_building = any(isinstance(problem, ImageBuilding) for problem, _ in self._results.copy().values())
        return min(_BUILD_POLL_SECONDS, self._interval) if is_building else self._interval

    def problem(self, image: ImageRequest, namespace: str) -> ImageBuilding | str | None:
        """Return why an image cannot be used, "" if it exists, or None if that is not known yet."""
        problem, expires_at = self._results.get(image, (None, 0.0))
        if time.monotonic() < expires_at:
            return problem
        self._pending[image] = namespace
        self._wake()
        return problem or None

    def check(self, registries: ImageChecker) -> bool:
        """Query the registries for pending images. Return whether there are new results."""
        now, pending = time.monotonic(), self._pending.copy()
        self._results = {image: entry for image, entry in self._results.items() if now < entry[1] or image in pending}
        for image in round_robin((namespace, image) for image, namespace in pending.items()):
            if time.monotonic() >= now + _MAX_CHECK_SECONDS:
                self._wake()
                break
            problem: ImageBuilding | str = registries.problem(image.image)
            if self._request_build and registries.is_possibly_missing(image.image):
                problem = self._request_build(image)
            seconds = self._interval if isinstance(problem, str) else _BUILD_POLL_SECONDS
            self._results[image] = problem, time.monotonic() + seconds
            del self._pending[image]
        return bool(pending)


def image_builder_client(address: str) -> RequestBuild:
    """Return a client for the process `habitat-webhook image-builder`, such as http://image-builder:8081."""
    url, http = address.rstrip("/") + PATH, HttpClient(direct=True)

    def request_build(request: ImageRequest) -> ImageBuilding | str:
        try:
            response = http.send(url, {"Content-Type": "application/json"}, "POST", request.as_json(), _TIMEOUT_SECONDS)
            message = str(response.json()["message"])
        except HttpRequestError as error:
            return f"the image builder {error}"
        except ValueError, LookupError, TypeError:
            return f"{url} answered {response.status_line}, which is not a response of an image builder"
        if response.status == HTTPStatus.ACCEPTED:
            return ImageBuilding(message)
        return "" if response.status == HTTPStatus.OK else message

    return request_build
