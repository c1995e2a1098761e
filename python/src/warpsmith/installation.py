"""Finds Warpsmith's programs and the files that are installed with them."""

from __future__ import annotations

import os
import pathlib
import shutil

_PACKAGE = pathlib.Path(__file__).resolve().parent
# This folder holds the prompt templates and device headers that ship with the package.
TEXTS = pathlib.Path(__file__).with_name("texts")


def programs() -> pathlib.Path:
    """Returns the directory of the `warpsmith` command. Raises FileNotFoundError without one.

    It is WARPSMITH_BIN, the installation that holds this package, the directory on PATH, or the
    newest build of the source tree that holds this package.
    """
    if named := os.environ.get("WARPSMITH_BIN"):
        found = [pathlib.Path(named) / "warpsmith"]
    else:
        # An installation has the package in share/warpsmith/python, and a checkout in python/src.
        found = [(_PACKAGE / "../../../../bin/warpsmith").resolve()]
        if on_path := shutil.which("warpsmith"):
            found.append(pathlib.Path(on_path).resolve())
        built = (_PACKAGE / "../../..").resolve().glob("build/*/bin/warpsmith")
        found += sorted(built, key=lambda path: -path.stat().st_mtime)
    for command in found:
        if command.is_file():
            return command.absolute().parent
    raise FileNotFoundError(
        "the `warpsmith` command was not found: add its directory to PATH, or set WARPSMITH_BIN"
    )


def share() -> pathlib.Path:
    """Returns the directory of the programs' data files, as common/runtime/install.cc does."""
    named = os.environ.get("WARPSMITH_SHARE")
    return pathlib.Path(named) if named else programs().parent / "share" / "warpsmith"


def cache() -> pathlib.Path:
    """Returns the user's cache directory for Warpsmith, which may not exist yet."""
    folder = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return pathlib.Path(folder) / "warpsmith"
