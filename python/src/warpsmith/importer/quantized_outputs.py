"""Chooses the comparison of an output that a reference rounds to fp8 or to a narrow integer."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import torch

from warpsmith.importer.operations import FLOAT8, SAME

_NARROW_INTEGERS = (torch.int8, torch.uint8, torch.int16, torch.uint16)
# The oracle finds the unrounded value behind these operations
# (evaluator/oracle/reference_graphs.cc).
_CASTS = {"to", "_to_copy", "type_as"}
_RESHAPES = SAME | {"view", "_unsafe_view", "view_as", "reshape", "reshape_as", "flatten", "t"}
_RESHAPES |= {"unflatten", "squeeze", "unsqueeze", "transpose", "permute", "contiguous", "clone"}
_RESHAPES |= {"slice", "narrow"}
_AFTER_ROUND = {"clamp", "clip", "clamp_min", "clamp_max", "add", "sub"}
# These operations return 16-bit values without rounding them.
_SELECTIONS = _RESHAPES | {"abs", "amax", "amin", "max", "min", "neg", "select", "expand", "relu"}
_RTOL = {torch.float16: 2e-3, torch.bfloat16: 1e-2}


def _name(node: Any) -> str:
    packet = getattr(node.target, "overloadpacket", None)
    return packet.__name__.rstrip("_") if packet else ""


def _dtype(node: Any) -> Any:
    return getattr(node.meta.get("val"), "dtype", None)


def _chain(node: Any, through: set[str]) -> Iterator[Any]:
    """Yields `node` and its first operands, up to the first operation that is not in `through`."""
    yield node
    while _name(node) in through and isinstance(node.args[0], torch.fx.Node):
        node = node.args[0]
        yield node


def comparison(output: Any, operations: Sequence[Any], in_place: bool) -> dict[str, Any] | None:
    """Returns the comparison fields of an output, or None if it is not a quantized one."""
    dtype = _dtype(output)
    *_, last = _chain(output, _RESHAPES)
    if dtype in FLOAT8:
        if not any(_name(node) in _CASTS and _dtype(node) == dtype for node in operations):
            return {"compare": "exact"}  # The reference only moves fp8 values.
        # The fp64 reference widens the casts into a tensor that it updates in place.
        if _name(last) not in _CASTS and not in_place:
            return {"compare": "ulp(1)"}
    else:
        *_, source = _chain(last, _CASTS | _RESHAPES | _AFTER_ROUND)
        if dtype not in _NARROW_INTEGERS or _name(last) not in _CASTS or _name(source) != "round":
            return None
    rtols = [
        _RTOL[_dtype(node)]
        for node in operations
        if _dtype(node) in _RTOL and _name(node) not in _SELECTIONS and _feeds(node, output)
    ]
    return {"compare": "quantized"} | ({"rtol": max(rtols)} if rtols else {})


def _feeds(node: Any, output: Any) -> bool:
    pending = [output]
    seen: set[Any] = set()
    while pending and node not in seen:
        new = set(pending.pop().all_input_nodes) - seen
        seen |= new
        pending += new
    return node in seen
