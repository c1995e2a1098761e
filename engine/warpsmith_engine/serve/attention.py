"""Attention over a packed batch, with one row of the KV cache per running sequence.

A forward pass sees one flat sequence of tokens: first one token of each decoding sequence, then
the whole prompts of the joining ones. Only attention mixes tokens, so the rest of a transformers
model runs unchanged, and no linear layer computes on padding.
"""

from typing import Any

import torch
from torch import Tensor
from torch.nn.functional import scaled_dot_product_attention
from transformers import AttentionInterface

IMPLEMENTATION = "warpsmith_packed"

_MIN_ROWS = 4
_LENGTH_STEP = 128


class KvCache:
    """Keys and values of shape [row, head, position, channel] per layer, which grow on demand.

    Positions past a sequence's end must hold finite values, because masking does not remove NaN.
    """

    def __init__(self) -> None:
        self._layers: list[tuple[Tensor, Tensor]] = []
        self._rows = 0
        self._length = 0

    def reserve(self, rows: int, length: int) -> None:
        """Makes room for `rows` sequences of `length` tokens."""
        if rows <= self._rows and length <= self._length:
            return
        self._rows = max(self._rows, _MIN_ROWS, 1 << (rows - 1).bit_length())
        if length > self._length:
            wanted = max(length, self._length * 5 // 4)
            self._length = -(-wanted // _LENGTH_STEP) * _LENGTH_STEP
        for index, (keys, values) in enumerate(self._layers):
            self._layers[index] = (self._grown(keys), self._grown(values))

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

    def _grown(self, old: Tensor) -> Tensor:
        new = self._allocate(old)
        new[: old.shape[0], :, : old.shape[2]] = old
        return new


class PackedBatch:
    """The layout of one forward pass.

    Row i of the cache decodes the token at `positions[i]`. The prompts take the following rows.
    """

    def __init__(
        self,
        cache: KvCache,
        windows: list[int | None],
        positions: list[int],
        prompt_lengths: list[int],
        device: torch.device,
    ) -> None:
        self._cache = cache
        self._windows = windows
        self._prompt_lengths = prompt_lengths
        self._decoding = len(positions)
        self._longest = max(positions, default=0) + 1
        self._shortest = min(positions, default=0) + 1
        self._rows = torch.arange(len(positions), device=device)
        self._positions = torch.tensor(positions, dtype=torch.long, device=device)
        self._masks: dict[int | None, Tensor | None] = {}
        self._calls = 0
        cache.reserve(len(positions) + len(prompt_lengths), max([self._longest, *prompt_lengths]))

    def attend(
        self, layer: int, query: Tensor, key: Tensor, value: Tensor, scale: float | None
    ) -> Tensor:
        """Maps inputs of shape [1, head, token, channel] to [1, token, head, channel]."""
        # Calls are counted because some architectures attend twice in a layer, or reuse layers.
        keys, values = self._cache.layer(self._calls, key, value)
        self._calls += 1
        window = self._windows[layer]
        start = self._decoding
        if not self._prompt_lengths:
            return self._decode(query, key, value, keys, values, window, scale)
        outputs = []
        if start > 0:
            q, k, v = query[:, :, :start], key[:, :, :start], value[:, :, :start]
            outputs.append(self._decode(q, k, v, keys, values, window, scale))
        for row, length in enumerate(self._prompt_lengths, self._decoding):
            q, k, v = (tensor.narrow(2, start, length) for tensor in (query, key, value))
            keys[row, :, :length] = k[0]
            values[row, :, :length] = v[0]
            outputs.append(_prefill(q, k, v, window, scale))
            start += length
        return torch.cat(outputs, dim=1)

    def _decode(
        self,
        query: Tensor,
        key: Tensor,
        value: Tensor,
        keys: Tensor,
        values: Tensor,
        window: int | None,
        scale: float | None,
    ) -> Tensor:
        rows, heads = self._decoding, query.shape[1]
        keys[self._rows, :, self._positions] = key[0].transpose(0, 1)
        values[self._rows, :, self._positions] = value[0].transpose(0, 1)
        # The query heads that share a key head act as several queries, so no key is repeated.
        output = scaled_dot_product_attention(
            query.transpose(1, 2).reshape(rows, key.shape[1], -1, query.shape[3]),
            keys[:rows, :, : self._longest],
            values[:rows, :, : self._longest],
            attn_mask=self._decode_mask(window, query),
            scale=scale,
        )
        return output.reshape(1, rows, heads, -1)

    def _decode_mask(self, window: int | None, like: Tensor) -> Tensor | None:
        """Returns the additive mask of the decoding rows, or None if they see all positions."""
        if self._shortest == self._longest and (window is None or window >= self._longest):
            return None
        if window not in self._masks:
            age = self._positions.view(-1, 1, 1, 1) - torch.arange(
                self._longest, device=like.device
            )
            hidden = age < 0 if window is None else (age < 0) | (age >= window)
            self._masks[window] = like.new_zeros(hidden.shape).masked_fill_(hidden, -torch.inf)
        return self._masks[window]


def _prefill(
    query: Tensor, key: Tensor, value: Tensor, window: int | None, scale: float | None
) -> Tensor:
    length, mask = query.shape[2], None
    if window is not None and window < length:
        mask = query.new_ones(length, length, dtype=torch.bool).tril_().triu_(1 - window)
    output = scaled_dot_product_attention(
        query, key, value, attn_mask=mask, is_causal=mask is None, scale=scale, enable_gqa=True
    )
    return output.transpose(1, 2)


def _attention(
    module: Any,
    query: Tensor,
    key: Tensor,
    value: Tensor,
    attention_mask: Tensor | None,
    *,
    packed_batch: PackedBatch,
    scaling: float | None = None,
    **_: object,
) -> tuple[Tensor, None]:
    return packed_batch.attend(module.layer_idx, query, key, value, scaling), None


AttentionInterface.register(IMPLEMENTATION, _attention)
