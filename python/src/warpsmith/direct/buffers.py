"""Maps the oracle's buffers as tensors, without copying them."""

from __future__ import annotations

import ctypes
import mmap
import types
from collections.abc import Mapping, Sequence
from typing import Any

import torch


class Buffers:
    """`support` is warpsmith-direct.so, which maps a GPU's memory."""

    def __init__(self, support: ctypes.CDLL, kind: str, index: int) -> None:
        self._support = support
        self.device = torch.device("cuda", index) if kind == "cuda" else torch.device("cpu")
        self.on_gpu = kind == "cuda"
        if self.on_gpu:
            self._call("warpsmith_open_gpu", index)
            torch.cuda.set_device(index)
        # A solution that replaces `torch.cuda.synchronize` does not change this reference.
        self.synchronize = torch._C._cuda_synchronize if self.on_gpu else lambda: None

    def tensors(
        self, specs: Sequence[Mapping[str, Any]], handles: Sequence[Any], descriptors: list[int]
    ) -> list[Any]:
        """Returns a tensor for each BufferSpec, or None for an absent input."""
        unused, tensors = iter(descriptors), []
        for spec, handle in zip(specs, handles, strict=True):
            dtype = getattr(torch, spec["dtype"])
            if not handle["size"]:
                empty = torch.empty(spec["shape"], dtype=dtype, device=self.device)
                tensors.append(None if spec["absent"] else empty)
                continue
            flat = self._bytes(handle, next(unused)).view(dtype)
            shape, strides = spec["shape"], spec["strides"]
            tensors.append(flat.as_strided(shape, strides) if strides else flat.view(shape))
        return tensors

    def release(self) -> None:
        """Unmaps a GPU's buffers. A host buffer is unmapped with its last tensor."""
        if self.on_gpu:
            self.synchronize()
            self._call("warpsmith_unmap_buffers")
            torch.cuda.empty_cache()

    def _bytes(self, handle: Mapping[str, Any], descriptor: int) -> Any:
        writable, size, offset = handle["access"] == "read_write", handle["size"], handle["offset"]
        if not self.on_gpu:
            protection = mmap.PROT_READ | (mmap.PROT_WRITE if writable else 0)
            flags = mmap.MAP_SHARED | mmap.MAP_POPULATE
            mapping = mmap.mmap(descriptor, handle["mapping_bytes"], flags, protection)
            return torch.frombuffer(mapping, dtype=torch.uint8, count=size, offset=offset)
        address = ctypes.c_uint64()
        numbers = map(ctypes.c_uint64, (handle["mapping_bytes"], int(handle["memory"])))
        self._call("warpsmith_map_buffer", descriptor, *numbers, writable, ctypes.byref(address))
        layout = {"shape": (size,), "typestr": "|u1", "data": (address.value + offset, False)}
        memory = types.SimpleNamespace(__cuda_array_interface__=layout | {"version": 2})
        return torch.as_tensor(memory, device=self.device)

    def _call(self, name: str, *arguments: Any) -> None:
        function = getattr(self._support, name)
        function.restype = ctypes.c_char_p
        if why := function(*arguments):
            raise OSError(why.decode(errors="replace"))
