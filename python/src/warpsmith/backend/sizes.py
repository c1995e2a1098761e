"""Writes and evaluates the size expressions of a region, such as `4*n0*n1`.

The syntax is that of a task's shapes. Each dimension is, up to a constant factor, one of the sizes.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Container, Mapping, Sequence
from typing import Any

_SYNTAX = re.compile(r"(?:n\d+|min\(|max\(|\d+|[-+/(),]|\*(?!\*))+")
_DIMENSION = re.compile(r"(?:(\d+)\*)?(n\d+)")


class Inexpressible(ValueError):
    """A size is no supported function of the sizes that a region receives."""


def _text(expression: Any) -> str:
    kind = type(expression).__name__
    if expression.is_Integer or expression.is_Symbol and _DIMENSION.fullmatch(expression.name):
        return str(expression)
    if expression.is_Pow and expression.exp.is_Integer and expression.exp > 0:
        return "*".join([_text(expression.base)] * int(expression.exp))
    parts = [_text(part) for part in expression.args]
    if kind in ("Add", "Mul"):
        # SymPy's order of the operands depends on the process.
        parts.sort(key=lambda part: (not part.lstrip("-").isdigit(), part))
        return "*".join(parts) if kind == "Mul" else f"({'+'.join(parts).replace('+-', '-')})"
    if kind in ("FloorDiv", "CleanDiv"):
        return f"({parts[0]}/({parts[1]}))"
    if kind in ("Min", "Max"):
        return functools.reduce(lambda a, b: f"{kind.lower()}({a},{b})", sorted(parts))
    raise Inexpressible(str(expression))


def parameterize(
    sizes: Sequence[Any], available: Container[Any]
) -> tuple[tuple[str, ...], list[tuple[Any, int]]]:
    """Returns the text of each size, and for each dimension a size and its constant factor.

    A size is an integer or a SymPy expression. Only those in `available` define dimensions.
    """
    import sympy

    known: list[tuple[Any, Any]] = []
    sources: list[tuple[Any, int]] = []
    symbolic = dict.fromkeys(size for size in sizes if not isinstance(size, int))
    for size in sorted(symbolic, key=lambda size: (len(size.free_symbols), sympy.count_ops(size))):
        try:
            _text(size.subs(known))
        except Inexpressible:
            if size in available:
                factor, rest = size.as_content_primitive()
                if factor.q != 1:
                    raise
                name = sympy.Symbol(f"n{len(sources)}", integer=True, positive=True)
                known.append((rest.subs(known), name))
                sources.append((size, int(factor)))
    texts = {size: _text(size.subs(known)) for size in symbolic}
    texts |= {
        size: f"n{index}" if factor == 1 else f"{factor}*n{index}"
        for index, (size, factor) in enumerate(sources)
    }
    return tuple(str(size) if isinstance(size, int) else texts[size] for size in sizes), sources


@functools.lru_cache(maxsize=4096)
def _compiled(texts: tuple[str, ...]) -> Any:
    for text in texts:
        if not _SYNTAX.fullmatch(text):
            raise ValueError(f"`{text}` is no size")
    return compile(f"[{','.join(texts).replace('/', '//')}]", "<sizes>", "eval")


@functools.cache
def _functions() -> dict[str, Any]:
    import torch

    return {"__builtins__": {}, "min": torch.sym_min, "max": torch.sym_max}


def evaluate(texts: tuple[str, ...], dims: Mapping[str, Any]) -> list[Any]:
    """Returns the value of each text. Symbolic dimensions get no guard."""
    values: list[Any] = eval(_compiled(texts), _functions(), dims)
    return values


def definitions(texts: Sequence[str]) -> dict[str, tuple[int, int]]:
    """Returns for each dimension the index of a size that defines it, and the constant factor."""
    found: dict[str, tuple[int, int]] = {}
    for index, text in enumerate(texts):
        if match := _DIMENSION.fullmatch(text):
            found.setdefault(match[2], (index, int(match[1] or 1)))
    return dict(sorted(found.items(), key=lambda item: int(item[0][1:])))
