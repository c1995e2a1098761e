"""What PyTorch's calls of cuDNN and of fused attention do on a GPU, and meta tensors do not show.

This covers the layouts of their results, and the steps of the operators `torch.cudnn_convolution*`.
"""

from __future__ import annotations

from typing import Any

import torch
from torch._prims_common import suggest_memory_format

from warpsmith.recorder import math_mode
from warpsmith.recorder.history import Write, aten

FUSED = {"cudnn_convolution_relu", "cudnn_convolution_add_relu"}
CUDNN_OPERATORS = {*FUSED, "cudnn_convolution", "cudnn_convolution_transpose"}
_HEURISTIC = -1  # cuDNN chooses the algorithm.
_ATTENTION_ALIGNMENT_BYTES = 16


def _convolution_operands(name: str, a: dict[str, Any]) -> list[Any]:
    """Returns the operands of aten::convolution for one of the CUDNN_OPERATORS."""
    spatial = len(a["weight"].shape) - 2
    lists = [a["stride"], a["padding"], a["dilation"], a.get("output_padding") or [0]]
    stride, padding, dilation, extra = (list(v) * (spatial if len(v) == 1 else 1) for v in lists)
    tensors, transposed = [a["self"], a["weight"], a.get("bias")], name.endswith("_transpose")
    return [*tensors, stride, padding, dilation, transposed, extra, a["groups"]]


def _convolution_format(image: Any, weight: Any) -> Any:
    """Follows PyTorch's `cudnn_conv_suggest_memory_format`."""
    formats = {suggest_memory_format(image), suggest_memory_format(weight)}
    formats.discard(torch.contiguous_format)
    return formats.pop() if formats and weight.dtype != torch.float64 else torch.contiguous_format


def fused_operands(a: dict[str, Any]) -> dict[str, Any]:
    """Makes the copies and the bias that PyTorch makes for a FUSED operator. Call it traced."""
    image, weight = a["self"], a["weight"]
    layout = _convolution_format(image, weight)
    names: list[str] = [name for name in ("self", "weight", "z") if name in a]
    packed = {name: a[name].contiguous(memory_format=layout) for name in names}
    bias = weight.new_zeros(weight.shape[0]) if a["bias"] is None else a["bias"].contiguous()
    return {**a, **packed, "bias": bias}


def infer_cudnn_result(name: str, a: dict[str, Any]) -> Any:
    return aten.convolution.default(*_convolution_operands(name, a))


def _attention_order(a: dict[str, Any]) -> list[int] | None:
    """Returns the dimensions of a fused kernel's result from the outermost to the innermost."""
    tensors, cuda = [a["query"], a["key"], a["value"]], torch.backends.cuda
    query = a["query"]
    if query.dtype == torch.float64 or any(t.dim() != 4 or t.stride(3) != 1 for t in tensors):
        return None
    if any(t.shape[3] * t.element_size() % _ATTENTION_ALIGNMENT_BYTES for t in tensors):
        return None
    takes_flash = cuda.flash_sdp_enabled() and a["attn_mask"] is None
    if query.dtype != torch.float32 and (takes_flash or cuda.cudnn_sdp_enabled()):
        return [*sorted(range(3), key=lambda d: -int(query.stride(d))), 3]
    same_heads = query.shape[:2] == a["key"].shape[:2]
    return [0, 2, 1, 3] if cuda.mem_efficient_sdp_enabled() and same_heads else None


def with_gpu_layout(name: str, a: dict[str, Any], result: Any) -> Any:
    """Returns a meta tensor like `result`, with the strides that it has on a GPU."""
    if name.startswith(("conv", "cudnn_convolution")) and a["weight"].dim() > 3:
        image = a["input"] if "input" in a else a["self"]
        is_batched = image.dim() == a["weight"].dim()
        layout = _convolution_format(image if is_batched else image[None], a["weight"])
        made = torch.empty_like(result if is_batched else result[None], memory_format=layout)
        return made if is_batched else made[0]
    if name == "scaled_dot_product_attention" and (order := _attention_order(a)):
        return torch.empty_permuted(result.shape, order, dtype=result.dtype, device=result.device)
    return result


def cudnn_step(name: str, write: Write) -> tuple[str, list[Any], dict[str, Any]]:
    """Returns the operator, the operands and the MathMode of one of the CUDNN_OPERATORS."""
    a = write.arguments
    operands = _convolution_operands(name, a)
    if name not in FUSED:
        is_float32 = a["weight"].dtype == torch.float32
        return (
            "convolution",
            operands,
            math_mode.tf32_request(a["allow_tf32"]) if is_float32 else {},
        )
    beta = 0.0 if "z" not in a else 1.0 if a["alpha"] is None else float(a["alpha"])
    channels_last = not all(v.is_contiguous() for v in (a["self"], a["weight"], *write.results))
    # common/suite/cudnn_step.h lists these operands.
    operands += [a["z"] if beta else None, 1.0, beta, True, False, channels_last, _HEURISTIC]
    return "convolution.cudnn", operands, write.math
