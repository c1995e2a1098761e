"""Chooses the distribution on which a kernel is verified for each input of a region.

The graph has `meta["val"]` on every node, and an example holds an input's real values.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch.utils._pytree import tree_leaves

from warpsmith.importer import distributions, index_expressions
from warpsmith.importer.distributions import Init

# A drawn attention mask keeps this share, so that hardly any row is masked entirely.
_KEPT_SHARE = 0.9
# A float of this magnitude, or the lowest one of its dtype, stands for an infinity in a mask.
_HUGE = 1e30
_MAX_DRAWN_INTEGERS = 2**32
_MAX_EXAMINED = 1 << 20
_MARKER_PERIOD = 8
# These operations are undefined or overflow for some values of the operand at this position.
_RESTRICTED = dict.fromkeys(
    """reciprocal sqrt rsqrt pow exp exp2 expm1 log log2 log10 log1p logit lgamma asin acos acosh
    atanh cumprod prod""".split(),
    0,
) | dict.fromkeys(("div", "floor_divide", "fmod", "remainder"), 1)
# An index passes through these operations unchanged.
_MOVES = frozenset(
    """reshape expand permute transpose t slice select clone _to_copy cat constant_pad_nd where
    flip repeat""".split()
)
_TARGET_POSITION = {"nll_loss_forward": 1, "nll_loss_backward": 2}
_INDEXED_AXIS = ("gather", "index_select", "scatter", "scatter_add", "index_add", "index_copy")


@dataclass(frozen=True)
class Values:
    """`limits` has the range of an integer tensor: `low`, `high`, and perhaps one value `also`."""

    init: Init
    limits: dict[str, int] | None = None


def _name(node: Any) -> str:
    return str(getattr(getattr(node.target, "overloadpacket", None), "__name__", ""))


def _reach(node: Any, through: frozenset[str] | None = None) -> set[Any]:
    """Returns a node and those computed from it, only by the operations `through` if given."""
    found, pending = {node}, [node]
    while pending:
        users = [user for user in pending.pop().users if user not in found]
        users = [user for user in users if through is None or _name(user) in through]
        found.update(users)
        pending += users
    return found


def _is_restricted(node: Any) -> bool:
    """Returns whether an input reaches an operation that is not defined for all values.

    An operation that is not element-wise may hide such an operation, as batch normalization does.
    """
    reached = _reach(node)
    for user in reached - {node}:
        name = _name(user)
        if name in _RESTRICTED and any(user.args[_RESTRICTED[name]] is one for one in reached):
            return True
        if any(word in name for word in ("norm", "loss", "entropy", "backward", "linalg")):
            return True
    return False


def _indexed_sizes(index: Any) -> Iterator[int]:
    """Yields the size of each axis that a node's values index."""
    for user in index.users:
        name, args = _name(user), user.args
        if name == "embedding" and args[1] is index:
            yield args[0].meta["val"].shape[0]
        elif name in _INDEXED_AXIS and args[2] is index:
            yield args[0].meta["val"].shape[args[1]]
        elif name in ("index", "_unsafe_index", "index_put"):
            shape = args[0].meta["val"].shape
            yield from (shape[axis] for axis, one in enumerate(args[1]) if one is index)
        elif name in _TARGET_POSITION and args[_TARGET_POSITION[name]] is index:
            yield args[_TARGET_POSITION[name] - 1].meta["val"].shape[-1]


def _markers(index: Any) -> Iterator[int]:
    """Yields the negative constants that a node is compared with, such as an `ignore_index`."""
    for user in index.users:
        if _name(user) in ("eq", "ne", *_TARGET_POSITION):
            yield from (n for n in tree_leaves(user.args) if type(n) is int and n < 0)


def _integers(node: Any, values: Any, distinct: bool | None) -> Values:
    moved = _reach(node, _MOVES)
    marker = min((n for one in moved for n in _markers(one)), default=None)
    bound = min((size for one in moved for size in _indexed_sizes(one)), default=None)
    negative = values[values < 0].unique()
    if marker is None and len(negative) == 1 and negative[0] < -1 and values.max() >= 0:
        marker = int(negative[0])  # The values between it and 0 are unlikely to be valid.
    if marker is not None and bool((values != marker).any()):
        values = values[values != marker]
    low, high = int(values.min()), int(values.max())
    init: Init
    if bound is not None and 0 <= low <= high < bound:
        init, low, high = {"kind": "index", "bound": bound}, 0, bound - 1
        if distinct is not None:
            init["distinct"], marker = "per_row" if distinct else True, None
    elif high - low >= _MAX_DRAWN_INTEGERS or max(-low, high) > 2**53:
        return Values({"kind": "bits"})
    else:
        if bound is None and low == high and not _is_restricted(node):
            low, high = min(low, 0), max(high, 1)  # An example's attention mask is often all ones.
        init = {"kind": "integer", "low": low, "high": high}
    if marker is None or marker < torch.iinfo(node.meta["val"].dtype).min:
        return Values(init, {"low": low, "high": high})
    # The marker depends on the position, so that every other value can still be drawn.
    place = "torch.cumsum(torch.ones_like(x).reshape([-1]), 0).reshape(x.size())"
    init["then"] = f"x.masked_fill({place} % {_MARKER_PERIOD} == 0, {marker})"
    return Values(init, {"low": low, "high": high, "also": marker})


def _finite_init(values: Any, is_restricted: bool) -> Init:
    low, high = values.min().item(), values.max().item()
    if not is_restricted:
        # Both signs are drawn, or a copy of a positive example would pass for a ReLU.
        scale = max(values.square().mean().sqrt().item() or 1.0, 1 / _HUGE)
        return {"kind": "normal", "scale": float(f"{scale:.2g}")}
    if low == high == 0:
        return dict(distributions.POSITIVE)
    init = distributions.resembling(values, is_state=False)
    if init["kind"] == "normal" and (low >= 0 or high <= 0):
        return {"kind": "uniform", "low": low, "high": high}
    return init


def _reals(node: Any, values: Any, dtype: Any) -> Init:
    hidden = (values.abs() >= _HUGE) | (values == torch.finfo(dtype).min) & (dtype.itemsize > 1)
    rest = values[~hidden & ~values.isnan()]
    rest = rest if rest.numel() else values.new_zeros(1)
    if not hidden.any():
        return _finite_init(rest, _is_restricted(node))
    fill = values[hidden][0].item()
    text = repr(fill) if math.isfinite(fill) else f"float('{fill}')"
    if rest.min() == rest.max():
        then = f"torch.full_like(x, {rest[0].item()!r}).masked_fill(x == 0, {text})"
        return {"kind": "mask", "value": _KEPT_SHARE, "then": then}
    init = _finite_init(rest, _is_restricted(node))
    if init["kind"] == "normal":
        threshold = -1.3 * init["scale"]
    else:
        threshold = init["high"] - _KEPT_SHARE * (init["high"] - init["low"])
    return init | {"then": f"x.masked_fill(x < {threshold!r}, {text})"}


def values_like(node: Any, examples: Sequence[Any]) -> Values:
    """Returns the values to draw for the placeholder `node`."""
    dtype = examples[0].dtype
    flat = torch.cat([example.detach().reshape(-1) for example in examples])
    if flat.numel() == 0:
        return Values({"kind": "constant", "value": 0})
    if dtype.is_floating_point:
        # An odd step does not follow a column, whose values may be unlike the others.
        step = flat.numel() // _MAX_EXAMINED | 1
        return Values(_reals(node, flat[::step].cpu().double(), dtype))
    if dtype == torch.bool:
        share = min(_KEPT_SHARE, max(1 - _KEPT_SHARE, flat.float().mean().item()))
        return Values({"kind": "mask", "value": round(share, 2)})
    distinct = index_expressions.write_indices(list(node.graph.nodes)).get(node)
    return _integers(node, flat.cpu().long(), distinct)
