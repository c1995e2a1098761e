"""Resolves a launch plan to numbers once per shape, and runs its steps."""

from __future__ import annotations

import contextlib
import ctypes
import re
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

import torch

from warpsmith.execution.attention import attention
from warpsmith.plans.arithmetic import values

ALIGNMENT = 16  # A kernel may load this many bytes of a tensor at once.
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

    def encoded_arguments(self, buffers: Sequence[str]) -> list[int]:
        """Returns two words per argument: 1 and a buffer's index, or 0 and a number's bits."""
        pairs = ((1, buffers.index(a)) if isinstance(a, str) else (0, a) for a in self.arguments)
        return [word for pair in pairs for word in pair]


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

    def native(
        self, launches: Sequence[Launch], buffers: Sequence[str]
    ) -> Callable[[bytes], None] | None:
        """Returns a function that starts all launches from C++, or None if there is none.

        The function takes the 64-bit addresses of the buffers.
        """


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
    """Sets whether matrix products and convolutions on a GPU round their operands to TF32.

    PyTorch keeps the settings of an old and of a new interface. All of them are restored.
    """
    cudnn = torch.backends.cudnn
    settings = [torch.backends.cuda.matmul, torch.backends.mkldnn.matmul, cudnn.conv, cudnn.rnn]
    new = [setting.fp32_precision for setting in settings]
    # An old getter raises if the new settings disagree with it, so they are set first.
    for setting, precision in zip(settings, ("ieee", "ieee", "tf32", "tf32"), strict=True):
        setting.fp32_precision = precision
    old_products, old_convolutions = torch.get_float32_matmul_precision(), False
    with contextlib.suppress(RuntimeError):
        old_convolutions = cudnn.allow_tf32
    try:
        torch.backends.cuda.matmul.allow_tf32 = cudnn.allow_tf32 = tf32
        for setting in settings[2:]:
            setting.fp32_precision = "tf32" if tf32 else "ieee"
        yield
    finally:
        torch.set_float32_matmul_precision(old_products)
        cudnn.allow_tf32 = old_convolutions
        for setting, precision in zip(settings, new, strict=True):
            setting.fp32_precision = "none"  # It then follows the general setting.
            if setting.fp32_precision != precision:
                setting.fp32_precision = precision


def plain_mode(device: Any) -> contextlib.ExitStack:
    """Returns a context without autograd and autocast. TF32 follows the user's setting."""
    stack = contextlib.ExitStack()
    if torch.is_grad_enabled():
        stack.enter_context(torch.no_grad())
    if torch.is_autocast_enabled(device.type):
        stack.enter_context(torch.autocast(device.type, enabled=False))
    return stack


class _Arguments(threading.local):
    """The memory of a launch's arguments, which each thread fills again in every call."""

    def __init__(self, launch: Launch) -> None:
        count = len(launch.arguments)
        words = (ctypes.c_uint64 * count)(
            *(0 if isinstance(a, str) else a for a in launch.arguments)
        )
        first = ctypes.addressof(words)
        pointers = (ctypes.c_void_p * count)(
            *range(first, first + count * _WORD_BYTES, _WORD_BYTES)
        )
        buffers = [(index, a) for index, a in enumerate(launch.arguments) if isinstance(a, str)]
        self.memory = words, pointers, buffers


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
        self.outputs = list(outputs)
        # The outputs come first, and the temps follow.
        self.buffers = {
            name: Buffer(
                tuple(values(spec["shape"], scope)), getattr(torch, spec["dtype"]), name in zero
            )
            for name, spec in (outputs | plan.get("temps", {})).items()
        }
        scope |= {name: name for name in [*self.buffers, *(i["name"] for i in task["inputs"])]}
        steps = [
            _library_step(step, scope)
            if "op" in step
            else _launch(step, scope, parameters[step["kernel"]])
            for step in plan["launches"]
        ]
        self._steps: list[tuple[Any, _Arguments | None]] = [
            (step, _Arguments(step) if isinstance(step, Launch) else None)
            for step in steps
            if not isinstance(step, Launch) or all(step.grid)
        ]
        self._updated = [spec["name"] for spec in task["inputs"] if spec["name"] in outputs]

    def only_launches(self) -> list[Launch]:
        """Returns the launches, or none if the plan has a library step or updates an input."""
        launches = [step for step, _ in self._steps if isinstance(step, Launch)]
        return launches if len(launches) == len(self._steps) and not self._updated else []

    def _allocate(self, name: str, tensors: dict[str, Any], device: Any) -> Any:
        buffer = self.buffers[name]
        make = torch.zeros if buffer.zero else torch.empty
        tensor = tensors[name] = make(buffer.shape, dtype=buffer.dtype, device=device)
        return tensor

    def _tensors(self, names: Sequence[str], tensors: dict[str, Any], device: Any) -> list[Any]:
        return [tensors[n] if n in tensors else self._allocate(n, tensors, device) for n in names]

    def run(self, kernels: CompiledKernels, inputs: Mapping[str, Any], device: Any) -> list[Any]:
        """Returns the outputs. An input that the task updates in place is copied first."""
        tensors = dict(inputs)
        for name in self._updated:
            tensors[name] = tensors[name].clone()
        for step, arguments in self._steps:
            if arguments is None:
                operands = self._tensors(step.operands, tensors, device)
                tensors[step.out] = self._call(step, operands, device)
                continue
            words, pointers, buffers = arguments.memory
            for index, name in buffers:
                tensor = tensors[name] if name in tensors else self._allocate(name, tensors, device)
                words[index] = 0 if tensor is None else tensor.data_ptr()
            kernels.launch(step, pointers)
        return self._tensors(self.outputs, tensors, device)

    def _call(self, step: LibraryStep, operands: Sequence[Any], device: Any) -> Any:
        """Returns the routine's result, which replaces the step's buffer and so needs no copy."""
        with plain_mode(device):
            result = step.routine(*operands, **step.settings)
        # Autograd forbids in-place updates of an operator's output that is a view.
        return result.contiguous().view(self.buffers[step.out].shape).data
