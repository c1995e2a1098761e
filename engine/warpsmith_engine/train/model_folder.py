"""Writes a policy's weights in the formats that inference servers load."""

import json
from collections.abc import Iterable
from pathlib import Path

import safetensors.torch
import torch

from warpsmith_engine.train.checkpoint import Metadata
from warpsmith_engine.train.network import load_base


def write_policy(
    folder: Path,
    metadata: Metadata,
    weights: Iterable[tuple[str, torch.Tensor]],
    dtype: torch.dtype,
) -> None:
    """Writes a float32 PEFT adapter or, for full training, a model in `dtype`.

    `folder` must exist, and gets no subfolders.
    """
    if not metadata.full:
        _write_adapter(folder, metadata, dict(weights))
        return
    # The base model supplies the buffers, the configurations and the tensors' names on disk.
    model = load_base(metadata.base, dtype)
    for name, tensor in weights:
        model.get_parameter(name).detach().copy_(tensor)
    model.save_pretrained(folder, max_shard_size="5GB")


def _write_adapter(folder: Path, metadata: Metadata, weights: dict[str, torch.Tensor]) -> None:
    alpha = metadata.lora_alpha
    config = {
        "peft_type": "LORA",
        "task_type": "CAUSAL_LM",
        "base_model_name_or_path": metadata.base,
        "r": metadata.lora_rank,
        "lora_alpha": alpha if alpha % 1 else int(alpha),
        "lora_dropout": 0.0,
        "bias": "none",
        "target_modules": metadata.target_modules,
        "inference_mode": True,
    }
    (folder / "adapter_config.json").write_text(json.dumps(config, indent=2) + "\n")
    content = safetensors.torch.save(weights, {"format": "pt"})
    (folder / "adapter_model.safetensors").write_bytes(content)
