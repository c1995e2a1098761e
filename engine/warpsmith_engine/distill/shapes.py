"""Symbolic shapes. An extent is an integer expression that is valid in a launch plan and in C++."""

import ast
import itertools
import operator
from collections.abc import Callable, Iterable, Mapping

Shape = tuple[str, ...]

_ARITHMETIC: dict[type[ast.operator], Callable[[int, int], int]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.floordiv,
}


class UnsupportedError(Exception):
    """The kernel writer cannot express a task. The message gives the reason."""


def grouped(extent: str) -> str:
    """Returns `extent` in a form that can be an operand."""
    return extent if extent.isidentifier() or extent.isdecimal() else f"({extent})"


def product(extents: Iterable[str]) -> str:
    factors = [extent for extent in extents if extent != "1"]
    return factors[0] if len(factors) == 1 else " * ".join(map(grouped, factors)) or "1"


def windows(extent: str, size: int, stride: int, padding: int) -> str:
    """Returns the number of positions of a sliding window."""
    offset = 2 * padding - size + stride
    padded = f"{extent} {'+' if offset > 0 else '-'} {abs(offset)}" if offset else extent
    return padded if stride == 1 else f"{grouped(padded)} / {stride}"


def broadcast(shapes: Iterable[Shape]) -> Shape:
    columns = itertools.zip_longest(*map(reversed, shapes), fillvalue="1")
    return tuple(next((one for one in column if one != "1"), "1") for column in columns)[::-1]


def broadcast_index(shape: Shape, space: Shape) -> str:
    """Returns the index into a tensor of `shape` for the element `i` of a tensor of `space`."""
    own = ("1",) * (len(space) - len(shape)) + shape
    axes = [axis for axis, extent in enumerate(space) if extent != "1"]
    terms = []
    for present, run in itertools.groupby(axes, key=lambda axis: own[axis] != "1"):
        first, *others = run
        end = max([first, *others]) + 1
        if present:
            inner, stride = product(space[end:]), product(own[end:])
            term = "i" if inner == "1" else f"i / {grouped(inner)}"
            term += "" if first == axes[0] else f" % {grouped(product(space[first:end]))}"
            terms.append(term if stride == "1" else f"{term} * {grouped(stride)}")
    return " + ".join(terms) or "0"


def evaluate(extent: str, dimensions: Mapping[str, int]) -> int:
    """Raises UnsupportedError for more than names, integers and the four basic operations."""

    def value(node: ast.expr) -> int:
        match node:
            case ast.Name(id=name) if name in dimensions:
                return dimensions[name]
            case ast.Constant(value=int() as number):
                return number
            case ast.BinOp(left=left, op=op, right=right) if type(op) in _ARITHMETIC:
                return _ARITHMETIC[type(op)](value(left), value(right))
        raise UnsupportedError(f"the extent `{extent}` is not supported")

    try:
        return value(ast.parse(extent, mode="eval").body)
    except SyntaxError as error:
        raise UnsupportedError(f"the extent `{extent}` is not supported") from error
