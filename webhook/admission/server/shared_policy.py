"""Keep one policy in force in all workers, so that no review gets an older one than an earlier review.

Each worker watches the file, and the one that reads a new policy passes it on. A worker takes it over before its next
review, even if it has just replaced another worker, or if the file has become invalid since.
"""

import fcntl
import tempfile
import threading
from collections.abc import Callable
from pathlib import Path

from webhook.admission.policy.document import PolicyDocument
from webhook.admission.policy.loaded import LoadedPolicy
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import MAX_BYTES
from webhook.admission.policy.shapes import FileProblem
from webhook.common.runtime.process import memory_folder
from webhook.common.runtime.shared_value import SharedValue

_MAX_PICKLE_BYTES = 64 * MAX_BYTES


class SharedPolicy(LoadedPolicy):
    """The policy in a file. Create it before the workers are forked."""

    def __init__(self, path: Path, *, loaded: Callable[[Policy], None], refused: Callable[[str], None]) -> None:
        super().__init__(path, loaded=loaded, refused=refused)
        self._shared = SharedValue[tuple[PolicyDocument, str, tuple[FileProblem, ...]] | None](None, _MAX_PICKLE_BYTES)
        self._version = self._shared.version
        self._version_lock = threading.Lock()
        self._turn = tempfile.TemporaryFile(dir=memory_folder())  # noqa: SIM115 - it is open as long as the server runs

    @property
    def current(self) -> Policy | None:
        self._catch_up()
        return super().current

    def _catch_up(self) -> None:
        if self._version == self._shared.version:
            return
        with self._version_lock:
            version, parts = self._shared.read()
            if parts and version != self._version:
                super()._adopt(Policy(*parts))
                self._version = version

    def _read(self) -> None:
        """Take turns, or a slow worker could pass on an earlier file. A worker that is killed releases the lock."""
        fcntl.lockf(self._turn, fcntl.LOCK_EX)
        try:
            self._catch_up()
            super()._read()
        finally:
            fcntl.lockf(self._turn, fcntl.LOCK_UN)

    def _adopt(self, policy: Policy) -> None:
        current = super().current
        if self.error or current is None or current.generation != policy.generation:
            self._shared.write((policy.document, policy.generation, policy.warnings))
            self._catch_up()

    def _refuse(self, reason: str) -> None:
        self._catch_up()  # Otherwise, that would clear the error later.
        super()._refuse(reason)
