"""Tune glibc's allocator (mallopt(3))."""

from __future__ import annotations

import ctypes

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3
_KEPT_BYTES = 1024 * 1024


def keep_buffers() -> None:
    """Reuse blocks of up to 1 MiB. The image returns those above 64 KiB to the kernel, which suits the controller.

    orjson allocates twelve times the size of a text. To map that for each review of 47 KiB takes a tenth of its time.
    """
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):
        mallopt(_M_MMAP_THRESHOLD, _KEPT_BYTES)
        mallopt(_M_TRIM_THRESHOLD, 2 * _KEPT_BYTES)
