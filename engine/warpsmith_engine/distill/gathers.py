"""The index arithmetic of the layout operators and of pooling."""

from collections.abc import Sequence

from warpsmith_engine.distill.shapes import Shape, grouped, product, windows
from warpsmith_engine.distill.steps import Gather

# Unlike `fmaxf`, this keeps a NaN. The element's index and `);` follow.
_UPDATE_MAXIMUM = "[&](float v) { a = (a > v) | (a != a) ? a : v; }("


def _replaced(shape: Shape, axis: int, extent: str) -> Shape:
    return (*shape[:axis], extent, *shape[axis + 1 :])


def _coordinates(shape: Shape, axis: int) -> tuple[str, ...]:
    """Opens a lambda that splits `i` into `o` before the axis, `c` on it, and `r` after it."""
    return (
        f"[&] {{\nconst long n = {shape[axis]}, ",
        f"s = {product(shape[axis + 1 :])};\n",
        "const long o = i / (n * s), c = i / s % n, r = i % s;\nreturn ",
    )


def flip(name: str, x: str, shape: Shape, axis: int) -> Gather:
    read = ("{0}", "[(o * n + n - 1 - c) * s + r];\n}()")
    return Gather(name, shape, (x,), (*_coordinates(shape, axis), *read))


def roll(name: str, x: str, shape: Shape, axis: int, shift: int) -> Gather:
    read = ("{0}", f"[(o * n + ((c + {-shift}) % n + n) % n) * s + r];\n}}()")
    return Gather(name, shape, (x,), (*_coordinates(shape, axis), *read))


def strided_slice(name: str, x: str, shape: Shape, axis: int, step: int) -> Gather:
    result = _replaced(shape, axis, windows(shape[axis], 1, step, 0))
    read = ("{0}", f"[(o * {grouped(shape[axis])}", f" + c * {step}) * s + r];\n}}()")
    return Gather(name, result, (x,), (*_coordinates(result, axis), *read))


def cat(name: str, x: str, y: str, shape: Shape, axis: int) -> Gather:
    """Both operands have the same shape."""
    result = _replaced(shape, axis, product(["2", shape[axis]]))
    read = ("(c < n / 2 ? ", "{0}", " : ", "{1}", ")[(o * (n / 2) + c % (n / 2)) * s + r];\n}()")
    return Gather(name, result, (x, y), (*_coordinates(result, axis), *read))


def pad(name: str, x: str, shape: Shape, count: int) -> Gather:
    """Adds `count` zeros at both ends of the last axis."""
    axis = len(shape) - 1
    result = _replaced(shape, axis, windows(shape[axis], 1, 1, count))
    inside = f"c < {count} || c >= n - {count} ? 0.0f : "
    read = (inside, "{0}", f"[o * (n - {2 * count}) + c - {count}];\n}}()")
    return Gather(name, result, (x,), (*_coordinates(result, axis), *read))


def triangle(name: str, x: str, shape: Shape, lower: bool) -> Gather:
    read = (f"r {'<=' if lower else '>='} c ? ", "{0}", "[i] : 0.0f;\n}()")
    return Gather(name, shape, (x,), (*_coordinates(shape, len(shape) - 2), *read))


def transpose(name: str, x: str, shape: Shape, axis: int) -> Gather:
    """Swaps `axis` with the next one."""
    result = (*shape[:axis], shape[axis + 1], shape[axis], *shape[axis + 2 :])
    rows = grouped(shape[axis + 1])
    read = ("{0}", f"[((o / {rows} * n + c) * {rows} + o % {rows}) * s + r];\n}}()")
    return Gather(name, result, (x,), (*_coordinates(result, axis + 1), *read))


def pool(
    name: str, x: str, shape: Shape, average: bool, window: Sequence[tuple[int, int, int]]
) -> Gather:
    """`window` has the size, stride and padding for each of the last axes."""
    first = len(shape) - len(window)
    pooled = (windows(extent, *own) for extent, own in zip(shape[first:], window, strict=True))
    result = (*shape[:first], *pooled)
    pieces = [f"[&] {{\nfloat a = {'0' if average else '-INFINITY'};\n"]
    index, count = f"i / {grouped(product(result[first:]))}", 1
    for k, (size, stride, padding) in enumerate(window):
        extent, inner = grouped(shape[first + k]), grouped(product(result[first + k + 1 :]))
        pieces += [
            f"const long p{k} = i / {inner} % {grouped(result[first + k])}",
            f" * {stride} - {padding};\nfor (long c{k} = max(p{k}, 0L); c{k} < min(p{k} + {size}, ",
            f"{extent}); ++c{k})",
            " {\n",
        ]
        index, count = f"({index}) * {extent} + c{k}", count * size
    pieces += ["a += (" if average else _UPDATE_MAXIMUM, "{0}", f"[{index}]);\n"]
    pieces.append(
        "}\n" * len(window) + (f"return a / {count};\n}}()" if average else "return a;\n}()")
    )
    return Gather(name, result, (x,), tuple(pieces))
