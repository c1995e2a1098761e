"""Counts the calls of stored kernels."""

_calls = 0


def count_call() -> None:
    global _calls
    _calls += 1


def kernel_calls() -> int:
    """Returns how often this process has run a kernel in place of PyTorch's operations.

    The replay of a CUDA graph does not count.
    """
    return _calls
