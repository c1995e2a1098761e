"""Runs all launches of a plan on the CPU in one native call."""

from __future__ import annotations

import functools
import struct
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.execution.host import HostKernels
from warpsmith.execution.plan import ALIGNMENT, Buffer, Launch, ResolvedPlan

Function = Callable[[Sequence[Any]], list[Any]]


def _allocator(buffer: Buffer) -> Callable[[], Any]:
    """Inductor's allocator for the CPU skips the dispatcher, which takes most of `torch.empty`."""
    direct = getattr(torch._C._dynamo.guards, "_empty_strided_cpu", None)
    if buffer.zero or direct is None:
        make = torch.zeros if buffer.zero else torch.empty
        return functools.partial(make, buffer.shape, dtype=buffer.dtype, device="cpu")
    strides = torch.empty(buffer.shape, device="meta").stride()
    return functools.partial(direct, buffer.shape, strides, buffer.dtype)


def _encode(kernels: HostKernels, launches: Sequence[Launch], buffers: Sequence[str]) -> bytes:
    """Returns the words that `warpsmith_run` of devices/host/runtime/in_process.cc describes."""
    words = [len(launches), kernels.needs_fibers]
    for launch in launches:
        words += [kernels.index(launch), *launch.grid, *launch.block, len(launch.arguments)]
        for argument in launch.arguments:
            words += (1, buffers.index(argument)) if isinstance(argument, str) else (0, argument)
    return struct.pack(f"{len(words)}Q", *words)


def direct_call(
    plan: ResolvedPlan, kernels: HostKernels, inputs: Sequence[str], general: Function
) -> Function:
    """Returns a function like `general` that has no Python between the launches.

    It returns `general` itself for a plan with library steps or in-place updates. The function
    calls `general` for tensors that are misaligned or not contiguous.
    """
    launches = plan.only_launches()
    if not launches:
        return general
    encoded = _encode(kernels, launches, [*inputs, *plan.buffers])
    allocators = [_allocator(buffer) for buffer in plan.buffers.values()]
    pack = struct.Struct(f"{len(inputs) + len(allocators)}Q").pack
    outputs, run, threads = len(plan.outputs), kernels.run, torch.get_num_threads

    def call(tensors: Sequence[Any]) -> list[Any]:
        addresses, made = [], []
        for tensor in tensors:
            addresses.append(address := tensor.data_ptr())
            if address % ALIGNMENT or not tensor.is_contiguous():
                return general(tensors)
        for allocate in allocators:
            made.append(tensor := allocate())
            addresses.append(tensor.data_ptr())
        if (done := run(encoded, pack(*addresses), threads())) < len(launches):
            raise kernels.fault_of(launches[done])
        return made[:outputs]

    return call
