"""Derives a task's dimensions and strides from its input tensors."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from warpsmith.plans.arithmetic import values


def dims_of(
    task: Mapping[str, Any], shapes: Mapping[str, tuple[int, ...]], /, **given: Any
) -> dict[str, Any]:
    """Returns the given dims and those that the inputs' shapes determine.

    Raises ValueError if a shape does not match the task.
    """
    dims = dict(given)
    specs = [spec for spec in task["inputs"] if spec["name"] in shapes]
    for spec in specs:
        if len(spec["shape"]) != len(shapes[spec["name"]]):
            raise ValueError(
                f"{spec['name']} is {list(shapes[spec['name']])}; the task has {spec['shape']}"
            )
        for text, size in zip(spec["shape"], shapes[spec["name"]], strict=True):
            if text.isidentifier():
                dims.setdefault(text, size)
    for spec in task["inputs"]:
        if spec.get("present"):
            if bool(dims.setdefault(spec["present"], int(spec in specs))) != (spec in specs):
                raise ValueError(
                    f"{spec['name']} must be None exactly where {spec['present']} is 0"
                )
    for spec in specs:
        if values(spec["shape"], dims) != list(shapes[spec["name"]]):
            raise ValueError(
                f"{spec['name']} is {list(shapes[spec['name']])}; "
                f"with {dims} the task has {spec['shape']}"
            )
    return dims


def _overlaps(shape: Sequence[int], strides: Sequence[int]) -> bool:
    span = 1
    for stride, size in sorted(zip(strides, shape, strict=True)):
        if size > 1 and stride < span:
            return 0 not in shape
        span += stride * max(size - 1, 0)
    return False


def bind_inputs(
    task: Mapping[str, Any], inputs: Mapping[str, Any], /, **given: Any
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Returns the inputs in the task's layout, and the dims and strides that a plan may name.

    An input that has another layout or is not 16-byte aligned is copied. An omitted input stays
    None.
    """
    import torch

    tensors = {name: tensor for name, tensor in inputs.items() if tensor is not None}
    scope = dims_of(task, {name: tuple(tensor.shape) for name, tensor in tensors.items()}, **given)
    bound = dict(inputs)
    for spec in task["inputs"]:
        name, texts = spec["name"], spec.get("strides", [])
        if name not in tensors:
            scope |= {f"{name}_stride{axis}": 0 for axis in range(len(texts))}
            continue
        tensor = tensors[name] if texts else tensors[name].contiguous()
        for text, stride in zip(texts, tensor.stride(), strict=False):
            if text.isidentifier():
                scope.setdefault(text, stride)
        strides = values(texts, scope) if texts else list(tensor.stride())
        if strides != list(tensor.stride()) or tensor.data_ptr() % 16:
            if _overlaps(tensor.shape, strides):
                raise ValueError(
                    f"{name} has strides {list(tensor.stride())}; the task has {texts}"
                )
            tensor = torch.empty_strided(
                tensor.shape, strides, dtype=tensor.dtype, device=tensor.device
            ).copy_(tensor)
        bound[name] = tensor
        scope |= {f"{name}_stride{axis}": strides[axis] for axis in range(len(texts))}
    return bound, scope
