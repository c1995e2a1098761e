"""Expressions that apply each operation of the kernel generator to special values.

`x` and `y` hold all pairs of a dtype's special values. `rows` has rows with NaNs, infinities and
ties in different places, and `columns` and `image` have the same elements in other shapes. `steps`
holds multiples of 0.5, and `ids` positions in a row.
"""

import dataclasses
import math

import torch

NAN, INF = math.nan, math.inf
ROW_LENGTH = 72


@dataclasses.dataclass(frozen=True)
class Case:
    expression: str
    # PyTorch's devices differ in which of two zeros wins a comparison.
    signed_zeros: bool = True
    # PyTorch's result in a narrow dtype is off somewhere, so its float64 result passes too.
    or_exact: bool = False


def parse(text, **options):
    expressions = text.replace("\n", ";").split(";")
    return [Case(expression.strip(), **options) for expression in expressions if expression.strip()]


def _calls(names, arguments, **options):
    return [Case(f"torch.{name}({arguments})", **options) for name in names.split()]


ARITHMETIC = [
    *parse("x + y; x - y; x * y; -x; torch.sub(x, y, alpha=-1); torch.where(x > y, x, y)"),
    *_calls("abs sign floor ceil trunc round isnan isinf logical_not", "x"),
    *_calls("eq ne lt le gt ge logical_and logical_or logical_xor", "x, y"),
    *_calls("maximum minimum clamp_min clamp_max", "x, y", signed_zeros=False),
    *parse("x.relu(); x.clamp(1, 2); x.clamp(y, -y)", signed_zeros=False),
]
FUNCTIONS = [
    *_calls("reciprocal sqrt rsqrt exp exp2 expm1 log log2 log10 log1p sin cos tan", "x"),
    *_calls("asin acos atan tanh asinh acosh atanh", "x"),
    *_calls("sinh cosh sigmoid erf erfc lgamma", "x", or_exact=True),
    *_calls("div pow atan2 hypot copysign", "x, y"),
    *parse("x ** 0; x ** 2; x ** 3; x ** -1; x ** -2; x ** 1.5; 2 ** x"),
    *parse("x ** 0.5; x ** -0.5", or_exact=True),
]
# PyTorch's vectorized remainder is NaN where the quotient overflows.
_DIVIDEND = "torch.where((x / y).isinf() & ~x.isinf() & (y != 0), y, x)"
FLOAT_DIVISIONS = [
    *_calls("floor_divide remainder fmod", f"{_DIVIDEND}, y"),
    *parse("torch.div(x, y, rounding_mode='trunc'); steps // 0.1; steps // -0.1; steps % 0.1"),
]
# PyTorch raises an error for a divisor of 0, and traps on the lowest integer divided by -1.
_DIVISOR = "torch.where((y == 0) | ((y == -1) & (x - 1 > x)), 1, y)"
INTEGERS = [
    *_calls("floor_divide remainder fmod", f"x, {_DIVISOR}"),
    *parse(f"torch.div(x, {_DIVISOR}, rounding_mode='trunc'); x // 3; x % 7; x / y; x ** 3"),
    *_calls("bitwise_and bitwise_or bitwise_xor bitwise_left_shift bitwise_right_shift", "x, y"),
    *parse("~x; x << 3; x >> 100; x == -1; x < 200; x > 0.5; (x + y) // 2; x * y < 0"),
    *parse("x.float(); x.to(torch.bfloat16).float(); x.to(torch.int8); x.to(torch.bool)"),
    *parse("x.sum(1); x.amax(0); x.argmin(1); x.cumsum(1); x.topk(3, 1, False)[0]"),
    *parse("x ^ -9223372036854775807 - 1"),
]
BOOLEANS = parse("x + y; x * y; ~x; x ^ y; x > y; x.sum(1); x.amax(1); x.any(1); x.all(0)")
CONVERSIONS = parse("""
    x.half().float(); x.to(torch.bfloat16).float(); x - x.to(torch.bfloat16)
    x.half() > y; x.double(); x.half()
    x.to(torch.bfloat16).half().float(); x.to(torch.bool)
    torch.empty_like(x).half().copy_(x).float()
    x.nan_to_num(0.).clamp(-440, 440).to(torch.float8_e4m3fn).float()
    x.nan_to_num(0.).clamp(-5e4, 5e4).to(torch.float8_e5m2).float()
    (steps - 4).to(torch.uint8); (steps - 4).long(); x.to(torch.bfloat16) == 0.1; x.half() >= 0.1
    x + torch.full([1], 0.1, dtype=torch.bfloat16)
    torch.full_like(x, 1234567891.0, dtype=torch.long); steps.to(torch.bfloat16) % 0.3
""")
REDUCTIONS = [
    *_calls("sum prod mean var any all argmax argmin", "rows, 1"),
    *_calls("amax amin", "rows, 1", signed_zeros=False),
    *parse("rows.max(1)[1]; rows.min(1)[1]; rows.argmax(); torch.var_mean(rows, 1)[0]"),
    *parse("columns.argmax(0); columns.argmin(0); rows[:, :9].argmax(1)"),
]
SOFTMAXES = parse("""
    rows.softmax(1); rows.log_softmax(1); rows.logsumexp(1)
    columns.softmax(0); columns.logsumexp(0)
    torch.where(rows.amax(1, True) > -float('inf'), rows.softmax(1), rows.amax(1, True))
    torch.where(columns.amax(0, True) > -float('inf'), columns.softmax(0), columns.amax(0, True))
""")
ORDERS = [
    *_calls("cumsum cumprod", "rows, 1"),
    *parse("rows.cummax(1)[0]; rows.cummin(1)[0]", signed_zeros=False),
    *parse("rows.topk(4)[0]; rows.topk(4, 1, False)[0]", signed_zeros=False),
]
POOLS = [
    *parse("""
        torch.max_pool2d_with_indices(image, [3], [2], [1])[1]
        torch.avg_pool2d(image, [3], [2], [1])
        torch.adaptive_max_pool2d(image, [3, 2])[1]; torch.adaptive_avg_pool2d(image, [3, 2])
        torch.max_pool3d_with_indices(image[None], [1, 2, 2])[1]
        torch.avg_pool3d(image[None], [1, 2, 2])
        torch.adaptive_max_pool3d(image[None], [1, 2, 3])[1]
        torch.adaptive_avg_pool3d(image[None], [1, 2, 3])
    """),
    Case("torch.max_pool2d(image, [3], [2], [1])", signed_zeros=False),
]
MOVES = parse("""
    x.t().reshape(-1); x[1:, ::2]; x[3].expand(2, -1); x.flip(0); x.repeat(2, 1); x.unfold(1, 3, 2)
    x.diagonal(); x.as_strided([3, 3], [1, 7]); torch.cat([x, y]); x.tril(); x.triu(1)
    torch.constant_pad_nd(x, [1, 2], float('nan')); torch.slice_scatter(x, y[1:3], 0, 2, 4)
    torch.select_scatter(x, y[0], 1, 2); x.t().clone(memory_format=0).as_strided([3, 3], [1, 7])
    rows.gather(1, ids); rows[:, -ids[0] - 1]; rows.index_select(1, ids[0])
    torch.embedding(rows.t(), ids); torch.upsample_nearest2d(image[None], [16, 18])
    rows.scatter(1, ids[:, :1], rows.flip(0)); rows.scatter_add(1, ids, rows.flip(1))
    torch.index_put(x, [y > 1], torch.scalar_tensor(-0.0)); x * torch.arange(-2, x.size(1) - 2)
    torch.empty([0]).sum() + torch.empty_like(x[:0]).sum() + torch.empty_strided([0], [1]).sum()
""")
_HEADS = "steps.view(2, 4, 2, 8)"
_GROUPED = f"{_HEADS}, {_HEADS}[:, :2], {_HEADS}[:, 2:]"
_MASK = "steps[0, :4].view(2, 2) > 0.5"  # Its first row hides every key.
PRODUCTS = parse(
    f"""
    rows @ steps.view(-1)[:72, None].expand(-1, 3); torch.bmm(image, image.mT)
    torch.addmm(rows[:, :1], rows[:, 3:6], rows[:, 4:7].t(), beta=0)
    torch.baddbmm(image[:, :, :8], image, image.mT, alpha=2)
    torch.conv2d(image[:, None], steps[:2, 1:10].reshape(2, 1, 3, 3))
    torch.scaled_dot_product_attention({_GROUPED}, {_MASK}, enable_gqa=True)
    torch.scaled_dot_product_attention(steps, steps.flip(0), steps, is_causal=True, scale=0.01)
    torch.scaled_dot_product_attention({_HEADS}, {_HEADS}[:1], {_HEADS}[:1], {_MASK})
    """,
    signed_zeros=False,
)

# Each group becomes one candidate, or several if it exceeds a task's outputs.
GROUPS = {
    "floats": (torch.float32, ARITHMETIC + FUNCTIONS + FLOAT_DIVISIONS + CONVERSIONS),
    "reductions": (torch.float32, REDUCTIONS + SOFTMAXES + ORDERS),
    "layouts": (torch.float32, POOLS + MOVES + PRODUCTS),
    "int64": (torch.int64, ARITHMETIC + INTEGERS),
}
MORE_GROUPS = {
    "float64": (torch.float64, ARITHMETIC + FUNCTIONS + FLOAT_DIVISIONS),
    "bfloat16": (torch.bfloat16, ARITHMETIC + FUNCTIONS + ORDERS[2:]),
    "float16": (torch.float16, ARITHMETIC + FUNCTIONS),
    "int32": (torch.int32, ARITHMETIC + INTEGERS[:-1]),
    "int8": (torch.int8, ARITHMETIC + INTEGERS[:-1]),
    "uint8": (torch.uint8, ARITHMETIC + INTEGERS[:-1]),
    "bool": (torch.bool, BOOLEANS),
}


def _special_values(dtype):
    if dtype == torch.bool:
        return torch.tensor([False, True, True, False])
    if not dtype.is_floating_point:
        info = torch.iinfo(dtype)
        sizes = [1, 2, 3, 7, info.bits - 1, info.bits, 100, info.max - 1, info.max]
        return torch.tensor([0, info.min, *sizes, *(-size for size in sizes)]).to(dtype)
    info = torch.finfo(dtype)
    sizes = [0.0, info.tiny * info.eps, info.tiny, 1e-3, 0.1, 0.5, 1, 1.5, 2, 2.5, 3, 20, 89, 1e4]
    sizes += [info.max, INF]
    return torch.tensor([NAN, *sizes, *(-size for size in sizes)], dtype=torch.float64).to(dtype)


def _rows():
    # Multiples of 1/4 have many ties, and their sums are exact in any order.
    generator = torch.Generator().manual_seed(0)
    rows = torch.randint(-6, 7, (16, ROW_LENGTH), generator=generator) / 4
    for row, columns, value in (
        (0, [0], NAN),
        (1, [5, 6, 40], NAN),
        (2, [71], NAN),
        (3, [3, 50], INF),
        (3, [60], NAN),
        (4, [7, 33], INF),
        (5, slice(None), -INF),
        (6, slice(2, None), NAN),
        (8, slice(None), INF),
        (9, slice(None), NAN),
        (10, slice(None), -0.0),
        (11, slice(None), 1),
        (12, [9], -INF),
    ):
        rows[row, columns] = value
    return rows


def inputs(dtype):
    values = _special_values(dtype)
    x, y = torch.meshgrid(values, values, indexing="xy")
    rows = _rows().to(dtype)
    return {
        "x": x.contiguous(),
        "y": y.contiguous(),
        "rows": rows,
        "columns": rows.t().contiguous(),
        "image": rows.view(-1, 8, 9),
        "steps": (torch.arange(128).view(8, 16) % 17 / 2).to(dtype),
        "ids": torch.arange(48).view(16, 3) * 7 % ROW_LENGTH,
    }
