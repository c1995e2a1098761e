"""Finds the operations whose results a backward pass compares with each other.

The gradient of `amax` goes to the elements that equal the maximum. If the backward pass recomputes
these elements, or a kernel rounds them and their maximum differently, none is equal and the
gradient is NaN. Such operations are *pinned*: no kernel replaces them in either pass.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

import torch
from torch.utils.checkpoint import CheckpointPolicy

_COMPARISONS = {getattr(torch.ops.aten, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}
_KEY = "warpsmith_pinned"
_TAG = "partitioner_tag"


def is_pinned(node: Any) -> bool:
    return _KEY in node.meta


def _closure(nodes: Iterable[Any], neighbors: Callable[[Any], Iterable[Any]]) -> set[Any]:
    found = set(nodes)
    pending = list(found)
    while pending:
        added = set(neighbors(pending.pop())) - found
        found |= added
        pending += added
    return found


def _tensor_operands(node: Any) -> list[Any]:
    """Leaves out symbolic sizes, on which nearly every node depends."""
    return [
        one for one in node.all_input_nodes if not isinstance(one.meta.get("val"), torch.SymInt)
    ]


def _is_float(operand: Any) -> bool:
    value = operand.meta.get("val") if isinstance(operand, torch.fx.Node) else None
    return isinstance(value, torch.Tensor) and bool(value.is_floating_point())


def _compared(node: Any) -> set[Any]:
    """Returns the nodes behind both sides of a comparison of floats, unless a side is constant."""
    is_comparison = getattr(node.target, "overloadpacket", None) in _COMPARISONS
    if not (is_comparison and all(map(_is_float, node.args))):
        return set()
    left, right = (_closure([operand], _tensor_operands) for operand in node.args)
    is_variable = all(any(one.op == "placeholder" for one in side) for side in (left, right))
    return left | right if is_variable else set()


def _is_checkpointed(node: Any) -> bool:
    policies = (CheckpointPolicy.PREFER_RECOMPUTE, CheckpointPolicy.MUST_RECOMPUTE)
    return node.meta.get("recompute") in policies


def save_checkpoint_results(joint: Any) -> None:
    """Keeps the partitioner from recomputing a checkpoint's result that a later step compares.

    Inductor may round the recomputed result differently, so that it misses its saved maximum.
    """
    operands = [
        operand
        for node in joint.nodes
        if _compared(node) and not all(map(_is_checkpointed, node.args))
        for operand in node.args
    ]
    sources = _closure(operands, lambda one: () if _is_checkpointed(one) else _tensor_operands(one))
    for result in filter(_is_checkpointed, sources):
        result.meta["recompute"] = CheckpointPolicy.MUST_SAVE


def _is_backward(node: Any) -> bool:
    return node.meta.get(_TAG) in ("is_backward", "must_be_in_backward")


def _is_half_precision_equality(node: Any) -> bool:
    """Returns whether the backward pass tests two 16-bit forward values for equality."""
    if node.target is not torch.ops.aten.eq.Tensor or not _is_backward(node):
        return False
    sources = _compared(node)
    if not sources or any(str(one.target).startswith("tangents") for one in sources):
        return False
    return node.args[0].meta["val"].dtype in (torch.bfloat16, torch.float16)


def save_half_precision_operands(joint: Any) -> None:
    """Makes the backward pass test the stored values of 16-bit operands for equality.

    Inductor computes them in float32 and rounds only what it stores. An element that it recomputes,
    or compares within the forward pass, therefore misses its rounded maximum.
    """
    equalities = filter(_is_half_precision_equality, joint.nodes)
    for node in _closure(
        equalities, lambda one: _tensor_operands(one) if _is_backward(one) else ()
    ):
        if _is_backward(node):
            node.meta[_TAG] = "must_be_in_backward"
        else:
            node.meta["recompute"] = CheckpointPolicy.MUST_SAVE


def pin(forward: Any, backward: Any) -> None:
    """Marks the nodes of two graphs. The partitioner gives a value one name in both."""
    by_name = {node.name: node for node in forward.nodes}
    for node in backward.nodes:
        compared = _compared(node)
        # Any other input of the backward graph is a gradient, which no forward value must equal.
        if any(one.op == "placeholder" and one.name not in by_name for one in compared):
            continue
        known = [by_name[one.name] for one in compared if one.name in by_name]
        later = _closure((user for one in known for user in one.users), lambda one: one.users)
        for one in compared | later & _closure(known, _tensor_operands):
            one.meta[_KEY] = True
