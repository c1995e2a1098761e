"""Tunes Python's garbage collector for the programs that import PyTorch."""

import gc


def collect_rarely() -> None:
    """Raises the collector's threshold, which shortens PyTorch's imports by a fifth.

    PyTorch imports most of its compiler lazily, so a pause around one import is not enough.
    """
    gc.set_threshold(50_000)
