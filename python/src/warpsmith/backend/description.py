"""Describes ATen graphs and their regions as data, from which another process can run them.

A description has the sizes of the call that is being compiled, and only PyTorch's own operators.
The result of any other node, such as a custom operator or a collective, becomes an input. The
process that runs a description therefore needs none of the user's code or state.
"""

from __future__ import annotations

import dataclasses
import operator
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch.fx.node import map_aggregate

from warpsmith.backend import aten_graphs, capture, extraction, operations
from warpsmith.backend.capture import Place
from warpsmith.backend.extraction import Occurrence, Port
from warpsmith.backend.internals import fake_values, schemas
from warpsmith.backend.operations import value_of
from warpsmith.backend.region import Region, Value

_GETITEM = "getitem"


@dataclass(frozen=True)
class Layout:
    """A tensor without its values."""

    shape: tuple[int, ...]
    dtype: Any
    device: Any
    strides: tuple[int, ...] = dataclasses.field(compare=False)

    @classmethod
    def of(cls, value: Any) -> Layout | None:
        """Returns None for anything but a strided tensor whose sizes are known."""
        if not torch.is_tensor(value) or value.layout != torch.strided or value.is_nested:
            return None
        if not all(map(fake_values.has_hint, (*value.shape, *value.stride()))):
            return None
        shape, strides = (
            tuple(map(fake_values.hint, one)) for one in (value.shape, value.stride())
        )
        return cls(shape, value.dtype, value.device, strides)

    def empty(self) -> Any:
        return torch.empty_strided(self.shape, self.strides, dtype=self.dtype, device=self.device)

    def drawn(self) -> Any:
        """Returns random values. Integers are zeros, which are valid as indices."""
        tensor = torch.zeros_like(self.empty())
        if self.dtype == torch.bool:
            return tensor.bernoulli_()
        return tensor.copy_(torch.randn(self.shape)) if self.dtype.is_floating_point else tensor


@dataclass(frozen=True)
class Operation:
    """A call of an operator. Its arguments name earlier results by `Value`."""

    target: str
    args: Any
    kwargs: Any
    layout: Layout | None


def _relinked(place: Occurrence, nodes: Mapping[Any, Any]) -> Occurrence:
    """Returns an occurrence on the values of `nodes`, without the members that `nodes` lacks."""
    inputs, outputs = (
        [Port(nodes[port.node], port.order) for port in ports]
        for ports in (place.inputs, place.outputs)
    )
    members = [nodes[node] for node in place.nodes if node in nodes]
    return Occurrence(place.region, members, inputs, outputs, place.dims)


@dataclass(frozen=True)
class Graph:
    """An ATen graph with static sizes, whose nodes are names.

    The inputs in `saved` are outputs of the forward graph. `places` has static regions, and
    `regions` has the same ones with the symbolic sizes of the caller's graph.
    """

    inputs: dict[str, Layout]
    saved: frozenset[str]
    operations: dict[str, Operation]
    outputs: list[str]
    places: list[Place]
    regions: list[Region]
    is_random: bool

    @property
    def arguments(self) -> dict[str, Layout]:
        """Returns the inputs that no earlier graph computes."""
        return {name: layout for name, layout in self.inputs.items() if name not in self.saved}

    def layout_of(self, name: str) -> Any:
        return self.inputs.get(name) or self.operations[name].layout

    def build(self) -> tuple[Any, list[Place]]:
        """Returns a new GraphModule with fake values on its tensors, and the regions in it."""
        graph = torch.fx.Graph()
        nodes = {name: graph.placeholder(name) for name in self.inputs}
        for name, call in self.operations.items():
            args, kwargs = map_aggregate(
                (call.args, call.kwargs), lambda a: nodes[a.name] if isinstance(a, Value) else a
            )
            is_item = call.target == _GETITEM
            target = operator.getitem if is_item else schemas.operator_named(call.target)
            nodes[name] = graph.call_function(target, args, kwargs)
        graph.output(tuple(nodes[name] for name in self.outputs))
        with fake_values.making_fakes():
            for name, node in nodes.items():
                if layout := self.layout_of(name):
                    node.meta["val"] = layout.empty()
        places = [(_relinked(place, nodes), found) for place, found in self.places]
        return torch.fx.GraphModule(torch.nn.Module(), graph), places


def _portable_name(node: Any) -> str | None:
    """Returns the name of an operator that every process has and whose result is defined."""
    if node.target is operator.getitem:
        return _GETITEM
    if not schemas.is_operator(node.target) or node.target.namespace not in ("aten", "prims"):
        return None
    if node.target is torch.ops.aten.view.default:
        return "aten.reshape.default"  # A view fails where the real strides are not the fake ones.
    return None if "empty" in node.target.__name__ else str(node.target)


def _static(place: Occurrence) -> Occurrence:
    sizes = [fake_values.hint(source.value(value_of(source.node))) for source in place.dims]
    region = place.region.at(dict(zip(place.region.dims, sizes, strict=True)))
    return dataclasses.replace(place, region=region, dims=[])


def _graph(module: Any, forward: Graph | None) -> Graph:
    inputs: dict[str, Layout] = {}
    calls: dict[str, Operation] = {}
    known: dict[Any, Any] = {}
    # The operands of the omitted nodes are outputs too, so that they are still computed.
    outputs: list[Any] = []
    for node in module.graph.nodes:
        value = value_of(node)
        if (number := fake_values.number_of(value)) is not None:
            known[node] = number
            continue
        layout, name = Layout.of(value), _portable_name(node)
        has_operands = all(operand in known for operand in node.all_input_nodes)
        if name and has_operands and (layout or isinstance(value, (tuple, list))):
            args, kwargs = torch.fx.map_arg((node.args, node.kwargs), known.__getitem__)
            calls[node.name], known[node] = Operation(name, args, kwargs, layout), Value(node.name)
            continue
        if not operations.name_of(node).startswith("_assert"):
            outputs += [one for one in node.all_input_nodes if Layout.of(value_of(one))]
        if layout:
            inputs[node.name], known[node] = layout, Value(node.name)
    parts, whole = extraction.occurrences(module.graph)
    static = capture.places_of(list(map(_static, parts)), whole and _static(whole), bool(forward))
    names = {node: node.name for node, value in known.items() if isinstance(value, Value)}
    placeholders = {node.name for node in module.graph.find_nodes(op="placeholder")}
    return Graph(
        inputs,
        frozenset(placeholders.intersection(forward.outputs if forward else ())),
        calls,
        list(dict.fromkeys(node.name for node in outputs)),
        [(_relinked(place, names), found) for place, found in static],
        [place.region for place in [*parts, whole] if place],
        any(map(operations.is_random, module.graph.nodes)),
    )


def _known_values(module: Any, given: Sequence[Any]) -> dict[str, Any]:
    """Returns the values of a graph's constants, and of the inputs that are among `given`.

    AOTAutograd keeps the order of the inputs, but it may add, merge or unwrap some.
    """
    found = {
        node.name: operator.attrgetter(node.target)(module)
        for node in module.graph.find_nodes(op="get_attr")
    }
    unused = dict(enumerate(map(Layout.of, given)))
    for node in module.graph.find_nodes(op="placeholder"):
        if layout := Layout.of(value_of(node)):
            index = next((index for index, other in unused.items() if other == layout), None)
            if index is not None:
                found[node.name] = given[index]
                del unused[index]
    plain = (torch.Tensor, torch.nn.Parameter)
    return {name: one for name, one in found.items() if type(one) in plain and not one.is_meta}


def describe(
    module: Any, inputs: Sequence[Any], compile: bool, settings: Mapping[str, Any]
) -> tuple[list[Graph], list[Any]]:
    """Returns the forward and the backward graph of a Dynamo graph, and their arguments' values.

    Inference has no backward graph. An unknown value is None, and the others are the user's own
    tensors. The graphs are Inductor's if `compile` is set. No operation runs.
    """
    graphs: list[Graph] = []
    values: list[Any] = []
    for aten in aten_graphs.trace(module, inputs, compile, settings):
        known = _known_values(aten, [] if graphs else aten_graphs.real_inputs(module, inputs))
        graphs.append(_graph(aten, graphs[0] if graphs else None))
        values += map(known.get, graphs[-1].arguments)
    return graphs, values


def chained(
    graphs: Sequence[Graph], functions: Sequence[Callable[..., Any]]
) -> Callable[..., list[Sequence[Any]]]:
    """Returns a function that takes the arguments of all graphs, and returns each graph's outputs.

    It runs each of `functions` on the inputs of its graph.
    """

    def step(*arguments: Any) -> list[Sequence[Any]]:
        given, results = iter(arguments), []
        saved: dict[str, Any] = {}
        for graph, function in zip(graphs, functions, strict=True):
            inputs = [saved[name] if name in graph.saved else next(given) for name in graph.inputs]
            results.append(function(*inputs))
            saved = dict(zip(graph.outputs, results[-1], strict=True))
        return results

    return step
