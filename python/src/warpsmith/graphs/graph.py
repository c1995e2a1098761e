"""A functional graph of ATen operations. A write to a view becomes a new value of its base."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Sequence
from typing import Any

import torch
from torch.utils._pytree import tree_leaves

from warpsmith.graphs import Unsupported
from warpsmith.graphs.expressions import Writer


@dataclasses.dataclass(eq=False)
class Value:
    """A tensor that never changes."""

    dtype: Any
    shape: Sequence[Any]

    def like(self) -> Value:
        return Value(self.dtype, self.shape)


@dataclasses.dataclass(eq=False)
class Node:
    operation: str
    arguments: dict[str, Any]  # They have the names and the order of the operation's schema.
    results: list[Value]
    origin: str  # This is the operation of the reference that decomposed into this one.


@dataclasses.dataclass(eq=False)
class _Binding:
    """The current value of a fake tensor. A view also has its base and the node that reads it."""

    tensor: Any  # The reference keeps the tensor's id unique.
    value: Value
    base: _Binding | None = None
    view: Node | None = None


class Graph:
    def __init__(self) -> None:
        self.origin = ""
        self._nodes: list[Node] = []
        self._bindings: dict[int, _Binding] = {}

    def add(self, operation: str, arguments: dict[str, Any], results: list[Value]) -> Node:
        self._nodes.append(Node(operation, arguments, results, self.origin))
        return self._nodes[-1]

    def bind(self, tensor: Any, value: Value) -> None:
        self._bindings[id(tensor)] = _Binding(tensor, value)

    def bind_view(self, tensor: Any, base: Any, view: Node) -> None:
        if tensor is not base:
            self._bindings[id(tensor)] = _Binding(tensor, view.results[0], self._find(base), view)

    def read(self, tensor: Any) -> Value:
        return self._read(self._find(tensor))

    def write(self, tensor: Any, value: Value) -> None:
        binding = self._find(tensor)
        while binding.base and binding.view:
            value = self._scatter(binding.view, self._read(binding.base), value)
            binding = binding.base
        binding.value = value

    def _find(self, tensor: Any) -> _Binding:
        if id(tensor) not in self._bindings:
            raise Unsupported(f"the operation {self.origin} needs a constant tensor")
        return self._bindings[id(tensor)]

    def _read(self, binding: _Binding) -> Value:
        if binding.base and binding.view:
            base, view = self._read(binding.base), binding.view
            if view.arguments["self"] is not base:
                binding.value = binding.value.like()
                arguments = view.arguments | {"self": base}
                binding.view = self.add(view.operation, arguments, [binding.value])
        return binding.value

    def _scatter(self, view: Node, base: Value, value: Value) -> Value:
        """Returns `base` with `value` in the place of its view."""
        result = base.like()
        if view.operation == "reshape":
            self.add("reshape", {"self": value}, [result])
        elif view.operation == "permute":
            order = [axis % len(base.shape) for axis in view.arguments["dims"]]
            inverse = [order.index(axis) for axis in range(len(order))]
            self.add("permute", {"self": value, "dims": inverse}, [result])
        elif view.operation in ("slice", "select"):
            arguments = view.arguments | {"self": base, "src": value}
            self.add(f"{view.operation}_scatter", arguments, [result])
        else:
            raise Unsupported(f"a write through the view {view.operation} is not supported")
        return result

    def live(self, outputs: Sequence[Value]) -> tuple[list[Node], set[Value]]:
        """Returns the nodes and the values that the outputs depend on."""
        nodes, used = [], set(outputs)
        for node in reversed(self._nodes):
            if used.intersection(node.results):
                nodes.append(node)
                used.update(v for v in tree_leaves(node.arguments) if isinstance(v, Value))
        return nodes[::-1], used

    def to_json(self, outputs: Sequence[Value], writer: Writer) -> dict[str, Any]:
        """Returns the nodes that the outputs depend on."""
        nodes, used = self.live(outputs)
        writer.find_exact_divisions(_reshapes(nodes))
        numbers: dict[Value, int] = {}

        def define(value: Value) -> Any:
            if value not in used:
                return None
            numbers[value] = len(numbers)
            return {"dtype": _dtype_name(value.dtype), "shape": list(map(writer.size, value.shape))}

        def encode(argument: Any) -> Any:
            if isinstance(argument, Value):
                return {"tensor": numbers[argument]}
            if argument is None or isinstance(argument, (bool, str)):
                return argument
            if isinstance(argument, (int, torch.SymInt)):
                return {"integer": writer.integer(argument)}
            if isinstance(argument, (float, torch.SymFloat)):
                return {"real": writer.real(argument)}
            if isinstance(argument, (list, tuple)):
                return list(map(encode, argument))
            if isinstance(argument, complex):
                raise Unsupported("complex numbers are not supported")
            return _dtype_name(argument) if isinstance(argument, torch.dtype) else None

        encoded = [
            {
                "operation": node.operation,
                "origin": node.origin,
                "arguments": {name: encode(value) for name, value in node.arguments.items()},
                "results": list(map(define, node.results)),
            }
            for node in nodes
        ]
        return {"nodes": encoded, "outputs": [numbers[value] for value in outputs]}


def _reshapes(nodes: Sequence[Node]) -> Iterator[tuple[Sequence[Any], Sequence[Any]]]:
    for node in nodes:
        if node.operation == "reshape":
            yield node.arguments["self"].shape, node.results[0].shape


def _dtype_name(dtype: Any) -> str:
    return str(dtype).removeprefix("torch.")
