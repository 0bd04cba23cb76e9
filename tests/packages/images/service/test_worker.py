"""Which images the worker builds, and which requests it denies."""

from dataclasses import replace
from pathlib import Path

import pytest

from testbed.samples.harts import BUSYBOX, GLIBC, REDIS, SERVICE
from testbed.servers.builder import TOKEN
from testbed.servers.depot import FakeDepot
from testbed.servers.fake_registry import fake_registry
from webhook.common.runtime.log import Log
from webhook.packages.images.cache import evict_oldest_packages
from webhook.packages.images.habitat.builder_client import BuilderError
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.service import worker as worker_module
from webhook.packages.images.service.request import ImageRequest
from webhook.packages.images.service.worker import ImageBuildWorker, RequestDeniedError

TAG = "8.2.1-20261102120000"


@pytest.fixture
def redis(docker_registry: str) -> ImageRequest:
    return ImageRequest(f"{docker_registry}/team/core/redis:{TAG}", REDIS, "stable")


def test_promoted_release_is_built_and_never_replaced(
    worker: ImageBuildWorker, redis: ImageRequest, depot: FakeDepot
) -> None:
    depot.promote("core/redis/9.0.0/20261202120000")  # workloads can follow one version, such as core/redis/8.2.1
    worker.authorize(redis)
    assert worker.build_and_push(redis) is True
    depot.server.requests.clear()
    assert worker.build_and_push(redis) is False
    assert depot.requested_paths == []


def test_release_of_another_channel_is_not_built(
    worker: ImageBuildWorker, redis: ImageRequest, depot: FakeDepot
) -> None:
    with pytest.raises(BuilderError, match="the channel unstable has no release of core/redis"):
        worker.build_and_push(replace(redis, channel="unstable"))
    depot.promote(REDIS, "base")
    with pytest.raises(BuilderError, match=f"the channel base does not have .*; its latest release is {TAG}"):
        worker.build_and_push(replace(redis, package="core/redis/8.2.2/20261202120000", channel="base"))


def test_request_outside_the_settings_is_refused(
    worker: ImageBuildWorker, redis: ImageRequest, docker_registry: str, depot: FakeDepot
) -> None:
    with fake_registry() as other:
        refused = [
            ("images.origins has core", replace(redis, package=REDIS.replace("core", "acme"))),
            (f"follow.registries has {docker_registry}", replace(redis, image=f"{other.host}/core/redis:{TAG}")),
            (f"must end in core/redis:{TAG}", replace(redis, image=f"{docker_registry}/core/web:{TAG}")),
            (f"must end in core/redis:{TAG}", replace(redis, image=f"{docker_registry}/core/redis:latest")),
            ("is not a release of a package", replace(redis, package="core/redis")),
            ("is not a channel name", replace(redis, channel="a/b")),
            ("is not a valid push destination", replace(redis, image=f"{docker_registry}/core/redis")),
        ]
        for message, request in refused:
            with pytest.raises(RequestDeniedError) as error:
                worker.authorize(request)
            assert message in str(error.value)
        assert (other.server.requests, depot.requested_paths) == ([], [])


def test_image_that_is_too_large_for_the_cache_is_stopped(
    worker: ImageBuildWorker, redis: ImageRequest, depot: FakeDepot, monkeypatch: pytest.MonkeyPatch
) -> None:
    depot.origins.package(REDIS, SERVICE | {"zeros": bytes(4 << 20)}, GLIBC)
    monkeypatch.setattr(worker_module, "_LAYERS_DIVISOR", 10 * 1024)  # 1 MiB
    with pytest.raises(PackageError, match=r"increase images\.cacheSize"):
        worker.build_and_push(redis)


def test_private_package_is_read_with_the_token_in_its_file(
    worker: ImageBuildWorker, redis: ImageRequest, depot: FakeDepot, tmp_path: Path
) -> None:
    depot.private.add("core/redis")
    settings = replace(worker._settings, token_file=str(tmp_path / "token"))
    with pytest.raises(RegistryError, match=r"follow\.builderTokenSecret cannot be used: No such file"):
        ImageBuildWorker(settings, tmp_path, Log("error")).build_and_push(redis)
    (tmp_path / "token").write_text(f"{TOKEN}\n")
    assert ImageBuildWorker(settings, tmp_path, Log("error")).build_and_push(redis) is True


def test_old_downloads_are_evicted(
    worker: ImageBuildWorker, redis: ImageRequest, depot: FakeDepot, monkeypatch: pytest.MonkeyPatch
) -> None:
    worker.build_and_push(redis)
    newer = "core/redis/8.3.0/20261202120000"
    depot.origins.package(newer, SERVICE, GLIBC)
    depot.promote(newer)
    monkeypatch.setattr(worker_module, "evict_oldest_packages", lambda cache, _: evict_oldest_packages(cache, 0))
    depot.server.requests.clear()
    worker.build_and_push(ImageRequest(redis.image.replace(TAG, "8.3.0-20261202120000"), newer, "stable"))
    assert f"/v1/depot/pkgs/{BUSYBOX}/download" in depot.requested_paths
