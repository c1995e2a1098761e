"""Reads a Python file as the same text, whichever editor saved it and whatever the locale is."""

from __future__ import annotations

import codecs
import io
import pathlib
import tokenize

from warpsmith.importer.problem import Unusable


def decode_source(data: bytes) -> str:
    """Returns the text without a byte order mark, and with a line feed at the end of each line.

    Bytes that are not UTF-8 follow the file's `coding` comment, or else become U+FFFD. Raises
    Unusable for UTF-16 and UTF-32, which Python cannot execute either.
    """
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) or b"\0" in data[:2]:
        raise Unusable("encoding", "the file is encoded as UTF-16 or UTF-32; save it as UTF-8")
    data = data.removeprefix(codecs.BOM_UTF8).replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    try:
        return data.decode()
    except UnicodeDecodeError:
        pass
    try:
        return data.decode(tokenize.detect_encoding(io.BytesIO(data).readline)[0], "replace")
    except (SyntaxError, LookupError):
        return data.decode(errors="replace")


def read_source(path: pathlib.Path) -> str:
    """Returns `decode_source` of a file's bytes."""
    return decode_source(path.read_bytes())
