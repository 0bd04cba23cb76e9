"""Decode a file in any encoding that editors commonly use, and encode its new text the same way."""

import codecs
import re

from webhook.common.runtime.errors import UnreadableInputError

_BYTE_ORDER_MARKS = ((codecs.BOM_UTF8, "utf-8"), (codecs.BOM_UTF16_LE, "utf-16-le"), (codecs.BOM_UTF16_BE, "utf-16-be"))
_ARCHIVES = {b"\x1f\x8b": "gzip", b"PK\x03\x04": "zip", b"BZh": "bzip2", b"\xfd7zXZ": "xz", b"\x28\xb5\x2f\xfd": "zstd"}

_DOCUMENT_BOM = re.compile(
    r"^(---[ \t]*(?:#.*)?\r?\n(?:[ \t]*(?:#.*)?\r?\n)*)?\ufeff(?(1)|(?=---|[ \t\r\n]*\{))", re.MULTILINE
)
"""A byte order mark at the start of a later document, which results from concatenating files."""


def decode(content: bytes, source: str) -> str:
    """Decode UTF-8, or the UTF-16 that `>` writes on Windows, without byte order marks. Raises UnreadableInputError."""
    bom, encoding = _detect_encoding(content)
    try:
        text = content[len(bom) :].decode(encoding)
    except UnicodeDecodeError as error:
        raise _decoding_error(content, source, len(bom) + error.start, encoding) from error
    return _DOCUMENT_BOM.sub(lambda match: match[1] or "", text) if "\ufeff" in text else text


def encode(text: str, original: bytes) -> bytes:
    """Encode a text with the encoding and the byte order mark of the `original` content."""
    bom, encoding = _detect_encoding(original)
    return bom + text.encode(encoding)


def _detect_encoding(content: bytes) -> tuple[bytes, str]:
    """Return the byte order mark and the encoding. Without a mark, zero bytes reveal UTF-16 (YAML 1.2.2, §5.2)."""
    for bom, encoding in _BYTE_ORDER_MARKS:
        if content.startswith(bom):
            return bom, encoding
    if content[1:2] == b"\0" != content[:1]:
        return b"", "utf-16-le"
    return b"", "utf-16-be" if content[:1] == b"\0" != content[1:2] else "utf-8"


def _decoding_error(content: bytes, source: str, position: int, encoding: str) -> UnreadableInputError:
    for start, name in _ARCHIVES.items():
        if content.startswith(start):
            return UnreadableInputError(source, f"the file is compressed with {name}", advice="unpack it first")
    before = content[:position]
    line, column = before.count(b"\n"), len(before) - (before.rfind(b"\n") + 1)
    if encoding != "utf-8":
        return UnreadableInputError(source, "the file is not valid UTF-16", line=line, advice="save it as UTF-8")
    problem = f"byte 0x{content[position]:02X} is not UTF-8"
    return UnreadableInputError(source, problem, line=line, column=column, advice="save the file as UTF-8")
