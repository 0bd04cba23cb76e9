"""Replace files atomically, and detect that a file was replaced, including in a mounted Secret or ConfigMap."""

import contextlib
import errno
import os
import stat
import tempfile
from pathlib import Path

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


def replace_content(path: Path, content: bytes) -> None:
    """Replace the content of an existing file, so that readers and crashes see either the old or the new content.

    The file keeps its permissions and its owner, and symbolic links to it remain valid. Raises OSError.
    """
    target = path.resolve()
    status = target.stat()
    if not os.access(target, os.W_OK):  # A rename would ignore that the file is read-only.
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    try:
        _rename_over(target, content, status)
    except OSError as error:
        if error.errno not in (errno.EBUSY, errno.EACCES, errno.EROFS):
            raise
        # A rename is impossible if the file is a bind mount, or if its directory is read-only.
        target.write_bytes(content)


def _rename_over(target: Path, content: bytes, status: os.stat_result) -> None:
    descriptor, name = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")  # readable only by its owner
    temporary = Path(name)
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(descriptor)
        with contextlib.suppress(PermissionError, AttributeError):  # chown needs root, and Windows lacks it.
            os.chown(temporary, status.st_uid, status.st_gid)
        temporary.chmod(stat.S_IMODE(status.st_mode))
        temporary.replace(target)
    finally:
        temporary.unlink(missing_ok=True)
