"""Follows the solution's settings in `torch.backends`, and describes them as a step's MathMode.

PyTorch keeps these settings per process, and each process records one case.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Collection
from typing import Any, NoReturn

import torch

_PRODUCTS = {
    *("mm", "bmm", "matmul", "linear", "einsum", "tensordot", "_addmm_activation"),
    *("addmm", "addmm_", "baddbmm", "baddbmm_", "scaled_dot_product_attention"),
}
_RECURRENCES = {"lstm", "gru", "rnn_tanh", "rnn_relu"}
_SETTINGS = {
    "matmul": torch.backends.cuda.matmul,
    "convolution": torch.backends.cudnn.conv,
    "rnn": torch.backends.cudnn.rnn,
}
# A backend's index is its number in PyTorch's SDPBackend.
_ATTENTION_BACKENDS = ("math", "flash", "mem_efficient", "cudnn")
_USUAL_PRIORITY = torch._C._get_sdp_priority_order()

_inherited: dict[str, bool] = {}  # This says whether each family uses TF32 in the task.


def begin(precision: str) -> None:
    """Gives the solution the settings that the task's baseline has."""
    torch.backends.cuda.matmul.allow_tf32 = precision == "tf32"
    torch.backends.cudnn.allow_tf32 = precision != "full"
    _inherited.update({family: uses_tf32(family) for family in _SETTINGS})


def uses_tf32(family: str) -> bool:
    return bool(_SETTINGS[family].fp32_precision == "tf32")


def has_changed_tf32(family: str) -> bool:
    return family in _inherited and uses_tf32(family) != _inherited[family]


def set_backend(path: str, value: bool) -> None:
    """Assigns a setting such as `cudnn.allow_tf32`."""
    *owners, name = path.split(".")
    setattr(functools.reduce(getattr, owners, torch.backends), name, value)


def tf32_request(allowed: bool) -> dict[str, Any]:
    return {"tf32": "allowed" if allowed else "forbidden"}


def _family(name: str) -> str | None:
    if name in _PRODUCTS:
        return "matmul"
    if name in _RECURRENCES:
        return "rnn"
    return "convolution" if name.startswith(("conv", "cudnn_convolution")) else None


def _attention_backends(reject: Callable[[str], NoReturn]) -> dict[str, Any]:
    flags = [getattr(torch.backends.cuda, f"{name}_sdp_enabled")() for name in _ATTENTION_BACKENDS]
    enabled = [number for number, flag in enumerate(flags) if flag]
    if len(enabled) > 1 and torch._C._get_sdp_priority_order() != _USUAL_PRIORITY:
        reject("`set_priority` of `sdpa_kernel` is not supported; name only the backend to use")
    if not enabled:
        raise RuntimeError("No available kernel. Aborting execution.")
    return {} if all(flags) else {"attention_backends": enabled}


def of_operator(
    name: str, dtypes: Collection[Any], reject: Callable[[str], NoReturn]
) -> dict[str, Any]:
    """Returns the settings that affect an operator on these dtypes and differ from the task's."""
    base = name.partition(".")[0]
    family, matmul = _family(base), torch.backends.cuda.matmul
    math: dict[str, Any] = {}
    if family and torch.float32 in dtypes and has_changed_tf32(family):
        math |= tf32_request(uses_tf32(family))
    if base == "scaled_dot_product_attention":
        return math | _attention_backends(reject)
    if family == "matmul" and torch.float16 in dtypes:
        math |= {"half_accumulation": True} if matmul.allow_fp16_accumulation else {}
        math |= {} if matmul.allow_fp16_reduced_precision_reduction else {"full_reduction": True}
    if family == "matmul" and torch.bfloat16 in dtypes:
        math |= {} if matmul.allow_bf16_reduced_precision_reduction else {"full_reduction": True}
    return math
