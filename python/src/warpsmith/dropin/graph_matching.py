"""Decides whether a module's ATen graph performs the same operations as a task's reference."""

from __future__ import annotations

import operator
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import torch

from warpsmith.backend import operations, views
from warpsmith.backend.internals import schemas
from warpsmith.backend.operations import name_of, value_of

_TRANSPARENT = views.RESHAPES | operations.COPIES
_IGNORED_ARGUMENTS = {"device", "layout", "pin_memory", "memory_format", "non_blocking"}


@dataclass(frozen=True)
class Match:
    """A result indexes the reference's outputs, and a position indexes the graph's inputs."""

    inputs: list[list[int]]  # These positions are packed into each input of the reference.
    outputs: list[int]  # Each output of the graph is one of the results.
    updates: dict[int, int]  # The graph overwrites each of these positions with a result.

    @property
    def results(self) -> list[int]:
        return sorted({*self.outputs, *self.updates.values()})


def _source(node: Any) -> Any:
    """Skips copies and views that keep the order of the elements."""
    while name_of(node) in _TRANSPARENT and node.target is not torch.ops.aten.view.dtype:
        node = node.args[0]
    return node


def _kind(node: Any) -> Any:
    value = value_of(node)
    return (value.shape, value.dtype) if torch.is_tensor(value) else None


def _operands(node: Any) -> list[Any]:
    if node.target is operator.getitem:
        return list(node.args)
    named = schemas.arguments_by_name(node.target, node.args, node.kwargs)
    return [value for name, value in named.items() if name not in _IGNORED_ARGUMENTS]


def _constant(node: Any) -> Any:
    return getattr(node.graph.owning_module, node.target)


def _pair(wanted: Any, found: Any, leaves: set[Any], pairs: dict[Any, Any]) -> bool:
    """Adds to `pairs` the graph's node for each node of the reference, or returns False."""
    pending = [(wanted, found)]
    while pending:
        ours, theirs = pending.pop()
        if isinstance(ours, (list, tuple)):
            if not isinstance(theirs, (list, tuple)) or len(ours) != len(theirs):
                return False
            pending += zip(ours, theirs, strict=True)
        elif not isinstance(ours, torch.fx.Node) or not isinstance(theirs, torch.fx.Node):
            if ours != theirs and repr(ours) != repr(theirs):  # A NaN equals only by its text.
                return False
        elif _kind(ours) != _kind(theirs):
            return False
        elif (ours := _source(ours)) in pairs:
            if pairs[ours] is not _source(theirs):
                return False
        else:
            theirs = pairs[ours] = _source(theirs)
            if not _is_same_step(ours, theirs, leaves):
                return False
            if ours.op == "call_function" and ours not in leaves:
                pending.append((_operands(ours), _operands(theirs)))
    return True


def _is_same_step(ours: Any, theirs: Any, leaves: set[Any]) -> bool:
    if ours in leaves:
        is_packed = ours.op != "placeholder"
        return bool(theirs.op == "placeholder" and (is_packed or _kind(ours) == _kind(theirs)))
    if ours.op != theirs.op or _kind(ours) != _kind(theirs):
        return False
    if ours.op == "get_attr":
        return bool(_constant(ours).equal(_constant(theirs)))
    is_item = [node.target is operator.getitem for node in (ours, theirs)]
    return name_of(ours) == name_of(theirs) != "" and is_item[0] == is_item[1]


def match(reference: Any, module: Any, counts: Sequence[int]) -> Match | None:
    """Compares two functional GraphModules. `counts` has the tensors in each reference input."""
    parts = [
        [node] if count == 1 else sorted(node.users, key=lambda piece: piece.args[2])
        for node, count in zip(reference.graph.find_nodes(op="placeholder"), counts, strict=True)
    ]
    leaves, pairs = {node for nodes in parts for node in nodes}, dict[Any, Any]()

    def result_for(node: Any) -> int | None:
        for index, wanted in enumerate(reference.graph.output_node().args[0]):
            extended = dict(pairs)
            if _pair(wanted, node, leaves, extended):
                pairs.update(extended)
                return index
        return None

    inputs = list(module.graph.find_nodes(op="placeholder"))
    writes = [n for n in module.graph.nodes if n.op == "call_function" and n.is_impure()]
    if any(name_of(node) != "copy_" or node.args[0] not in inputs for node in writes):
        return None
    outputs = list(map(result_for, module.graph.output_node().args[0]))
    updates = {inputs.index(node.args[0]): result_for(node.args[1]) for node in writes}
    if None in (*outputs, *updates.values()) or not leaves <= pairs.keys():
        return None
    positions = [[inputs.index(pairs[node]) for node in nodes] for nodes in parts]
    return Match(positions, outputs, updates)  # type: ignore[arg-type]
