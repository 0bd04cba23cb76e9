"""Registries are queried on a separate thread, and namespaces take turns."""

from dataclasses import dataclass, field
from typing import Any

import pytest

from tests.controller.follow.clock import Clock
from webhook.controller.follow.images import ImageCache
from webhook.controller.follow.planner import ImageBuilding
from webhook.packages.images.service.request import ImageRequest

INTERVAL = 60.0
MISSING = "there is no such image"
WEB = ImageRequest("web:2", "acme/web/2/20261102120000", "stable")


@dataclass
class SlowRegistries:
    """Takes a second for each response."""

    clock: Clock
    missing: set[str] = field(default_factory=set)
    queried: list[str] = field(default_factory=list)

    def problem(self, image: str) -> str:
        self.clock.sleep(1)
        self.queried.append(image)
        return MISSING if image in self.missing else ""

    def is_possibly_missing(self, image: str) -> bool:
        return image in self.missing


@pytest.fixture
def registries(clock: Clock) -> Any:
    return SlowRegistries(clock)


def test_image_is_checked_again_after_the_interval(registries: Any) -> None:
    calls: list[None] = []
    cache = ImageCache(INTERVAL, lambda: calls.append(None))
    registries.missing.add("web:2")
    assert cache.problem(WEB, "shop") is None
    assert len(calls) == 1
    assert cache.check(registries)
    assert not cache.check(registries)
    assert cache.problem(WEB, "shop") == MISSING
    assert len(calls) == 1
    registries.clock.sleep(INTERVAL)
    registries.missing.clear()
    assert cache.problem(WEB, "shop") == MISSING, "as long as nothing else is known"
    cache.check(registries)
    assert cache.problem(WEB, "shop") == ""
    registries.clock.sleep(INTERVAL)
    assert cache.problem(WEB, "shop") is None, "it may have been deleted"


def test_namespace_with_many_images_does_not_delay_the_others(registries: Any) -> None:
    cache = ImageCache(INTERVAL, lambda: None)
    many_images = [ImageRequest(f"crowd:{number}", "", "") for number in range(1000)]
    assert not any(cache.problem(image, "crowd") for image in many_images)
    cache.problem(WEB, "shop")
    cache.check(registries)
    assert "web:2" in registries.queried[:2]
    assert len(registries.queried) < 10
    cache.check(registries)
    assert len(registries.queried) == len(set(registries.queried)) > 5


def test_missing_image_is_built_and_checked_within_seconds(registries: Any) -> None:
    replies: list[ImageBuilding | str] = [ImageBuilding("it is being built"), "it has no run hook", ""]
    cache = ImageCache(INTERVAL, lambda: None, lambda _image: replies.pop(0))
    registries.missing.add("web:2")
    for expected, pause in [(ImageBuilding("it is being built"), 2), ("it has no run hook", INTERVAL), ("", INTERVAL)]:
        cache.problem(WEB, "shop")
        cache.check(registries)
        assert (cache.problem(WEB, "shop"), cache.seconds_until_due) == (expected, pause)
        registries.clock.sleep(pause)
