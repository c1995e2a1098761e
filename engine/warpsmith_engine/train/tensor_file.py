"""Reads a safetensors file of float32 tensors, one tensor at a time.

Release 0.3 wrote each checkpoint as one such file. The safetensors library maps the whole file to
read one tensor, and a checkpoint of full training can be larger than a host's memory.
"""

import json
import math
from dataclasses import dataclass
from pathlib import Path

import torch

Shapes = dict[str, tuple[int, ...]]

_LENGTH_BYTES = 8
_MAX_HEADER_BYTES = 100_000_000


@dataclass(frozen=True)
class TensorFile:
    """A file's header. Only `open` and `tensor` access the file."""

    path: Path
    metadata: dict[str, str]
    shapes: Shapes
    offsets: dict[str, int]

    @staticmethod
    def open(path: Path) -> "TensorFile":
        """Raises OSError, or ValueError, KeyError or TypeError for a malformed file."""
        with path.open("rb") as file:
            length = int.from_bytes(file.read(_LENGTH_BYTES), "little")
            if length > _MAX_HEADER_BYTES:
                raise ValueError("it has no safetensors header")
            header = dict(json.loads(file.read(length)))
        metadata, size = header.pop("__metadata__"), path.stat().st_size
        shapes, offsets = {}, {}
        for name, entry in header.items():
            shapes[name] = tuple(entry["shape"])
            offsets[name], end = (_LENGTH_BYTES + length + each for each in entry["data_offsets"])
            if entry["dtype"] != "F32" or not offsets[name] + _bytes(shapes[name]) == end <= size:
                raise ValueError(f"the tensor {name} is truncated or is not float32")
        return TensorFile(path, metadata, shapes, offsets)

    def tensor(self, name: str) -> torch.Tensor:
        tensor = torch.empty(self.shapes[name], dtype=torch.float32)
        with self.path.open("rb") as file:
            file.seek(self.offsets[name])
            if file.readinto(tensor.numpy().data) != tensor.nbytes:
                raise OSError(f"{self.path} became shorter while it was read")
        return tensor


def _bytes(shape: tuple[int, ...]) -> int:
    return math.prod(shape) * torch.float32.itemsize
