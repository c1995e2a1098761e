"""Runs a Triton candidate's `solve` with Triton itself, in this process and without a sandbox."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import linecache
import re
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch
import triton
from torch.utils import _pytree as pytree

from warpsmith.execution import triton_file
from warpsmith.execution.executor import Executor
from warpsmith.execution.verified_calls import VerifiedCalls
from warpsmith.plans.inputs import bind_inputs
from warpsmith.plans.solve import call_solve, find_solve


def _import(source: str) -> types.ModuleType:
    name = f"warpsmith_triton_{hashlib.sha256(source.encode()).hexdigest()[:16]}"
    module = sys.modules[name] = types.ModuleType(name)
    module.__file__ = path = f"<{name}>"
    linecache.cache[path] = len(source), None, source.splitlines(keepends=True), path
    exec(compile(source, path, "exec", dont_inherit=True), vars(module))
    return module


def _dimension_order(task: Mapping[str, Any]) -> list[str]:
    """Returns the order of DimensionOrder in common/suite/launcher_signature.h."""
    dims = {name for case in task["cuda_cases"] + task["host_cases"] for name in case["dims"]}
    sizes = " ".join(size for spec in task["inputs"] + task["outputs"] for size in spec["shape"])
    return [
        name for name in dict.fromkeys(re.findall(r"\w+", sizes) + sorted(dims)) if name in dims
    ]


class TritonFunction(Executor):
    """Triton compiles each kernel at its first launch."""

    def __init__(self, champion: Mapping[str, Any], verified: VerifiedCalls | None = None) -> None:
        if champion["evaluation"]["form"] != "python_function":
            raise ValueError("a ModelNew is a module; save it with `export_kernel`, and import it")
        super().__init__(champion, verified)
        self._solve = find_solve(vars(_import(triton_file.source_of(champion))))
        self._dims = _dimension_order(self._task)

    def prepare(
        self, tensors: Sequence[Any], settings: str
    ) -> Callable[[Sequence[Any]], list[Any]]:
        return functools.partial(self._call_solve, settings=settings)

    def _call_solve(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        inputs, given = self._by_name(tensors, settings)
        device = tensors[0].device
        if device.type != "cuda" and not triton.knobs.runtime.interpret:
            raise TypeError(f"the inputs are on {device}; Triton runs kernels only on a GPU")
        values, dims = bind_inputs(self._task, inputs, **given)
        outputs = [spec["name"] for spec in self._task["outputs"]]
        for name, empty in zip(outputs, self.empty_outputs(tensors, settings), strict=True):
            values[name] = empty.copy_(values[name]) if name in inputs else empty
        numbers = self._with_scalars(dims)
        scalars = [scalar["name"] for scalar in self._task["scalars"]]
        values |= {name: numbers[name] for name in self._dims + scalars if name in numbers}
        guard = torch.cuda.device(device) if device.type == "cuda" else contextlib.nullcontext()
        with guard, torch.no_grad():
            results = pytree.tree_leaves(call_solve(self._solve, values, outputs))
        return [result.contiguous() for result in results]
