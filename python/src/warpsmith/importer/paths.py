"""Locates the input files of an import."""

from __future__ import annotations

import pathlib


def located(file: pathlib.Path) -> pathlib.Path:
    """Returns the absolute path whose folder gives a file its name and its neighbours.

    It follows links, except those of the Hugging Face cache, which all point into one folder.
    """
    target = file.resolve()
    return file.parent.resolve() / file.name if target.parent.name == "blobs" else target
