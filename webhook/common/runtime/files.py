"""Replace files atomically, and detect that a file was replaced, including in a mounted Secret or ConfigMap."""

import contextlib
import errno
import os
import secrets
import shutil
import stat
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import BinaryIO

FileIdentity = tuple[int, int, int]
"""The inode, modification time and size of a file."""


def file_identity(path: Path) -> FileIdentity:
    """Return a value that changes when the file is replaced. Raises OSError.

    Symbolic links are followed, because the kubelet updates a volume by switching one.
    """
    status = path.stat()
    return status.st_ino, status.st_mtime_ns, status.st_size


class LatestContent:
    """Returns the current content of a file, or the last known content while the file is empty or cannot be read."""

    def __init__(self, path: Path, initial: bytes = b"") -> None:
        self._path, self._content = path, initial

    def __call__(self) -> bytes:
        with contextlib.suppress(OSError):
            self._content = self._path.read_bytes() or self._content
        return self._content


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[BinaryIO]:
    """Yield a file that replaces `path` when the block succeeds. Readers see either the old or the new content.

    The file keeps its permissions and its owner, and symbolic links to it remain valid. A pipe or a device is written
    directly. Raises OSError.
    """
    status = path.stat() if path.exists() else None
    if status and not stat.S_ISREG(status.st_mode):
        with path.open("wb") as device:
            yield device
        return
    target = path.resolve()
    if status and not os.access(target, os.W_OK):  # A rename would ignore that the file is read-only.
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    directory = Path(tempfile.gettempdir()) if status and not os.access(target.parent, os.W_OK) else target.parent
    temporary = directory / f".habitat-webhook-{secrets.token_hex(8)}.part"
    try:
        with open(temporary, "xb", opener=partial(os.open, mode=0o600 if status else 0o666)) as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        if status:
            with contextlib.suppress(PermissionError, AttributeError):  # chown needs root, and Windows lacks it.
                os.chown(temporary, status.st_uid, status.st_gid)
            temporary.chmod(stat.S_IMODE(status.st_mode))
        _move(temporary, target)
    except OSError as error:
        if error.filename in (temporary, str(temporary)):
            error.filename = str(path)
        raise
    finally:
        with contextlib.suppress(OSError):
            temporary.unlink()


def _move(source: Path, target: Path) -> None:
    try:
        source.replace(target)
    except OSError as error:
        if error.errno not in (errno.EBUSY, errno.EACCES, errno.EROFS, errno.EXDEV):
            raise
        shutil.copyfile(source, target)  # The file is a bind mount, or its directory is read-only.
