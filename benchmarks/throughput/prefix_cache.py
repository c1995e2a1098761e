"""The part of a KV cache that no running sequence uses."""

from collections import OrderedDict
from collections.abc import Hashable


class PrefixCache:
    """Holds the lengths of prefixes. It evicts the end of the least recently used one first."""

    def __init__(self) -> None:
        self._lengths: OrderedDict[Hashable, float] = OrderedDict()
        self._total = 0.0

    def length(self, key: Hashable) -> float:
        return self._lengths.get(key, 0)

    def take(self, key: Hashable) -> float:
        length = self._lengths.pop(key, 0)
        self._total -= length
        return length

    def put(self, key: Hashable, length: float) -> None:
        self.take(key)
        self._lengths[key] = length
        self._total += length

    def shrink_to(self, tokens: float) -> None:
        while self._lengths and self._total > tokens:
            key, length = next(iter(self._lengths.items()))
            if self._total - length >= tokens:
                self.take(key)
            else:
                self._lengths[key] -= self._total - tokens
                self._total = tokens
