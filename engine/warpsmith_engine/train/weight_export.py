"""Writes all weights of a policy in Hugging Face's layout, with the files spread over the ranks."""

import json
import math
import re
from collections.abc import Callable
from itertools import groupby

import safetensors.torch
import torch

from warpsmith_engine.train.group import Group
from warpsmith_engine.train.model_folder import ModelFolder
from warpsmith_engine.train.staging import GroupFolder, write_durably
from warpsmith_engine.train.tensor_file import Shapes

# A file exceeds this size only if it holds a single decoder layer or a single other tensor.
FILE_BYTES = 10**9


def write_model(
    folder: GroupFolder,
    model: ModelFolder,
    shapes: Shapes,
    dtype: torch.dtype,
    whole: Callable[[str], torch.Tensor],
    group: Group,
) -> None:
    """Has each writer of `folder` fill one file at a time. Every rank must call this function.

    `whole` returns a parameter in `dtype`. Every rank calls it with the same names in the same
    order, so it may be a collective operation.
    """
    files = _plan_files(shapes, dtype)
    written: dict[str, tuple[str, int]] = {}
    for first in range(0, len(files), len(folder.writers)):
        own: dict[str, torch.Tensor] = {}
        for (file, names), writer in zip(list(files.items())[first:], folder.writers, strict=False):
            for name in names:
                tensor = whole(name)
                if writer == group.rank:
                    own_file, own[name] = file, tensor.cpu()
        if own:
            stored = model.stored(own)
            if first == 0 and group.rank == 0:
                stored |= dict(model.untrained())
            write_durably(folder.path / own_file, safetensors.torch.save(stored, {"format": "pt"}))
            written |= {name: (own_file, each.nbytes) for name, each in stored.items()}
    written = {name: entry for each in group.gather(written) for name, entry in each.items()}
    if group.rank != 0:
        return
    model.write_config(folder.path)
    if len(files) > 1:
        index = {
            "metadata": {"total_size": sum(size for _, size in written.values())},
            "weight_map": {name: file for name, (file, _) in sorted(written.items())},
        }
        (folder.path / "model.safetensors.index.json").write_text(json.dumps(index, indent=2))


def _plan_files(shapes: Shapes, dtype: torch.dtype) -> dict[str, list[str]]:
    """Returns the parameters of each file. A decoder layer is converted to disk as a whole."""
    files: list[list[str]] = []
    size = 0
    for _, members in groupby(shapes, lambda name: re.sub(r"(\.\d+)\..*", r"\1", name)):
        names = list(members)
        added = sum(math.prod(shapes[name]) for name in names) * dtype.itemsize
        if not files or size + added > FILE_BYTES:
            files.append([])
            size = 0
        files[-1] += names
        size += added
    if len(files) == 1:
        return {"model.safetensors": files[0]}
    return {
        f"model-{number:05}-of-{len(files):05}.safetensors": names
        for number, names in enumerate(files, 1)
    }
