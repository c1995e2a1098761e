"""Finds the PyTorch operators that compute on more than weights, for a task with `ops: libraries`.

Kernels are invisible here, so memory counts as a weight's only while its checksum is unchanged.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any


class WeightMemory:
    """`checksums` has the memory of the module's tensors, but not that of its arguments.

    `identify` returns the key of a tensor's memory in that mapping, and its current checksum.
    """

    def __init__(
        self, checksums: Mapping[Any, int], identify: Callable[[Any], tuple[Any, int]]
    ) -> None:
        self._checksums, self._identify = dict(checksums), identify

    def holds(self, tensors: Sequence[Any]) -> bool:
        """Returns whether all tensors hold only weights, constants or results of those."""
        pairs = map(self._identify, tensors)
        return all(self._checksums.get(key) == checksum for key, checksum in pairs)

    def add(self, results: Sequence[Any]) -> None:
        """Adds the results of an operator whose operands `holds` has accepted."""
        self._checksums.update(map(self._identify, results))
