"""Shows the learner that a long command advances, by updating a file's modification time.

Progress is a finished micro-batch, a finished collective, or disk traffic, which covers downloads
and checkpoints. CPU time does not count, because a rank that hangs in NCCL keeps a core busy.
"""

import os
import resource
import threading
import time
from pathlib import Path

_INTERVAL_S = 0.25
# This is 1 MiB in the blocks of getrusage. A warning that repeats in the log writes less.
_MIN_DISK_BLOCKS = 2048

_marked = threading.Event()


def mark() -> None:
    """Records that a unit of work has finished."""
    _marked.set()


def report_to(path: Path) -> None:
    """Starts the thread that updates `path` for the rest of the process's life."""
    descriptor = os.open(path, os.O_WRONLY)
    threading.Thread(target=_report, args=(descriptor,), name="progress", daemon=True).start()


def _disk_blocks() -> int:
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return usage.ru_inblock + usage.ru_oublock


def _report(descriptor: int) -> None:
    blocks = _disk_blocks()
    while True:
        time.sleep(_INTERVAL_S)
        if _marked.is_set() or _disk_blocks() - blocks >= _MIN_DISK_BLOCKS:
            _marked.clear()
            os.utime(descriptor)
            blocks = _disk_blocks()
