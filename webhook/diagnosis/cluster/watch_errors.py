"""Track whether the informers of a command are connected to the API server."""

from collections.abc import Callable

from webhook.common.runtime.log import Log

SILENT_LOG = Log("critical")
"""The log for the informers of a command, whose standard output is for its report."""


class WatchErrors:
    """The current error of each informer. `on_change` is called from an informer's thread when one changes."""

    def __init__(self, on_change: Callable[[], None] = lambda: None) -> None:
        self._on_change = on_change
        self._errors: dict[str, str] = {}

    def record(self, informer: str, error: str) -> None:
        """Record the error of an informer, or "" if it has recovered."""
        if error != self._errors.get(informer, ""):
            self._errors[informer] = error
            self._on_change()

    @property
    def text(self) -> str:
        """The current error of one of the informers, or "" if all of them are connected."""
        return next(filter(None, self._errors.copy().values()), "")
