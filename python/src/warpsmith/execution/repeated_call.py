"""Repeats a kernel's earlier call without PyTorch's dispatcher, which costs many times the launch.

The dispatcher is needed only for autograd, tracers and tensor subclasses. Dynamo's tensor guard
notices all of them in C++, because it compares the dispatch keys of each tensor and of the thread.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch
from torch.autograd import forward_ad

# It returns None if its arguments are unlike those that it was made for.
RepeatedCall = Callable[[Sequence[Any], Mapping[str, Any]], Any]


def _is_plain(tensor: Any) -> bool:
    if type(tensor) not in (torch.Tensor, torch.nn.Parameter) or tensor.is_meta:
        return False
    is_lazy = tensor.is_neg() or tensor.is_conj() or tensor._is_zerotensor()
    is_wrapper = torch._C._functorch.is_functorch_wrapped_tensor(tensor)
    return not (is_lazy or is_wrapper or torch._is_functional_tensor(tensor))


def can_repeat(tensors: Sequence[Any]) -> bool:
    """Returns whether the dispatcher adds nothing to a call on these tensors."""
    return (
        hasattr(torch._C._dynamo.guards, "TensorGuards")
        and all(map(_is_plain, tensors))
        and len(set(map(id, tensors))) == len(tensors)  # The guard rejects a repeated tensor.
        and not (torch.is_grad_enabled() and any(tensor.requires_grad for tensor in tensors))
        and not torch._C._len_torch_dispatch_stack()
        and not torch._C._are_functorch_transforms_active()
        and not torch._C._is_tracing()
        and not torch.compiler.is_compiling()
        and forward_ad._current_level < 0
    )


def repeated_call(
    prepared: Callable[[Sequence[Any]], list[Any]], tensors: Sequence[Any], named: Mapping[str, Any]
) -> RepeatedCall:
    """`prepared` runs the kernel on tensors like these. It keeps none of them alive."""
    matches = torch._C._dynamo.guards.TensorGuards(
        *tensors, dynamic_dims_sizes=None, dynamic_dims_strides=None
    ).check
    has_gradients = any(tensor.requires_grad for tensor in tensors)
    # A plan on the CPU is resolved for a number of threads.
    records_gradients, current_threads = torch.is_grad_enabled, torch.get_num_threads
    own_threads = current_threads()

    def call(inputs: Sequence[Any], given: Mapping[str, Any]) -> Any:
        if (
            not matches(*inputs)
            or given != named
            or has_gradients
            and records_gradients()
            or current_threads() != own_threads
            or forward_ad._current_level >= 0
        ):
            return None
        results = prepared(inputs)
        return results[0] if len(results) == 1 else tuple(results)

    return call
