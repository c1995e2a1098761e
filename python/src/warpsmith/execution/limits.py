"""Checks that tensors hold only values on which a kernel was verified."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import torch


def _is_within(tensor: Any, limit: Mapping[str, Any]) -> Any:
    if not tensor.is_floating_point():
        tensor = tensor.long()  # PyTorch cannot compare wide unsigned integers.
    inside = (tensor >= limit["low"]) & (tensor <= limit["high"])
    return (inside | (tensor == limit["also"]) if "also" in limit else inside).all()


def are_within(tensors: Sequence[Any], limits: Sequence[Mapping[str, Any]]) -> bool:
    """Each limit has a tensor's `index`, `low`, `high`, and perhaps one further value `also`.

    The check waits for the GPU, so it returns False while a CUDA graph is being captured.
    """
    if tensors[0].is_cuda and torch.cuda.is_current_stream_capturing():
        return False
    return bool(torch.stack([_is_within(tensors[one["index"]], one) for one in limits]).all())
