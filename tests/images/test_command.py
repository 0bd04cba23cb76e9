"""`habitat-webhook image` as users run it."""

from __future__ import annotations

import os
import time
from types import SimpleNamespace

import pytest

from tests.cli.running import run


def test_image_goes_to_standard_output(origins, tmp_path):
    run("image", "core/redis/8.2.1", "--from", origins.folder, "--output", tmp_path / "redis.tar")
    result = run("image", "core/redis/8.2.1/20261102120000", "--from", origins.folder, "--output", "-")
    assert result.stdout_bytes == (tmp_path / "redis.tar").read_bytes()
    assert result.stderr == "core/redis:8.2.1-20261102120000: 9 layers, 0 MB\n"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["redis"], "allowed: origin/name, origin/name/version or origin/name/version/release"),
        (["core/redis", "--key-fingerprint", "core=1"], "allowed: ORIGIN=SHA256, with 64 hexadecimal digits"),
        (["core/redis", "--push", "https://registry.example.com"], "allowed: HOST[:PORT][/PATH], without https://"),
        (["core/redis", "--push", "http://registry.example.com"], "--plain-http"),
        (["core/nginx"], "has no release of core/nginx for x86_64-linux"),
        (["core/redis", "--supervisor", "1.6"], "has no release of core/hab for x86_64-linux"),
    ],
)
def test_mistakes_are_explained(origins, tmp_path, arguments, message):
    result = run("image", *arguments, "--from", origins.folder, "--output", tmp_path / "redis.tar")
    assert result.exit_code == 2
    assert message in " ".join(result.stderr.split())
    assert not (tmp_path / "redis.tar").exists()


def test_image_is_pushed_below_registry(origins, monkeypatch):
    pushed = {}

    def push(image, reference, **_):
        pushed[reference] = image
        return SimpleNamespace(layers=len(image.layers), present=8, sbom_problem="the registry refuses it")

    monkeypatch.setattr("webhook.images.push.push", push)
    result = run("image", "core/redis", "--from", origins.folder, "--push", "registry.example.com/team/")
    name = "registry.example.com/team/core/redis:8.2.1-20261102120000"
    assert result.stdout == f"{name}: 9 layers, 8 were there\n"
    assert result.stderr == "note: the image has no list of its packages: the registry refuses it\n"
    assert list(pushed) == [name]


def test_place_for_image_is_needed(origins):
    result = run("image", "core/redis", "--from", origins.folder)
    assert result.exit_code == 2
    assert "say where the image goes" in result.stderr


def test_fingerprint_without_effect_is_noted(origins, tmp_path):
    pins = ["--key-fingerprint", f"core={origins.fingerprint('core')}", "--key-fingerprint", f"corr={'0' * 64}"]
    result = run("image", "core/redis", "--from", origins.folder, "--output", tmp_path / "redis.tar", *pins)
    assert result.exit_code == 0
    assert result.stderr.startswith("note: --key-fingerprint had no effect for corr, which")


def test_remains_of_killed_processes_are_removed(origins, tmp_path, cache):
    for name, age in {"layers-old": 100_000, "layers-new": 100}.items():
        (cache / name).mkdir(parents=True)
        (cache / name / "core.tar").touch()
        os.utime(cache / name, (time.time() - age,) * 2)
    run("image", "core/redis", "--from", origins.folder, "--output", tmp_path / "redis.tar")
    assert [left.name for left in cache.iterdir()] == ["layers-new"]
