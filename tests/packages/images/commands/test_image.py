"""`habitat-webhook image` as users run it."""

import os
import signal
import time

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import REDIS
from tests.packages.images.image_command import error_of, packages_in, run_image
from webhook.cli.commands.image.command import image


def test_image_goes_to_standard_output(origins, tmp_path):
    run("image", "core/redis/8.2.1", "--from", origins.folder, "--output", tmp_path / "redis.tar")
    result = run("image", "core/redis/8.2.1/20261102120000", "--from", origins.folder, "--output", "-")
    assert result.stdout_bytes == (tmp_path / "redis.tar").read_bytes()
    assert result.stderr.endswith("\ncore/redis:8.2.1-20261102120000: 13 layers, 0 MB\n")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["redis"], "allowed: origin/name, origin/name/version or origin/name/version/release"),
        (["core/redis", "--key-fingerprint", "core=1"], "allowed: ORIGIN=SHA256, with 64 hexadecimal digits"),
        (["core/redis", "--push", "https://registry.example.com"], "allowed: HOST[:PORT][/PATH], without https://"),
        (["core/redis", "--push", "http://registry.example.com"], "--plain-http"),
        (["core/redis", "--push", "ghcr.io/Acme"], "because it has uppercase letters; use ghcr.io/acme/core/redis"),
        (["results/"], "there is no such file"),
        (["core/nginx"], "has no release of core/nginx for x86_64-linux"),
        (["core/redis", "--supervisor", "1.6"], "have no release of core/hab for x86_64-linux"),
    ],
)
def test_invalid_arguments_are_explained(origins, tmp_path, arguments, message):
    result = run("image", *arguments, "--from", origins.folder, "--output", tmp_path / "redis.tar")
    assert result.exit_code == 2
    assert message in " ".join(result.stderr.split())
    assert not (tmp_path / "redis.tar").exists()


def test_destination_is_required(origins):
    result = run("image", "core/redis", "--from", origins.folder)
    assert result.exit_code == 2
    assert "say where the image goes" in result.stderr


def test_fingerprint_without_effect_is_noted(origins, tmp_path):
    pins = ["--key-fingerprint", f"core={origins.fingerprint('core')}", "--key-fingerprint", f"corr={'0' * 64}"]
    result = run("image", "core/redis", "--from", origins.folder, "--output", tmp_path / "redis.tar", *pins)
    assert result.exit_code == 0
    assert "note: --key-fingerprint had no effect for corr, which" in result.stderr


def test_remains_of_killed_processes_are_removed(origins, tmp_path, cache):
    for name, age in {"layers-old": 100_000, "layers-new": 100}.items():
        (cache / name).mkdir(parents=True)
        (cache / name / "core.tar").touch()
        os.utime(cache / name, (time.time() - age,) * 2)
    run("image", "core/redis", "--from", origins.folder, "--output", tmp_path / "redis.tar")
    assert [leftover.name for leftover in cache.iterdir()] == ["layers-new"]


@pytest.mark.parametrize("name", ["core-glibc", "core-cacerts", "core-redis"])
def test_package_that_the_folder_lacks_is_named_if_builder_does_not_respond(origins, unreachable_builder, name):
    next(origins.folder.glob(f"{name}-*")).unlink()
    message = error_of(run_image(origins, "--builder", unreachable_builder))
    assert name.removeprefix("core-") in message.partition("the local package store")[2]
    assert "does not respond" in message


def test_offline_build_uses_earlier_downloads_of_the_same_builder(depot):
    command = ("image", "core/redis", "--output", "-")
    downloaded = run(*command, "--builder", depot.url)
    depot.origins.folder.rename(depot.origins.folder.with_name("gone"))
    assert packages_in(run(*command, "--builder", depot.url, "--offline")) == packages_in(downloaded)
    assert "has no release of core/redis" in error_of(run(*command, "--offline"))


@pytest.mark.parametrize(
    ("name", "package"),
    [
        ("core-redis-7.0.0-20250101000000", "core/redis"),
        ("core-redis-9.0.0-20270101000000", "core/redis/8.2.1"),
        ("core-redis-sentinel-9.0.0-20270101000000", "core/redis"),
        ("chef-hab-studio-2.1.78-20270101000000", "core/redis"),
    ],
)
def test_damaged_file_that_the_image_does_not_need_is_ignored_with_a_note(origins, name, package):
    (origins.folder / f"{name}-x86_64-linux.hart").write_bytes(b"HART-1\n")
    result = run_image(origins, package=package)
    assert REDIS in packages_in(result)
    assert result.stderr.count(f"{name}-x86_64-linux.hart cannot be read") == 1


def test_damaged_latest_release_is_not_replaced_by_an_older_one(origins):
    (origins.folder / "core-redis-9.0.0-20270101000000-x86_64-linux.hart").write_bytes(b"HART-1\n")
    assert "20270101000000-x86_64-linux.hart is not a Habitat package" in error_of(run_image(origins))


@pytest.fixture
def cli_toml(tmp_path, monkeypatch):
    """The settings of `hab`. The public Builder is replaced by the empty one, and $HAB_BLDR_URL is not set."""
    [option] = (option for option in image.params if option.name == "builder")
    monkeypatch.setattr(option, "default", os.environ["HAB_BLDR_URL"])
    monkeypatch.delenv("HAB_BLDR_URL")
    file = tmp_path / "home/.hab/etc/cli.toml"
    file.parent.mkdir(parents=True)
    return file


def test_builder_comes_from_the_flag_then_the_variable_then_the_settings_of_hab(cli_toml, depot, builder):
    command = ("image", "core/redis", "--output", "-")
    cli_toml.write_text(f'bldr_url = "{depot.url}"')
    assert REDIS in packages_in(run(*command))
    assert "has no release" in error_of(run(*command, HAB_BLDR_URL=builder.url))
    assert REDIS in packages_in(run(*command, "--builder", depot.url, HAB_BLDR_URL=builder.url))


@pytest.mark.parametrize("text", ['bldr_url = "bldr.example.com"', "bldr_url = 1", 'bldr_url = "https://a'])
def test_unusable_builder_in_the_settings_of_hab_is_not_replaced_by_the_public_one(cli_toml, text):
    cli_toml.write_text(text)
    assert f"bldr_url in {cli_toml}" in error_of(run("image", "core/redis", "--output", "-"))


@pytest.mark.parametrize("setting", ["bldr_url", "auth_token"])
def test_unusable_settings_of_hab_stop_only_commands_that_need_builder(cli_toml, builder, origins, setting):
    cli_toml.write_text(
        'bldr_url = "a b"' if setting == "bldr_url" else f'bldr_url = "{builder.url}"\nauth_token = "a b"'
    )
    command = ("image", "core/redis", "--output", "-")
    assert f"{setting} in {cli_toml}" in error_of(run(*command))
    assert REDIS in packages_in(run(*command, "--from", origins.folder, "--offline"))
    assert REDIS in packages_in(run(*command, "--from", origins.folder))
    result = run("new", "core/redis", "--from", origins.folder, "--offline", "--assume-new")
    assert (result.exit_code, "core/redis" in result.stdout) == (0, True)
    assert f"{setting} in {cli_toml}" in result.stderr


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_command_leaves_the_earlier_archive_behind_a_link(origins, tmp_path, monkeypatch, number):
    def interrupt(_image, _name, file) -> None:
        file.write(b"half")
        assert signal.getsignal(number) is not signal.SIG_DFL, "the signal would end the tests"
        signal.raise_signal(number)

    monkeypatch.setattr("webhook.cli.commands.image.command.write_archive", interrupt)
    (tmp_path / "out").mkdir()
    (tmp_path / "out/1.tar").write_text("old")
    (link := tmp_path / "out/latest.tar").symlink_to("1.tar")
    result = run("image", "core/redis", "--from", origins.folder, "--output", link)
    assert result.exit_code != 0
    assert f"interrupted; {link} is unchanged" in result.stderr
    assert {file.name: file.read_text() for file in link.parent.iterdir()} == {"1.tar": "old", "latest.tar": "old"}
