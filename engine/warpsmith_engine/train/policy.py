"""The base model with its LoRA adapter, and its forward passes."""

import gc
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from typing import Any

import torch
from peft import LoraConfig, get_peft_model
from peft.tuners.lora import LoraLayer
from torch.utils.checkpoint import checkpoint

from warpsmith_engine.models import load_model
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.head import Head
from warpsmith_engine.train.layout import Layout, decoder_layers
from warpsmith_engine.train.protocol import Load, Sample

# A decoder layer keeps about this many values per token and hidden unit for the backward pass.
_ACTIVATIONS_PER_UNIT = 40
# Activation checkpointing only costs time for a micro-batch whose activations are below this size.
RECOMPUTE_ABOVE_BYTES = 2**30


def release_memory() -> None:
    gc.collect()
    torch.cuda.empty_cache()


class Policy:
    """The model stays in evaluation mode, because dropout would change its log-probabilities."""

    def __init__(self, request: Load, layout: Layout, dtype: torch.dtype, group: Group) -> None:
        self._request, self._layout, self._dtype, self._group = request, layout, dtype, group
        self._recompute = False
        # The trainable parameters, by their names in a PEFT adapter file.
        self.adapter: dict[str, torch.nn.Parameter] = {}
        self._build()
        with group.together(), self._autocast():
            self.head.verify(self._model.get_base_model(), group.device)

    def hidden_states(self, micro_batch: list[Sample]) -> torch.Tensor:
        """Returns the decoder's output at the positions that predict reply tokens, in order.

        An empty micro-batch runs one token, so that the rank takes part in FSDP's collectives.
        """
        rows = [each.prompt + each.reply[:-1] for each in micro_batch] or [[0]]
        width = max(len(row) for row in rows)
        # Causal attention never reads padding on the right, so the pass needs no mask.
        ids = torch.tensor([row + [0] * (width - len(row)) for row in rows])
        predicts = torch.zeros_like(ids, dtype=torch.bool)
        for i, each in enumerate(micro_batch):
            predicts[i, len(each.prompt) - 1 : each.tokens - 1] = True
        units = ids.numel() * self._layout.layers * self._layout.hidden_size
        activation_bytes = units * _ACTIVATIONS_PER_UNIT * self._dtype.itemsize
        self._recompute = torch.is_grad_enabled() and activation_bytes > RECOMPUTE_ABOVE_BYTES
        device = self._group.device
        with self._autocast():
            hidden: torch.Tensor = self._decoder(input_ids=ids.to(device), use_cache=False)[0]
        return hidden[predicts.to(device)]

    def reply_ids(self, micro_batch: list[Sample]) -> torch.Tensor:
        """Returns the reply tokens as a column, in the order of `hidden_states`."""
        ids = [token for each in micro_batch for token in each.reply]
        return torch.tensor(ids, dtype=torch.int64, device=self._group.device).unsqueeze(1)

    @torch.no_grad()
    def log_probs(self, micro_batch: list[Sample]) -> dict[Sample, torch.Tensor]:
        """Returns the log-probabilities of each sample's reply, on the CPU."""
        hidden, ids = self.hidden_states(micro_batch), self.reply_ids(micro_batch)
        values = torch.empty(len(ids))
        for chunk in self.head.chunks(len(ids)):
            values[chunk] = self.head.log_softmax(hidden[chunk]).gather(1, ids[chunk])[:, 0]
        return by_sample(micro_batch, values)

    def reference_log_probs(self, micro_batch: list[Sample]) -> dict[Sample, torch.Tensor]:
        """Returns the log-probabilities under the base model."""
        with self._model.disable_adapter():
            return self.log_probs(micro_batch)

    def recover(self) -> None:
        """Makes the model usable after an interrupted pass, and keeps the adapter's parameters.

        FSDP cannot resume after an exception, so a sharded model is loaded again.
        """
        for parameter in self.adapter.values():
            parameter.grad = None
        if self._group.size > 1:
            del self._model, self._decoder, self.head
        release_memory()
        if self._group.size > 1:
            self._build()

    def _build(self) -> None:
        request, group = self._request, self._group
        # The model reaches the device only after sharding, because it may not fit there whole.
        base = load_model(request.base, str(self._dtype).split(".")[1], torch.device("cpu"))
        self.head = Head(base)
        self._decoder: torch.nn.Module = base.base_model
        config = LoraConfig(
            r=request.lora_rank,
            lora_alpha=request.lora_alpha,
            target_modules=self._layout.target_modules,
        )
        torch.manual_seed(request.seed)
        self._model: Any = get_peft_model(base, config).eval()
        self._bind_adapter()
        for module in self._model.modules():
            if isinstance(module, LoraLayer):
                # Autocast makes PEFT's float32 copy of every input unnecessary.
                module.cast_input_dtype_enabled = False
        layers = decoder_layers(base)
        for layer in layers:
            layer.forward = partial(self._run_layer, layer.forward)
        if group.size > 1:
            from warpsmith_engine.train.sharding import shard

            shard(self._decoder, layers, group)
        self._model.to(group.device)

    def _bind_adapter(self) -> None:
        """Records the new model's adapter, or replaces it by the one recorded earlier."""
        shapes = {}
        for name, parameter in list(self._model.named_parameters()):
            if parameter.requires_grad:
                key = name.replace(".default.", ".")
                module, _, attribute = name.rpartition(".")
                kept = self.adapter.setdefault(key, parameter)
                setattr(self._model.get_submodule(module), attribute, kept)
                shapes[key] = tuple(parameter.shape)
        if shapes != self._layout.adapter_shapes(self._request.lora_rank):
            raise BadRequestError(
                f"the architecture {self._layout.architecture} cannot be trained: PEFT adapts "
                "other weights than its linear layers; choose another architecture"
            )

    def _run_layer(self, forward: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        if self._recompute:
            return checkpoint(partial(forward, **kwargs), *args, use_reentrant=False)
        return forward(*args, **kwargs)

    def _autocast(self) -> AbstractContextManager[Any]:
        """Runs the float32 adapter's matrix products in the base model's precision."""
        enabled = self._dtype != torch.float32
        return torch.autocast(self._group.device.type, torch.bfloat16, enabled=enabled)


def by_sample(micro_batch: list[Sample], values: torch.Tensor) -> dict[Sample, torch.Tensor]:
    """Splits a vector with one value per reply token."""
    if not micro_batch:
        return {}
    parts = torch.split(values, [len(each.reply) for each in micro_batch])
    return dict(zip(micro_batch, parts, strict=True))
