"""Runs all launches of a plan in one native call, on the CPU or on a GPU."""

from __future__ import annotations

import functools
import struct
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.execution.plan import ALIGNMENT, Buffer, CompiledKernels, ResolvedPlan

Function = Callable[[Sequence[Any]], list[Any]]


def _allocator(buffer: Buffer, device: Any) -> Callable[[], Any]:
    """Inductor's allocators skip the dispatcher, which takes most of `torch.empty`."""
    direct = getattr(torch._C._dynamo.guards, f"_empty_strided_{device.type}", None)
    if buffer.zero or direct is None:
        make = torch.zeros if buffer.zero else torch.empty
        return functools.partial(make, buffer.shape, dtype=buffer.dtype, device=device)
    strides = torch.empty(buffer.shape, device="meta").stride()
    return functools.partial(direct, buffer.shape, strides, buffer.dtype)


def direct_call(
    plan: ResolvedPlan,
    kernels: CompiledKernels,
    inputs: Sequence[str],
    device: Any,
    general: Function,
) -> Function:
    """Returns a function like `general` that has no Python between the launches.

    It returns `general` itself for a plan with library steps or in-place updates. The function
    calls `general` for tensors that are misaligned or not contiguous, or on another GPU than the
    current one.
    """
    launches = plan.only_launches()
    run = kernels.native(launches, [*inputs, *plan.buffers]) if launches else None
    if run is None:
        return general
    allocators = [_allocator(buffer, device) for buffer in plan.buffers.values()]
    pack, outputs = struct.Struct(f"{len(inputs) + len(allocators)}Q").pack, len(plan.outputs)
    gpu = device.index if device.type == "cuda" else None

    def call(tensors: Sequence[Any]) -> list[Any]:
        if gpu is not None and gpu != torch._C._cuda_getDevice():
            return general(tensors)
        addresses, made = [], []
        for tensor in tensors:
            addresses.append(address := tensor.data_ptr())
            if address % ALIGNMENT or not tensor.is_contiguous():
                return general(tensors)
        for allocate in allocators:
            made.append(tensor := allocate())
            addresses.append(tensor.data_ptr())
        run(pack(*addresses))
        return made[:outputs]

    return call
