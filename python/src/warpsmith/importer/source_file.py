"""Reads a user's file as the same text, whichever editor saved it and whatever the locale is."""

from __future__ import annotations

import io
import json
import pathlib

_MAX_FILE_BYTES = 128 << 20  # No input may be larger than a suite.


def decode_source(data: bytes) -> str:
    """Returns the text without a byte order mark, and with a line feed at the end of each line.

    The data is UTF-8, UTF-16 or UTF-32, as for JSON. Invalid bytes become U+FFFD, because comments
    often have them.
    """
    return io.TextIOWrapper(io.BytesIO(data), json.detect_encoding(data), "replace").read()


def read_source(path: pathlib.Path) -> str:
    """Returns `decode_source` of a file's bytes. Raises ValueError if the file is too large."""
    with path.open("rb") as file:
        data = file.read(_MAX_FILE_BYTES + 1)
    if len(data) > _MAX_FILE_BYTES:
        raise ValueError(f"{path}: more than {_MAX_FILE_BYTES} bytes")
    return decode_source(data)
