"""Finds ATen operators and reads their schemas."""

import functools
from collections.abc import Mapping, Sequence
from typing import Any

import torch


def is_operator(target: Any) -> bool:
    return isinstance(target, torch._ops.OpOverload)


def operator_named(name: str) -> Any:
    """Returns an operator such as `aten.add.Tensor`. It may be one of Inductor's primitives."""
    from torch._inductor import inductor_prims  # noqa: F401

    return functools.reduce(getattr, name.split("."), torch.ops)


def is_factory(operator: Any) -> bool:
    """Returns whether an operator needs a device, because it has no tensor argument."""
    return not any("Tensor" in str(parameter.type) for parameter in operator._schema.arguments)


def is_mutating(target: Any) -> bool:
    return not is_operator(target) or bool(target._schema.is_mutable)


def _accepts_size(kind: Any) -> bool:
    inner = kind.containedTypes()
    return any(map(_accepts_size, inner)) or kind.kind() in (
        "SymIntType",
        "NumberType",
        "TensorType",
    )


def arguments_by_name(
    operator: Any, args: Sequence[Any], kwargs: Mapping[str, Any]
) -> dict[str, Any]:
    """Returns all arguments of a call in the order of the schema, including the defaults."""
    defaults = {given.name: given.default_value for given in operator._schema.arguments}
    return {**defaults, **dict(zip(defaults, args, strict=False)), **kwargs}


@functools.cache
def size_parameters(operator: Any) -> dict[str, bool]:
    """Returns for each parameter of an operator whether it accepts a symbolic integer."""
    return {given.name: _accepts_size(given.real_type) for given in operator._schema.arguments}
