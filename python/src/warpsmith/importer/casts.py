"""Casts a module and its arguments to one dtype, as KernelBench's `precision` does."""

from __future__ import annotations

from typing import Any

DTYPES = ("float32", "float16", "bfloat16")


def cast_module(module: Any, dtype: str | None) -> Any:
    """Returns the module after casting its parameters and buffers. None changes nothing."""
    import torch

    is_cast = dtype is not None and isinstance(module, torch.nn.Module)
    return module.to(dtype=getattr(torch, str(dtype))) if is_cast else module


def cast_tensors(values: Any, dtype: str | None) -> Any:
    """Returns `values` with each floating-point tensor in it cast. None changes nothing."""
    import torch
    from torch.utils._pytree import tree_map_only

    def cast(tensor: Any) -> Any:
        return tensor.to(getattr(torch, str(dtype))) if tensor.is_floating_point() else tensor

    return values if dtype is None else tree_map_only(torch.Tensor, cast, values)
