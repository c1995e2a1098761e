"""The keys and values of the running sequences."""

import torch
from torch import Tensor

_MIN_ROWS = 4
_MIN_LENGTH_STEP = 128


def next_power_of_two(count: int) -> int:
    return 1 << (count - 1).bit_length()


def padded_length(length: int) -> int:
    """Rounds up to a multiple of 128, and to one of four lengths per power of two."""
    step = max(_MIN_LENGTH_STEP, next_power_of_two(length) // 8)
    return -(-length // step) * step


class KvCache:
    """Keys and values of shape [row, head, position, channel] per layer, which grow on demand.

    Positions past a sequence's end must hold finite values, because masking does not remove NaN.
    """

    def __init__(self) -> None:
        self._layers: list[tuple[Tensor, Tensor]] = []
        self._rows = 0
        self._length = 0
        # This object is replaced whenever the tensors move in memory.
        self.placement = object()

    def reserve(self, rows: int, length: int) -> None:
        """Makes room for `rows` sequences of `length` tokens."""
        if rows <= self._rows and length <= self._length:
            return
        self.placement = object()
        self._rows = max(self._rows, _MIN_ROWS, next_power_of_two(rows))
        if length > self._length:
            self._length = padded_length(length)
        for index in range(len(self._layers)):
            self._grow_layer(index)
            # The old tensors are too small for any later growth, but PyTorch's allocator would
            # keep them from the trainer and the evaluator on the same GPU.
            torch.cuda.empty_cache()

    def layer(self, index: int, key: Tensor, value: Tensor) -> tuple[Tensor, Tensor]:
        """Returns a layer's keys and values. The first call takes their shapes from its input."""
        if index == len(self._layers):
            self._layers.append((self._allocate(key), self._allocate(value)))
        return self._layers[index]

    def move(self, source: int, target: int, length: int) -> None:
        """Copies the first `length` positions of row `source` to row `target`."""
        for layer in self._layers:
            for tensor in layer:
                tensor[target, :, :length] = tensor[source, :, :length]

    def erase(self, row: int) -> None:
        """Zeroes a row."""
        for layer in self._layers:
            for tensor in layer:
                tensor[row] = 0

    def _allocate(self, like: Tensor) -> Tensor:
        return like.new_zeros(self._rows, like.shape[1], self._length, like.shape[3])

    def _grow_layer(self, index: int) -> None:
        keys, values = self._layers[index]
        self._layers[index] = (self._grown(keys), self._grown(values))

    def _grown(self, old: Tensor) -> Tensor:
        new = self._allocate(old)
        new[: old.shape[0], :, : old.shape[2]] = old
        return new
