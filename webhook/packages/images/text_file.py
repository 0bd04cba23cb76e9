"""Read small text files, regardless of the editor or operating system that saved them."""

import codecs
from pathlib import Path

_MAX_BYTES = 4 << 20


def read_text(file: Path) -> str:
    """Return the text with LF line endings and without a byte order mark. Raises OSError.

    Windows PowerShell writes UTF-16 when the output of a command is redirected.
    """
    with file.open("rb") as content:
        raw = content.read(_MAX_BYTES)
    encoding = "utf-16" if raw.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig"
    return raw.decode(encoding, "replace").replace("\r\n", "\n").replace("\r", "\n")
