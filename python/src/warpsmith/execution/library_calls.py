"""Runs a recorded operator step with the math mode and the epilogue that its source asked for."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import torch
from torch.nn.attention import SDPBackend, sdpa_kernel

from warpsmith.execution.plan import float32_precision

CUDNN_CONVOLUTION = "convolution.cudnn"


@contextlib.contextmanager
def _product_setting(name: str, value: bool) -> Iterator[None]:
    before = getattr(torch.backends.cuda.matmul, name)
    setattr(torch.backends.cuda.matmul, name, value)
    try:
        yield
    finally:
        setattr(torch.backends.cuda.matmul, name, before)


def math_mode(math: Mapping[str, Any], device: Any) -> contextlib.ExitStack:
    """Returns a context with a step's MathMode. The user's settings decide what it leaves open."""
    stack = contextlib.ExitStack()
    if device.type != "cuda":
        return stack
    if math.get("tf32", "inherited") != "inherited":
        stack.enter_context(float32_precision(math["tf32"] == "allowed"))
    if math.get("half_accumulation"):
        stack.enter_context(_product_setting("allow_fp16_accumulation", True))
    for dtype in ("fp16", "bf16") if math.get("full_reduction") else ():
        stack.enter_context(_product_setting(f"allow_{dtype}_reduced_precision_reduction", False))
    if backends := math.get("attention_backends"):
        stack.enter_context(sdpa_kernel([SDPBackend(number) for number in backends]))
    return stack


def cudnn_convolution(operands: Sequence[Any]) -> Any:
    """Returns the result of the step that common/suite/cudnn_step.h defines.

    PyTorch fuses the call only with a ReLU and an alpha of 1, and chooses the algorithm itself.
    """
    image, weight, bias, stride, padding, dilation, transposed, extra, groups = operands[:9]
    z, alpha, beta, relu, flips = operands[9:14]
    if flips:
        weight = weight.flip(list(range(2, weight.dim())))
    if image.is_cuda and relu and alpha == 1:
        settings = bias, stride, padding, dilation, groups
        if z is None:
            return torch.cudnn_convolution_relu(image, weight, *settings)
        return torch.cudnn_convolution_add_relu(image, weight, z, beta, *settings)
    made = torch.convolution(
        image, weight, None, stride, padding, dilation, transposed, extra, groups
    )
    if alpha != 1:
        made.mul_(alpha)
    if z is not None:
        made.add_(z, alpha=beta)
    if bias is not None:
        made.add_(bias.view(-1, *[1] * len(stride)))
    return made.relu_() if relu else made


def product_on_cpu(name: str, operands: Mapping[str, Any]) -> Any:
    """Returns a product that a CPU lacks or computes differently, or None for another operator."""
    if name in ("mm.dtype", "bmm.dtype"):
        return torch.matmul(operands["self"].float(), operands["mat2"].float())
    if name == "_addmm_activation" and operands.get("use_gelu"):
        product = {key: value for key, value in operands.items() if key != "use_gelu"}
        return torch.nn.functional.gelu(torch.ops.aten.addmm.default(**product), approximate="tanh")
    return None
