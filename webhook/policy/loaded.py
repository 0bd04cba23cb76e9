"""Reload the policy when its file changes. The last valid one stays in force.

Read `current` once for each decision, so that the decision does not mix two generations.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from pathlib import Path

from webhook.policy.policy import Policy
from webhook.policy.reader import PolicyError
from webhook.runtime.files import Identity, identity


class LoadedPolicy:
    """The policy in a file.

    loaded: called after a policy was read. refused: called with every mistake of an invalid file. Both may be called
    from another thread. current: None until a policy was read. fault: why the present file is not in force, "" if it
    is.
    """

    def __init__(self, path: Path, *, loaded: Callable[[Policy], None], refused: Callable[[str], None]) -> None:
        self.path = path
        self.current: Policy | None = None
        self.fault = "it has not been read yet"
        self._loaded, self._refused = loaded, refused
        self._seen: Identity | None = None
        self._missing = ""
        self._reading: threading.Thread | None = None

    def reload(self) -> None:
        """Read the file if it has changed. This takes a stat call; a changed file is read in another thread."""
        if self._reading is not None and self._reading.is_alive():
            return
        if self._changed():
            self._reading = threading.Thread(target=self._read, name="policy", daemon=True)
            self._reading.start()

    def read(self) -> None:
        """Read the file now if it has changed."""
        if self._changed():
            self._read()

    def _changed(self) -> bool:
        try:
            seen = identity(self.path)
        except OSError as error:
            why = f"{self.path}: {error.strerror}"
            if why != self._missing:
                self._refuse(why)
            self._missing, self._seen = why, None
            return False
        changed, self._missing, self._seen = seen != self._seen, "", seen
        return changed

    def _read(self) -> None:
        try:
            policy = Policy.load(self.path)
        except OSError as error:
            self._refuse(f"{self.path}: {error.strerror}")
        except PolicyError as error:
            self._refuse(str(error))
        except Exception as error:  # noqa: BLE001 - a thread has no caller that could report a bug
            self._refuse(f"{self.path}: habitat-webhook could not read it, please report that: {error!r:.200}")
        else:
            self.current, self.fault = policy, ""
            self._loaded(policy)

    def _refuse(self, why: str) -> None:
        self.fault = why
        self._refused(why)
