"""Writes symbolic numbers as the JSON expressions of generator/aten/trace.h."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import sympy
import torch
from torch.utils._sympy.functions import FloorDiv

from warpsmith.graphs import Unsupported

_INTEGER_FUNCTIONS = {"Add": "add", "Mul": "mul", "Min": "min", "Max": "max"}
_REAL_FUNCTIONS = {
    **_INTEGER_FUNCTIONS,
    **dict.fromkeys(("FloatTrueDiv", "IntTrueDiv"), "div"),
    **dict.fromkeys(("FloatPow", "Pow"), "pow"),
    **{name: name for name in ("sqrt", "exp", "log", "sin", "cos", "tan", "tanh", "erf")},
    "Abs": "abs",
}
_ROUNDINGS = ("FloorToInt", "TruncToInt", "CeilToInt")


def as_sympy(number: Any) -> Any:
    is_symbolic = isinstance(number, (torch.SymInt, torch.SymFloat))
    return number.node.expr if is_symbolic else sympy.sympify(number)


def _name(symbol: Any) -> str:
    return str(symbol.name).partition("_")[2]


def _unsupported(expression: Any) -> Unsupported:
    return Unsupported(f"the function {type(expression).__name__} of sizes is not supported")


class Writer:
    """Writes the expressions of one trace. `example` has a value for each symbol."""

    def __init__(self, example: Mapping[Any, Any]) -> None:
        self._example = dict(example)
        self._products: dict[Any, Any] = {}  # A dimension maps to divisor * quotient.
        self._quotients: dict[Any, Any] = {}  # A quotient's symbol maps to its JSON.
        self._sizes: dict[Any, Any] = {}

    def find_exact_divisions(self, reshapes: Iterable[tuple[Sequence[Any], Sequence[Any]]]) -> None:
        """Writes a dimension as divisor * quotient from now on, if a reshape requires that."""
        for before, after in reshapes:
            while (excess := self._count(before) - self._count(after)) != 0:
                if not any(self._split(division, excess) for division in excess.atoms(FloorDiv)):
                    break

    def _count(self, shape: Sequence[Any]) -> Any:
        return sympy.Mul(*map(self._expanded, shape))

    def _expanded(self, number: Any) -> Any:
        expression = as_sympy(number)
        # A quotient may itself be a product, so the order of the replacements matters.
        for dimension, product in self._products.items():
            expression = expression.xreplace({dimension: product})
        return expression

    def _split(self, division: Any, excess: Any) -> bool:
        dividend, divisor = division.args
        if not dividend.is_Symbol or divisor.has(dividend):
            return False
        quotient = sympy.Dummy(integer=True, positive=True)
        if sympy.expand(excess.xreplace({dividend: divisor * quotient})) != 0:
            return False
        self._quotients[quotient] = ["div", self._integer(dividend), self._integer(divisor)]
        self._example[quotient] = division.xreplace(self._example)
        self._products[dividend] = divisor * quotient
        return True

    def size(self, number: Any) -> Any:
        """Returns a tensor's size as a product, with each sum marked as one factor."""
        key = as_sympy(number)
        if key not in self._sizes:
            self._sizes[key] = self._size(self._normalized(self._expanded(number)))
        return self._sizes[key]

    def _size(self, expression: Any) -> Any:
        if not expression.has(sympy.Add):
            return self._integer(expression)
        hidden = {call: sympy.Dummy() for call in expression.atoms(sympy.core.function.Application)}
        coefficient, factors = sympy.factor_list(expression.xreplace(hidden))
        product = []
        for factor, power in factors:
            factor = factor.xreplace({symbol: call for call, symbol in hidden.items()})
            if factor.xreplace(self._example) < 0:
                factor, coefficient = -factor, coefficient * (-1) ** power
            product += [["size", self._integer(factor)]] * power
        return ["mul", self._integer(coefficient), *product]

    def _normalized(self, expression: Any) -> Any:
        """Makes dividends non-negative, so that C's division is right and equal sizes match."""

        def normalize(dividend: Any, divisor: Any) -> Any:
            if dividend.is_nonpositive:
                return -normalize(divisor - 1 - dividend, divisor)
            if not divisor.is_Integer:
                return FloorDiv(dividend, divisor)
            constant, rest = dividend.as_coeff_Add()
            return FloorDiv(rest + constant % divisor, divisor) + constant // divisor

        return expression.replace(FloorDiv, normalize) if expression.has(FloorDiv) else expression

    def integer(self, number: Any) -> Any:
        if isinstance(number, int):
            return number
        return self._integer(self._normalized(self._expanded(number)))

    def _integer(self, expression: Any) -> Any:
        kind, operands = type(expression).__name__, expression.args
        if expression.is_Integer:
            return int(expression)
        if expression.is_Symbol and expression.is_integer:
            return self._quotients.get(expression) or _name(expression)
        if kind in _INTEGER_FUNCTIONS:
            return [_INTEGER_FUNCTIONS[kind], *map(self._integer, operands)]
        if kind in ("Pow", "PowByNatural") and operands[1].is_Integer and 0 < operands[1] < 16:
            return ["mul", *[self._integer(operands[0])] * int(operands[1])]
        if kind in ("FloorDiv", "CleanDiv", "Mod", "PythonMod"):
            dividend, divisor = map(self._integer, operands)
            if operands[0].xreplace(self._example) < 0 and "Mod" in kind:
                positive = ["add", ["mod", dividend, divisor], divisor]
                return ["mod", positive, divisor]
            return ["mod" if "Mod" in kind else "div", dividend, divisor]
        if kind in _ROUNDINGS:
            dividend, divisor = _as_ratio(operands[0])
            dividend += divisor - 1 if kind == "CeilToInt" else 0
            return self._integer(self._normalized(FloorDiv(dividend, divisor)))
        raise _unsupported(expression)

    def real(self, number: Any) -> Any:
        if isinstance(number, float):
            return ["constant", repr(number)]
        return self._real(self._expanded(number))

    def _real(self, expression: Any) -> Any:
        kind, operands = type(expression).__name__.removeprefix("OpaqueUnaryFn_"), expression.args
        if expression.is_number:
            return ["constant", repr(float(expression))]
        if expression.is_integer and all(symbol.is_integer for symbol in expression.free_symbols):
            return ["integer", self._integer(self._normalized(expression))]
        if expression.is_Symbol:
            return ["scalar", _name(expression)]
        if kind == "ToFloat":
            return self._real(operands[0])
        if kind in _REAL_FUNCTIONS:
            return [_REAL_FUNCTIONS[kind], *map(self._real, operands)]
        raise _unsupported(expression)


def _as_ratio(expression: Any) -> tuple[Any, Any]:
    """Returns two integer expressions whose ratio is a real one, such as `0.5 * float(n)`."""
    kind = type(expression).__name__
    if expression.is_integer:
        return expression, sympy.Integer(1)
    if expression.is_number and float(expression).as_integer_ratio()[1] <= 1024:
        return sympy.Rational(float(expression)).as_numer_denom()  # type: ignore[no-any-return]
    if kind not in ("ToFloat", "Add", "Mul", "IntTrueDiv", "FloatTrueDiv"):
        raise _unsupported(expression)
    ratios = [_as_ratio(operand) for operand in expression.args]
    if kind == "Add":
        common = sympy.Mul(*(divisor for _, divisor in ratios))
        return sympy.Add(*(dividend * (common / divisor) for dividend, divisor in ratios)), common
    if kind.endswith("Div"):
        ratios[1] = ratios[1][::-1]
    return sympy.Mul(*(ratio[0] for ratio in ratios)), sympy.Mul(*(ratio[1] for ratio in ratios))
