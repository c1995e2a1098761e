"""Reads a user's file as the same text, whichever editor saved it and whatever the locale is."""

from __future__ import annotations

import io
import json
import pathlib


def decode_source(data: bytes) -> str:
    """Returns the text without a byte order mark, and with a line feed at the end of each line.

    The data is UTF-8, UTF-16 or UTF-32, as for JSON. Invalid bytes become U+FFFD, because comments
    often have them.
    """
    return io.TextIOWrapper(io.BytesIO(data), json.detect_encoding(data), "replace").read()


def read_source(path: pathlib.Path) -> str:
    """Returns `decode_source` of a file's bytes."""
    return decode_source(path.read_bytes())
