"""A faster forward pass for PEFT's LoRA layers."""

from functools import partial
from typing import Any

import torch
from peft.tuners.lora import LoraLayer
from torch.nn.functional import linear
from transformers.pytorch_utils import Conv1D


def fuse_lora_layers(model: torch.nn.Module) -> None:
    """Requires plain LoRA without dropout, and one active adapter at a time.

    A subclass of Linear may compute something else, so it keeps PEFT's float32 forward pass.
    """
    for module in model.modules():
        if isinstance(module, LoraLayer) and type(module.base_layer) in (torch.nn.Linear, Conv1D):
            module.forward = partial(_forward, module)


def _forward(layer: Any, inputs: torch.Tensor) -> torch.Tensor:
    """Scales and adds the update inside its matrix product, which saves two passes over memory.

    The float32 factors are cast to the input's dtype, which saves PEFT's float32 copy of it.
    """
    rows = inputs.reshape(-1, inputs.shape[-1])
    outputs: torch.Tensor = layer.base_layer(rows)
    if not layer.disable_adapters:
        [name] = layer.active_adapters
        down = layer.lora_A[name].weight.to(rows.dtype)
        up = layer.lora_B[name].weight.to(rows.dtype)
        outputs.addmm_(linear(rows, down), up.T, alpha=layer.scaling[name])
    return outputs.view(*inputs.shape[:-1], outputs.shape[1])
