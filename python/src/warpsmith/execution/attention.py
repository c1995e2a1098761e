"""Runs the library step `scaled_dot_product_attention`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import torch


def attention(
    *operands: Any,
    is_causal: Sequence[int] = (0,),
    enable_gqa: Sequence[int] = (0,),
    scale: Sequence[float | None] = (None,),
) -> Any:
    """Takes the query, the key, the value and an optional mask. Each setting has one number.

    The result has four dimensions, because PyTorch's fused kernels take only such tensors.
    """
    return torch.nn.functional.scaled_dot_product_attention(
        *(operand[(None,) * (4 - operand.dim())] for operand in operands),
        is_causal=bool(is_causal[0]),
        scale=scale[0],
        enable_gqa=bool(enable_gqa[0]),
    )
