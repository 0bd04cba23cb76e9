"""A promoted release without an image is built and rolled out, with a real API server and a real registry."""

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import GLIBC, SERVICE, Origins, supervisor
from testbed.servers.depot import fake_depot
from testbed.servers.registry import docker_registry
from tests.controller.follow.lab import OLD, Lab
from tests.support.imagebuilder import image_builder

BEFORE = f"acme/web/{OLD.replace('-', '/')}"
NEW, MISSING, FOREIGN = (f"{name}/1.4.0/20261201101500" for name in ("acme/web", "acme/api", "x/db"))


def test_promotion_builds_the_image_or_reports_why_not(
    lab: Lab, lab_namespace: str, tmp_path_factory: pytest.TempPathFactory
) -> None:
    folder = tmp_path_factory.mktemp
    origins = Origins(folder("packages"))
    supervisor(origins)
    supervisor(origins, "core")
    for ident in (BEFORE, NEW):
        origins.package(ident, SERVICE, GLIBC)
    with fake_depot(origins) as depot, docker_registry(folder("registry")) as registry:
        flags = (f"--registries=http://{registry}", f"--builder={depot.url}")
        follow = (f"--follow-registries=http://{registry}", f"--follow-builder={depot.url}")
        with (
            image_builder(folder("maker"), "--origins=acme", *flags) as builder_process,
            lab.controller("asks", *follow, f"--follow-image-builder={builder_process.url}"),
        ):
            web, api, db = (lab.deploy(lab_namespace, name, host=registry) for name in ("acme/web", "acme/api", "x/db"))
            web.wait(OLD, "no-release")
            running = ("--from", origins.folder, "--supervisor", "1.6", "--push", registry)
            assert run("image", BEFORE, *running, XDG_CACHE_HOME=str(folder("cache"))).exit_code == 0
            depot.promote_supervisor("core", "stable")
            for ident in (NEW, MISSING, FOREIGN):
                depot.promote(ident)
            web.wait("1.4.0-20261201101500")
            web.wait_for_event("ImageRequested", "queued the build at")
            assert builder_process.line("Supervisor chosen")["supervisor"].startswith("Supervisor 1.6 ")
            assert builder_process.line("image built")["image"] == f"{registry}/acme/web:1.4.0-20261201101500"
            api.wait(OLD, "no-image")
            assert f"{depot.url} has no {MISSING}" in api.status["message"]
            db.wait(OLD, "no-image")
            assert db.status["message"] == "the origin x is not allowed; images.origins has acme"
