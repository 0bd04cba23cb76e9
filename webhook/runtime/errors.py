"""Declare the exception that ends a command with exit status 2, without importing click."""

from __future__ import annotations

from webhook.text import escaped_lines


class CommandError(Exception):
    """The command failed. The message tells the user what is wrong and what to do next."""

    def __init__(self, message: str) -> None:
        # The message may quote untrusted text from a cluster or a manifest.
        self.message = "\n".join(escaped_lines(message))
        super().__init__(self.message)
