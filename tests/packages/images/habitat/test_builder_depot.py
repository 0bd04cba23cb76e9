"""Downloads from Builder: caching, retries, tokens, and errors."""

import ssl
import time

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.processes.command_line import run
from testbed.samples.harts import REDIS, SERVICE
from testbed.servers.builder import TOKEN, busy
from testbed.servers.depot import fake_depot
from testbed.servers.scripted import Request, scripted
from webhook.cli.output.progress import progress
from webhook.packages.images import http
from webhook.packages.images.habitat import builder_download
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError

NAME = "core/redis:8.2.1-20261102120000"


def run_image(depot, *options, **environment):
    output = depot.origins.folder.parent / "redis.tar"
    result = run("image", "core/redis", "--builder", depot.url, "--output", output, *options, **environment)
    assert result.exit_code in {0, 2}
    return result


def downloaded_paths(depot):
    return [path for path in depot.requested_paths if path.endswith("/download") or "/keys/" in path]


def test_packages_are_downloaded_once_unless_damaged(depot, cache, tmp_path):
    assert run_image(depot).stdout == f"{NAME}: 13 layers, 0 MB\n"
    assert len([path for path in downloaded_paths(depot) if path.endswith("/download")]) == 12
    depot.server.requests.clear()
    assert run_image(depot).stdout == f"{NAME}: 13 layers, 0 MB\n"
    assert downloaded_paths(depot) == []
    file = next(cache.rglob("core-redis-*.hart"))
    content = file.read_bytes()
    file.write_bytes(content[:-9])
    assert (run_image(depot).exit_code, file.read_bytes()) == (0, content)
    from_folder = run("image", "core/redis", "--from", depot.origins.folder, "--output", "-")
    assert from_folder.stdout_bytes == (tmp_path / "redis.tar").read_bytes()


def truncate_response(request: Request) -> None:
    """End the connection in the middle of a file."""
    request.send(200, b"HART-1", **{"Content-Length": "1000"})
    request.hang_up()


@pytest.mark.parametrize("fault", [busy, truncate_response, Request.hang_up, lambda request: request.send(503, b"")])
def test_failed_download_is_retried(depot, fault):
    depot.download_faults = [fault, fault]
    assert run_image(depot).exit_code == 0


def test_persistent_download_failure_is_reported(depot, cache):
    depot.download_faults = [busy] * 1000
    assert f"{depot.url} returned 429 Too Many Requests; try again later" in run_image(depot).stderr
    assert not [file for file in cache.rglob("*") if file.is_file()]


@pytest.mark.parametrize("command", [("new", "--offline"), ("image", "--output=-")])
def test_builder_that_does_not_respond_is_named_with_its_alternatives(command):
    with scripted(Request.hang_up) as builder:
        message = run(*command, "core/consul", HAB_BLDR_URL=builder.url).stderr
    assert all(part in message for part in (f"Builder at {builder.url} does not respond", "HAB_BLDR_URL", "--from"))


def test_token_is_not_sent_to_other_hosts(depot):
    with scripted(lambda request: request.send(200, b"")) as other:
        depot.download_faults = [lambda request: request.send(302, b"", Location=f"{other.url}/redis.hart")] * 1000
        result = run_image(depot, HAB_AUTH_TOKEN=TOKEN)
        assert f'redirects to "{other.url}/redis.hart"; use the address of Builder itself' in result.stderr
        assert TOKEN not in result.stderr
        assert other.requests == []


def test_platform_that_builder_has_not_enabled_is_named_without_a_retry(depot):
    depot.targets = ("aarch64-linux",)
    assert "does not serve packages for x86_64-linux; ask its administrator" in run_image(depot).stderr
    assert sum(path.endswith("/download") for path in depot.requested_paths) == 1


@pytest.mark.parametrize(
    ("folder", "encode"),
    [("root/hab/cache/ssl", str.encode), ("home/.hab/cache/ssl", ssl.PEM_cert_to_DER_cert)],
    ids=["PEM of root", "DER of the user"],
)
def test_private_ca_in_the_cache_of_hab_is_trusted(origins, tmp_path, folder, encode):
    tls, certificates = CertificateFiles(tmp_path / "tls"), tmp_path / folder
    tls.issue()
    (certificates / "folder").mkdir(parents=True)
    (certificates / "README").write_text("This is no certificate.")
    (certificates / "empty").touch()
    with fake_depot(origins, tls) as depot:
        assert "add its CA to SSL_CERT_FILE, or to the folder /hab/cache/ssl" in run_image(depot).stderr
        (certificates / "company").write_bytes(encode(tls.ca.read_text()))
        assert run_image(depot).exit_code == 0


def test_token_is_sent_for_private_packages(depot):
    depot.private.add("core/redis")
    result = run_image(depot)
    assert "if the package is private, set HAB_AUTH_TOKEN" in result.stderr
    assert run_image(depot, HAB_AUTH_TOKEN=TOKEN).exit_code == 0


@pytest.mark.parametrize(
    ("status", "token", "advice"),
    [
        (401, "", "401 Unauthorized; it needs a personal access token in HAB_AUTH_TOKEN"),
        (401, TOKEN, "401 Unauthorized; it does not accept the token in HAB_AUTH_TOKEN"),
        (403, TOKEN, "403 Forbidden; if it needs a license key, add one to the profile that the token belongs to"),
    ],
)
def test_download_that_needs_a_license_key_says_what_is_missing(depot, status, token, advice):
    depot.download_faults = [lambda request: request.send(status, b"")] * 1000
    assert advice in run_image(depot, HAB_AUTH_TOKEN=token).stderr


def test_forged_package_is_refused(depot, cache):
    depot.origins.package(REDIS, SERVICE, signer="chef")
    assert "is signed with chef-20160810182414, which is not a key of core" in run_image(depot).stderr


def test_missing_dependency_is_named(depot):
    next(depot.origins.folder.glob("core-zeromq-*.hart")).unlink()
    assert "has no core/zeromq/4.3.5/20260301131313 for x86_64-linux" in run_image(depot).stderr


def test_download_waits_longer_than_other_requests(depot, monkeypatch):
    """Builder loads the whole package before it answers, and sends no Content-Length."""
    monkeypatch.setattr(http, "TIMEOUT_SECONDS", 0.2)

    def slowly(request: Request) -> None:
        time.sleep(0.5)
        name = "-".join(request.path.split("/")[4:8])
        request.stream([next(depot.origins.folder.glob(f"{name}-*")).read_bytes(), b""])

    depot.download_faults = [slowly]
    assert run_image(depot).exit_code == 0
    assert len([path for path in depot.requested_paths if path.endswith("/download")]) == 12


def test_stop_ends_a_download_that_waits_for_builder(depot, tmp_path):
    downloader = builder_download.Downloader(BuilderClient(depot.url))

    def stop_and_wait(request: Request) -> None:
        downloader.stop()
        request.rfile.read(1)

    depot.download_faults = [stop_and_wait]
    with pytest.raises(BuilderError, match="the download was stopped"):
        downloader.save(tmp_path / "redis.hart", ("pkgs", *REDIS.split("/"), "download"), str, lambda _: None)
    assert list(tmp_path.glob("redis.hart*")) == []


def test_progress_without_a_total_shows_bytes(capsys, monkeypatch):
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    with progress("Downloading", None) as advance:
        advance(2_500_000)
    assert capsys.readouterr().err.endswith("\rDownloading  2.5 MB \n")
