"""Splits each sequence among several ranks with PyTorch's ring attention.

The public `context_parallel` dispatches only CUDA's kernels for single sequences. This module
therefore calls the functions behind it with the engine's kernels, which also run packed rows and
CPUs. No other module imports private names of PyTorch's context parallelism.
"""

from functools import cache
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor
from torch.distributed.tensor.experimental._context_parallel import _attention as ring

from warpsmith_engine.attention_kernels import (
    Inputs,
    Kernel,
    Pattern,
    by_head,
    by_token,
    kernel_for,
)
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.packed_row import PackedRow
from warpsmith_engine.train.sequences import MicroBatch

_TOKEN_AXIS = 2


class ContextGroup:
    """The `size` consecutive ranks that share their sequences. All ranks create theirs together."""

    def __init__(self, group: Group, size: int) -> None:
        self._group, self.size, self.rank = group, size, group.rank % size
        group.vote()
        self.process_group = _subgroup(size, group.device.type)
        # PyTorch's own exchange cannot vote, so a rank that failed would block its neighbours.
        vars(ring)["_create_rotater"] = lambda *_, **__: _VotingRotater(group, self)

    def share(self, micro_batch: MicroBatch) -> PackedRow:
        return _SharedRow(micro_batch, self)

    def sum(self, values: Tensor) -> None:
        """Replaces a tensor on the CPU by its sum over these ranks."""
        self._group.vote()
        if values.numel():
            dist.all_reduce(values, group=self.process_group)


@cache
def _subgroup(size: int, device_type: str) -> Any:
    backend = "cpu:gloo,cuda:nccl" if device_type == "cuda" else "gloo"
    return dist.new_subgroups(size, backend=backend)[0]


class _VotingRotater:
    """Sends a buffer to the next rank of the ring, and receives the previous rank's."""

    def __init__(self, group: Group, context: ContextGroup) -> None:
        self._group, self._context = group, context
        self._pending: list[dist.Work] = []

    def exchange_buffers(self, sent: Tensor) -> None:
        self._sent, self._received = sent, torch.empty_like(sent)
        self._group.vote()
        ranks, rank, size = self._context.process_group, self._context.rank, self._context.size
        self._pending = dist.batch_isend_irecv(
            [
                dist.P2POp(dist.isend, sent, group=ranks, group_peer=(rank + 1) % size),
                dist.P2POp(dist.irecv, self._received, group=ranks, group_peer=(rank - 1) % size),
            ]
        )
        if sent.is_cpu:
            # Gloo does not survive a transfer that an exception abandons.
            self.next_buffer()

    def next_buffer(self) -> Tensor:
        while self._pending:
            self._pending.pop().wait()
        return self._received


class _SharedRow(PackedRow):
    """This rank's part of a row.

    Each sequence is padded and cut into two chunks per rank. Rank i takes the i-th chunk from the
    front and the i-th from the back, which balances the work of causal attention. The row holds
    the front chunks of all sequences and then their back chunks, as the ring expects.
    """

    def __init__(self, micro_batch: MicroBatch, context: ContextGroup) -> None:
        super().__init__(micro_batch)
        self._context = context
        lengths = torch.tensor(micro_batch.lengths)
        chunks = -(-lengths // (2 * context.size))
        self._chunks: list[int] = chunks.tolist()
        sequence = torch.repeat_interleave(chunks)
        offset = torch.arange(len(sequence)) - (chunks.cumsum(0) - chunks)[sequence]
        indexes = (context.rank, 2 * context.size - 1 - context.rank)
        positions = torch.cat([index * chunks[sequence] + offset for index in indexes])
        sequence = sequence.repeat(2)
        # The padding repeats a sequence's last token, and causal attention never reads it.
        self.positions = torch.minimum(positions, lengths[sequence] - 1)
        sources = (lengths.cumsum(0) - lengths)[sequence] + self.positions
        self.ids = micro_batch.ids[sources]
        real = (positions == self.positions).nonzero()[:, 0]
        local = torch.full_like(micro_batch.ids, -1).index_put_((sources[real],), real)
        self.owned = (local[micro_batch.outputs] >= 0).nonzero()[:, 0]
        self.outputs = local[micro_batch.outputs[self.owned]]
        self._order = sequence.argsort(stable=True)

    def kernel(self, query: Tensor, scale: float, window: int | None) -> Kernel:
        """Ignores `window`, because the engine refuses one that is shorter than the context."""
        self._order = self._order.to(query.device)
        return _RingKernel(self._context, self._chunks, self._order, scale)


class _RingKernel:
    """Each step of the ring passes a whole row or one half of it to the local kernel.

    `order` rearranges a whole row so that the two chunks of each sequence are adjacent.
    """

    def __init__(
        self, context: ContextGroup, chunks: list[int], order: Tensor, scale: float
    ) -> None:
        self._ranks = context.process_group
        self._chunks, self._order, self._scale = chunks, order, scale

    def forward(self, inputs: Inputs) -> tuple[Tensor, Tensor]:
        step: Any = self._forward_step
        query, key, value = map(by_head, inputs)
        output, lse = ring._templated_ring_attention(
            self._ranks, _TOKEN_AXIS, step, query, key, value, is_causal=True
        )
        return by_token(output), by_token(lse)

    def backward(self, inputs: Inputs, output: Tensor, lse: Tensor, gradient: Tensor) -> Inputs:
        step: Any = self._backward_step
        query, key, value, output, lse, gradient = map(by_head, (*inputs, output, lse, gradient))
        gradients = ring._templated_ring_attention_backward(
            self._ranks, _TOKEN_AXIS, step, gradient, "grad", query, key, value, output, lse, True
        )
        return Inputs(*map(by_token, gradients))

    def _forward_step(self, *tensors: Tensor, is_causal: bool) -> list[Tensor]:
        inputs = Inputs(*map(self._by_sequence, tensors))
        return [self._by_chunk(each) for each in self._local(inputs, is_causal).forward(inputs)]

    def _backward_step(self, is_causal: bool, **tensors: Tensor) -> list[Tensor]:
        inputs = Inputs(*(self._by_sequence(tensors[name]) for name in Inputs._fields))
        results = (self._by_sequence(tensors[name]) for name in ("out", "logsumexp", "grad"))
        gradients = self._local(inputs, is_causal).backward(inputs, *results)
        return [self._by_chunk(each) for each in gradients]

    def _local(self, inputs: Inputs, causal: bool) -> Kernel:
        queries, keys = (
            [chunk * (2 * len(each) // len(self._order)) for chunk in self._chunks]
            for each in (inputs.query, inputs.key)
        )
        return kernel_for(inputs.query, Pattern(queries, keys, self._scale, causal))

    def _by_sequence(self, tensor: Tensor) -> Tensor:
        tensor = by_token(tensor)
        return (tensor[self._order] if len(tensor) == len(self._order) else tensor).contiguous()

    def _by_chunk(self, tensor: Tensor) -> Tensor:
        if len(tensor) == len(self._order):
            tensor = torch.empty_like(tensor).index_copy_(0, self._order, tensor)
        return by_head(tensor)
