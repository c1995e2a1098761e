"""Attention kernels for concatenated sequences, which never build a mask over the whole row.

Tensors have the shape [token, head, channel], and keys may have fewer heads than queries. The
forward pass also returns the log-sum-exp of the scores, [token, head] in float32. Attention sinks
and ring attention rescale the output with it, and pass the corrected value to the backward pass.
`scaled_dot_product_attention` hides that value, so this module calls the operators behind it.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate
from typing import NamedTuple, Protocol

import torch
from torch import Tensor
from torch.nn.attention.varlen import AuxRequest, varlen_attn
from torch.nn.functional import pad

_FLASH_MAX_CHANNELS = 256
# A tile of the CPU's kernel has this many queries if a sliding window needs a mask.
_WINDOW_TILE_QUERIES = 256
# A tile of the unfused kernel has at most this many scores.
_TILE_SCORES = 2**26


class Inputs(NamedTuple):
    query: Tensor
    key: Tensor
    value: Tensor


def kernel_inputs(query: Tensor, key: Tensor, value: Tensor) -> Inputs:
    """Returns contiguous tensors of one dtype and width, as the fused kernels require.

    Multi-head latent attention has narrower values. The caller removes the output's padding.
    """
    width = max(query.shape[-1], value.shape[-1])

    def widened(tensor: Tensor) -> Tensor:
        missing = width - tensor.shape[-1]
        return (pad(tensor, (0, missing)) if missing else tensor).to(value.dtype).contiguous()

    return Inputs(widened(query), widened(key), widened(value))


class Kernel(Protocol):
    def forward(self, inputs: Inputs) -> tuple[Tensor, Tensor]:
        """Returns the output and the log-sum-exp."""

    def backward(self, inputs: Inputs, output: Tensor, lse: Tensor, gradient: Tensor) -> Inputs:
        """Returns the gradients of the inputs."""


@dataclass(frozen=True)
class Pattern:
    """Sequence i has `queries[i]` queries, which attend only to its `keys[i]` keys."""

    queries: list[int]
    keys: list[int]
    scale: float
    # A causal pattern has as many queries as keys, and only it may have a sliding window.
    causal: bool = True
    window: int | None = None


def kernel_for(query: Tensor, pattern: Pattern) -> Kernel:
    """Returns the fastest kernel that supports the device, dtype and width of `query`."""
    if query.is_cpu:
        return CpuKernel(pattern)
    channels = query.shape[-1]
    if (
        query.dtype == torch.bfloat16
        and channels % 8 == 0
        and channels <= _FLASH_MAX_CHANNELS
        and torch.cuda.get_device_capability(query.device) >= (8, 0)
    ):
        return FlashKernel(pattern, query.device)
    return UnfusedKernel(pattern)


class FlashKernel:
    """Runs all sequences in one launch of PyTorch's variable-length FlashAttention."""

    def __init__(self, pattern: Pattern, device: torch.device) -> None:
        self._scale = pattern.scale
        # The copy does not block, so the host can keep queueing the following layers.
        self._query_starts, self._key_starts = (
            torch.tensor([0, *accumulate(each)], dtype=torch.int32).to(device, non_blocking=True)
            for each in (pattern.queries, pattern.keys)
        )
        self._longest = max(pattern.queries), max(pattern.keys)
        # FlashAttention counts the keys before and after the query's own. -1 means all of them.
        before = -1 if pattern.window is None else pattern.window - 1
        self._window = (before, 0 if pattern.causal else -1)

    def forward(self, inputs: Inputs) -> tuple[Tensor, Tensor]:
        output, lse = varlen_attn(
            *inputs,
            self._query_starts,
            self._key_starts,
            *self._longest,
            return_aux=AuxRequest(lse=True),
            scale=self._scale,
            window_size=self._window,
        )
        return output, lse.T

    def backward(self, inputs: Inputs, output: Tensor, lse: Tensor, gradient: Tensor) -> Inputs:
        unused_rng_state = torch.zeros(2, dtype=torch.uint64, device=output.device)
        gradients = torch.ops.torch_attn._varlen_attn_backward(
            gradient,
            *inputs,
            output,
            lse.T.contiguous(),
            self._query_starts,
            self._key_starts,
            *self._longest,
            self._window == (-1, 0),
            unused_rng_state,
            self._scale,
            list(self._window),
        )
        return Inputs(*gradients)


class _Tile(NamedTuple):
    """Consecutive queries of one sequence, and all the keys that they attend to."""

    queries: slice
    keys: slice
    # The additive mask. If it is None, `Pattern.causal` describes the tile.
    mask: Tensor | None

    def cut(self, inputs: Inputs) -> Inputs:
        query, key, value = inputs
        return Inputs(
            by_head(query[self.queries]), by_head(key[self.keys]), by_head(value[self.keys])
        )


class _TiledKernel(ABC):
    """Computes one tile at a time, on tensors of the shape [1, head, token, channel]."""

    def __init__(self, pattern: Pattern) -> None:
        self._pattern = pattern

    def forward(self, inputs: Inputs) -> tuple[Tensor, Tensor]:
        output = torch.empty_like(inputs.query)
        lse = output.new_empty(output.shape[:2], dtype=torch.float32)
        for tile in self._tiles(inputs.query):
            parts = self._forward(tile.cut(inputs), tile.mask)
            output[tile.queries], lse[tile.queries] = map(by_token, parts)
        return output, lse

    def backward(self, inputs: Inputs, output: Tensor, lse: Tensor, gradient: Tensor) -> Inputs:
        sums = Inputs(*(torch.zeros_like(each, dtype=torch.float32) for each in inputs))
        for tile in self._tiles(inputs.query):
            results = (by_head(each[tile.queries]) for each in (output, lse, gradient))
            parts = self._backward(tile.cut(inputs), tile.mask, *results)
            for total, part in zip(tile.cut(sums), parts, strict=True):
                total.add_(part)
        return Inputs(*(each.to(output.dtype) for each in sums))

    def _tiles(self, query: Tensor) -> Iterator[_Tile]:
        pattern, first_query, first_key = self._pattern, 0, 0
        for queries, keys in zip(pattern.queries, pattern.keys, strict=True):
            reach = min(pattern.window or keys, keys)
            height = self._tile_queries(query.shape[1], keys, reach)
            for start in range(0, queries, height or queries):
                end = min(start + (height or queries), queries)
                low, high = (max(start - reach + 1, 0), end) if pattern.causal else (0, keys)
                mask = None
                if height and pattern.causal:
                    visible = query.new_ones(end - start, high - low, dtype=torch.bool)
                    visible.tril_(start - low).triu_(start - low - reach + 1)
                    mask = query.new_full(visible.shape, -torch.inf).masked_fill_(visible, 0)
                rows = slice(first_query + start, first_query + end)
                yield _Tile(rows, slice(first_key + low, first_key + high), mask)
            first_query, first_key = first_query + queries, first_key + keys

    @abstractmethod
    def _tile_queries(self, heads: int, keys: int, reach: int) -> int | None:
        """Returns the queries per tile, or None for the whole sequence without a mask."""

    @abstractmethod
    def _forward(self, inputs: Inputs, mask: Tensor | None) -> tuple[Tensor, Tensor]: ...

    @abstractmethod
    def _backward(
        self, inputs: Inputs, mask: Tensor | None, output: Tensor, lse: Tensor, gradient: Tensor
    ) -> Inputs: ...


class CpuKernel(_TiledKernel):
    """Runs PyTorch's fused attention for CPUs on each sequence."""

    def _tile_queries(self, heads: int, keys: int, reach: int) -> int | None:
        return _WINDOW_TILE_QUERIES if reach < keys else None

    def _forward(self, inputs: Inputs, mask: Tensor | None) -> tuple[Tensor, Tensor]:
        causal, scale = self._pattern.causal and mask is None, self._pattern.scale
        output, lse = torch.ops.aten._scaled_dot_product_flash_attention_for_cpu(
            *inputs, 0.0, causal, attn_mask=mask, scale=scale
        )
        return output, lse

    def _backward(
        self, inputs: Inputs, mask: Tensor | None, output: Tensor, lse: Tensor, gradient: Tensor
    ) -> Inputs:
        causal, scale = self._pattern.causal and mask is None, self._pattern.scale
        gradients = torch.ops.aten._scaled_dot_product_flash_attention_for_cpu_backward(
            gradient, *inputs, output, lse, 0.0, causal, attn_mask=mask, scale=scale
        )
        return Inputs(*gradients)


class UnfusedKernel(_TiledKernel):
    """Multiplies matrices in float32, for a dtype or a GPU that FlashAttention lacks."""

    def _tile_queries(self, heads: int, keys: int, reach: int) -> int | None:
        return max(_TILE_SCORES // (heads * keys), 1)

    def _forward(self, inputs: Inputs, mask: Tensor | None) -> tuple[Tensor, Tensor]:
        query, key, value = _grouped(inputs, *inputs)
        scores = self._scores(query, key, mask)
        output, lse = scores.softmax(-1) @ value, scores.logsumexp(-1)
        return output.flatten(1, 2), lse.flatten(1, 2)

    def _backward(
        self, inputs: Inputs, mask: Tensor | None, output: Tensor, lse: Tensor, gradient: Tensor
    ) -> Inputs:
        query, key, value = _grouped(inputs, *inputs)
        output, lse, gradient = _grouped(inputs, output, lse.unsqueeze(-1), gradient)
        weights = (self._scores(query, key, mask) - lse).exp()
        slopes = weights * (gradient @ value.mT - (gradient * output).sum(-1, keepdim=True))
        slopes *= self._pattern.scale
        return Inputs(
            (slopes @ key).flatten(1, 2), (slopes.mT @ query).sum(2), (weights.mT @ gradient).sum(2)
        )

    def _scores(self, query: Tensor, key: Tensor, mask: Tensor | None) -> Tensor:
        scores = query @ key.mT * self._pattern.scale
        return scores if mask is None else scores + mask


def _grouped(inputs: Inputs, *tensors: Tensor) -> list[Tensor]:
    """Splits the head axis into the key head and the query heads that share it."""
    return [each.float().unflatten(1, (inputs.key.shape[1], -1)) for each in tensors]


def by_head(tensor: Tensor) -> Tensor:
    """Views [token, head, ...] as [1, head, token, ...], which `by_token` reverts."""
    return tensor.transpose(0, 1).unsqueeze(0)


def by_token(tensor: Tensor) -> Tensor:
    return tensor[0].transpose(0, 1)
