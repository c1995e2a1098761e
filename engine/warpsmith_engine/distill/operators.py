"""The CUDA C++ of each element-wise operator and each reduction.

The functions are accurate on a GPU, and g++ vectorizes them on the host device. They propagate NaN
as PyTorch does, so they avoid `fmaxf` and `fminf`, which return the other operand.
"""

from dataclasses import dataclass


def _function(body: str, parameters: str = "a") -> tuple[str, ...]:
    names = parameters.split()
    declared = ", ".join(f"float {name}" for name in names)
    return (f"[]({declared}) {{ {body} }}(", *[", "] * (len(names) - 1), ")")


def _choice(comparison: str, a: str = "a", b: str = "b") -> str:
    """Returns the larger or smaller operand, or a NaN among them. `|` avoids a branch."""
    return f"({a} {comparison} {b}) | ({a} != {a}) ? {a} : {b}"


_CLAMP = _function("a = low > a ? low : a; return high < a ? high : a;", "a low high")

ELEMENTWISE: dict[str, tuple[str, ...]] = {
    "add": ("", " + ", ""),
    "sub": ("", " - ", ""),
    "mul": ("", " * ", ""),
    "div": ("", " / ", ""),
    "maximum": _function(f"return {_choice('>')};", "a b"),
    "minimum": _function(f"return {_choice('<')};", "a b"),
    "leaky_relu": _function("return a > 0 ? a : a * slope;", "a slope"),
    "clamp": _CLAMP,
    "hardtanh": _CLAMP,
    "neg": ("-(", ")"),
    "abs": ("fabsf(", ")"),
    "relu": _function("return 0.0f > a ? 0.0f : a;"),
    "erf": ("fast_erf(", ")"),
    "exp": ("fast_exp(", ")"),
    "log": ("logf(", ")"),
    "sqrt": ("sqrtf(", ")"),
    "rsqrt": ("rsqrtf(", ")"),
    "reciprocal": ("1.0f / (", ")"),
    "square": _function("return a * a;"),
    "sigmoid": _function("return 1 / (1 + fast_exp(-a));"),
    "silu": _function("return a / (1 + fast_exp(-a));"),
    "tanh": _function(
        "const float e = fast_expm1(fminf(2 * a, 20.0f)); return a != a ? a : e / (e + 2);"
    ),
    "softplus": _function("return a > 20 ? a : fast_log1p(fast_exp(a));"),
    "gelu": _function("return 0.5f * a * (1 + fast_erf(0.70710678f * a));"),
    "gelu_tanh": _function("return a / (1 + fast_exp(-1.5957691f * a * (1 + 0.044715f * a * a)));"),
    "mish": _function("float e = fast_exp(fminf(a, 20.0f)); e *= e + 2; return a * (e / (e + 2));"),
    "hardsigmoid": _function("return a != a ? a : fminf(fmaxf(a + 3, 0.0f), 6.0f) / 6;"),
    "hardswish": _function("return a * fminf(fmaxf(a + 3, 0.0f), 6.0f) / 6;"),
    "elu": _function("return a > 0 ? a : fast_expm1(a);"),
    "selu": _function("return 1.0507010f * (a > 0 ? a : 1.6732632f * fast_expm1(a));"),
}
"""Each value has the text before, between and after the operands."""


@dataclass(frozen=True)
class Reduction:
    statistics: str
    """These statements use the schedule's `each` and `merge`. Entry `j` belongs to result `j`."""
    result: str
    keeps_shape: bool = False
    """Whether there is one result per element, which may then use that element's `value`."""
    one_pass: str = ""
    """If `statistics` needs several passes, these statements define the same names with one."""


def _filled(name: str, initial: str) -> str:
    return f"vec<float, slots> {name};\nfor (int k = 0; k < slots; ++k) {name}[k] = {initial};\n"


def _pass(body: str) -> str:
    return f"each([&](float v, long, int k) {{ {body} }});\n"


def _merge(name: str, combine: str = "a + b") -> str:
    return f"merge({name}, [](auto a, auto b) {{ return {combine}; }});\n"


def _sum(name: str, term: str = "v") -> str:
    return f"vec<float, slots> {name} = {{}};\n{_pass(f'{name}[k] += {term};')}{_merge(name)}"


def _extreme(name: str, initial: str, comparison: str) -> str:
    update = _pass(f"{name}[k] = {_choice(comparison, f'{name}[k]', 'v')};")
    return _filled(name, initial) + update + _merge(name, _choice(comparison))


_SUM = _sum("sum")
# This maximum may skip a NaN, which the sum then propagates.
_EXPONENTIALS = (
    _filled("top", "-INFINITY")
    + _pass("top[k] = top[k] > v ? top[k] : v;")
    + _merge("top", "a > b ? a : b")
    + _sum("sum", "fast_exp(v - top[k])")
)
# This is the online softmax (Milakov and Gimelshein, 2018), with one exponential per element. The
# maximum starts finite, so that an input of -inf adds zero and no NaN.
_ONLINE_EXPONENTIALS = (
    _filled("seen", "-FLT_MAX")
    + "vec<float, slots> sum = {};\n"
    + _pass(
        "const float old = seen[k], e = fast_exp(-fabsf(v - old));\n"
        "sum[k] = fmaf(sum[k], v > old ? e : 1.0f, v > old ? 1.0f : e);\n"
        "seen[k] = v > old ? v : old;"
    )
    + "auto top = seen;\n"
    + _merge("top", "a > b ? a : b")
    + "for (int k = 0; k < slots; ++k) sum[k] *= fast_exp(seen[k] - top[k]);\n"
    + _merge("sum")
)
_DEVIATIONS = (
    _SUM + _filled("mean", "sum[k] / size") + _sum("squares", "(v - mean[k]) * (v - mean[k])")
)
# In float, the difference of these two sums would lose a small variance beside a large mean.
_MOMENTS = (
    "vec<double, slots> sum = {}, raw_squares = {};\n"
    + _pass("sum[k] += v; raw_squares[k] += double(v) * v;")
    + _merge("sum")
    + _merge("raw_squares")
    + "const double reciprocal = 1.0 / size;\n"
    + "const auto at_least_zero = [](double a) { return a < 0 ? 0 : a; };\n"
    + _filled("squares", "at_least_zero(raw_squares[k] - sum[k] * sum[k] * reciprocal)")
)
# `residue` corrects the rounding error of the mean, which a constant row amplifies 300 times.
_NORM = Reduction(
    _DEVIATIONS + _sum("residue", "v - mean[k]"),
    "(value - mean[j] - residue[j] / size) * rsqrtf(squares[j] / size + 1e-5f)",
    True,
    _MOMENTS
    + _filled("mean", "sum[k] * reciprocal")
    + _filled("residue", "sum[k] - double(mean[k]) * size"),
)

REDUCTIONS = {
    "sum": Reduction(_SUM, "sum[j]"),
    "mean": Reduction(_SUM, "sum[j] / size"),
    "amax": Reduction(_extreme("top", "-INFINITY", ">"), "top[j]"),
    "amin": Reduction(_extreme("bottom", "INFINITY", "<"), "bottom[j]"),
    "logsumexp": Reduction(_EXPONENTIALS, "top[j] + logf(sum[j])", False, _ONLINE_EXPONENTIALS),
    "var": Reduction(_DEVIATIONS, "squares[j] / (size - 1)", False, _MOMENTS),
    "std": Reduction(_DEVIATIONS, "sqrtf(squares[j] / (size - 1))", False, _MOMENTS),
    "softmax": Reduction(
        _EXPONENTIALS, "fast_exp(value - top[j]) / sum[j]", True, _ONLINE_EXPONENTIALS
    ),
    "log_softmax": Reduction(
        _EXPONENTIALS, "value - top[j] - logf(sum[j])", True, _ONLINE_EXPONENTIALS
    ),
    "cumsum": Reduction(
        "vec<double, results> running = {};\n", "running[j % results] += value", True
    ),
    "rms_norm": Reduction(
        _sum("squares", "v * v"), "value * rsqrtf(squares[j] / size + 1e-5f)", True
    ),
    "layer_norm": _NORM,
    "group_norm": _NORM,
    "instance_norm": _NORM,
    "batch_norm": _NORM,
}
