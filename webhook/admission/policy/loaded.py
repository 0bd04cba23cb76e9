"""Reload the policy when its file changes. The last valid one stays in force.

Read `current` once for each decision, so that the decision does not mix two generations.
"""

import threading
from collections.abc import Callable
from pathlib import Path

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.common.runtime.files import FileIdentity, file_identity


class LoadedPolicy:
    """The policy in a file.

    `loaded` is called after a policy was read, and `refused` with the problems of an invalid file. Both may be called
    from another thread.

    `error` says why the present file is not in force, or is "" if it is.
    """

    def __init__(self, path: Path, *, loaded: Callable[[Policy], None], refused: Callable[[str], None]) -> None:
        self.path = path
        self._current: Policy | None = None
        self.error = "it has not been read yet"
        self._loaded, self._refused = loaded, refused
        self._file_identity: FileIdentity | None = None
        self._last_stat_error = ""
        self._reader: threading.Thread | None = None

    @property
    def current(self) -> Policy | None:
        """The policy in force, or None until one was read."""
        return self._current

    def reload(self) -> None:
        """Read the file if it has changed. This takes a stat call; a changed file is read in another thread."""
        if self._reader is not None and self._reader.is_alive():
            return
        if self._has_changed():
            self._reader = threading.Thread(target=self._read, name="policy", daemon=True)
            self._reader.start()

    def read(self) -> None:
        """Read the file now if it has changed."""
        if self._has_changed():
            self._read()

    def _has_changed(self) -> bool:
        try:
            current_identity = file_identity(self.path)
        except OSError as error:
            reason = f"{self.path}: {error.strerror}"
            if reason != self._last_stat_error:
                self._refuse(reason)
            self._last_stat_error, self._file_identity = reason, None
            return False
        changed, self._last_stat_error, self._file_identity = (
            current_identity != self._file_identity,
            "",
            current_identity,
        )
        return changed

    def _read(self) -> None:
        try:
            self._adopt(Policy.load(self.path))
        except OSError as error:
            self._file_identity = None  # Try again, because the cause can pass, such as a lack of file descriptors.
            if (reason := f"{self.path}: {error.strerror}") != self.error:
                self._refuse(reason)
        except PolicyError as error:
            self._refuse(str(error))
        except Exception as error:  # noqa: BLE001 - a thread has no caller that could report a bug
            self._refuse(f"{self.path}: habitat-webhook could not read it, please report that: {error!r:.200}")

    def _adopt(self, policy: Policy) -> None:
        self._current, self.error = policy, ""
        self._loaded(policy)

    def _refuse(self, reason: str) -> None:
        self.error = reason
        self._refused(reason)
