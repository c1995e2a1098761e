"""Converts problems in other processes, so that one that crashes or hangs blocks no other."""

from __future__ import annotations

import collections
import os
import signal
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import BrokenExecutor, Future, ProcessPoolExecutor, wait
from typing import Any

_LIMIT_S = 1800
_QUEUED_PER_PROCESS = 8


def _within_limit(work: Callable[..., Any], *arguments: Any) -> Any:
    signal.alarm(_LIMIT_S)  # The signal ends the process.
    try:
        return work(*arguments)
    finally:
        signal.alarm(0)


def in_processes(
    work: Callable[..., Any],
    jobs: Iterable[tuple[Any, ...]],
    begin: Callable[[], None],
    waiting: Callable[[], None],
) -> Iterator[Any]:
    """Yields each job's result in order, or None if the job ends its process.

    `waiting` is called at least once a second, and before each result.
    """

    def result_of(future: Future[Any]) -> Any:
        waiting()
        while wait([future], timeout=1).not_done:
            waiting()
        return future.result()

    left, count = collections.deque(jobs), len(os.sched_getaffinity(0))
    while left:
        with ProcessPoolExecutor(min(count, len(left)), initializer=begin) as pool:
            begun = collections.deque[Future[Any]]()
            try:
                while left:
                    for index in range(len(begun), min(len(left), count * _QUEUED_PER_PROCESS)):
                        begun.append(pool.submit(_within_limit, work, *left[index]))
                    yield result_of(begun.popleft())
                    left.popleft()
                return
            except BrokenExecutor:
                pass
        # Any running job may have broken the pool, so the first one shows alone whether it did.
        with ProcessPoolExecutor(1, initializer=begin) as alone:
            try:
                yield result_of(alone.submit(_within_limit, work, *left.popleft()))
            except BrokenExecutor:
                yield None
