"""Runs a model's RMSNorm layers as one GPU kernel each, where transformers launches eight."""

from types import MethodType
from typing import Any

import torch
from torch import Tensor, nn
from torch.func import functional_call
from torch.nn.functional import rms_norm


def fuse_rms_norms(model: nn.Module) -> None:
    """Leaves variants alone, such as Gemma's, which scales by one plus its weight."""
    for module in model.modules():
        if type(module).__name__.endswith("RMSNorm") and _is_standard(module):
            module.forward = MethodType(_forward, module)


def _forward(module: Any, inputs: Tensor) -> Tensor:
    weight = module.weight
    if inputs.dtype != weight.dtype:  # Each architecture promotes mixed types in its own way.
        promoted: Tensor = type(module).forward(module, inputs)
        return promoted
    return rms_norm(inputs, weight.shape, weight, module.variance_epsilon)


@torch.no_grad()
def _is_standard(module: nn.Module) -> bool:
    weight, epsilon = getattr(module, "weight", None), getattr(module, "variance_epsilon", None)
    if not isinstance(epsilon, float) or not isinstance(weight, Tensor) or weight.dim() != 1:
        return False
    if len(list(module.parameters())) > 1:
        return False
    # The second row is so small that epsilon matters.
    inputs = torch.linspace(-1, 3, len(weight)) * torch.tensor([[1.0], [epsilon**0.5]])
    scale = torch.linspace(0.5, 2, len(weight))
    try:
        own = functional_call(module, {"weight": scale}, inputs)
        return torch.allclose(own, rms_norm(inputs, scale.shape, scale, epsilon), atol=1e-5)
    except (TypeError, ValueError, RuntimeError):  # The layer takes other arguments or shapes.
        return False
