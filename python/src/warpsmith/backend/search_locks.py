"""Keeps the processes that share a kernel store from searching one region at the same time.

Each region locks one byte of a file, which the system unlocks when a process dies. The file's
content lists the finished searches. A process that waited for its own search thus does not repeat
it, even for the regions that got no kernel.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
from collections.abc import Iterable, Iterator
from typing import IO

from warpsmith.backend.region import digest
from warpsmith.backend.store import Store

_OFFSETS = 1 << 31


class Claim:
    """The right to search some regions."""

    def __init__(self, file: IO[bytes], finished: bytes) -> None:
        self._file, self._finished = file, finished.split()

    def was_finished(self, search: str) -> bool:
        """Returns whether another process finished this search while this one waited."""
        return search.encode() in self._finished

    def finish(self, search: str) -> None:
        self._file.write(f"{search}\n".encode())


@contextlib.contextmanager
def claim(store: Store, regions: Iterable[str]) -> Iterator[Claim]:
    """Waits until no other process has claimed one of the named regions. Raises OSError."""
    folder = store.path / ".searches"
    if not folder.exists():
        folder.mkdir(parents=True, exist_ok=True)
        (folder / ".gitignore").write_text("*\n", encoding="utf-8")
    with (folder / "locks").open("a+b", buffering=0) as file:
        start = file.seek(0, os.SEEK_END)
        # On a file system without locks, each process searches by itself.
        with contextlib.suppress(OSError):
            # A common order prevents deadlocks.
            for offset in sorted({int(digest(name), 16) % _OFFSETS for name in regions}):
                fcntl.lockf(file, fcntl.LOCK_EX, 1, offset)
        file.seek(start)
        yield Claim(file, file.read())
