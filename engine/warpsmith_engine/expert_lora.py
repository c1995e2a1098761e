"""LoRA on the routed experts of a mixture of experts, for training and for the embedded server.

PEFT adds its update to the experts' weights in every pass. In bfloat16 that rounds a small update
away, and it needs a gradient as large as the weights. This module multiplies by the two factors
instead, as vLLM and SGLang do.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

import torch
from torch import Tensor
from torch.nn.functional import pad
from transformers.integrations.moe import _grouped_linear

# This is the name of the module that holds a layer's experts, and its adapter target.
EXPERTS = "experts"
PROJECTIONS = ("gate_up_proj", "down_proj")
# An adapter's file has these linear layers in each expert: the gate, up and down projection.
MLP_TARGETS = ("gate_proj", "up_proj", "down_proj")
_MIXTRAL_MLP_TARGETS = ("w1", "w3", "w2")

# Grouped matrix products need rows whose size is a multiple of 16 bytes.
_RANK_MULTIPLE = 8


class Routing(NamedTuple):
    """Describes rows that are sorted by expert. A token has one row for each of its experts."""

    token_of_row: Tensor
    # The rows of each expert end at this index.
    ends: Tensor

    def low_rank(self, rows: Tensor, a: Tensor, b: Tensor, mask: Tensor | None = None) -> Tensor:
        """Applies A [expert, rank, in], then `mask` [token, rank] and B [expert, out, rank]."""
        if missing := -b.shape[-1] % _RANK_MULTIPLE:
            a, b = pad(a, (0, 0, 0, missing)), pad(b, (0, missing))
        hidden = _grouped_linear(rows, a, self.ends)
        if mask is not None:
            hidden *= pad(mask, (0, missing))[self.token_of_row]
        update: Tensor = _grouped_linear(hidden, b, self.ends)
        return update


# It takes the name of a projection and its input. It returns None if no adapter applies.
Update = Callable[[str, Tensor, Routing], Tensor | None]


def is_experts(name: str, module: torch.nn.Module) -> bool:
    """Returns whether `module` stacks gated experts in transformers' standard way."""
    return name.rpartition(".")[2] == EXPERTS and getattr(module, "has_gate", False)


def stored_layers(module: str, architecture: str) -> tuple[str, tuple[str, str, str]]:
    """Returns the names that the experts' `module` and an expert's layers have in files."""
    if architecture == "mixtral":
        return module.replace(".mlp.", ".block_sparse_moe."), _MIXTRAL_MLP_TARGETS
    return module, MLP_TARGETS


def run_experts(
    experts: Any, update: Update, hidden: Tensor, chosen: Tensor, gates: Tensor
) -> Tensor:
    """Replaces `experts.forward`. `chosen` and `gates` hold each token's experts and weights."""
    expert_of_row, order = chosen.flatten().sort(stable=True)
    each_expert = torch.arange(len(experts.down_proj), device=hidden.device)
    ends = torch.searchsorted(expert_of_row, each_expert, right=True, out_int32=True)
    routing = Routing(order // chosen.shape[1], ends)

    def project(name: str, rows: Tensor) -> Tensor:
        weight = getattr(experts, name)
        bias = getattr(experts, f"{name}_bias")[expert_of_row] if experts.has_bias else None
        result: Tensor = _grouped_linear(rows, weight, ends, bias, experts.is_transposed)
        change = update(name, rows, routing)
        return result if change is None else result.add_(change)

    rows = project("gate_up_proj", hidden[routing.token_of_row])
    rows = project("down_proj", experts._apply_gate(rows))
    by_token = rows[order.argsort()].view(*chosen.shape, -1)
    return (by_token * gates.unsqueeze(-1)).sum(1).to(hidden.dtype)
