"""Build an image and a manifest from the output of `hab pkg build`."""

import shutil
from pathlib import Path

import pytest

from testbed.processes.command_line import parse_yaml_stream, run
from testbed.samples.harts import GLIBC, REDIS, SERVICE, SUP, Origins
from testbed.servers.builder import TOKEN
from tests.packages.images.image_command import error_of, packages_in

APP = "me/app/1.0.0/20261201000000"
APP_FILE = "me-app-1.0.0-20261201000000-x86_64-linux.hart"


class Workstation:
    """A developer's machine. The origin's key is only in the cache of `hab`, and not in Builder."""

    def __init__(self, folder: Path) -> None:
        self.results = folder / "project/results"
        self.keys = folder / "home/.hab/cache/keys"
        self.artifacts = folder / "root/hab/cache/artifacts"
        for folder in (self.results, self.keys, self.artifacts):
            folder.mkdir(parents=True)
        self._origins = Origins(self.results)
        self._origins.key("me")
        shutil.move(next(self.results.glob("*.pub")), self.keys)

    def build(self, ident: str, target: str = "x86_64-linux") -> None:
        file = self._origins.package(ident, SERVICE, GLIBC, EXPOSES="8080", target=target)
        (self.results / "last_build.env").write_text(f"pkg_ident={ident}\npkg_artifact={file.name}\n")


@pytest.fixture
def workstation(tmp_path, depot, monkeypatch) -> Workstation:
    workstation = Workstation(tmp_path)
    workstation.build(APP)
    monkeypatch.chdir(workstation.results.parent)
    monkeypatch.setenv("HAB_BLDR_URL", depot.url)
    return workstation


def run_image(*arguments, **environment):
    return run("image", *arguments, "--output", "-", **environment)


def image_in_manifest(*arguments):
    result = run("new", *arguments, "--offline", "--assume-new")
    assert result.exit_code == 0, result.stderr
    return parse_yaml_stream(result.stdout)[0]["spec"]["template"]["spec"]["containers"][0]["image"]


@pytest.mark.parametrize("path", ["results", "results/", ".", "results/last_build.env", f"results/{APP_FILE}"])
def test_both_commands_take_the_output_of_a_build(workstation, path):
    assert {APP, GLIBC, SUP} <= packages_in(run_image(path))
    assert image_in_manifest(path, "--image", "example.com") == "example.com/me/app:1.0.0-20261201000000"


def test_last_build_counts_even_if_its_version_is_lower(workstation):
    workstation.build("me/app/0.9.0/20261202000000")
    assert image_in_manifest("results") == "me/app:0.9.0-20261202000000"
    (workstation.results / "last_build.env").unlink()
    assert image_in_manifest("results") == "me/app:0.9.0-20261202000000"


def test_renamed_file_and_report_from_windows_are_read(workstation):
    (workstation.results / APP_FILE).rename(workstation.results / "app.hart")
    (workstation.results / "last_build.env").write_text('export pkg_artifact="app.hart"\r\n', "utf-8-sig")
    assert APP in packages_in(run_image("results"))


def test_failed_build_is_pointed_out(workstation):
    (workstation.results / "pre_build.env").touch()
    assert "a later build in results has failed" in run_image("results").stderr


def test_platform_is_that_of_the_build(workstation):
    workstation.build(APP, "aarch64-linux")
    assert "kubernetes.io/arch: arm64" in run("new", "results", "--offline").stdout
    assert "for aarch64-linux" in error_of(run_image("results"))


def test_cache_of_hab_comes_before_builder_unless_damaged(workstation, depot):
    for pattern in ("core-glibc-*", "core-zeromq-*", "core-*.pub"):
        shutil.copy(next(depot.origins.folder.glob(pattern)), workstation.artifacts)
    next(workstation.artifacts.glob("core-zeromq-*")).write_bytes(b"HART-1\n")
    assert GLIBC in packages_in(run_image("results"))
    downloaded = " ".join(depot.requested_paths)
    assert "zeromq" in downloaded
    assert "glibc" not in downloaded


def test_all_folders_are_searched_before_builder(workstation, depot, tmp_path):
    (tmp_path / "more").mkdir()
    shutil.move(next(depot.origins.folder.glob("core-glibc-*")), tmp_path / "more")
    assert {APP, GLIBC, SUP} <= packages_in(run_image("me/app", "--from", "results", "--from", tmp_path / "more"))
    assert image_in_manifest("me/app", "--from", "results") == "me/app:1.0.0-20261201000000"


def test_offline_does_not_contact_builder(workstation, depot):
    assert "leave out --offline" in error_of(run_image("results", "--offline"))
    assert depot.requested_paths == []


def test_key_is_found_in_hab_cache_key_path(workstation, tmp_path):
    shutil.move(workstation.keys, tmp_path / "elsewhere")
    assert "hab origin key export me --type public" in error_of(run_image("results"))
    assert APP in packages_in(run_image("results", HAB_CACHE_KEY_PATH=str(tmp_path / "elsewhere")))


def test_token_of_hab_is_sent_only_to_its_builder(workstation, depot, tmp_path):
    depot.private.add("core/redis")
    config = tmp_path / "home/.hab/etc/cli.toml"
    config.parent.mkdir()
    config.write_text(f'auth_token = "{TOKEN}"')
    assert "set HAB_AUTH_TOKEN" in error_of(run_image("core/redis"))
    config.write_text(f'auth_token = "{TOKEN}"\nbldr_url = "{depot.url}/"')
    assert REDIS in packages_in(run_image("core/redis"))


@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("last_build.env", "", "has no line pkg_artifact=FILE"),
        ("last_build.env", "pkg_artifact=gone.hart", 'names "gone.hart", which is not in its folder'),
        ("last_build.ps1", "", "supports only Linux"),
        ("a.hart", "text", "is not a Habitat package"),
    ],
)
def test_unusable_build_is_explained(workstation, name, content, message):
    (workstation.results / name).write_text(content)
    assert message in error_of(run_image(f"./results/{name}"))


def test_folder_without_a_report_needs_exactly_one_package(workstation):
    workstation.build("me/other/1.0.0/20261201000000")
    (workstation.results / "last_build.env").unlink()
    assert "several packages: me/app, me/other" in error_of(run_image("results"))
    assert "run `hab pkg build` first" in error_of(run_image(workstation.keys))


def test_folder_without_a_report_may_have_a_damaged_older_build(workstation):
    (workstation.results / "last_build.env").unlink()
    (workstation.results / APP_FILE.replace("202612", "202611")).touch()
    result = run_image("results")
    assert APP in packages_in(result)
    assert "20261101000000-x86_64-linux.hart cannot be read" in result.stderr
    (workstation.results / APP_FILE.replace("202612", "202701")).touch()
    assert "20270101000000-x86_64-linux.hart is not a Habitat package" in error_of(run_image("results"))


def test_channel_is_stable_or_else_base_or_that_of_the_environment(workstation, depot):
    newer = "core/redis/9.0.0/20261202120000"
    depot.origins.package(newer, SERVICE, GLIBC)
    depot.publish(newer, channel="base")
    assert REDIS in packages_in(run_image("core/redis"))
    assert newer in packages_in(run_image("core/redis", HAB_BLDR_CHANNEL="base"))
    depot.demote(REDIS)
    assert newer in packages_in(run_image("core/redis"))
    assert image_in_manifest("core/redis") == "core/redis:9.0.0-20261202120000"
