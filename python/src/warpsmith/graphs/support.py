"""Tells whether the kernel generator supports one operation of an FX graph."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Iterable, Mapping
from typing import Any

import torch
from torch._dispatch.python import enable_python_dispatcher
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils._python_dispatch import _disable_current_modes
from torch.utils._pytree import tree_leaves, tree_map_only

from warpsmith.graphs import Unsupported, decompositions
from warpsmith.graphs.graph import Graph, Value
from warpsmith.graphs.recorder import Recorder, by_name
from warpsmith.graphs.symbols import Strictness, Symbols
from warpsmith.importer.problem import DTYPES

# These limits and the conditions in `_condition` are those of generator/aten.
_MAX_SCATTERED = 16
_MAX_TOP_K = 32
_MAX_INTEGER_EXPONENT = 16
_PRIMITIVES = ("convert_element_type", "iota")
_SYMBOLIC = (torch.SymInt, torch.SymFloat, torch.SymBool)


def _at_most(number: Any, limit: int) -> bool:
    return isinstance(number, int) and number <= limit


def _stores_under_mask(arguments: Mapping[str, Any]) -> bool:
    dtypes = [getattr(index, "dtype", None) for index in arguments["indices"]]
    return dtypes == [torch.bool] and not arguments["values"].shape


def _condition(name: str, arguments: Mapping[str, Any], dtype: Any, uses_second: bool) -> str:
    """Returns the form of a kept operation that has no lowering, or an empty string."""
    if name in ("scatter", "scatter_add"):
        shape = arguments["index"].shape
        if not shape or not _at_most(shape[arguments["dim"]], _MAX_SCATTERED):
            return f"with more than {_MAX_SCATTERED} indices along its dimension"
    elif name == "index_put" and not _stores_under_mask(arguments):
        return "unless it stores one number under a mask"
    elif name == "topk" and not (arguments["self"].shape and _at_most(arguments["k"], _MAX_TOP_K)):
        return f"for more than {_MAX_TOP_K} elements"
    elif name in ("cummax", "cummin") and uses_second:
        return "with its indices"
    elif name in ("any", "all") and arguments.get("dim") in ([], ()):
        return "with an empty list of axes"
    elif dtype.is_floating_point:
        return ""
    elif name == "pow" and not _at_most(arguments["exponent"], _MAX_INTEGER_EXPONENT):
        return "for integers with this exponent"
    elif "max_pool" in name:
        return "for integers"
    return ""


def _check_kept(name: str, arguments: Mapping[str, Any], dtype: Any, uses_second: bool) -> None:
    if condition := _condition(name, arguments, dtype, uses_second):
        raise Unsupported(f"the operation {name} is not supported {condition}")


def _check_dtypes(tensors: Iterable[Any]) -> None:
    for tensor in tensors:
        if (name := str(tensor.dtype).removeprefix("torch.")) not in DTYPES:
            raise Unsupported(f"the dtype {name} is not supported")


@dataclasses.dataclass(frozen=True)
class _Example:
    """A tensor with its example sizes."""

    dtype: Any
    shape: tuple[int, ...]
    strides: tuple[int, ...]


def _hashable(value: Any) -> Any:
    if isinstance(value, (list, tuple)):
        return tuple(map(_hashable, value))
    if isinstance(value, torch.Tensor):
        return _Example(value.dtype, _hashable(value.shape), _hashable(value.stride()))
    if isinstance(value, torch.device):
        return torch.device("cpu")
    if isinstance(value, _SYMBOLIC) and value.node.hint is None:
        raise Unsupported("a size or a branch depends on tensor values")
    return value.node.hint if isinstance(value, _SYMBOLIC) else value


def _check_decomposition(operation: Any, args: Any, kwargs: Any) -> None:
    symbols, graph = Symbols([{}], {}, 0.0), Graph()

    def fake(example: _Example) -> Any:
        tensor = torch.empty_strided(example.shape, example.strides, dtype=example.dtype)
        graph.bind(tensor, Value(example.dtype, example.shape))
        return tensor

    mode = FakeTensorMode(shape_env=symbols, allow_fallback_kernels=False)
    with _disable_current_modes(), torch.inference_mode(), enable_python_dispatcher(), mode:
        args, kwargs = tree_map_only(_Example, fake, (args, dict(kwargs)))
        with Recorder(graph, symbols), symbols.strictness(Strictness.NUMBERS):
            results = tree_leaves(operation(*args, **kwargs))
        nodes, used = graph.live([graph.read(r) for r in results if torch.is_tensor(r)])
    for node in nodes:
        _check_dtypes(node.results)
        if node.operation not in decompositions.LOWERED:
            raise Unsupported(f"the operation {node.operation} is not supported")
        uses_second = not used.isdisjoint(node.results[1:])
        _check_kept(node.operation, node.arguments, node.results[0].dtype, uses_second)


@functools.lru_cache(maxsize=4096)
def _decomposition_reason(operation: Any, args: Any, kwargs: Any) -> str | None:
    try:
        _check_decomposition(operation, args, kwargs)
    except Unsupported as reason:
        return str(reason)
    except Exception as error:  # A decomposition may raise anything, as it may in the tracer.
        return f"tracing {operation._opname} failed with {type(error).__name__}"
    return None


def _reason(node: Any) -> str | None:
    operation = node.target
    args, kwargs = torch.fx.node.map_arg((node.args, node.kwargs), lambda n: n.meta["val"])
    results = list(filter(torch.is_tensor, tree_leaves(node.meta.get("val"))))
    _check_dtypes([*filter(torch.is_tensor, tree_leaves((args, kwargs))), *results])
    name = operation._opname
    if operation.namespace == "prims" and name in _PRIMITIVES:
        return None
    if operation.namespace != "aten" or operation._schema.is_mutable or not results:
        return f"the operation {name} is not supported"
    if decompositions.find(operation) is not None or name == "as_strided":
        return _decomposition_reason(operation, _hashable(args), _hashable(list(kwargs.items())))
    if not decompositions.is_kept(operation):
        return f"the operation {name} is not supported"
    if torch.Tag.dynamic_output_shape in operation.tags and any(
        getattr(index, "dtype", None) in (torch.bool, torch.uint8) for index in args[1]
    ):
        return "a size or a branch depends on tensor values"
    uses_second = any(user.users and user.args[1:] != (0,) for user in node.users)
    _check_kept(name, by_name(operation, args, kwargs), results[0].dtype, uses_second)
    return None


def unsupported_reason(node: Any) -> str | None:
    """Returns why the generator has no lowering for a call of an operator, or None if it has one.

    The node and its inputs have their values in `meta["val"]`. The primitives
    `convert_element_type` and `iota` count as supported, because ATen has their equivalents.
    """
    try:
        return _reason(node)
    except Unsupported as reason:
        return str(reason)
