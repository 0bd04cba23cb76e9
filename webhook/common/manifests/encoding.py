"""Decode a file as kubectl does: by its byte order mark, or else as UTF-8. Encode its new text the same way."""

import re
from pathlib import Path

import webencodings

from webhook.common.runtime.errors import UnreadableInputError

_ARCHIVES = {b"\x1f\x8b": "gzip", b"PK\x03\x04": "zip", b"BZh": "bzip2", b"\xfd7zXZ": "xz", b"\x28\xb5\x2f\xfd": "zstd"}

_MAX_SMALL_FILE_BYTES = 4 << 20

_DOCUMENT_BOM = re.compile(
    r"^(---[ \t]*(?:#.*)?\r?\n(?:[ \t]*(?:#.*)?\r?\n)*)?\ufeff(?(1)|(?=---|[ \t\r\n]*\{))", re.MULTILINE
)
"""A byte order mark at the start of a later document, which results from concatenating files."""


def decode(content: bytes, source: str) -> str:
    """Decode UTF-8, or the UTF-16 that `>` writes on Windows, without byte order marks. Raises UnreadableInputError."""
    try:
        text: str = webencodings.decode(content, "utf-8", "strict")[0]
    except UnicodeDecodeError as error:
        raise _decoding_error(error, source) from error
    return _DOCUMENT_BOM.sub(lambda match: match[1] or "", text) if "\ufeff" in text else text


def encode(text: str, original: bytes) -> bytes:
    """Encode a text with the encoding and the byte order mark of the `original` content."""
    encoding = webencodings.decode(original, "utf-8")[1].name
    mark = "\ufeff".encode(encoding)
    return (mark if original.startswith(mark) else b"") + text.encode(encoding)


def read_text(file: Path) -> str:
    """Return a small file of another program, with LF line endings, and with invalid bytes replaced. Raises OSError."""
    with file.open("rb") as content:
        text: str = webencodings.decode(content.read(_MAX_SMALL_FILE_BYTES), "utf-8")[0]
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _decoding_error(error: UnicodeDecodeError, source: str) -> UnreadableInputError:
    content, position = error.object, error.start
    for start, name in _ARCHIVES.items():
        if content.startswith(start):
            return UnreadableInputError(source, f"the file is compressed with {name}", advice="unpack it first")
    before = content[:position]
    line, column = before.count(b"\n"), len(before) - (before.rfind(b"\n") + 1)
    if error.encoding != "utf-8":
        return UnreadableInputError(source, "the file is not valid UTF-16", line=line, advice="save it as UTF-8")
    problem = f"byte 0x{content[position]:02X} is not UTF-8"
    return UnreadableInputError(source, problem, line=line, column=column, advice="save the file as UTF-8")
