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

from warpsmith_engine.attention_kernels import Kernel, Pattern, kernel_for, kernel_inputs
from warpsmith_engine.serve.kv_cache import KvCache

IMPLEMENTATION = "warpsmith_packed"


class PackedBatch:
    """The layout of one forward pass.

    `positions` holds each token's position in its sequence. Row i of the cache decodes token i, and
    the prompts take the following rows. All decoding positions lie in `extent`. Without prompts,
    the host never reads `positions`, so a CUDA graph can capture the pass.
    """

    def __init__(
        self,
        cache: KvCache,
        windows: list[int | None],
        positions: Tensor,
        extent: range,
        prompt_lengths: list[int],
    ) -> None:
        self._cache = cache
        self._windows = windows
        self.positions = positions
        self._extent = extent
        self._decoding = len(positions) - sum(prompt_lengths)
        rows, device = self._decoding + len(prompt_lengths), positions.device
        if prompt_lengths:
            counts = torch.tensor([1] * self._decoding + prompt_lengths)
            self._rows = torch.repeat_interleave(counts).to(device)
        else:
            self._rows = torch.arange(rows, device=device)
        self._prompt_lengths = prompt_lengths
        self._kernels: dict[tuple[int | None, float, int], Kernel] = {}
        self._masks: dict[int | None, Tensor | None] = {}
        self._calls = 0
        cache.reserve(rows, max([extent.stop, *prompt_lengths]))

    def attend(
        self, layer: int, query: Tensor, key: Tensor, value: Tensor, scale: float | None
    ) -> Tensor:
        """Maps inputs of shape [1, head, token, channel] to [1, token, head, channel]."""
        # Calls are counted because some architectures attend twice in a layer, or reuse layers.
        keys, values = self._cache.layer(self._calls, key, value)
        self._calls += 1
        window = self._windows[layer]
        query, key, value = (each[0].transpose(0, 1) for each in (query, key, value))
        keys[self._rows, :, self.positions] = key
        values[self._rows, :, self.positions] = value
        if not self._prompt_lengths:
            return self._decode(query, keys, values, window, scale).unsqueeze(0)
        rows = self._decoding
        output = self._prefill(query[rows:], key[rows:], value[rows:], window, scale)
        if rows:
            output = torch.cat([self._decode(query[:rows], keys, values, window, scale), output])
        return output.contiguous().unsqueeze(0)

    def _prefill(
        self, query: Tensor, key: Tensor, value: Tensor, window: int | None, scale: float | None
    ) -> Tensor:
        """Runs the training engine's kernels, whose memory is linear in a prompt's length.

        `scaled_dot_product_attention` would store all scores on a GPU if grouped queries came with
        a sliding window or in float32.
        """
        scale = query.shape[-1] ** -0.5 if scale is None else scale
        inputs = kernel_inputs(query, key, value)
        variant = window, scale, inputs.query.shape[-1]
        if variant not in self._kernels:
            pattern = Pattern(self._prompt_lengths, self._prompt_lengths, scale, window=window)
            self._kernels[variant] = kernel_for(inputs.query, pattern)
        output, _ = self._kernels[variant].forward(inputs)
        return output[..., : value.shape[-1]]

    def _decode(
        self, query: Tensor, keys: Tensor, values: Tensor, window: int | None, scale: float | None
    ) -> Tensor:
        rows, heads, channels = query.shape
        # The query heads that share a key head act as several queries, so no key is repeated.
        output = scaled_dot_product_attention(
            query.reshape(rows, keys.shape[1], -1, channels),
            keys[:rows, :, : self._extent.stop],
            values[:rows, :, : self._extent.stop],
            attn_mask=self._decode_mask(window, query),
            scale=scale,
        )
        return output.reshape(rows, heads, -1)

    def _decode_mask(self, window: int | None, like: Tensor) -> Tensor | None:
        """Returns the additive mask of the decoding rows, or None if they see all positions."""
        length = self._extent.stop
        if len(self._extent) == 1 and (window is None or window >= length):
            return None
        if window not in self._masks:
            own = self.positions[: self._decoding].view(-1, 1, 1, 1)
            age = own - torch.arange(length, device=like.device)
            hidden = age < 0 if window is None else (age < 0) | (age >= window)
            self._masks[window] = like.new_zeros(hidden.shape).masked_fill_(hidden, -torch.inf)
        return self._masks[window]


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
