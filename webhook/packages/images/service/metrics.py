"""Declare the metrics of the image builder."""

from typing import Literal

from webhook.common.runtime.metrics import MetricsRegistry

BuildResult = Literal["made", "present", "failed", "refused"]
_RESULTS: dict[BuildResult, str] = {
    "made": "The image was built and pushed.",
    "present": "The registry already had the image.",
    "failed": "The image could not be built or pushed. The build is retried later.",
    "refused": "The settings do not allow the image.",
}


class ImageBuilderMetrics:
    def __init__(self) -> None:
        self.exposition = MetricsRegistry()
        images = self.exposition.counter("images", "Requested images, by result.", result=_RESULTS)
        self.images = {result: images.labels(result) for result in _RESULTS}
        self.waiting = self.exposition.gauge("images_waiting", "Images that are queued for a build.")
