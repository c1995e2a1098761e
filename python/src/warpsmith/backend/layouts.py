"""Gives operands their traced layouts in a graph that runs without Inductor.

A real tensor can have other strides than its fake one. A trace omits the copy before an operator
if the fake tensor has the required layout already, so the operator would misread the real one.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import torch

from warpsmith.backend.extraction import inverse
from warpsmith.backend.internals import fake_values
from warpsmith.backend.operations import is_dense, memory_order, value_of

aten = torch.ops.aten
# These operators rely on their caller for a layout. Most are the ones that PyTorch's derivative
# formulas call with `grad.contiguous()`.
_READING_STRIDES = {
    aten.native_group_norm.default,
    aten.native_group_norm_backward.default,
    aten._weight_norm_interface.default,
    aten._weight_norm_interface_backward.default,
    aten.cudnn_batch_norm_backward.default,
    aten.as_strided.default,
    aten.as_strided_scatter.default,
    aten.view_as_complex.default,
    aten.view.dtype,
}


def _in_memory_order(tensor: Any, order: Sequence[int]) -> Any:
    permuted = tensor.permute(order)
    return tensor if permuted.is_contiguous() else permuted.contiguous().permute(inverse(order))


def _has_dense_layout(value: Any) -> bool:
    is_strided = isinstance(value, torch.Tensor) and value.layout == torch.strided
    return is_strided and all(map(fake_values.has_hint, value.shape)) and is_dense(value)


def restore_traced(module: Any) -> None:
    """Adds a node before each operator that reads strides, which copies an operand if it must."""
    graph = module.graph
    readers = [node for node in graph.nodes if node.target in _READING_STRIDES]
    for node in readers:
        for operand in node.all_input_nodes:
            if _has_dense_layout(value := value_of(operand)):
                with graph.inserting_before(node):
                    restored = graph.call_function(_in_memory_order, (operand, memory_order(value)))
                node.replace_input_with(operand, restored)
    if readers:
        module.recompile()
