"""Resolves a launch plan to numbers once per shape, and runs its steps."""

from __future__ import annotations

import contextlib
import ctypes
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

import torch

from warpsmith.execution.attention import attention
from warpsmith.plans.arithmetic import values

_WORD_BYTES = 8


@dataclass(frozen=True)
class Launch:
    kernel: str
    grid: tuple[int, ...]
    block: tuple[int, ...]
    cluster: tuple[int, ...]
    shared_bytes: int
    # An argument is the name of a buffer, or the bits of a number.
    arguments: tuple[str | int, ...]


@dataclass(frozen=True)
class LibraryStep:
    routine: Any
    operands: list[str]
    settings: dict[str, Any]
    out: str


@dataclass(frozen=True)
class Buffer:
    shape: tuple[int, ...]
    dtype: Any
    zero: bool


class CompiledKernels(Protocol):
    """A candidate's kernels on one device."""

    def facts(self) -> dict[str, int]:
        """Returns the device's properties under the names that plans use."""

    def launch(self, launch: Launch, arguments: Any) -> None:
        """Starts a kernel. `arguments` is a C array that points to each argument's bytes."""


def _bits(value: Any, dtype: str) -> int:
    encoded = torch.tensor([value], dtype=getattr(torch, dtype), device="cpu").view(torch.uint8)
    return int.from_bytes(bytes(encoded.tolist()), "little")


def _launch(step: Mapping[str, Any], scope: Mapping[str, Any], types: Sequence[str]) -> Launch:
    grid, block, cluster = (
        (*values(step.get(field, 1), scope), 1, 1)[:3] for field in ("grid", "block", "cluster")
    )
    arguments = tuple(
        value if kind == "pointer" else _bits(value, kind)
        for value, kind in zip(values(step.get("args", ""), scope), types, strict=True)
    )
    [shared_bytes] = values(step.get("shared", 0), scope)
    return Launch(step["kernel"], grid, block, cluster, shared_bytes, arguments)


def _library_step(step: Mapping[str, Any], scope: Mapping[str, Any]) -> LibraryStep:
    routine = getattr(torch, step["op"], None) or getattr(torch.nn.functional, step["op"])
    if step["op"] == "scaled_dot_product_attention":
        routine = attention
    settings: dict[str, Any] = {
        name: values(text, scope)
        for name, text in step.items()
        if name not in ("op", "args", "out")
    }
    if "groups" in settings:
        [settings["groups"]] = settings["groups"]
    return LibraryStep(routine, values(step["args"], scope), settings, step["out"])


@contextlib.contextmanager
def float32_precision(tf32: bool) -> Iterator[None]:
    """Sets whether matrix products and convolutions on a GPU round their operands to TF32."""
    # PyTorch has two interfaces for this. Only the new getter and the old setter work after both.
    products, cudnn = torch.backends.cuda.matmul, torch.backends.cudnn
    current = ((products, products.fp32_precision), (cudnn, cudnn.conv.fp32_precision))
    changed = [backend for backend, precision in current if (precision == "tf32") != tf32]
    try:
        for backend in changed:
            backend.allow_tf32 = tf32
        yield
    finally:
        for backend in changed:
            backend.allow_tf32 = not tf32


class ResolvedPlan:
    """A plan for one value of each dimension and scalar, on one device."""

    def __init__(
        self,
        task: Mapping[str, Any],
        plan: Mapping[str, Any],
        parameters: Mapping[str, Sequence[str]],
        numbers: Mapping[str, Any],
    ) -> None:
        """`parameters` has each kernel's parameter types, and `numbers` the plan's named values."""
        scope = dict(numbers)
        for name, text in plan.get("let", {}).items():
            [scope[name]] = values(text, scope)
        zero = re.findall(r"\w+", str(plan.get("zero", "")))
        outputs = {spec["name"]: spec for spec in task["outputs"]}
        self._outputs = list(outputs)
        self._buffers = {
            name: Buffer(
                tuple(values(spec["shape"], scope)), getattr(torch, spec["dtype"]), name in zero
            )
            for name, spec in (outputs | plan.get("temps", {})).items()
        }
        scope |= {name: name for name in [*self._buffers, *(i["name"] for i in task["inputs"])]}
        steps = [
            _library_step(step, scope)
            if "op" in step
            else _launch(step, scope, parameters[step["kernel"]])
            for step in plan["launches"]
        ]
        self._steps = [step for step in steps if not isinstance(step, Launch) or all(step.grid)]
        self._tf32 = task["precision"] == "tf32"

    def run(self, kernels: CompiledKernels, inputs: Mapping[str, Any], device: Any) -> list[Any]:
        """Returns the outputs. An input that the task updates in place is copied first."""
        tensors = dict(inputs)
        for name in self._outputs:
            if name in tensors:
                tensors[name] = tensors[name].clone()

        def tensor(name: str) -> Any:
            if name not in tensors:
                buffer = self._buffers[name]
                make = torch.zeros if buffer.zero else torch.empty
                tensors[name] = make(buffer.shape, dtype=buffer.dtype, device=device)
            return tensors[name]

        def address(name: str) -> int:
            return 0 if tensor(name) is None else int(tensors[name].data_ptr())

        for step in self._steps:
            if isinstance(step, LibraryStep):
                tensors[step.out] = self._call(step, list(map(tensor, step.operands)), device)
                continue
            count = len(step.arguments)
            words = (ctypes.c_uint64 * count)(
                *(address(a) if isinstance(a, str) else a for a in step.arguments)
            )
            first = ctypes.addressof(words)
            pointers = range(first, first + count * _WORD_BYTES, _WORD_BYTES)
            kernels.launch(step, (ctypes.c_void_p * count)(*pointers))
        return list(map(tensor, self._outputs))

    def _call(self, step: LibraryStep, operands: Sequence[Any], device: Any) -> Any:
        """Returns the routine's result, which replaces the step's buffer and so needs no copy."""
        on_gpu = device.type == "cuda"
        precision = float32_precision(self._tf32) if on_gpu else contextlib.nullcontext()
        with torch.no_grad(), torch.autocast(device.type, enabled=False), precision:
            result = step.routine(*operands, **step.settings)
        # Autograd forbids in-place updates of an operator's output that is a view.
        return result.contiguous().view(self._buffers[step.out].shape).data
