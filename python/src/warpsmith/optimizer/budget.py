"""Divides a budget among regions by their share of the time."""

from __future__ import annotations

import heapq
from collections.abc import Sequence

# A shorter search ends before it has evaluated several kernels.
_MIN_SLICE_S = 5


def apportion(total: int, weights: Sequence[float], least: int = 0, unit: int = 1) -> list[int]:
    """Returns counts that are about proportional to `weights`, by the D'Hondt method.

    Every weight gets `least`, even beyond `total`. The rest is given out in steps of `unit`.
    """
    counts = [least] * len(weights)
    queue = [(-weight / (least + unit), index) for index, weight in enumerate(weights)]
    heapq.heapify(queue)
    for left in range(total - sum(counts), 0, -unit) if queue else ():
        index = queue[0][1]
        counts[index] += min(unit, left)
        heapq.heapreplace(queue, (-weights[index] / (counts[index] + unit), index))
    return counts


def time_slices(seconds: float, weights: Sequence[float]) -> list[float]:
    """Returns durations that sum to `seconds`. A weight too small for a useful slice gets 0."""
    count = max(1, int(seconds / _MIN_SLICE_S))
    return [seconds * share / count for share in apportion(count, weights)]
