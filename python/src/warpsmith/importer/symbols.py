"""Symbolic dims and scalars for tracing a reference, and the conditions that a trace relies on."""

from __future__ import annotations

import contextlib
import functools
import math
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from typing import Any
from unittest import mock

import sympy
import torch
from torch.fx.experimental.proxy_tensor import get_proxy_mode, set_proxy_slot
from torch.fx.experimental.symbolic_shapes import DimDynamic, ShapeEnv
from torch.utils._pytree import tree_map_only
from torch.utils._sympy.printers import PythonPrinter
from torch.utils._thunk import Thunk

from warpsmith.importer.problem import Unusable

# TorchScript has each of these for floats, as `torch.NAME`.
_MATH = ("sqrt", "exp", "expm1", "log", "log10", "log1p", "sin", "cos", "tan", "tanh", "erf")
_SYMBOLIC = (torch.SymInt, torch.SymFloat)


def _is_about_layout(condition: Any) -> bool:
    """Returns whether a condition is like PyTorch's tests for empty and size-1 dimensions.

    PyTorch makes them for every tensor that it creates. The cases with such sizes are verified.
    """
    return any({0, 1, 2} & set(part.args) for part in condition.atoms(sympy.Rel))


class _Printer(PythonPrinter):  # type: ignore[misc]
    def __init__(self, texts: dict[Any, str]) -> None:
        super().__init__()
        self._texts = texts

    def _print_Symbol(self, symbol: Any) -> str:
        if symbol not in self._texts:
            text = "a shape or a number depends on tensor values (`item`, `nonzero`, a mask index)"
            raise Unusable("data-dependent", text)
        return self._texts[symbol]

    def _print_Float(self, number: Any) -> str:
        return repr(float(number))

    def _print_ToFloat(self, call: Any) -> str:
        return f"float({self._print(call.args[0])})"

    def _print_TruncToInt(self, call: Any) -> str:
        return f"int({self._print(call.args[0])})"


class Symbols(ShapeEnv):  # type: ignore[misc]
    """Creates named symbols and collects the conditions on them that decided the traced path."""

    def __init__(self) -> None:
        super().__init__(specialize_zero_one=False, duck_shape=False)
        self._texts: dict[Any, str] = {}
        self._named: list[Any] = []
        self._decided: list[Any] = []
        self._depth = 0

    def _source(self) -> Any:
        # The import is deferred until `tracing` has silenced the warning that it causes.
        from torch._dynamo.source import ConstantSource

        return ConstantSource(f"symbol{len(self._texts)}")

    def integer(self, name: str, example: int) -> Any:
        """Returns a symbolic size. The sizes 0 and 1 broadcast, so they stay constants."""
        if example < 2:
            symbol = sympy.Symbol(name, integer=True)
            self._texts[symbol] = name
            self._decided.append(sympy.Eq(symbol, example))
            return example
        symbol = self.create_symbol(example, self._source(), DimDynamic.DYNAMIC)
        self._texts[symbol] = name
        self._named.append(symbol)
        return self.create_symintnode(symbol, hint=example)

    def real(self, text: str, example: float) -> Any:
        """Returns a symbolic float that prints as `text`."""
        symbol = self.create_unspecified_symbol(example, self._source(), DimDynamic.DYNAMIC)
        self._texts[symbol] = text
        self._named.append(symbol)
        value = self.create_symfloatnode(symbol, hint=example)
        if mode := get_proxy_mode():
            # The tracer needs a node for every symbol. Lowering prints the symbol in its place.
            proxy = mode.tracer.create_proxy("call_function", float, (example,), {})
            proxy.node.meta["val"] = value
            set_proxy_slot(value, mode.tracer, Thunk(lambda: proxy))
        return value

    def text(self, value: Any) -> str:
        """Returns a symbolic value as a TorchScript operand."""
        text = self._print(value.node.expr)
        return text if text.isidentifier() or text.isdigit() else f"({text})"

    def _print(self, expression: Any) -> str:
        return str(_Printer(self._texts).doprint(expression)).replace("math.", "torch.")

    def evaluate_expr(self, expression: Any, *args: Any, **kwargs: Any) -> Any:
        result = super().evaluate_expr(expression, *args, **kwargs)
        callers = {frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe())}
        # A condition inside an operation need not be kept, because the operation runs again.
        if "__torch_dispatch__" in callers or not expression.free_symbols:
            return result
        if isinstance(expression, sympy.Expr):
            self._decided.append(sympy.Eq(expression, result, evaluate=False))
        elif "__bool__" in callers or not _is_about_layout(expression):
            self._decided.append(expression if result else sympy.Not(expression))
        return result

    def conditions(self) -> list[str]:
        """Returns the TorchScript conditions under which the trace is valid."""
        fixed = [
            sympy.Eq(symbol, self.replace(symbol), evaluate=False)
            for symbol in self._named
            if self.replace(symbol) != symbol
        ]
        return list(dict.fromkeys(f"({self._print(c)})" for c in [*self._decided, *fixed]))

    @contextlib.contextmanager
    def symbolic_math(self) -> Iterator[None]:
        """Keeps the functions of `math` from turning symbols into constants."""

        def apply(function: Callable[..., float], value: Any, *more: Any) -> Any:
            if more or not isinstance(value, _SYMBOLIC):
                return function(value, *more)
            text = f"torch.{function.__name__}(float({self._print(value.node.expr)}))"
            return self.real(text, function(value.node.hint))

        patches: dict[str, Any] = {n: functools.partial(apply, getattr(math, n)) for n in _MATH}
        with mock.patch.multiple(math, **patches):
            yield


class FloatMarkers(torch.overrides.TorchFunctionMode):  # type: ignore[misc]
    """Passes each symbolic float to PyTorch as a unique nearby number, and remembers its text.

    Many operations turn a symbolic float into a constant, such as `eps` in `layer_norm`. A marker
    arrives in the graph unchanged, where `texts` names it. With `spacing` 0, floats become
    constants, and the trace is valid only for their values.
    """

    def __init__(self, symbols: Symbols, spacing: float) -> None:
        super().__init__()
        self._symbols, self._spacing = symbols, spacing
        self._markers: dict[str, float] = {}

    @property
    def texts(self) -> dict[float, str]:
        return {marker: text for text, marker in self._markers.items()}

    def _mark(self, value: Any) -> float:
        text = self._symbols.text(value)
        if not self._spacing:
            return float(value)
        example, offset = float(value.node.hint), self._spacing + 1e-9 * len(self._markers)
        return self._markers.setdefault(text, example * (1 - offset) if example else offset)

    def __torch_function__(
        self, function: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        if getattr(function, "__name__", "").lstrip("_").startswith("sym_"):
            return function(*args, **(kwargs or {}))
        # These two would round a marker into a constant tensor.
        if function is torch.Tensor.__setitem__ and isinstance(args[2], torch.SymFloat):
            args = (*args[:2], torch.scalar_tensor(self._mark(args[2]), dtype=args[0].dtype))
        elif function is torch.tensor and args and isinstance(args[0], torch.SymFloat):
            function = torch.scalar_tensor
        args, kwargs = tree_map_only(torch.SymFloat, self._mark, (args, kwargs or {}))
        return function(*args, **kwargs)
