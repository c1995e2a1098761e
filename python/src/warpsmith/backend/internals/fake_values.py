"""Reads symbolic sizes, and runs operators on fake tensors."""

from collections.abc import Callable, Sequence
from typing import Any

import torch
import torch._dynamo
from torch._guards import CompileContext
from torch._subclasses.fake_tensor import FakeTensor, FakeTensorMode
from torch.fx.experimental import symbolic_shapes
from torch.fx.experimental.proxy_tensor import make_fx


def has_hint(size: Any) -> bool:
    """Returns False for a size that depends on the values in a tensor."""
    return isinstance(size, int) or size.node.hint is not None


def hint(size: Any) -> int:
    """Returns a size's value in the call that is being compiled, without adding a guard."""
    return size if isinstance(size, int) else int(size.node.hint)


def number_of(value: Any) -> Any:
    """Returns a number's value in the call that is being compiled, or else None."""
    if isinstance(value, (torch.SymInt, torch.SymFloat, torch.SymBool)):
        return value.node.pytype(value.node.hint) if has_hint(value) else None
    return value if isinstance(value, (int, float)) else None


def expression(size: Any) -> Any:
    """Returns an integer, or the SymPy expression of a symbolic size."""
    if isinstance(size, int):
        return size
    return int(size.node.expr) if size.node.expr.is_number else size.node.expr


def may_guard(size: Any) -> bool:
    """Returns whether a guard on a symbolic size is harmless.

    Dynamo rejects a guard within a range that the user has declared, and it stops compiling a
    function after a few guard failures.
    """
    compile_id = CompileContext.current_compile_id()
    count = compile_id and compile_id.frame_compile_id
    if count is None or 2 * count >= torch._dynamo.config.recompile_limit:
        return False
    return not any(
        isinstance(constraint, symbolic_shapes.StrictMinMaxConstraint)
        for tracked in size.node.shape_env.tracked_fakes or ()
        for constraint in getattr(tracked.symbolic_context, "constraint_sizes", None) or ()
    )


def evaluate_fake(target: Any, args: Sequence[Any], like: Any) -> Any:
    """Calls an operator on fake tensors. `like` is a fake tensor of the same graph."""
    with like.fake_mode, torch._dispatch.python.enable_python_dispatcher():
        return target(*args)


def is_plain_fake(value: Any) -> bool:
    """Returns whether a value of a graph stands for an ordinary tensor."""
    return isinstance(value, FakeTensor)


def making_fakes() -> Any:
    """Returns a context in which new tensors are fake."""
    return FakeTensorMode()


def trace_functional(function: Callable[..., Any], inputs: Sequence[Any], device: Any) -> Any:
    """Returns the ATen graph for contiguous tensors of each (shape, dtype), or None on failure.

    Its only mutations are final copies into its inputs.
    """
    with torch._guards.tracing(None), FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad():
        tensors = [torch.empty(shape, dtype=dtype, device=device) for shape, dtype in inputs]
        try:
            return make_fx(torch.func.functionalize(lambda *given: function(*given)))(*tensors)
        except RuntimeError:
            return None
