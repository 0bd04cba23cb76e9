"""Test that a user's files are replaced atomically."""

import errno
import stat
from pathlib import Path
from unittest.mock import Mock

import pytest

from webhook.common.runtime.files import replacing


def replace_content(path: Path, content: bytes) -> None:
    with replacing(path) as new:
        new.write(content)


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "config").write_bytes(b"old")
    return tmp_path / "config"


def test_replacing_keeps_links_and_permissions_and_what_readers_have_open(file: Path, tmp_path: Path) -> None:
    file.chmod(0o640)
    (link := tmp_path / "link").symlink_to(file)
    with file.open("rb") as reader:
        replace_content(link, b"new")
        assert reader.read() == b"old"
    assert (link.is_symlink(), file.read_bytes(), stat.S_IMODE(file.stat().st_mode)) == (True, b"new", 0o640)


def test_replacing_leaves_the_old_file_if_the_disk_is_full(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.fsync", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    with pytest.raises(OSError, match="No space"):
        replace_content(file, b"new")
    assert {path: path.read_bytes() for path in file.parent.iterdir()} == {file: b"old"}


def test_replacing_writes_in_place_if_the_file_is_mounted(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Path, "replace", Mock(side_effect=OSError(errno.EBUSY, "Device or resource busy")))
    replace_content(file, b"new")
    assert {path: path.read_bytes() for path in file.parent.iterdir()} == {file: b"new"}


def test_replacing_creates_the_target_of_a_dangling_link_as_any_new_file(file: Path, tmp_path: Path) -> None:
    (link := tmp_path / "link").symlink_to(tmp_path / "new")
    replace_content(link, b"new")
    assert (link.is_symlink(), link.read_bytes(), link.stat().st_mode) == (True, b"new", file.stat().st_mode)
