"""Finds the servers that tests start, and runs a private PostgreSQL server."""

import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

from processes import await_, die_with_parent, free_port

_NOBODY = 65534
_TMPFS = Path("/dev/shm")
_TMPFS_BYTES = 4 << 30  # A container's tmpfs can be too small for a database.


def missing_program(name: str) -> NoReturn:
    """Fails the test if the variable CI is set, and skips it otherwise."""
    error = FileNotFoundError if os.environ.get("CI") else unittest.SkipTest
    raise error(f"{name} is not installed: run tools/setup --agents")


def installed(name: str, *folders: Path) -> str:
    """Returns the path of a program that `tools/setup --agents` installs."""
    path = os.pathsep.join(map(str, [*folders, Path(sys.executable).parent, os.environ["PATH"]]))
    return shutil.which(name, path=path) or missing_program(name)


class Postgres:
    def __init__(self, folder: Path, durable: bool) -> None:
        self._folder, self._durable, self._port = folder, durable, free_port()
        self.url = f"postgresql://tester@127.0.0.1:{self._port}/postgres?sslmode=disable"
        self._libpq = ctypes.CDLL("libpq.so.5")
        self._libpq.PQconnectdb.restype = self._libpq.PQexec.restype = ctypes.c_void_p
        self._libpq.PQgetvalue.restype = ctypes.c_char_p
        self._connection = ctypes.c_void_p()
        words = ["--username=tester", "--auth=trust", "--no-sync", "--encoding=UTF8", "--no-locale"]
        if self._spawn("initdb", *words).wait() != 0:
            raise RuntimeError((folder / "log").read_text())
        self.start()

    def _spawn(self, name: str, *words: str) -> subprocess.Popen[bytes]:
        program = installed(name, *sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True))
        user = _NOBODY if os.getuid() == 0 else None  # PostgreSQL refuses to run as root.
        if user:
            os.chown(self._folder, user, user)
        with (self._folder / "log").open("a") as log:
            return subprocess.Popen(
                [program, "-D", self._folder / "data", *words],
                cwd=self._folder,
                stdout=log,
                stderr=log,
                user=user,
                group=user,
                preexec_fn=die_with_parent,
            )

    def start(self) -> None:
        words = ["-h", "127.0.0.1", "-p", str(self._port), "-k", ""]
        self._server = self._spawn("postgres", *words, *([] if self._durable else ["-F"]))
        await_("PostgreSQL", lambda: self.number("SELECT 1"))

    def crash(self) -> None:
        """Stops the server without a checkpoint, so that its next start replays the log."""
        self._server.send_signal(signal.SIGQUIT)
        self._server.wait()

    def number(self, query: str) -> int | None:
        """Returns the query's first value, or None if there is none or the server is down."""
        libpq = self._libpq
        if libpq.PQstatus(self._connection) != 0:
            libpq.PQfinish(self._connection)
            self._connection = ctypes.c_void_p(libpq.PQconnectdb(self.url.encode()))
        rows = ctypes.c_void_p(libpq.PQexec(self._connection, query.encode()))
        value = libpq.PQgetvalue(rows, 0, 0) if libpq.PQntuples(rows) else b""
        libpq.PQclear(rows)
        return int(value) if value else None


@contextlib.contextmanager
def postgres(durable: bool = False, disk: Path | None = None) -> Iterator[Postgres]:
    """Yields a new server. Only a `durable` one syncs its files, and others prefer a tmpfs."""
    if not (durable or disk) and _TMPFS.is_dir() and shutil.disk_usage(_TMPFS).free > _TMPFS_BYTES:
        disk = _TMPFS
    with tempfile.TemporaryDirectory(dir=disk, ignore_cleanup_errors=True) as folder:
        server = Postgres(Path(folder), durable)
        try:
            yield server
        finally:
            server.crash()
