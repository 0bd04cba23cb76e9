"""Oversized and malformed packages are rejected, and leave no files behind."""

import io
import lzma
import tarfile

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import GLIBC, REDIS, SERVICE, archive
from tests.packages.images.image_command import error_of, packages_in, run_image
from webhook.packages.images.habitat import unpack

FOLDER = f"hab/pkgs/{REDIS}"
VALID = archive(REDIS, SERVICE | {"IDENT": REDIS, "TARGET": "x86_64-linux"})


def header(name: str, kind: bytes = tarfile.REGTYPE, size: int = 0, link: str = "") -> bytes:
    entry = tarfile.TarInfo(name)
    entry.type, entry.size, entry.linkname = kind, size, link
    return entry.tobuf(tarfile.GNU_FORMAT)


def test_size_is_refused_before_the_file_is_unpacked(origins, cache):
    """The content is missing, so only its header can have led to the error."""
    origins.signed(REDIS, header(f"{FOLDER}/zeros", size=51 << 30))
    assert "larger than the limit of 50 GiB unpacked; raise --max-size" in error_of(run_image(origins))
    assert list(cache.iterdir()) == []


def test_limit_counts_all_packages(origins):
    for ident in (REDIS, GLIBC):
        origins.package(ident, SERVICE | {"zeros": bytes(700_000)}, GLIBC)
    assert "limit of 1 MiB" in error_of(run_image(origins, "--max-size", str(1 / 1024)))


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (header("././@LongLink", tarfile.GNUTYPE_LONGNAME, 100 << 20), "has a header of more than 64 KiB"),
        (header("pax", tarfile.XHDTYPE, 100 << 20), "has a header of more than 64 KiB"),
        (header("pax", tarfile.XGLTYPE) * 2000, "has a header of more than 64 KiB"),
        (VALID[:1536], "its tar archive is incomplete"),
        (VALID[:1536] + b"x" * 1024, "its tar archive is incomplete"),
        (header(f"{FOLDER}/a", size=1000), "its tar archive is incomplete"),
        (header(f"{FOLDER}/a", tarfile.SYMTYPE, link="/") + header(f"{FOLDER}/./a/init.sh"), "not in the folder"),
        (header(f"{FOLDER}/a", tarfile.CHRTYPE), "neither a file, a folder, nor a link"),
    ],
    ids=["long-name", "pax", "header-chain", "cut", "garbage", "short-file", "through-link", "device"],
)
def test_malformed_archive_is_refused(origins, content, message):
    origins.signed(REDIS, content)
    assert message in error_of(run_image(origins, package=REDIS))


def test_number_of_files_is_limited(origins, monkeypatch):
    monkeypatch.setattr(unpack, "_MAX_NAME_MEMORY_BYTES", 100)
    assert "has too many files" in error_of(run_image(origins))


def xz(content: bytes, dictionary: int) -> bytes:
    return lzma.compress(content, filters=[{"id": lzma.FILTER_LZMA2, "preset": 0, "dict_size": dictionary}])


def test_dictionary_of_xz_9_is_the_largest(origins):
    origins.signed_compressed(REDIS, xz(VALID[:1000], 64 << 20) + xz(VALID[1000:], 1 << 20))
    assert REDIS in packages_in(run_image(origins))
    origins.signed_compressed(REDIS, xz(VALID, 96 << 20))
    assert "cannot be decompressed: Memory usage limit" in error_of(run_image(origins))


def test_download_that_is_refused_is_not_cached(depot, cache):
    file = next(depot.origins.folder.glob("core-redis-*"))
    file.write_bytes(file.read_bytes()[:-9])
    assert "does not match its signature by core-2016" in error_of(
        run("image", "core/redis", "--builder", depot.url, "--output", "-")
    )
    assert [file.suffix for file in cache.rglob("*") if file.is_file()] == [".pub"]


def test_download_stops_at_the_limit(depot):
    depot.download_faults = [lambda request: request.stream([bytes(1 << 20)] * 2)]
    result = run("image", "core/redis", "--builder", depot.url, "--output", "-", "--max-size", str(1 / 1024))
    assert "limit of 1 MiB" in error_of(result)


def test_existing_archive_survives_a_failed_write(origins, tmp_path, monkeypatch):
    def fail(_image, _name, file: io.BufferedWriter) -> None:
        file.write(b"half")
        raise OSError("the disk is full")

    monkeypatch.setattr("webhook.cli.commands.image.command.write_archive", fail)
    (tmp_path / "out").mkdir()
    output = tmp_path / "out/redis.tar"
    output.write_text("old")
    assert "the disk is full" in error_of(run("image", "core/redis", "--from", origins.folder, "--output", output))
    assert {file.name: file.read_text() for file in output.parent.iterdir()} == {"redis.tar": "old"}
