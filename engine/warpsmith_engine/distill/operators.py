"""The CUDA C++ of each element-wise operator and each reduction.

The functions are accurate on a GPU, and g++ vectorizes all but `logf` on the host device.
"""

from dataclasses import dataclass


def _function(body: str, parameters: str = "a") -> tuple[str, ...]:
    names = parameters.split()
    declared = ", ".join(f"float {name}" for name in names)
    return (f"[]({declared}) {{ {body} }}(", *[", "] * (len(names) - 1), ")")


_CLAMP = _function("return fminf(fmaxf(a, low), high);", "a low high")

ELEMENTWISE: dict[str, tuple[str, ...]] = {
    "add": ("", " + ", ""),
    "sub": ("", " - ", ""),
    "mul": ("", " * ", ""),
    "div": ("", " / ", ""),
    "maximum": ("fmaxf(", ", ", ")"),
    "minimum": ("fminf(", ", ", ")"),
    "leaky_relu": _function("return a > 0 ? a : a * slope;", "a slope"),
    "clamp": _CLAMP,
    "hardtanh": _CLAMP,
    "neg": ("-(", ")"),
    "abs": ("fabsf(", ")"),
    "relu": ("fmaxf(", ", 0.0f)"),
    "erf": ("fast_erf(", ")"),
    "exp": ("fast_exp(", ")"),
    "log": ("logf(", ")"),
    "sqrt": ("sqrtf(", ")"),
    "rsqrt": ("rsqrtf(", ")"),
    "reciprocal": ("1.0f / (", ")"),
    "square": _function("return a * a;"),
    "sigmoid": _function("return 1 / (1 + fast_exp(-a));"),
    "silu": _function("return a / (1 + fast_exp(-a));"),
    "tanh": _function("a = fast_expm1(fminf(2 * a, 20.0f)); return a / (a + 2);"),
    "softplus": _function("return a > 20 ? a : fast_log1p(fast_exp(a));"),
    "gelu": _function("return 0.5f * a * (1 + fast_erf(0.70710678f * a));"),
    "gelu_tanh": _function("return a / (1 + fast_exp(-1.5957691f * a * (1 + 0.044715f * a * a)));"),
    "mish": _function("float e = fast_exp(fminf(a, 20.0f)); e *= e + 2; return a * (e / (e + 2));"),
    "hardsigmoid": _function("return fminf(fmaxf(a + 3, 0.0f), 6.0f) / 6;"),
    "hardswish": _function("return a * fminf(fmaxf(a + 3, 0.0f), 6.0f) / 6;"),
    "elu": _function("return a > 0 ? a : fast_expm1(a);"),
    "selu": _function("return 1.0507010f * (a > 0 ? a : 1.6732632f * fast_expm1(a));"),
}
"""Each value has the text before, between and after the operands."""


@dataclass(frozen=True)
class Reduction:
    statistics: str
    """These statements call the schedule's `fold`. Each statistic has one entry per result `j`."""
    result: str
    keeps_shape: bool = False
    """Whether there is one result per element, which may then use that element's `value`."""


def _fold(name: str, initial: str, combine: str, term: str = "return v;") -> str:
    return (
        f"const auto {name} = fold({initial}, [](float a, float b) {{ return {combine}; }},\n"
        f"[&](float v, long j) {{ {term} }});\n"
    )


_SUM = _fold("sum", "0", "a + b")
_TOP = _fold("top", "-INFINITY", "a > b ? a : b")
_EXPONENTIALS = _TOP + _fold("sum", "0", "a + b", "return fast_exp(v - top[j]);")
_DEVIATIONS = _SUM + _fold("squares", "0", "a + b", "v -= sum[j] * (1.0f / size); return v * v;")
# `rest` corrects the rounding error of the mean, which a constant row amplifies 300 times.
_NORM = Reduction(
    _DEVIATIONS + _fold("rest", "0", "a + b", "return v - sum[j] / size;"),
    "(value - sum[j] / size - rest[j] / size) * rsqrtf(squares[j] / size + 1e-5f)",
    True,
)

REDUCTIONS = {
    "sum": Reduction(_SUM, "sum[j]"),
    "mean": Reduction(_SUM, "sum[j] / size"),
    "amax": Reduction(_TOP, "top[j]"),
    "amin": Reduction(_fold("bottom", "INFINITY", "a < b ? a : b"), "bottom[j]"),
    "logsumexp": Reduction(_EXPONENTIALS, "top[j] + logf(sum[j])"),
    "var": Reduction(_DEVIATIONS, "squares[j] / (size - 1)"),
    "std": Reduction(_DEVIATIONS, "sqrtf(squares[j] / (size - 1))"),
    "softmax": Reduction(_EXPONENTIALS, "fast_exp(value - top[j]) / sum[j]", True),
    "log_softmax": Reduction(_EXPONENTIALS, "value - top[j] - logf(sum[j])", True),
    "cumsum": Reduction("vec<double, 32> running = {};\n", "running[j] += value", True),
    "rms_norm": Reduction(
        _fold("squares", "0", "a + b", "return v * v;"),
        "value * rsqrtf(squares[j] / size + 1e-5f)",
        True,
    ),
    "layer_norm": _NORM,
    "group_norm": _NORM,
    "instance_norm": _NORM,
    "batch_norm": _NORM,
}
