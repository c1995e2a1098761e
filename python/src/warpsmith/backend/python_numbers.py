"""Keeps compiled code correct when the Python numbers that a graph reads change between calls.

Like `internals`, this module uses private interfaces of PyTorch's compiler.

A changing float costs a compilation per value, unless it is only a factor, a summand or a bound in
a comparison. PyTorch's compiler raises an error if such a float is negative and the base of `**`. A
changing integer costs a compilation per value if it is an exponent under autograd, or an operand of
`%` with a float.
"""

from __future__ import annotations

import contextlib
import operator
import weakref
from collections.abc import Iterator
from typing import Any
from unittest import mock

import torch
from torch._dynamo.symbolic_convert import TensorifyState
from torch._functorch._aot_autograd import graph_compile
from torch._guards import TracingContext
from torch.fx.passes import _tensorify_python_scalars as tensorify
from torch.utils._sympy import functions as symbolic_functions
from torch.utils._sympy.symbol import SymT, symbol_is_type

from warpsmith import pytorch_releases
from warpsmith.backend.internals.fake_values import has_hint
from warpsmith.backend.internals.inductor import without_autograd_cache

_first_floats: weakref.WeakKeyDictionary[Any, dict[str, float]] = weakref.WeakKeyDictionary()


def _is_float_input(value: Any) -> bool:
    """Returns whether a graph's fake input is the tensor in which Dynamo passes a Python float."""
    number = getattr(value, "item_memo", None)
    return isinstance(number, torch.SymFloat) and has_hint(number)


def _is_arithmetic(term: Any) -> bool:
    """Returns whether an expression only adds, multiplies and divides its Python floats."""
    if term.is_Symbol or not any(symbol_is_type(one, SymT.FLOAT) for one in term.free_symbols):
        return True
    is_basic = term.is_Add or term.is_Mul or isinstance(term, symbolic_functions.FloatTrueDiv)
    return is_basic and all(map(_is_arithmetic, term.args))


def _needs_constant(node: Any) -> bool:
    """Returns whether PyTorch's pass over floats would mishandle the number that a node computes.

    The pass drops keyword arguments, such as the `alpha` of `add`. It fails on functions such as
    `%`, and its guard on their result can accept any value.
    """
    value = node.meta.get("val")
    if not isinstance(value, (torch.SymFloat, torch.SymInt)) or not has_hint(value):
        return False
    loses_keywords = isinstance(value, torch.SymFloat) and any(
        user.target in tensorify.SUPPORTED_OPS and user.kwargs and node in user.args
        for user in node.users
    )
    term = value.node.expr
    has_remainder = isinstance(value, torch.SymFloat) and term.has(symbolic_functions.PythonMod)
    return loses_keywords or bool(node.users) and (has_remainder or not _is_arithmetic(term))


def _tensorify_safely(module: Any, shape_env: Any, fake_mode: Any) -> None:
    """Runs PyTorch's pass that turns floats into tensors, with guarded constants where it errs."""
    symbols = set()
    for node in filter(_needs_constant, module.graph.nodes):
        number = node.meta["val"].node
        symbols |= number.expr.free_symbols
        node.replace_all_uses_with(number.pytype(number.hint))
    tensorify.tensorify_python_scalars(module, shape_env, fake_mode)
    for symbol in sorted(symbols, key=str):
        # Without a hint, PyTorch 2.12 to 2.15 would guard the value rounded to an integer.
        shape_env.evaluate_expr(symbol, shape_env.backed_var_to_val[symbol])


def _fix_integer_exponents(module: Any) -> None:
    """Turns symbolic integer exponents into guarded constants, because autograd fails on them."""
    powers = operator.pow, operator.ipow, torch.pow, "pow", "pow_"
    for node in module.graph.nodes:
        result = node.meta.get("example_value")
        if node.target not in powers or not getattr(result, "requires_grad", False):
            continue
        for operand in node.all_input_nodes:
            value = operand.meta.get("example_value")
            if isinstance(value, torch.SymInt) and has_hint(value):
                node.replace_input_with(operand, int(value))
                module.recompile()


@contextlib.contextmanager
def following_changes(module: Any) -> Iterator[None]:
    """Makes the code that is compiled from a Dynamo graph follow changes of its Python numbers.

    AOTAutograd guards a float that it turns into a constant, but its cache keeps only the guards on
    integers. A hit would therefore run with the float of an earlier call or process. Inductor's own
    cache stays on, because its key contains the constant.
    """
    pytorch_releases.require("2.11", "2.16")
    _fix_integer_exponents(module)
    inputs = [node.meta.get("example_value") for node in module.graph.find_nodes(op="placeholder")]
    with contextlib.ExitStack() as stack:
        stack.enter_context(
            mock.patch.object(graph_compile, "tensorify_python_scalars", _tensorify_safely)
        )
        if any(map(_is_float_input, inputs)):
            stack.enter_context(without_autograd_cache())
        yield


def fix_steady_floats(module: Any) -> None:
    """Makes Dynamo trace again with constants for the symbolic floats that have never changed.

    `dynamic=True` turns every float, such as a norm's epsilon, into an input of the graph, whereas
    a kernel has it as a constant.
    """
    first_values = _first_floats.setdefault(TracingContext.get_traced_code()[0], {})
    steady = []
    for node in module.graph.find_nodes(op="call_method", target="item"):
        value, source = node.meta.get("example_value"), node.args[0]
        if isinstance(value, torch.SymFloat) and has_hint(value) and source.op == "placeholder":
            if first_values.setdefault(source.name, value.node.hint) == value.node.hint:
                steady.append(str(value.node.expr))
    if not all(map(TensorifyState.should_specialize, steady)):
        for name in steady:
            TensorifyState.specialize(name)
        raise torch._dynamo.exc.TensorifyScalarRestartAnalysis
