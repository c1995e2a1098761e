"""Replays the steps that the evaluator recorded from a launcher's or a ModelNew's host code.

The host code itself never runs here, so a call does the work that was timed and needs no nvcc. A
program is the member `program` of `warpsmith eval --compile-for RECORD --json`. Its plan is a
ResolvedPlan of schema/plan.capnp, and holds for one set of shapes.

Each call also repeats the plan's setup steps. A write through `.data` leaves a tensor's version
unchanged, so a cache of their results could not tell when a weight has changed.
"""

from __future__ import annotations

import ctypes
import math
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import torch

from warpsmith.execution import library_calls
from warpsmith.execution.plan import CompiledKernels, Launch, plain_mode

_POINTER_BYTES, _ALIGNMENT = 8, 16
_NUMBERS: dict[str, tuple[str, Callable[[Any], Any]]] = {
    "integer": ("integers", int),
    "real": ("reals", float),
    "boolean": ("integers", bool),
}


def triton_modules(program: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the `symbol` and `cubin` of each Triton kernel. They follow the CUDA kernels."""
    return {f"Triton kernel {i}": module for i, module in enumerate(program.get("triton", []))}


def _kernel_names(program: Mapping[str, Any]) -> list[str]:
    return [*program["kernels"], *triton_modules(program)]


def unsupported_feature(program: Mapping[str, Any]) -> str | None:
    """Returns what a program uses that cannot be replayed, or None."""
    plan = program["plan"]
    if any(buffer["value"] is not None for buffer in plan["buffers"]):
        return "a weight that its host code reads"
    for step in plan["launches"]:
        if step["kind"] == "launch" and not 0 <= step["kernel"] < len(_kernel_names(program)):
            return "a Triton kernel on the CPU"
        if step["cooperative"]:
            return "a cooperative launch"
        if step["transfer"]["symbol"]:
            return "a copy to a device variable"
        if any(argument["tensor_maps"] for argument in step["arguments"]):
            return "a tensor map"
        if step["kind"] == "upload" and step["arguments"][1]["pointers"]:
            return "an upload of pointers"
    return None


class _Buffers:
    """The memory of one call. An output or a temp is allocated when a step first needs it."""

    def __init__(self, specs: Sequence[Any], inputs: Mapping[str, Any], device: Any) -> None:
        self._specs, self.device = specs, device
        updated = {spec["name"] for spec in specs if spec["role"] == "output"}
        given = {name: t.clone() if name in updated else t for name, t in inputs.items()}
        self._tensors = {
            index: given[spec["name"]]
            for index, spec in enumerate(specs)
            if spec["role"] != "temp" and spec["name"] in given
        }

    def tensor(self, index: int) -> Any:
        if index not in self._tensors:
            spec = self._specs[index]
            make = torch.zeros if spec["zero"] else torch.empty
            dtype = getattr(torch, spec["dtype"])
            self._tensors[index] = make(spec["shape"], dtype=dtype, device=self.device)
        return self._tensors[index]

    def address(self, pointer: Mapping[str, Any]) -> bytes:
        address = int(self.tensor(pointer["buffer"]).data_ptr()) + int(pointer["offset"])
        return address.to_bytes(_POINTER_BYTES, "little")

    def view(self, view: Mapping[str, Any]) -> Any:
        """Returns the tensor that a BufferView describes, or None for an omitted index."""
        if view["buffer"] < 0:
            return None
        base, dtype = self.tensor(view["buffer"]), getattr(torch, view["dtype"])
        first = (base.storage_offset() * base.element_size() + view["offset"]) // dtype.itemsize
        tensor = torch.empty(0, dtype=dtype, device=self.device)
        return tensor.set_(base.untyped_storage(), first, view["shape"], view["strides"])

    def rows(self, pointer: Mapping[str, Any], transfer: Mapping[str, Any], pitch: str) -> Any:
        shape, strides = [transfer["rows"], transfer["bytes"]], [transfer[pitch], 1]
        return self.view({**pointer, "dtype": "uint8", "shape": shape, "strides": strides})

    def keep(self, result: Any, view: Mapping[str, Any]) -> None:
        """Stores an operator's result. One that fills an unused buffer replaces it."""
        index, storage = view["buffer"], result.untyped_storage()
        spec = self._specs[index]
        size = math.prod(spec["shape"]) * getattr(torch, spec["dtype"]).itemsize
        layout = (result.storage_offset(), list(result.stride()), result.nbytes)
        held = {tensor.untyped_storage().data_ptr() for tensor in self._tensors.values()}
        fills = view["offset"] == 0 and layout == (0, view["strides"], size)
        if index not in self._tensors and fills and storage.data_ptr() not in held:
            empty = torch.empty(0, dtype=getattr(torch, spec["dtype"]), device=self.device)
            self._tensors[index] = empty.set_(storage, 0, spec["shape"])
        elif not (target := self.view(view)).is_set_to(result):
            target.copy_(result)


def _operand(given: Mapping[str, Any], buffers: _Buffers) -> Any:
    kind = given["kind"]
    single = kind.removesuffix("s")
    if single == "tensor":
        found = [buffers.view(view) for view in given["tensors"]]
    elif single in _NUMBERS:
        member, convert = _NUMBERS[single]
        found = [convert(number) for number in given[member]]
    else:
        return {"none": None, "text": given["text"], "device": buffers.device}[kind]
    return found[0] if kind == single else found


def _operator_results(call: Mapping[str, Any], buffers: _Buffers) -> Any:
    if call["name"] == library_calls.CUDNN_CONVOLUTION:
        return library_calls.cudnn_convolution([_operand(v, buffers) for v in call["arguments"]])
    name, _, overload = call["name"].partition(".")
    operator = getattr(getattr(torch.ops.aten, name), overload or "default")
    declared = [argument.name for argument in operator._schema.arguments]
    operands = {"device": buffers.device} if "device" in declared else {}
    for argument, given in zip(declared, call["arguments"], strict=False):
        operands[argument] = _operand(given, buffers)
    if operands.get("training") or operands.get("use_input_stats"):
        # A normalization would update these inputs, and its result does not depend on them.
        operands |= dict.fromkeys(operands.keys() & {"running_mean", "running_var"})
    on_cpu = buffers.device.type == "cpu"
    made = library_calls.product_on_cpu(call["name"], operands) if on_cpu else None
    return operator(**operands) if made is None else made


def _call_operator(call: Mapping[str, Any], buffers: _Buffers) -> None:
    # Programs of releases up to 0.7 have no `math`.
    with library_calls.math_mode(call.get("math", {}), buffers.device):
        made = _operator_results(call, buffers)
    for result, view in zip(
        [made] if torch.is_tensor(made) else made, call["results"], strict=True
    ):
        buffers.keep(result, view)


def _argument_bytes(argument: Mapping[str, Any], buffers: _Buffers) -> bytes:
    if argument["buffer"] >= 0:
        return buffers.address(argument)
    data = bytearray.fromhex(argument["aggregate"]) or bytearray(argument["bits"])
    for pointer in argument["pointers"]:
        data[pointer["at"] : pointer["at"] + _POINTER_BYTES] = buffers.address(pointer)
    return bytes(data)


def _upload(data: bytearray, device: Any) -> Any:
    """Returns a copy on the device that may outlive the call.

    While `torch.compile` warms up a CUDA graph, the calling thread allocates from the graph's
    private pool, where only the graph's outputs may stay alive. Another thread therefore copies.
    """
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(lambda: torch.frombuffer(data, dtype=torch.uint8).to(device)).result()


class RecordedPlan:
    """A program without an `unsupported_feature`. It has the interface of `ResolvedPlan`."""

    def __init__(self, program: Mapping[str, Any]) -> None:
        self._names, self._plan = _kernel_names(program), program["plan"]
        # An upload reaches each device once, because a CUDA graph cannot capture it.
        self._uploads: dict[tuple[Any, str], Any] = {}

    def run(self, kernels: CompiledKernels, inputs: Mapping[str, Any], device: Any) -> list[Any]:
        """Returns the outputs. An input that the task updates in place is copied first."""
        specs = self._plan["buffers"]
        for spec in specs:
            if spec["role"] == "input" and list(inputs[spec["name"]].shape) != spec["shape"]:
                raise ValueError(f"{spec['name']} must have the recorded shape {spec['shape']}")
        with plain_mode(device):
            buffers = _Buffers(specs, inputs, device)
            for step in self._plan["launches"]:
                if step["kind"] == "launch":
                    self._launch(step, kernels, buffers)
                elif step["kind"] == "operator_call":
                    _call_operator(step["call"], buffers)
                else:
                    self._transfer(step, buffers)
        return [buffers.tensor(i) for i, spec in enumerate(specs) if spec["role"] == "output"]

    def _launch(self, step: Mapping[str, Any], kernels: CompiledKernels, buffers: _Buffers) -> None:
        values = [_argument_bytes(argument, buffers) for argument in step["arguments"]]
        # ctypes aligns only an object that is too large to be stored inline.
        stored = [ctypes.create_string_buffer(value, len(value) + _ALIGNMENT) for value in values]
        pointers = (ctypes.c_void_p * len(stored))(*map(ctypes.addressof, stored))
        grid, block, cluster = (tuple(step[field]) for field in ("grid", "block", "cluster"))
        name = self._names[step["kernel"]]
        kernels.launch(Launch(name, grid, block, cluster, step["shared_bytes"], ()), pointers)

    def _transfer(self, step: Mapping[str, Any], buffers: _Buffers) -> None:
        (destination, source), transfer = step["arguments"], step["transfer"]
        target = buffers.rows(destination, transfer, "destination_pitch")
        if step["kind"] == "memset":
            target.fill_(source["bits"][0])
        elif step["kind"] == "copy":
            target.copy_(buffers.rows(source, transfer, "source_pitch"))
        else:
            key = buffers.device, source["aggregate"]
            if key not in self._uploads:
                self._uploads[key] = _upload(bytearray.fromhex(key[1]), buffers.device)
            target.copy_(self._uploads[key].view(target.shape))
