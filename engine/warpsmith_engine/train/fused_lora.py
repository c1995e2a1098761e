"""A faster forward pass for PEFT's LoRA layers."""

from functools import partial
from typing import Any

import torch
from peft.tuners.lora import LoraLayer


def fuse_lora_layers(model: torch.nn.Module) -> None:
    """Requires plain LoRA without dropout, and one active adapter at a time."""
    for module in model.modules():
        if isinstance(module, LoraLayer):
            # Autocast makes PEFT's float32 copy of every input unnecessary.
            module.cast_input_dtype_enabled = False
            if type(module.base_layer) is torch.nn.Linear:
                module.forward = partial(_forward, module)


def _forward(layer: Any, inputs: torch.Tensor) -> torch.Tensor:
    """Scales and adds the update inside its matrix product, which saves two passes over memory."""
    rows = inputs.reshape(-1, inputs.shape[-1])
    outputs: torch.Tensor = layer.base_layer(rows)
    if not layer.disable_adapters:
        [name] = layer.active_adapters
        up = layer.lora_B[name].weight.to(outputs.dtype)
        outputs.addmm_(layer.lora_A[name](rows), up.T, alpha=layer.scaling[name])
    return outputs.view(*inputs.shape[:-1], outputs.shape[1])
