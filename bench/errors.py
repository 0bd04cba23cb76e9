"""Define the error that stops a benchmark."""


class BenchError(RuntimeError):
    """A measurement failed. The message says why, and what to do."""
