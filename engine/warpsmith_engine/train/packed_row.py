"""Runs a transformers model on one row of concatenated sequences.

Only attention and recurrent layers mix tokens. They receive the row's description as the keyword
argument `packed_row`, and the rest of the model runs unchanged.
"""

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

import torch
from torch import Tensor
from transformers import AttentionInterface, AttentionMaskInterface, PreTrainedModel

from warpsmith_engine.attention_kernels import (
    Inputs,
    Kernel,
    Pattern,
    by_token,
    kernel_for,
    kernel_inputs,
)
from warpsmith_engine.train.sequences import MicroBatch

IMPLEMENTATION = "warpsmith_packed_row"


class PackedRow:
    """The tokens that this rank computes in one pass. The tensors are on the CPU."""

    def __init__(self, micro_batch: MicroBatch) -> None:
        self.ids = micro_batch.ids
        self.lengths = micro_batch.lengths
        self.positions = torch.cat([torch.arange(each) for each in self.lengths])
        # The row computes these elements of `micro_batch.outputs`, at the tokens `outputs`.
        self.owned = torch.arange(len(micro_batch.outputs))
        self.outputs = micro_batch.outputs
        # The model's layers record here what they needed.
        self.windows: set[int] = set()
        self.recurrent = False

    def kernel(self, query: Tensor, scale: float, window: int | None) -> Kernel:
        return kernel_for(query, Pattern(self.lengths, self.lengths, scale, window=window))


def may_pack(model: PreTrainedModel, context_tokens: int) -> bool:
    """Returns false for the obstacles to packing that a short test pass would not reveal."""
    config = model.config.get_text_config()
    rope = getattr(config, "rope_parameters", None) or {}
    # Past this length, LongRoPE would switch frequencies for every sequence of the row.
    switches = (
        rope.get("rope_type") == "longrope"
        and context_tokens > rope["original_max_position_embeddings"]
    )
    return (
        model._can_set_attn_implementation()
        and "position_ids" in inspect.signature(type(model.base_model).forward).parameters
        and not getattr(config, "attention_chunk_size", None)
        and not getattr(config, "index_topk", None)
        and not switches
    )


def separate_recurrent_layers(model: torch.nn.Module) -> None:
    """Runs each gated delta network, such as Qwen3.5's, on one sequence of a row at a time."""
    for module in model.modules():
        if type(module).__name__.endswith("GatedDeltaNet"):
            module.forward = partial(_run_each_sequence, module.forward)


def _run_each_sequence(
    forward: Callable[..., Tensor],
    hidden_states: Tensor,
    packed_row: PackedRow | None = None,
    **kwargs: Any,
) -> Tensor:
    if packed_row is None:
        return forward(hidden_states, **kwargs)
    packed_row.recurrent = True
    parts = torch.split(hidden_states, packed_row.lengths, dim=1)
    return torch.cat([forward(each, **kwargs) for each in parts], dim=1)


@dataclass(frozen=True)
class _SlidingWindow:
    tokens: int


def _describe_mask(
    local_size: int | None = None, use_vmap: bool = False, **_: object
) -> _SlidingWindow | None:
    """Stands in for a layer's mask. The model hands the result to `_attention`."""
    if use_vmap:
        raise NotImplementedError("the model adds rules of its own to the attention mask")
    return None if local_size is None else _SlidingWindow(local_size)


class _Attention(torch.autograd.Function):
    """Differentiates a kernel. A sink is a score per head that only enters the softmax's sum."""

    @staticmethod
    def forward(ctx: Any, kernel: Kernel, sinks: Tensor | None, *inputs: Tensor) -> Tensor:
        output, lse = kernel.forward(Inputs(*inputs))
        if sinks is not None:
            output = (output * torch.sigmoid(lse - sinks).unsqueeze(-1)).to(output.dtype)
            lse = torch.logaddexp(lse, sinks)
        ctx.kernel = kernel
        ctx.save_for_backward(sinks, output, lse, *inputs)
        return output

    @staticmethod
    def backward(ctx: Any, *gradients: Tensor) -> tuple[Tensor | None, ...]:
        sinks, output, lse, *inputs = ctx.saved_tensors
        gradient, of_sinks = gradients[0].contiguous(), None
        if ctx.needs_input_grad[1]:
            of_sinks = -((sinks - lse).exp() * (gradient.float() * output).sum(-1)).sum(0)
        return None, of_sinks, *ctx.kernel.backward(Inputs(*inputs), output, lse, gradient)


def _attention(
    _module: torch.nn.Module,
    query: Tensor,
    key: Tensor,
    value: Tensor,
    attention_mask: _SlidingWindow | None,
    *,
    packed_row: PackedRow,
    scaling: float | None = None,
    s_aux: Tensor | None = None,
    **others: object,
) -> tuple[Tensor, None]:
    """Maps inputs of shape [1, head, token, channel] to [1, token, head, channel]."""
    for name, each in others.items():
        # Sparse attention selects every key of a short test pass, which would hide the difference.
        if isinstance(each, Tensor) and name != "position_ids":
            raise NotImplementedError(f"the model's attention also depends on {name}")
    window = None if attention_mask is None else attention_mask.tokens
    if window is not None:
        packed_row.windows.add(window)
    scale = query.shape[-1] ** -0.5 if scaling is None else scaling
    inputs = kernel_inputs(*(by_token(each) for each in (query, key, value)))
    sinks = None if s_aux is None else s_aux.float()
    attend: Callable[..., Tensor] = _Attention.apply
    output = attend(packed_row.kernel(inputs[0], scale, window), sinks, *inputs)
    return output[None, ..., : value.shape[-1]].contiguous(), None


AttentionInterface.register(IMPLEMENTATION, _attention)
AttentionMaskInterface.register(IMPLEMENTATION, _describe_mask)
