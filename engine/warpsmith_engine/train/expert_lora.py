"""LoRA on the routed experts of a mixture of experts.

PEFT adds its update to the experts' weights in every pass. In bfloat16 that rounds a small update
away, and it needs a gradient as large as the weights. This module multiplies by the two factors
instead, as the servers do.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

import torch
from torch import Tensor
from torch.nn.functional import pad
from transformers.integrations.moe import _grouped_linear

# A is [expert, rank, input] and B is [expert, output, rank].
Factors = tuple[Tensor, Tensor]
# Takes the name of a projection, and returns its factors, or None without an adapter.
FactorSource = Callable[[str], Factors | None]

# Grouped matrix products need rows whose size is a multiple of 16 bytes.
_RANK_MULTIPLE = 8


def new_factor(name: str, shape: tuple[int, ...]) -> Tensor:
    """Returns a factor as PEFT initializes it: A is uniform, and B is zero."""
    bound = shape[-1] ** -0.5
    return torch.empty(shape).uniform_(-bound, bound) if ".lora_A." in name else torch.zeros(shape)


def adapt_experts(experts: torch.nn.Module, source: FactorSource, scale: float) -> None:
    """Takes over a module that transformers' `use_experts_implementation` decorates."""
    experts.forward = partial(_forward, experts, source, scale)


def _forward(
    experts: Any, source: FactorSource, scale: float, hidden: Tensor, chosen: Tensor, gates: Tensor
) -> Tensor:
    """`chosen` and `gates` hold each token's experts and their weights."""
    expert_of_row, order = chosen.flatten().sort(stable=True)
    each_expert = torch.arange(len(experts.down_proj), device=hidden.device)
    ends = torch.searchsorted(expert_of_row, each_expert, right=True, out_int32=True)

    def project(rows: Tensor, name: str) -> Tensor:
        weight = getattr(experts, name)
        bias = getattr(experts, f"{name}_bias")[expert_of_row] if experts.has_bias else None
        result: Tensor = _grouped_linear(rows, weight, ends, bias, experts.is_transposed)
        if (factors := source(name)) is None:
            return result
        down, up = factors
        missing = -up.shape[-1] % _RANK_MULTIPLE
        low_rank = _grouped_linear(rows, pad(down.to(weight.dtype), (0, 0, 0, missing)), ends)
        up = pad((up * scale).to(weight.dtype), (0, missing))
        return result.add_(_grouped_linear(low_rank, up, ends))

    rows = project(hidden[order // chosen.shape[1]], "gate_up_proj")
    rows = project(experts._apply_gate(rows), "down_proj")
    by_token = rows[order.argsort()].view(*chosen.shape, -1)
    return (by_token * gates.unsqueeze(-1)).sum(1).to(hidden.dtype)
