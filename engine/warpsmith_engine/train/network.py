"""A language model on this rank's device, and its forward passes."""

import gc
import logging
from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

import torch
from torch.utils.checkpoint import checkpoint
from transformers import PreTrainedModel

from warpsmith_engine.models import attention_for_varying_lengths, load_model
from warpsmith_engine.train.errors import BadRequestError, EngineError, OutOfMemoryError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.head import Head
from warpsmith_engine.train.layout import Layout, Role, decoder_layers
from warpsmith_engine.train.packed_row import (
    IMPLEMENTATION,
    PackedRow,
    may_pack,
    separate_recurrent_layers,
)
from warpsmith_engine.train.protocol import Load
from warpsmith_engine.train.resources import free_memory
from warpsmith_engine.train.sequences import MicroBatch

if TYPE_CHECKING:
    from warpsmith_engine.train.context_parallel import ContextGroup

# A decoder layer keeps about this many values per token and hidden unit for the backward pass.
_ACTIVATIONS_PER_UNIT = 40
# Activation checkpointing only costs time for a micro-batch whose activations are below this size.
RECOMPUTE_ABOVE_BYTES = 2**30
# Activations may fill this share of a device's free memory. The rest is for the output head and for
# a server on the same GPU.
FREE_MEMORY_SHARE = {"cuda": 0.65}
# The test of packing runs two sequences of this length, and allows this median relative error.
_PROBE_TOKENS = 8
_PROBE_TOLERANCE = {torch.float32: 1e-3, torch.bfloat16: 0.1}


def release_memory() -> None:
    gc.collect()
    torch.cuda.empty_cache()


def load_base(base: str, dtype: torch.dtype) -> PreTrainedModel:
    """Returns the model on the CPU, because it may fit on the device only after sharding."""
    return load_model(base, str(dtype).removeprefix("torch."), torch.device("cpu"))


class Network(ABC):
    """The model computes as it does in a server, so that their log-probabilities agree.

    It stays in evaluation mode, which disables dropout. It runs without autocast, which would round
    the float32 routers of models such as DeepSeek-V3 and so select other experts.
    """

    # Each rank holds a slice of every trainable tensor if this is true, and a copy otherwise.
    sharded: bool

    def __init__(self, request: Load, layout: Layout, dtype: torch.dtype, group: Group) -> None:
        if group.size % request.context_parallel:
            raise BadRequestError(
                f"context_parallel is {request.context_parallel}, but it must divide the number "
                f"of ranks, {group.size}"
            )
        self._request, self._layout, self._dtype, self._group = request, layout, dtype, group
        self._memory_share = FREE_MEMORY_SHARE.get(group.device.type, 0.0)
        self._recomputed_layers = 0
        # A micro-batch may hold several sequences only if this is true. All ranks agree on it.
        self.packs = False
        # This many consecutive ranks get the same micro-batches, and each computes a part of them.
        self.context_ranks = request.context_parallel
        self._context: ContextGroup | None = None
        # The float32 tensors that the optimizers update, by their names in the checkpoint.
        self.trainable: dict[Role, dict[str, torch.nn.Parameter]] = {}

    def hidden_states(
        self, role: Role, micro_batch: MicroBatch
    ) -> tuple[torch.Tensor, torch.Tensor]:
        """Returns the decoder's outputs on this rank, and their indexes in `micro_batch.outputs`.

        An empty micro-batch runs one token, so that the rank takes part in FSDP's collectives.
        The backward pass must precede the next forward pass.
        """
        if not micro_batch.lengths:
            micro_batch = MicroBatch(torch.zeros(1, dtype=torch.int64), [1], micro_batch.outputs)
        assert self.packs or len(micro_batch.lengths) == 1
        row = self._context.share(micro_batch) if self._context else PackedRow(micro_batch)
        self._recomputed_layers = self._layers_to_recompute(len(row.ids))
        if self._context:
            # A recomputed layer repeats the ring's exchanges, and all ranks vote on each of them.
            self._recomputed_layers = max(self._group.gather(self._recomputed_layers))
        return self._run(role, row, self.packs), row.owned

    def sum_over_context(self, values: torch.Tensor) -> None:
        """Replaces a tensor on the CPU by its sum over the ranks that share their sequences."""
        if self._context:
            self._context.sum(values)

    def conserve_memory(self) -> bool:
        """Stops filling free memory with activations. Returns false if it has already stopped."""
        share, self._memory_share = self._memory_share, 0.0
        return share > 0

    def discard_gradients(self) -> None:
        for parameters in self.trainable.values():
            for parameter in parameters.values():
                parameter.grad = None

    def recover(self) -> None:
        """Makes the model usable after an interrupted pass, and keeps the `trainable` tensors.

        FSDP cannot resume after an exception, so a model on several ranks is loaded again.
        """
        self.discard_gradients()
        if self._group.size > 1:
            del self._model, self.head
        release_memory()
        if self._group.size > 1:
            self._build(load_base(self._request.base, self._dtype))

    @abstractmethod
    def refresh(self) -> None:
        """Makes later passes use the current values of the `trainable` tensors."""

    @abstractmethod
    def _place(self, base: PreTrainedModel) -> torch.nn.Module:
        """Returns the model on the device, sharded and bound to the `trainable` tensors."""

    @abstractmethod
    def _decode(self, role: Role, ids: torch.Tensor, **packing: Any) -> torch.Tensor:
        """Returns the decoder's output at all positions. `packing` goes to the decoder."""

    def _build(self, base: PreTrainedModel) -> None:
        self.head = Head(base)
        separate_recurrent_layers(base)
        if self.packs:
            base.set_attn_implementation(IMPLEMENTATION)
        for index, layer in enumerate(decoder_layers(base)):
            # The choice of attention must also hold when the backward pass recomputes the layer.
            forward = partial(_call_with_varying_lengths, layer.forward)
            layer.forward = partial(self._run_layer, index, forward)
        self._model: Any = self._place(base)
        self.refresh()

    def _run(self, role: Role, row: PackedRow, packed: bool) -> torch.Tensor:
        device = self._group.device
        packing = {"position_ids": row.positions[None].to(device), "packed_row": row}
        hidden = self._decode(role, row.ids[None].to(device), **(packing if packed else {}))
        return hidden[0, row.outputs.to(device)]

    def _start_packing(self, base: PreTrainedModel, role: Role) -> None:
        """Switches the built model to packed rows if they reproduce its own forward pass."""
        ids = torch.arange(2 * _PROBE_TOKENS) % self.head.vocabulary
        second = torch.arange(_PROBE_TOKENS, 2 * _PROBE_TOKENS)
        row = PackedRow(MicroBatch(ids, [_PROBE_TOKENS] * 2, second))
        if may_pack(base, self._request.context_tokens):
            own_attention = base.config._attn_implementation
            try:
                with self._group.together():
                    self.packs = all(self._group.gather(self._packs_exactly(base, role, row)))
            except OutOfMemoryError:
                raise
            except EngineError:
                self.recover()
            if not self.packs:
                base.set_attn_implementation(own_attention)
            self.refresh()
        if self.context_ranks > 1:
            self._start_sharing(row)
        if not self.packs and self._group.rank == 0:
            name = self._layout.architecture
            logging.getLogger(__name__).warning("%s runs one sequence per pass", name)

    @torch.no_grad()
    def _packs_exactly(self, base: PreTrainedModel, role: Role, row: PackedRow) -> bool:
        """Fills the first sequence with NaN, so that any leak into the second one shows."""
        alone = MicroBatch(row.ids[row.outputs], [_PROBE_TOKENS], torch.arange(_PROBE_TOKENS))
        expected = self._run(role, PackedRow(alone), packed=False).float()
        base.set_attn_implementation(IMPLEMENTATION)

        def poison(_module: object, _inputs: object, embeddings: torch.Tensor) -> None:
            embeddings[:, :_PROBE_TOKENS] = torch.nan

        with base.get_input_embeddings().register_forward_hook(poison):
            actual = self._run(role, row, packed=True).float()
        errors = (actual - expected).norm(dim=1) / expected.norm(dim=1).clamp(min=1e-6)
        return bool(errors.median() <= _PROBE_TOLERANCE[self._dtype])

    def _start_sharing(self, probe: PackedRow) -> None:
        from warpsmith_engine.train.context_parallel import ContextGroup

        window = min(probe.windows, default=self._request.context_tokens)
        if not self.packs:
            obstacle = "layers that cannot run packed sequences"
        elif probe.recurrent:
            obstacle = "recurrent layers"
        elif window < self._request.context_tokens:
            obstacle = f"a sliding window of {window} tokens, which is less than context_tokens"
        else:
            self._context = ContextGroup(self._group, self.context_ranks)
            return
        raise BadRequestError(
            f"context_parallel needs full attention in every layer, but the architecture "
            f"{self._layout.architecture} has {obstacle}; remove the setting from the model list"
        )

    def _layers_to_recompute(self, tokens: int) -> int:
        layers = self._layout.layers
        each = tokens * self._layout.hidden_size * _ACTIVATIONS_PER_UNIT * self._dtype.itemsize
        if not torch.is_grad_enabled() or layers * each <= RECOMPUTE_ABOVE_BYTES:
            return 0
        kept = int(self._memory_share * free_memory(self._group)) // each
        return max(layers - kept, 0)

    def _run_layer(self, index: int, forward: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        # The first layers are recomputed, because by then the backward pass has freed the others.
        if index < self._recomputed_layers:
            return checkpoint(partial(forward, **kwargs), *args, use_reentrant=False)
        return forward(*args, **kwargs)


def _call_with_varying_lengths(forward: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    with attention_for_varying_lengths():
        return forward(*args, **kwargs)
