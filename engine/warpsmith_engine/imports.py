"""Keeps the garbage collector away from the objects that PyTorch and transformers create on import.

Those objects live as long as the process. Scanning them takes a fifth of the import's time, and
most of each later full collection.
"""

import contextlib
import gc
from collections.abc import Iterator


@contextlib.contextmanager
def uncollected() -> Iterator[None]:
    """Pauses the collector, and then exempts every existing object from later collections."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()
