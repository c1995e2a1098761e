"""Inspects autograd's nodes, and lets those of compiled graphs run twice."""

from typing import Any

import torch
import torch._functorch.config

from warpsmith import pytorch_releases


def keeping_saved_tensors() -> Any:
    """Returns a context in which a backward graph is compiled to leave its inputs intact."""
    return torch._functorch.config.patch(donated_buffer=False)


def allow_retained_graph(node: Any) -> None:
    """Lets a node from `keeping_saved_tensors` run twice. PyTorch takes None for a donation."""
    pytorch_releases.require("2.11", "2.16")
    metadata = node._forward_cls.metadata
    metadata.bw_donated_idxs = metadata.bw_donated_idxs or []


def origin_of(tensor: Any) -> tuple[Any, int]:
    """Returns the autograd node and its output that a tensor is, or that was copied into it."""
    node = tensor.grad_fn
    if type(node).__name__ == "CopyBackwards":
        return node.next_functions[1]  # type: ignore[no-any-return]
    return node, tensor.output_nr


def is_compiled_after(node: Any, earlier: Any) -> bool:
    """Returns whether an autograd node is a compiled graph's, and newer than `earlier`."""
    is_compiled = hasattr(getattr(node, "_forward_cls", None), "_aot_id")
    return is_compiled and node._sequence_nr() > earlier._sequence_nr()


def running_node() -> Any:
    return torch._C._current_autograd_node()


def is_graph_retained() -> bool:
    """Returns the `retain_graph` of the running backward pass."""
    return bool(torch._C._autograd._get_current_graph_task_keep_graph())


def is_transformed_gradient(tensor: Any) -> bool:
    """Returns whether a gradient is batched or has a tangent, which compiled code cannot read."""
    is_batched = torch._C._functorch.is_legacy_batchedtensor(tensor)
    return is_batched or torch.autograd.forward_ad.unpack_dual(tensor).tangent is not None


def base_of(tensor: Any) -> Any:
    return tensor if tensor._base is None else tensor._base
