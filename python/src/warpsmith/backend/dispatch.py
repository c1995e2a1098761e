"""Runs a replaced region: a kernel that was verified for the call's sizes, or else its operations.

A graph names a region by a string, which holds the region's sizes and a hash of the entries that
may serve it. A graph from the compiler's disk cache therefore needs no state other than the
entries, and it never runs with other entries than it was compiled for.
"""

from __future__ import annotations

import functools
import warnings
import weakref
from collections.abc import Sequence
from typing import Any

import torch

from warpsmith.backend import counter, sizes
from warpsmith.backend.internals import inductor
from warpsmith.backend.region import Region, digest
from warpsmith.backend.store import Entry, by_preference, settings_of
from warpsmith.execution.executor import Executor
from warpsmith.execution.first_call import ComparedOnce, Function
from warpsmith.execution.limits import are_within
from warpsmith.execution.plan import plain_mode

_MAX_CACHED_SIZES = 1024
_groups: dict[str, list[Entry]] = {}
_unbuildable: weakref.WeakSet[Executor] = weakref.WeakSet()


def register(entries: Sequence[Entry]) -> str:
    """Returns the name of a group of entries, which have one key and one device."""
    ordered = by_preference(entries)
    name = digest([entry.name for entry in ordered])
    _groups.setdefault(name, ordered)
    return name


def entries_of(group: str) -> list[Entry]:
    return _groups[group]


def site_name(group: str, region: Region) -> str:
    return " ".join([group, *region.sizes])


def builds(executor: Executor, device: Any) -> bool:
    """Compiles a kernel if necessary. Its first failure is a warning."""
    if executor not in _unbuildable:
        try:
            executor.compiled(device)
            return True
        except (RuntimeError, OSError, ImportError) as error:
            _unbuildable.add(executor)
            warnings.warn(f"Warpsmith runs PyTorch's operations instead: {error}", stacklevel=1)
    return False


class _Site:
    """A region whose sizes are expressions in the dimensions that each call passes."""

    def __init__(self, name: str) -> None:
        group, *texts = name.split(" ")
        if group not in _groups:
            raise RuntimeError(
                "this graph calls Warpsmith kernels that are not loaded in this process; "
                'compile it again with backend="warpsmith"'
            )
        self._entries = _groups[group]
        self.region = Region(self._entries[0].region.graph, tuple(texts))
        self._functions: dict[Any, Function] = {}

    def __call__(self, tensors: Sequence[Any], dims: Sequence[int]) -> list[Any]:
        key = (tensors[0].get_device(), *dims)
        function = self._functions.get(key)
        if function is None:
            if len(self._functions) >= _MAX_CACHED_SIZES:
                self._functions.clear()
            function = self._functions[key] = self._select(tensors, dims)
        return function(tensors)

    def _select(self, tensors: Sequence[Any], values: Sequence[int]) -> Function:
        device, own_dims = tensors[0].device, dict(zip(self.region.dims, values, strict=True))
        module = functools.cache(lambda: self.region.module(own_dims, device))

        def operations(tensors: Sequence[Any]) -> list[Any]:
            with plain_mode(device):
                # Like a kernel's outputs, these must not be views.
                return [output.data for output in module().forward(*tensors)]

        slots = self.region.slots(own_dims)
        for entry in self._entries:
            dims = entry.dims_for(slots)
            if dims is not None and builds(entry.executor, device):
                prepared = entry.executor.prepare(entry.task_inputs(tensors), settings_of(dims))
                kernel = functools.partial(_run_kernel, entry, prepared, operations)
                if entry.has_case(dims):
                    return kernel
                rules = entry.record["judged"]["task"]["outputs"]
                return ComparedOnce(kernel, operations, rules, entry.executor.subject(tensors))
        return operations


def _forbids_tf32_of(entry: Entry) -> bool:
    if entry.needs_tf32 and torch.backends.cuda.matmul.fp32_precision != "tf32":
        return True
    return entry.needs_tf32_convolutions and torch.backends.cudnn.conv.fp32_precision != "tf32"


def _run_kernel(
    entry: Entry, kernel: Function, operations: Function, tensors: Sequence[Any]
) -> list[Any]:
    if entry.limits and not are_within(tensors, entry.limits):
        counter.last_skip.reason = entry.limits_text
        return operations(tensors)
    if _forbids_tf32_of(entry):
        counter.last_skip.reason = "the kernel may use TF32, which your settings forbid"
        return operations(tensors)
    counter.count_call()
    return kernel(entry.task_inputs(tensors))


_site = functools.cache(_Site)


def run_directly(tensors: Sequence[Any], dims: Sequence[int], name: str) -> list[Any]:
    """Implements `run_region`. A graph that Python runs calls this and saves the dispatcher."""
    return _site(name)(tensors, dims)


def _empty_outputs(tensors: Sequence[Any], dims: Sequence[Any], name: str) -> list[Any]:
    region = _site(name).region
    named = dict(zip(region.dims, dims, strict=True))
    return [
        tensors[0].new_empty(sizes.evaluate(spec.shape, named), dtype=getattr(torch, spec.dtype))
        for spec in region.outputs
    ]


# The operator has no derivative, because it appears only in graphs that autograd has produced.
_library = torch.library.Library("warpsmith", "FRAGMENT")
_library.define("region(Tensor[] tensors, SymInt[] dims, str site) -> Tensor[]")
_library.impl("region", run_directly, "CompositeExplicitAutograd")
_library.impl("region", torch.library.fallthrough_kernel, "Autograd")
torch.library.register_fake("warpsmith::region", _empty_outputs, lib=_library)

# Inductor's C++ wrapper fails on an operator that returns a list of one tensor.
_library.define("single_output_region(Tensor[] tensors, SymInt[] dims, str site) -> Tensor")
_library.impl("single_output_region", lambda *a: run_directly(*a)[0], "CompositeExplicitAutograd")
_library.impl("single_output_region", torch.library.fallthrough_kernel, "Autograd")
torch.library.register_fake(
    "warpsmith::single_output_region", lambda *a: _empty_outputs(*a)[0], lib=_library
)

run_single_output_region = torch.ops.warpsmith.single_output_region.default
run_region = torch.ops.warpsmith.region.default
inductor.call_without_dispatcher(run_region, run_directly)
