"""Create temporary folders that are cleaned up later if their owner is killed."""

import contextlib
import os
import shutil
import tempfile
from pathlib import Path

from testbed.controlplane.locks import FileLock

PREFIX = "habitat-controlplane-"
PREFIX_UNTIL_LOCKED = "habitat-new-controlplane-"
OWNER_LOCK = "owner.lock"


class RunDirectory:
    """A new folder that only its user can read. Its `owner.lock` is held until `remove` or the process ends.

    Creating one also removes the user's folders whose owner is gone, because a process cannot clean up after SIGKILL.
    """

    def __init__(self) -> None:
        _remove_abandoned()
        # The temporary prefix hides the folder from other processes' cleanup until it is locked.
        unlocked = Path(tempfile.mkdtemp(prefix=PREFIX_UNTIL_LOCKED))
        self._owner = FileLock(unlocked / OWNER_LOCK)
        self._owner.acquire()
        self.path = unlocked.rename(unlocked.with_name(PREFIX + unlocked.name.removeprefix(PREFIX_UNTIL_LOCKED)))

    def remove(self) -> None:
        shutil.rmtree(self.path, ignore_errors=True)
        self._owner.release()


def _remove_abandoned() -> None:
    for folder in Path(tempfile.gettempdir()).glob(f"{PREFIX}*"):
        # Another process may remove the folder first.
        with contextlib.suppress(FileNotFoundError):
            if folder.lstat().st_uid != os.getuid():
                continue
            owner = FileLock(folder / OWNER_LOCK)
            if owner.try_acquire():
                shutil.rmtree(folder, ignore_errors=True)
                owner.release()
