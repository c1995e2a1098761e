"""Counts the calls of stored kernels, and keeps the reason why the last one was skipped."""

import threading


class _Skip(threading.local):
    reason: str | None = None


_calls = 0
last_skip = _Skip()


def count_call() -> None:
    global _calls
    _calls += 1


def kernel_calls() -> int:
    """Returns how often this process has run a kernel in place of PyTorch's operations.

    The replay of a CUDA graph does not count.
    """
    return _calls
