"""A language model on this rank's device, and its forward passes."""

import gc
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from typing import Any

import torch
from torch.utils.checkpoint import checkpoint
from transformers import PreTrainedModel

from warpsmith_engine.models import attention_for_varying_lengths, load_model
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.head import Head
from warpsmith_engine.train.layout import Layout, Role, decoder_layers
from warpsmith_engine.train.protocol import Load, Sample
from warpsmith_engine.train.resources import free_memory

# A decoder layer keeps about this many values per token and hidden unit for the backward pass.
_ACTIVATIONS_PER_UNIT = 40
# Activation checkpointing only costs time for a micro-batch whose activations are below this size.
RECOMPUTE_ABOVE_BYTES = 2**30
# Activations may fill this share of a device's free memory. The rest is for the output head and for
# a server on the same GPU.
FREE_MEMORY_SHARE = {"cuda": 0.65}


def release_memory() -> None:
    gc.collect()
    torch.cuda.empty_cache()


def load_base(base: str, dtype: torch.dtype) -> PreTrainedModel:
    """Returns the model on the CPU, because it may fit on the device only after sharding."""
    return load_model(base, str(dtype).removeprefix("torch."), torch.device("cpu"))


class Network(ABC):
    """The model stays in evaluation mode, because dropout would change its log-probabilities."""

    # Each rank holds a slice of every trainable tensor if this is true, and a copy otherwise.
    sharded: bool

    def __init__(self, request: Load, layout: Layout, dtype: torch.dtype, group: Group) -> None:
        self._request, self._layout, self._dtype, self._group = request, layout, dtype, group
        self._memory_share = FREE_MEMORY_SHARE.get(group.device.type, 0.0)
        self._recomputed_layers = 0
        # The float32 tensors that the optimizers update, by their names in the checkpoint.
        self.trainable: dict[Role, dict[str, torch.nn.Parameter]] = {}

    def hidden_states(self, role: Role, micro_batch: list[Sample]) -> torch.Tensor:
        """Returns the decoder's output at the positions that predict reply tokens, in order.

        An empty micro-batch runs one token, so that the rank takes part in FSDP's collectives.
        The backward pass must precede any pass in another role.
        """
        rows = [[*each.prompt, *each.reply[:-1]] for each in micro_batch] or [[0]]
        width = max(len(row) for row in rows)
        # Causal attention never reads padding on the right, so the pass needs no mask.
        ids = torch.tensor([row + [0] * (width - len(row)) for row in rows])
        predicts = torch.zeros_like(ids, dtype=torch.bool)
        for i, each in enumerate(micro_batch):
            predicts[i, len(each.prompt) - 1 : each.tokens - 1] = True
        self._recomputed_layers = self._layers_to_recompute(ids.numel())
        device = self._group.device
        with self._autocast():
            hidden = self._decode(role, ids.to(device))
        return hidden[predicts.to(device)]

    def reply_ids(self, micro_batch: list[Sample]) -> torch.Tensor:
        """Returns the reply tokens as a column, in the order of `hidden_states`."""
        ids = [token for each in micro_batch for token in each.reply]
        return torch.tensor(ids, dtype=torch.int64, device=self._group.device).unsqueeze(1)

    @torch.no_grad()
    def log_probs(self, role: Role, micro_batch: list[Sample]) -> dict[Sample, torch.Tensor]:
        """Returns the log-probabilities of each sample's reply, on the CPU."""
        hidden, ids = self.hidden_states(role, micro_batch), self.reply_ids(micro_batch)
        values = torch.empty(len(ids))
        for chunk in self.head.chunks(len(ids)):
            values[chunk] = self.head.log_softmax(hidden[chunk]).gather(1, ids[chunk])[:, 0]
        return by_sample(micro_batch, values)

    def conserve_memory(self) -> bool:
        """Stops filling free memory with activations. Returns false if it has already stopped."""
        share, self._memory_share = self._memory_share, 0.0
        return share > 0

    def recover(self) -> None:
        """Makes the model usable after an interrupted pass, and keeps the `trainable` tensors.

        FSDP cannot resume after an exception, so a model on several ranks is loaded again.
        """
        for parameters in self.trainable.values():
            for parameter in parameters.values():
                parameter.grad = None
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
    def _decode(self, role: Role, ids: torch.Tensor) -> torch.Tensor:
        """Returns the decoder's output at all positions."""

    def _build(self, base: PreTrainedModel) -> None:
        self.head = Head(base)
        for index, layer in enumerate(decoder_layers(base)):
            # The choice of attention must also hold when the backward pass recomputes the layer.
            forward = partial(_call_with_varying_lengths, layer.forward)
            layer.forward = partial(self._run_layer, index, forward)
        self._model: Any = self._place(base)
        self.refresh()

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

    def _autocast(self) -> AbstractContextManager[Any]:
        """Runs a float32 adapter's matrix products in the base model's precision."""
        enabled = self._dtype != torch.float32
        return torch.autocast(self._group.device.type, torch.bfloat16, enabled=enabled)


def _call_with_varying_lengths(forward: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    with attention_for_varying_lengths():
        return forward(*args, **kwargs)


def by_sample(micro_batch: list[Sample], values: torch.Tensor) -> dict[Sample, torch.Tensor]:
    """Splits a vector with one value per reply token."""
    if not micro_batch:
        return {}
    parts = torch.split(values, [len(each.reply) for each in micro_batch])
    return dict(zip(micro_batch, parts, strict=True))
