"""Selects the operations that stay in a graph, and the decomposition of every other one."""

from __future__ import annotations

import functools
import itertools
from collections.abc import Callable, Sequence
from typing import Any

import torch
import torch._refs.linalg
import torch._refs.nn.functional
import torch._refs.special
from torch._decomp import decomposition_table

from warpsmith.graphs import Unsupported

aten = torch.ops.aten

COMPARISONS = frozenset("eq ne lt le gt ge".split())
# These operations keep the elements in row-major order, so their result's shape defines them.
RESHAPES = frozenset(
    "view _unsafe_view _reshape_alias squeeze unsqueeze alias detach clone lift_fresh".split()
)
POINTWISE = COMPARISONS | frozenset(
    """
    add sub mul div neg abs reciprocal pow fmod remainder maximum minimum clamp clamp_min clamp_max
    relu where sqrt rsqrt exp exp2 expm1 log log2 log10 log1p sin cos tan asin acos atan atan2 sinh
    cosh tanh asinh acosh atanh sigmoid erf erfc lgamma floor ceil trunc round sign copysign
    hypot isnan isinf logical_not logical_and logical_or logical_xor bitwise_not bitwise_and
    bitwise_or bitwise_xor bitwise_left_shift bitwise_right_shift
    """.split()
)
# These operations are not decomposed.
_KEPT = (
    RESHAPES
    | POINTWISE
    | frozenset(
        """
        _to_copy copy full full_like scalar_tensor empty empty_like empty_strided arange
        sum prod mean var var_mean amax amin max min argmax argmin any all cumsum cumprod cummax
        cummin topk permute expand slice select flip repeat unfold diagonal as_strided cat
        constant_pad_nd tril triu slice_scatter select_scatter gather index _unsafe_index
        index_select embedding scatter scatter_add index_put mm addmm bmm baddbmm convolution
        max_pool2d_with_indices max_pool3d_with_indices avg_pool2d avg_pool3d _adaptive_avg_pool2d
        _adaptive_avg_pool3d adaptive_max_pool2d adaptive_max_pool3d
        """.split()
    )
)
# generator/aten lowers the nodes of these names.
LOWERED = _KEPT - RESHAPES | {"reshape", "scaled_dot_product_attention"}


def _attention(
    query: Any,
    key: Any,
    value: Any,
    attn_mask: Any = None,
    dropout_p: float = 0.0,
    is_causal: bool = False,
    scale: Any = None,
    enable_gqa: bool = False,
) -> Any:
    """Replaces PyTorch's form, which scales both operands and copies shared keys and values."""
    if dropout_p != 0:
        raise Unsupported("the reference draws random numbers")
    scale = 1 / torch.sym_sqrt(torch.sym_float(query.shape[-1])) if scale is None else scale
    dtype = torch.promote_types(query.dtype, torch.float32)
    rows = query.shape[:-1]
    if enable_gqa:
        # The queries that share a key head become the rows of one matrix.
        heads, group = key.shape[-3], query.shape[-3] // key.shape[-3]
        query = query.unflatten(-3, (heads, group)).flatten(-3, -2)
    # PyTorch never rounds the scores to half precision: the softmax would magnify that error.
    scores = (query.to(dtype) @ key.to(dtype).mT) * scale
    grouped = scores.shape
    if enable_gqa:
        scores = scores.reshape(*rows, key.shape[-2])
    if is_causal:
        attn_mask = torch.ones(scores.shape[-2:], dtype=torch.bool).tril()
    if attn_mask is not None and attn_mask.dtype == torch.bool:
        scores = torch.where(attn_mask, scores, -torch.inf)
    elif attn_mask is not None:
        scores = scores + attn_mask
    weights = torch.softmax(scores, -1)
    if attn_mask is not None and not is_causal:
        weights = torch.where(scores.amax(-1, keepdim=True) == -torch.inf, 0, weights)
    if not enable_gqa:
        return weights.to(value.dtype) @ value
    return (weights.reshape(grouped).to(value.dtype) @ value).reshape(*rows, value.shape[-1])


def _split(tensor: Any, sizes: Sequence[Any], dim: int = 0) -> list[Any]:
    """Replaces PyTorch's form, which depends on the strides."""
    ends = itertools.accumulate(sizes)
    return [aten.slice(tensor, dim, end - size, end) for size, end in zip(sizes, ends, strict=True)]


def _max_pool1d(tensor: Any, *settings: Any, **options: Any) -> Any:
    """Replaces PyTorch's form for the CPU, which needs constant sizes."""
    return aten.max_pool1d_with_indices.default(tensor, *settings, **options)[0]


def _cross_entropy(
    logits: Any,
    target: Any,
    weight: Any = None,
    reduction: int = 1,
    ignore_index: Any = -100,
    label_smoothing: Any = 0.0,
) -> Any:
    """Replaces PyTorch's form for targets that are probabilities, which needs constant sizes."""
    if not target.is_floating_point() or weight is not None:
        settings = (weight, reduction, ignore_index, label_smoothing)
        return aten.cross_entropy_loss.default.decompose(logits, target, *settings)
    axis = min(logits.dim() - 1, 1)
    if label_smoothing > 0:
        target = target * (1 - label_smoothing) + label_smoothing / logits.shape[axis]
    losses = -(torch.log_softmax(logits, axis) * target).sum(axis)
    return (losses, losses.mean(), losses.sum())[reduction]


_OWN: dict[Any, Callable[..., Any]] = {
    aten.scaled_dot_product_attention.default: _attention,
    aten.split_with_sizes.default: _split,
    aten.cross_entropy_loss.default: _cross_entropy,
    aten.max_pool1d.default: _max_pool1d,
    aten.floor_divide.default: lambda a, b: torch.div(a, b, rounding_mode="floor"),
    aten.floor_divide.Scalar: lambda a, b: torch.div(a, b, rounding_mode="floor"),
    aten.__lshift__.Scalar: aten.bitwise_left_shift.Tensor_Scalar,
    aten.__lshift__.Tensor: aten.bitwise_left_shift.Tensor,
    aten.__rshift__.Scalar: aten.bitwise_right_shift.Tensor_Scalar,
    aten.__rshift__.Tensor: aten.bitwise_right_shift.Tensor,
    torch.ops.prims.convert_element_type.default: lambda a, dtype: aten._to_copy(a, dtype=dtype),
}
# These operations would decompose into one copy of their cell for each time step.
_RECURRENCES = ("lstm", "gru", "rnn_tanh", "rnn_relu")


def is_kept(operation: Any) -> bool:
    return (
        operation.namespace == "aten"
        and operation._opname in _KEPT
        and operation is not aten.round.decimals
    )


@functools.cache
def find(operation: Any) -> Callable[..., Any] | None:
    """Returns the function that replaces an operation, or None if it stays in the graph."""
    if operation in _OWN:
        return _OWN[operation]
    if operation._opname in _RECURRENCES:
        raise Unsupported(f"the operation {operation._opname} is not supported")
    if operation is aten.view.dtype:
        raise Unsupported("a view as another dtype is not supported")
    found: Callable[..., Any] | None
    # The table's entry for a composite operation may have the signature of the Python function.
    if operation._can_decompose():
        found = operation.decompose
    elif operation.namespace == "prims":
        found = getattr(operation, "impl_aten", None)
    else:
        found = None if is_kept(operation) else decomposition_table.get(operation)
    return found
