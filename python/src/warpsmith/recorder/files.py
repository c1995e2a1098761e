"""The files of a solution: the sections of its text, and those that it writes.

The sandbox permits no write, so a file that the solution writes is kept in memory.
"""

from __future__ import annotations

import builtins
import io
import itertools
import os
import pathlib
import shutil
import tempfile
from typing import Any

from warpsmith.recorder.runtime import SOLUTION_DIRECTORY


class _WrittenFile(io.BytesIO):
    def __init__(self, files: dict[str, bytes], name: str) -> None:
        super().__init__(files[name])
        self.seek(0, io.SEEK_END)
        self._files, self.name = files, name

    def write(self, data: Any) -> int:
        count = super().write(data)
        self._files[self.name] = self.getvalue()
        return count


def _absolute(path: Any) -> str:
    return os.path.normpath(os.path.join(SOLUTION_DIRECTORY, os.fsdecode(path)))


class Files:
    """`install` redirects Python's file functions to this object for the rest of the process."""

    def __init__(self, sections: dict[str, str]) -> None:
        self.sections = sections
        self._files = {_absolute(name): text.encode() for name, text in sections.items()}
        self._open = builtins.open
        self._numbers = itertools.count()

    def read(self, path: Any) -> str:
        """Returns a section or a written file. Raises FileNotFoundError for any other path."""
        if _absolute(path) not in self._files:
            raise FileNotFoundError(f"{os.fspath(path)} is not part of the solution")
        return self._files[_absolute(path)].decode(errors="replace")

    def paths(self) -> list[str]:
        return list(self._files)

    def install(self) -> None:
        exists, isfile = os.path.exists, os.path.isfile

        def ignore(*args: Any, **kwargs: Any) -> None:
            pass

        replacements: list[tuple[Any, str, Any]] = [
            (builtins, "open", self.open),
            (io, "open", self.open),
            (os.path, "exists", lambda path: _absolute(path) in self._files or exists(path)),
            (os.path, "isfile", lambda path: _absolute(path) in self._files or isfile(path)),
            (os, "getcwd", lambda: SOLUTION_DIRECTORY.rstrip("/")),
            (pathlib.Path, "open", lambda path, *args, **kwargs: self.open(path, *args, **kwargs)),
            (tempfile, "tempdir", "/tmp"),
            (tempfile, "mkdtemp", lambda *args, **kwargs: self._temporary_name()),
            (tempfile, "NamedTemporaryFile", self._temporary_file),
            *((os, name, ignore) for name in ("mkdir", "makedirs", "remove", "unlink")),
            (shutil, "rmtree", ignore),
        ]
        for owner, name, replacement in replacements:
            setattr(owner, name, replacement)

    def open(self, file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> Any:
        path = "" if isinstance(file, int) else _absolute(file)
        stream: io.BytesIO
        if path and set(mode) & set("wxa"):
            self._files[path] = self._files.get(path, b"") if "a" in mode else b""
            stream = _WrittenFile(self._files, path)
        elif path in self._files:
            stream = io.BytesIO(self._files[path])
        else:
            return self._open(file, mode, *args, **kwargs)
        return stream if "b" in mode else io.TextIOWrapper(stream, "utf-8", write_through=True)

    def _temporary_name(self) -> str:
        return f"/tmp/temporary{next(self._numbers)}"

    def _temporary_file(
        self, mode: str = "w+b", *args: Any, suffix: str = "", **kwargs: Any
    ) -> Any:
        return self.open(self._temporary_name() + suffix, mode)
