"""Reads and writes safetensors files of float32 tensors, one tensor at a time.

The safetensors library needs all tensors in memory to write a file, and maps the whole file to
read one. A checkpoint of full training can be larger than a host's memory.
"""

import json
import math
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import torch

Shapes = dict[str, tuple[int, ...]]

_LENGTH_BYTES = 8
_MAX_HEADER_BYTES = 100_000_000


def write_tensors(
    path: Path, metadata: dict[str, str], shapes: Shapes, tensors: Iterable[torch.Tensor]
) -> None:
    """Writes `tensors`, which are on the CPU and in the order of `shapes`."""
    header: dict[str, object] = {"__metadata__": metadata}
    end = 0
    for name, shape in shapes.items():
        start, end = end, end + _bytes(shape)
        header[name] = {"dtype": "F32", "shape": shape, "data_offsets": [start, end]}
    text = json.dumps(header).encode()
    # The padding aligns the tensors for readers that map the file.
    text += b" " * (-len(text) % _LENGTH_BYTES)
    with path.open("wb") as file:
        file.write(len(text).to_bytes(_LENGTH_BYTES, "little") + text)
        for shape, tensor in zip(shapes.values(), tensors, strict=True):
            assert (tensor.shape, tensor.dtype) == (shape, torch.float32)
            file.write(tensor.contiguous().numpy().data)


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
