"""Decomposes the operations that run on fake tensors, and records those that remain."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import torch
from torch import _prims_common
from torch.utils._python_dispatch import TorchDispatchMode

from warpsmith.graphs import Unsupported, decompositions, shapes
from warpsmith.graphs.graph import Graph, Value
from warpsmith.graphs.symbols import Strictness, Symbols

aten = torch.ops.aten


def _map(kind: Any, function: Any, value: Any) -> Any:
    """Applies a function to the leaves of one type. PyTorch's tree_map is much slower."""
    if isinstance(value, (list, tuple)):
        return [_map(kind, function, item) for item in value]
    if isinstance(value, Mapping):
        return {name: _map(kind, function, item) for name, item in value.items()}
    return function(value) if isinstance(value, kind) else value


def by_name(operation: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    """Returns all arguments of a call under the names of the operation's schema."""
    return {
        parameter.name: args[i]
        if i < len(args)
        else kwargs.get(parameter.name, parameter.default_value)
        for i, parameter in enumerate(operation._schema.arguments)
    }


def _example(number: Any) -> Any:
    return number.node.hint


def _keeps_layout(tensor: Any, shape: Sequence[Any], strides: Sequence[Any], *offset: Any) -> bool:
    """Returns whether new strides differ only where the size is 1, as after a global pooling."""
    if offset or list(shape) != list(tensor.shape):
        return False
    axes = zip(shape, strides, tensor.stride(), strict=True)
    return all(size == 1 or new == old for size, new, old in axes)


class Recorder(TorchDispatchMode):  # type: ignore[misc]
    def __init__(self, graph: Graph, symbols: Symbols) -> None:
        super().__init__()
        self._graph, self._symbols = graph, symbols
        self._active: list[Any] = []  # These operations are being decomposed.

    @classmethod
    def _should_skip_dynamo(cls) -> bool:
        return False

    def __torch_dispatch__(
        self, operation: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        # Queries such as `size` and `device` have no kernel.
        if not torch._C._dispatch_has_kernel(operation.name()):
            return operation(*args, **(kwargs or {}))
        args, kwargs = _map(float, self._symbols.unmarked, (args, kwargs or {}))
        if operation._schema.is_mutable and operation._opname.endswith("_"):
            with self:
                return self._update(operation, args, kwargs)
        if replacement := decompositions.find(operation):
            result = self._decompose(operation, replacement, args, kwargs)
            if operation is aten.scaled_dot_product_attention.default:
                self._record_attention(by_name(operation, args, kwargs), result)
            if result is not NotImplemented:
                return result
        if operation._schema.is_mutable:
            raise Unsupported(f"the operation {operation._opname} is not supported")
        if torch.Tag.nondeterministic_seeded in operation.tags:
            raise Unsupported("the reference draws random numbers")
        if torch.Tag.data_dependent_output in operation.tags:
            raise Unsupported("a size or a branch depends on tensor values")
        return self._record(operation, args, kwargs)

    def _decompose(
        self, operation: Any, replacement: Any, args: Sequence[Any], kwargs: Mapping[str, Any]
    ) -> Any:
        # A primitive runs as an ATen operation, which may decompose into the primitive again.
        if operation.namespace == "prims" and operation in self._active:
            raise Unsupported(f"the operation {operation._opname} is not supported")
        self._active.append(operation)
        try:
            with self:
                return replacement(*args, **kwargs)
        finally:
            self._active.pop()

    def _record_attention(self, arguments: dict[str, Any], decomposed: Any) -> None:
        """Records the operation beside its decomposition, so that the generator can use either."""
        read = _map(torch.Tensor, self._graph.read, arguments | {"decomposed": decomposed})
        value = read["decomposed"].like()
        self._graph.add("scaled_dot_product_attention", read, [value])
        self._graph.bind(decomposed, value)

    def _update(self, operation: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        """Records an in-place operation as its functional form and a write."""
        if operation is aten.as_strided_.default and _keeps_layout(*args):
            return args[0]
        name = operation._opname.replace("__i", "__") if "__" in operation._opname else ""
        functional = getattr(aten, name or operation._opname[:-1].removesuffix("_impl"), None)
        if functional is None or torch.Tag.inplace_view in operation.tags:
            raise Unsupported(f"the operation {operation._opname} is not supported")
        result = aten.copy.default(args[0], functional(*args, **kwargs))
        self._graph.write(args[0], self._graph.read(result))
        return args[0]

    def _record(self, operation: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        name, arguments = operation._opname, by_name(operation, args, kwargs)
        if not decompositions.is_kept(operation):
            name = operation.__name__.removesuffix(".default")
        with self._symbols.strictness(Strictness.NONE):
            result = shapes.infer(name, arguments, self._symbols)
            if result is None:
                # Floats affect no other operation's shape, and PyTorch often rejects symbolic ones.
                if name != "arange":
                    args, kwargs = _map(torch.SymFloat, _example, (args, kwargs))
                result = operation(*args, **kwargs)
        tensors = list(result) if isinstance(result, (list, tuple)) else [result]
        if not any(map(torch.is_tensor, tensors)):
            return result
        if name in decompositions.COMPARISONS:
            arguments["dtype"] = _prims_common.elementwise_dtypes(
                *args, type_promotion_kind=_prims_common.ELEMENTWISE_TYPE_PROMOTION_KIND.DEFAULT
            )[1]
        elif name in decompositions.RESHAPES:
            name, arguments = "reshape", {"self": args[0]}
        elif name in ("full_like", "empty_like", "copy"):
            del arguments["self"]  # Only its shape and its dtype matter.
        tensors = [tensor for tensor in tensors if tensor is not None]
        values = [Value(tensor.dtype, list(tensor.shape)) for tensor in tensors]
        node = self._graph.add(name, _map(torch.Tensor, self._graph.read, arguments), values)
        if operation.is_view and "self" in arguments and len(tensors) == 1:
            self._graph.bind_view(tensors[0], args[0], node)
        else:
            for tensor, value in zip(tensors, values, strict=True):
                self._graph.bind(tensor, value)
        return result
