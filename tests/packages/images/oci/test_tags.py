"""The name under which `habitat-webhook image` pushes, and what happens to a tag that exists."""

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import CACERTS, GLIBC, REDIS, SERVICE, Origins, supervisor
from tests.packages.images.image_command import error_of, push_uncompressed, supervisor_in
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.naming import image_name
from webhook.packages.images.oci.image import digest

TAG = "8.2.1-20261102120000"
NAME = f"core/redis:{TAG}"


def run_push(origins, host, *options, package="core/redis"):
    return run("image", package, "--from", origins.folder, "--push", host, *options)


def publish_newer_certificates(origins):
    origins.package(CACERTS.replace("2026.02", "2026.09"), {"ssl/cert.pem": "newer"})


@pytest.mark.parametrize(
    ("destination", "repository", "name"),
    [
        ("registry.example.com/team/", "", "registry.example.com/team/acme/myapp"),
        ("registry.example.com/acme", "", "registry.example.com/acme/acme/myapp"),
        ("registry.example.com/acme/myapp", "", "registry.example.com/acme/myapp"),
        ("registry.example.com/acme/myapp/", "", "registry.example.com/acme/myapp/acme/myapp"),
        ("registry.example.com", "team/web", "registry.example.com/team/web"),
        ("docker.io", "", "docker.io/acme/myapp"),
        ("docker.io/shop", "", "docker.io/shop/myapp"),
        ("index.docker.io/shop/web", "", "index.docker.io/shop/web"),
        ("shop", "", "shop/myapp"),
        ("", "", "acme/myapp"),
    ],
)
def test_image_name_fits_the_registry(destination, repository, name):
    assert image_name(destination, repository, Package("acme", "MyApp"), "1") == f"{name}:1"


def test_user_names_the_repository_or_the_whole_image(origins, registry):
    assert run_push(origins, registry.host, "--repository", "shop/cache").stdout == (
        f"{registry.host}/shop/cache:{TAG}: 13 layers, 0 were there\n"
    )
    assert run_push(origins, f"{registry.host}/cache:dev").exit_code == 0
    assert {f"shop/cache:{TAG}", "cache:dev"} <= registry.manifests.keys()


def test_package_with_uppercase_letters_is_pushed_in_lowercase(origins, registry):
    origins.package("acme/MyApp/1.0.0/20261102120000", SERVICE)
    assert run_push(origins, registry.host, package="acme/MyApp").exit_code == 0
    assert "acme/myapp:1.0.0-20261102120000" in registry.manifests


def test_existing_tag_is_replaced_with_a_note_or_kept(origins, registry):
    run_push(origins, registry.host)
    first = registry.manifests[NAME]
    assert "note" not in run_push(origins, registry.host).stderr
    publish_newer_certificates(origins)
    assert run_push(origins, registry.host, "--keep-existing").stdout.endswith(": the existing image was kept\n")
    assert registry.manifests[NAME] == first
    assert f"the tag had another image, {digest(first)}, which was replaced" in run_push(origins, registry.host).stderr
    assert registry.manifests[NAME] != first


def test_immutable_tag_is_kept_if_its_image_runs_the_same(origins, registry):
    registry.immutable = True
    run_push(origins, registry.host)
    publish_newer_certificates(origins)
    result = run_push(origins, registry.host)
    assert (result.exit_code, result.stdout) == (0, f"{registry.host}/{NAME}: the existing image was kept\n")
    assert "the tag is immutable" in result.stderr
    supervisor(origins, "core")
    assert "has another Supervisor; delete the tag" in error_of(run_push(origins, registry.host, "--supervisor", "1.6"))


def test_platforms_share_a_tag(origins: Origins, docker_registry):
    supervisor(origins, target="aarch64-linux")
    origins.package(REDIS, SERVICE, GLIBC, target="aarch64-linux")
    run_push(origins, docker_registry)
    second = run_push(origins, docker_registry, "--target", "aarch64-linux")
    assert "the tag now has images for linux/amd64 and linux/arm64" in second.stderr
    assert run_push(origins, docker_registry).stdout.endswith("13 layers, 13 were there\n")
    publish_newer_certificates(origins)
    third = run_push(origins, docker_registry)
    assert "which was replaced" in third.stderr
    assert "linux/amd64 and linux/arm64" in third.stderr


def test_uncompressed_layers_in_the_registry_are_reused(origins, docker_registry):
    push_uncompressed(origins, f"{docker_registry}/{NAME}")
    same = run_push(origins, docker_registry)
    assert same.stdout.endswith("13 layers, 13 were there\n")
    assert "replaced" not in same.stderr
    origins.package("core/redis/8.2.2/20261201000000", SERVICE, GLIBC)
    newer = run_push(origins, docker_registry)
    assert newer.stdout.endswith("13 layers, 12 were there\n")
    assert "uses 12 uncompressed layers" in newer.stderr
    assert run_push(origins, docker_registry, "--recompress").stdout.endswith("13 layers, 1 was there\n")


OLD_WEB = "acme/web/1.0.0/20240601000000"


@pytest.mark.parametrize(
    ("template", "first", "second"),
    [
        ("port {{cfg.port}}", "2", "2"),
        ("{{#each cfg.users as |a b|}}{{/each}}", "2", "2"),
        ("no template", "1.6", "1.6"),
        ("{{cfg.hosts[0]}}", "2", "1.6"),
    ],
)
def test_existing_tag_keeps_its_supervisor_unless_the_package_needs_the_other(
    origins, registry, template, first, second
):
    supervisor(origins, "core")
    origins.package(OLD_WEB, SERVICE | {"config/web.conf": template})
    run_push(origins, registry.host, "--supervisor", first, package=OLD_WEB)
    assert supervisor_in(run_push(origins, registry.host, "--output", "-", package=OLD_WEB)) == second


def test_tag_without_the_label_keeps_its_supervisor_also_for_another_platform(origins, docker_registry):
    supervisor(origins, "core")
    push_uncompressed(origins, f"{docker_registry}/{NAME}", "--supervisor", "1.6")
    for origin in ("chef", "core"):
        supervisor(origins, origin, target="aarch64-linux")
    origins.package(REDIS, SERVICE, GLIBC, target="aarch64-linux")
    result = run_push(origins, docker_registry, "--target", "aarch64-linux", "--output", "-")
    assert supervisor_in(result) == "1.6"
    assert f"{NAME} has it already" in result.stderr


def test_supervisor_of_an_existing_tag_is_not_substituted(origins, registry):
    run_push(origins, registry.host)
    supervisor(origins, "core")
    for file in origins.folder.glob("chef-*.hart"):
        file.unlink()
    assert "has it already. Only Supervisor 1.6 is available" in error_of(run_push(origins, registry.host))
