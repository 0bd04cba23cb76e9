"""How a workload's current image constrains the next one."""

from dataclasses import replace

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import GLIBC, SERVICE, supervisor
from tests.packages.images.image_command import push_uncompressed
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.service.request import ImageRequest
from webhook.packages.images.service.worker import RequestDeniedError

OLD, NEW = "8.2.1-20261102120000", "8.3.0-20261202120000"
NEXT = "core/redis/8.3.0/20261202120000"


@pytest.fixture(autouse=True)
def _both_supervisors(depot):
    supervisor(depot.origins, "core")
    depot.promote_supervisor("core", "stable")


def promote(depot, repository: str, template: str = "") -> ImageRequest:
    depot.origins.package(NEXT, SERVICE | {"config/a": template}, GLIBC)
    depot.promote(NEXT)
    return ImageRequest(f"{repository}:{NEW}", NEXT, "stable", f"{repository}:{OLD}")


def push_running(depot, repository: str, version: str) -> None:
    flags = ("--from", depot.origins.folder, "--supervisor", version, "--push", f"{repository}:{OLD}")
    assert run("image", "core/redis", *flags).exit_code == 0


def downloaded_supervisors(depot) -> list[str]:
    return [path.split("/")[4] for path in depot.requested_paths if "/hab-sup/" in path and path.endswith("/download")]


@pytest.mark.parametrize("has_label", [True, False], ids=["labeled", "unlabeled"])
@pytest.mark.parametrize(("version", "origin", "template"), [("1.6", "core", ""), ("2", "chef", "a\n{{~! b}}\nc")])
def test_new_image_keeps_the_running_supervisor(worker, depot, docker_registry, has_label, version, origin, template):
    repository = f"{docker_registry}/core/redis"
    if has_label:
        push_running(depot, repository, version)
    else:
        push_uncompressed(depot.origins, f"{repository}:{OLD}", "--supervisor", version)
    assert worker.build_and_push(promote(depot, repository, template)) is True
    assert downloaded_supervisors(depot) == [origin]


def test_package_decides_without_a_running_image(worker, depot, docker_registry):
    worker.build_and_push(promote(depot, f"{docker_registry}/core/redis", "{{cfg.a[0]}}"))
    assert downloaded_supervisors(depot) == ["core"]


def test_package_that_the_running_supervisor_cannot_start_is_not_built(worker, depot, docker_registry):
    push_running(depot, f"{docker_registry}/core/redis", "2")
    with pytest.raises(PackageError, match=r"config/a:1: .* `habitat-webhook image --supervisor 1\.6`"):
        worker.build_and_push(promote(depot, f"{docker_registry}/core/redis", "{{cfg.a[0]}}"))


def test_repository_with_another_name_must_have_the_package_already(worker, depot, docker_registry):
    repository = f"{docker_registry}/shop/cache"
    push_running(depot, repository, "2")
    request = promote(depot, repository)
    worker.authorize(request)
    assert worker.build_and_push(request) is True
    other = "core/other/1.0.0/20261202120000"
    depot.promote(other)
    with pytest.raises(RegistryError, match="is an image of this package"):
        worker.build_and_push(replace(request, package=other, image=f"{repository}:1.0.0-20261202120000"))
    with pytest.raises(RequestDeniedError, match="is not another tag of"):
        worker.authorize(replace(request, running=f"{docker_registry}/core/redis:{OLD}"))


def test_request_without_a_running_image_is_accepted():
    assert ImageRequest.read(b'{"image": "a", "package": "b", "channel": "c"}') == ImageRequest("a", "b", "c")
