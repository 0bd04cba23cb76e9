"""Build an image from the packages in a folder."""

import io
import json
import tarfile

import pytest

from testbed.samples.harts import BASE_PACKAGES, BUILT, CC_WRAPPER, GLIBC, REDIS, SERVICE, TARGET, Origins, supervisor
from webhook.packages.images.building.build import BuildOptions, build_image
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.local_folder import LocalFolder
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.oci.image import Image


def sample_image(origins: Origins, ident: str = REDIS, target: str = TARGET) -> Image:
    sources = Sources(target, PinnedKeys(), [LocalFolder.below([origins.folder])])
    return build_image(Ident.parse(ident), sources, BuildOptions(origins.folder, SizeLimit(1 << 30, "")))


def visible_files(image: Image) -> dict[str, tarfile.TarInfo]:
    """Return the files that a container sees. Later layers override earlier ones."""
    entries = {}
    for layer in image.layers:
        with tarfile.open(layer.file) as tar:
            entries |= {entry.name: entry for entry in tar}
    return entries


def read_file(image: Image, name: str) -> str:
    for layer in reversed(image.layers):
        with tarfile.open(layer.file) as tar:
            if name in tar.getnames():
                return tar.extractfile(name).read().decode()
    raise AssertionError(name)


def test_image_has_the_entrypoint_of_the_exporter(origins):
    image = sample_image(origins)
    config = json.loads(image.configuration())
    assert config["config"] == {
        "Entrypoint": ["/init.sh"],
        "Cmd": ["run", "core/redis"],
        "Env": ["PATH=/bin"],
        "ExposedPorts": {"6379/tcp": {}, "9631/tcp": {}},
        "Labels": {"sh.habitat.supervisor": "2"},
    }
    assert len(config["history"]) == len(image.layers)
    assert (config["architecture"], config["os"], config["created"]) == ("amd64", "linux", "2026-11-02T12:00:00Z")
    assert read_file(image, "init.sh").startswith("#!/hab/pkgs/core/busybox-static/1.37.0/20260301111111/bin/sh\n")


def test_programs_of_service_replace_others_in_bin(origins):
    origins.package(REDIS, SERVICE | {"bin/cat": "cat"}, GLIBC)
    entries = visible_files(sample_image(origins))
    programs = {name: entry.linkname for name, entry in entries.items() if name.startswith("bin/")}
    assert programs == {
        "bin/busybox": "/hab/pkgs/core/busybox-static/1.37.0/20260301111111/bin/busybox",
        "bin/cat": f"/hab/pkgs/{REDIS}/bin/cat",
        "bin/hab": "/hab/pkgs/chef/hab/2.1.78/20260821090000/bin/hab",
        "bin/redis-cli": f"/hab/pkgs/{REDIS}/bin/redis-cli",
        "bin/redis-server": f"/hab/pkgs/{REDIS}/bin/redis-server",
        "bin/sh": "/hab/pkgs/core/busybox-static/1.37.0/20260301111111/bin/sh",
    }


def test_folders_can_be_written_by_group_0(origins):
    entries = visible_files(sample_image(origins))
    folders = {name: entry for name, entry in entries.items() if entry.isdir() and name.startswith("hab")}
    assert {entry.mode for entry in folders.values()} == {0o775}
    assert {(entry.uid, entry.gid) for entry in entries.values()} == {(0, 0)}
    assert {entries[name].mode for name in ("tmp", "var/tmp")} == {0o1777}
    assert entries[".hab/cache/keys"].mode == 0o770
    assert entries[f"hab/pkgs/{REDIS}/bin/redis-cli"].mtime == BUILT


def test_new_release_has_one_new_layer(origins):
    first = sample_image(origins)
    new = REDIS.replace("8.2.1/20261102", "8.2.2/20261201")
    origins.package(new, SERVICE | {"bin/redis-new": "new"}, GLIBC, EXPOSES="6379")
    second = sample_image(origins, new)
    assert len({layer.digest for layer in second.layers} - {layer.digest for layer in first.layers}) == 1
    assert len(second.layers) == len(first.layers) == len(BASE_PACKAGES["chef"]) + 2


def test_archive_may_have_outer_folders_long_names_and_hard_links(origins):
    long = "share/" + "x" * 120
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for folder in ("hab", "hab/pkgs", "hab/pkgs/core"):
            entry = tarfile.TarInfo(folder)
            entry.type = tarfile.DIRTYPE
            tar.addfile(entry)
        for name, content in {"TARGET": b"x86_64-linux", "run": b"", long: b"long"}.items():
            entry = tarfile.TarInfo(f"hab/pkgs/{REDIS}/{name}")
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
        entry = tarfile.TarInfo(f"hab/pkgs/{REDIS}/link")
        entry.type, entry.linkname = tarfile.LNKTYPE, f"hab/pkgs/{REDIS}/{long}"
        tar.addfile(entry)
    origins.signed(REDIS, archive.getvalue())
    assert list(map(str, LocalFolder.below([origins.folder]).releases(Package("core", "redis"), TARGET))) == [REDIS]
    image = sample_image(origins)
    assert read_file(image, f"hab/pkgs/{REDIS}/{long}") == read_file(image, f"hab/pkgs/{REDIS}/link") == "long"


@pytest.mark.parametrize(
    ("metadata", "added", "message"),
    [
        ({"PACKAGE_TYPE": "native"}, {}, "is a native package"),
        ({"SVC_USER": "root"}, {"hooks/install": ""}, "has an install hook that must run as root"),
        ({"TARGET": "x86_64-windows"}, {}, "is for x86_64-windows, but the image is for x86_64-linux"),
    ],
)
def test_package_that_cannot_work_is_refused(origins, metadata, added, message):
    origins.package(REDIS, SERVICE | added, GLIBC, **metadata)
    with pytest.raises(PackageError, match=message):
        sample_image(origins)


def test_native_dependency_of_the_supervisor_is_included(origins):
    assert read_file(sample_image(origins), f"hab/pkgs/{CC_WRAPPER}/PACKAGE_TYPE") == "native\n"


def test_package_without_service_is_refused(origins):
    with pytest.raises(PackageError, match="has no service to run"):
        sample_image(origins, GLIBC)


def test_package_cannot_write_into_others(origins):
    with tarfile.open(fileobj=(archive := io.BytesIO()), mode="w") as tar:
        tar.addfile(tarfile.TarInfo(f"hab/pkgs/{REDIS}/run"))
        tar.addfile(tarfile.TarInfo(f"hab/pkgs/{REDIS}/../../../../{GLIBC}/lib/libc.so.6"))
    origins.signed(REDIS, archive.getvalue())
    with pytest.raises(PackageError, match="which is not in the folder of core/redis"):
        sample_image(origins)


def test_image_for_aarch64_with_supervisor_1_6(tmp_path):
    origins = Origins(tmp_path)
    supervisor(origins, "core", target="aarch64-linux")
    origins.package(REDIS, SERVICE, GLIBC, target="aarch64-linux")
    image = sample_image(origins, REDIS, "aarch64-linux")
    assert json.loads(image.configuration())["architecture"] == "arm64"
    assert visible_files(image)["bin/hab"].linkname.startswith("/hab/pkgs/core/hab/")
