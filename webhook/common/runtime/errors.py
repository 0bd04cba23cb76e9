"""Declare the exceptions that end a command with exit status 2, without importing click."""

from webhook.common.text import escaped_lines


class CommandError(Exception):
    """The command failed. The message tells the user what is wrong and what to do next."""

    def __init__(self, message: str) -> None:
        # The message may quote untrusted text from a cluster or a manifest.
        self.message = "\n".join(escaped_lines(message))
        super().__init__(self.message)


class UnreadableInputError(Exception):
    """Input cannot be read. The message has the form `file:line:column: problem; advice`.

    `line` and `column` count from 0 here and from 1 in the message. They are None if the position is unknown.
    """

    def __init__(
        self, source: str, problem: str, *, line: int | None = None, column: int | None = None, advice: str = ""
    ) -> None:
        self.source, self.problem, self.line, self.column, self.advice = source, problem, line, column, advice
        location = source
        if line is not None:
            location += f":{line + 1}:{(column or 0) + 1}"
        super().__init__(f"{location}: {problem}" + (f"; {advice}" if advice else ""))
