"""Finds how a graph uses and produces indices."""

from __future__ import annotations

import operator
import re
from collections.abc import Collection
from typing import Any

from warpsmith.importer.operations import _origin, written

_MAX_EXPRESSION_LENGTH = 1000
# These operations give an undefined result if an index repeats.
_OVERWRITING = {"scatter", "index_copy", "index_put", "put"}
_ARG_REDUCTIONS = {"argmax", "argmin", "argsort"}
_WITH_INDICES = {"topk", "max", "min", "sort", "kthvalue", "median"}


def _name(node: Any) -> str:
    return str(getattr(getattr(node.target, "overloadpacket", None), "__name__", ""))


def _arguments(node: Any) -> dict[str, Any]:
    names = [argument.name for argument in node.target._schema.arguments]
    return {**dict(zip(names, node.args, strict=False)), **node.kwargs}


def write_indices(nodes: Collection[Any]) -> dict[Any, bool]:
    """Returns the nodes that index an overwriting store.

    The value is true if the indices need to differ only along their last dimension.
    """
    found = {}
    for node in nodes:
        name = _name(node).rstrip("_")
        if name not in _OVERWRITING:
            continue
        given = _arguments(node)
        if given.get("accumulate") or "reduce" in given or "value" in given:
            continue
        indices = [i for i in given.get("indices", [given.get("index")]) if i is not None]
        if len(indices) == 1:
            index = _origin(indices[0])
            rank = indices[0].meta["val"].dim()
            along_rows = name == "scatter" and rank > 1 and given["dim"] in (-1, rank - 1)
            found[index] = along_rows and index.meta["val"].dim() == rank
    return found


def indexed_tensor(node: Any, nodes: Collection[Any]) -> Any:
    """Returns the node whose elements an index output points at, or None."""
    if node.target is operator.getitem and node.args[1] == 1:
        producer = node.args[0]
        if _name(producer) not in _WITH_INDICES:
            return None
    elif _name(node) in _ARG_REDUCTIONS:
        producer = node
    else:
        return None
    source = producer.args[0]
    # The oracle infers the axis from the shapes, which cannot tell the axis of a sort.
    last = (-1, source.meta["val"].dim() - 1)
    if "sort" in _name(producer) and _arguments(producer).get("dim", -1) not in last:
        return None
    return None if any(written(other) is not None for other in nodes) else source


def inlined(name: str, statements: Collection[str]) -> str | None:
    """Returns the variable `name` of a reference as one expression, or None if that is too long."""
    definitions = dict(s.split(" = ", 1) for s in statements if not s.startswith("return "))

    def expand(match: re.Match[str]) -> str:
        text = definitions.get(match[0], match[0])
        is_call = text.startswith("torch.") or match[0] not in definitions
        return text if is_call else f"({text})"

    text = name
    while len(text) <= _MAX_EXPRESSION_LENGTH:
        expanded = re.sub(r"(?<![\w.'])[A-Za-z_]\w*\b(?![=(])", expand, text)
        if expanded == text:
            return text
        text = expanded
    return None
