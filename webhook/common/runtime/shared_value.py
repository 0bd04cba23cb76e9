"""Share a value between processes that are forked from this one, and that may be killed at any moment.

The memory is anonymous, so neither a full nor a deleted folder can affect it. Only the pages in use count.
"""

import mmap
import pickle

_WORD_BYTES = 8
_HEADER_BYTES = 3 * _WORD_BYTES
"""The header has the version, and the length of each of two buffers."""


class SharedValue[T]:
    """Any number of processes may read at once, but only one may write.

    A write fills the unused buffer, and then raises the version. So a writer that is killed leaves the last value.
    """

    def __init__(self, initial: T, max_bytes: int) -> None:
        self._max_bytes = max_bytes
        self._memory = memoryview(mmap.mmap(-1, _HEADER_BYTES + 2 * max_bytes))
        self._header = self._memory[:_HEADER_BYTES].cast("Q")
        self.write(initial)

    @property
    def version(self) -> int:
        """A number that each write raises by one."""
        return self._header[0]

    def write(self, value: T) -> None:
        """Replace the value. Raise ValueError if its pickle is larger than `max_bytes`."""
        data, version = pickle.dumps(value), self.version + 1
        self._buffer(version)[: len(data)] = data
        self._header[1 + version % 2] = len(data)
        self._header[0] = version

    def read(self) -> tuple[int, T]:
        """Return the version, and a copy of the value."""
        while True:
            version = self.version
            data = bytes(self._buffer(version)[: self._header[1 + version % 2]])
            if version == self.version:
                return version, pickle.loads(data)  # noqa: S301 - only `write` fills the memory

    def _buffer(self, version: int) -> memoryview:
        start = _HEADER_BYTES + version % 2 * self._max_bytes
        return self._memory[start : start + self._max_bytes]
