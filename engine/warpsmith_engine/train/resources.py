"""Checks memory and disk before a model is loaded."""

import re
import shutil
from pathlib import Path

import torch

from warpsmith_engine.train.errors import BadRequestError, NoSpaceError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Layout
from warpsmith_engine.train.protocol import Load

# A checkpoint holds a float32 weight and two Adam moments per trainable parameter.
_CHECKPOINT_BYTES = 12
# Training adds the gradient.
_TRAINING_BYTES = 16


def check_memory(request: Load, layout: Layout, dtype: torch.dtype, group: Group) -> None:
    """Compares free memory with a lower bound, so that a model that fits is never refused."""
    weights = layout.parameters - layout.layer_parameters + layout.layer_parameters // group.size
    layer_inputs = request.context_tokens * layout.layers * layout.hidden_size
    needed = (weights + layer_inputs) * dtype.itemsize
    needed += layout.adapter_parameters(request.lora_rank) * _TRAINING_BYTES
    free = _free_memory(group)
    if needed > free:
        raise NoSpaceError(
            f"too little memory: {request.base} needs at least {_size(needed)} per rank on "
            f"{group.device}, and {_size(free)} are free; use more GPUs, a smaller model, or a "
            "lower lora_rank or context_tokens"
        )


def check_disk(request: Load, layout: Layout) -> None:
    count = request.checkpoints_kept + 2
    needed = count * layout.adapter_parameters(request.lora_rank) * _CHECKPOINT_BYTES
    folder = request.disk_folder.absolute()
    existing = next(each for each in (folder, *folder.parents) if each.exists())
    if not existing.is_dir():
        raise BadRequestError(f"disk_folder must be a folder, but {existing} is a file")
    free = shutil.disk_usage(existing).free
    if needed > free:
        raise NoSpaceError(
            f"too little disk: {count} checkpoints need {_size(needed)} in {folder}, and "
            f"{_size(free)} are free; free some space, or lower checkpoints_kept or lora_rank"
        )


def _free_memory(group: Group) -> int:
    if group.device.type == "cuda":
        return torch.cuda.mem_get_info(group.device)[0]
    match = re.search(r"MemAvailable: *(\d+) kB", Path("/proc/meminfo").read_text())
    assert match is not None
    free = int(match[1]) * 1024
    container_limit = Path("/sys/fs/cgroup/memory.max")
    if container_limit.exists() and (limit := container_limit.read_text().strip()).isdigit():
        free = min(free, int(limit))
    return free // group.size


def _size(count: int) -> str:
    return f"{count / 1e9:,.1f} GB" if count >= 1e9 else f"{count / 1e6:,.1f} MB"
