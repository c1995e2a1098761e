"""Turns a group of nodes into a region in canonical form, and records where it came from.

Equal computations must get one key although their traces differ. Views are therefore reduced to
a few operations and merged, inner copies are dropped, and values are renumbered.
"""

from __future__ import annotations

import itertools
import json
import math
import operator
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import torch

from warpsmith.backend import compared_values, operations, partition, sizes, views
from warpsmith.backend.internals import fake_values, schemas
from warpsmith.backend.operations import Role, memory_order, name_of, value_of
from warpsmith.backend.region import Region
from warpsmith.importer.problem import DTYPES

aten = torch.ops.aten
_IGNORED_KEYWORDS = ("device", "layout", "pin_memory", "memory_format", "non_blocking")
_LAYOUT_VIEWS = views.RESHAPES | views.PERMUTATIONS


@dataclass(frozen=True)
class Port:
    """A tensor at a region's border. The region has it permuted by `order`."""

    node: Any
    order: list[int]


@dataclass(frozen=True)
class DimensionSource:
    """A dimension is `node`, or that tensor's size along `axis`, divided by `factor`."""

    node: Any
    axis: int | None
    factor: int

    def value(self, of_node: Any) -> Any:
        return (of_node if self.axis is None else of_node.shape[self.axis]) // self.factor


@dataclass(frozen=True)
class Occurrence:
    """A region at one place of a graph."""

    region: Region
    nodes: list[Any]
    inputs: list[Port]
    outputs: list[Port]
    dims: list[DimensionSource]

    @property
    def device(self) -> Any:
        return value_of(self.outputs[0].node).device


@dataclass(eq=False)
class _Term:
    """A value of the region. An input has a `port` instead of an operator."""

    operator: Any = None
    args: Sequence[Any] = ()
    kwargs: Mapping[str, Any] = field(default_factory=dict)
    shape: Sequence[Any] = ()
    port: Port | None = None


def inverse(order: Sequence[int]) -> list[int]:
    return sorted(range(len(order)), key=order.__getitem__)


def _is_same_shape(first: Sequence[Any], second: Sequence[Any]) -> bool:
    return list(map(fake_values.expression, first)) == list(map(fake_values.expression, second))


def _reshape(term: _Term, shape: Sequence[Any]) -> _Term:
    if term.operator is aten.reshape.default:
        term = term.args[0]
    if _is_same_shape(term.shape, shape):
        return term
    return _Term(aten.reshape.default, (term, list(shape)), shape=shape)


def _contiguous(term: _Term) -> _Term:
    """Flattens a term and restores its shape, which copies it unless it is contiguous."""
    flat = _Term(aten.reshape.default, (term, [math.prod(term.shape)]))
    return _Term(aten.reshape.default, (flat, list(term.shape)), shape=term.shape)


def _permute(term: _Term, order: Sequence[int]) -> _Term:
    if term.operator is aten.permute.default:
        term, order = term.args[0], [term.args[1][axis] for axis in order]
    if list(order) == sorted(order):
        return term
    return _Term(aten.permute.default, (term, order), shape=[term.shape[axis] for axis in order])


def _order_of(name: str, rank: int, settings: Sequence[Any]) -> list[int]:
    if name == "permute":
        return [axis % rank for axis in settings[0]]
    order = list(range(rank))
    if rank > 1:
        first, second = settings or (0, 1)
        order[first], order[second] = order[second], order[first]
    return order


def _attention(target: Any, args: Any, kwargs: Any) -> tuple[Any, Any, Any]:
    """Returns the public call that equals the first result of a device's attention kernel."""
    named = schemas.arguments_by_name(target, args, kwargs)
    settings = {
        "attn_mask": named.get("attn_mask") or named.get("attn_bias"),
        "is_causal": named.get("is_causal", False),
        "scale": named.get("scale"),
        "enable_gqa": not _is_same_shape(args[0].shape[1:2], args[1].shape[1:2]),
    }
    return aten.scaled_dot_product_attention.default, args[:3], settings


def _portable(name: str, target: Any, args: Any, kwargs: Any) -> tuple[Any, Any, Any]:
    """Returns the ATen call that equals one of Inductor's primitives or a device's own operator."""
    if operations.is_attention(name):
        return _attention(target, args, kwargs)
    if name == "convert_element_type":
        return aten._to_copy.default, args[:1], {"dtype": args[1]}
    if name == "iota":
        start, step = kwargs["start"], kwargs["step"]
        bounds = (start, start + args[0] * step, step)
        return aten.arange.start_step, bounds, {"dtype": kwargs["dtype"]}
    if name == "rev":
        return aten.flip.default, args, {}
    if name == "fma":
        return aten.add.Tensor, (_Term(aten.mul.Tensor, args[:2]), args[2]), {}
    if name == operations.LOW_MEMORY_POOL:
        is_planar = len(args[1]) == 2
        pool = aten.max_pool2d_with_indices if is_planar else aten.max_pool3d_with_indices
        return pool.default, args, kwargs
    return target, args, kwargs


def _is_whole_slice(node: Any) -> bool:
    """Returns whether a node slices nothing off. Static traces omit some of these."""
    return name_of(node) in ("slice", "slice_backward") and _is_same_shape(
        value_of(node).shape, value_of(node.args[0]).shape
    )


def _keeps_elements(view: Any) -> bool:
    return name_of(view) in _LAYOUT_VIEWS or _is_whole_slice(view)


def _is_copy(node: Any) -> bool:
    name = name_of(node)
    return name in operations.COPIES or name == "slice_backward" and _is_whole_slice(node)


def _reorders(node: Any) -> bool:
    """Returns whether a node copies a tensor into another memory order."""
    return _is_copy(node) and memory_order(value_of(node)) != memory_order(value_of(node.args[0]))


class _Terms:
    """Builds the terms of one group."""

    def __init__(self, group: Sequence[Any], roles: partition.Roles, is_whole: bool) -> None:
        self._members, self._roles, self._is_whole = set(group), roles, is_whole
        self._terms: dict[Any, _Term] = {}
        # The caller of the region can read each of these symbolic sizes from a node and an axis.
        self.available: dict[Any, tuple[Any, int | None]] = {}

    def _is_input(self, node: Any) -> bool:
        """Views that only change the layout of an input stay outside, where they are free."""
        while not self._is_whole and self._roles[node] is Role.VIEW and _keeps_elements(node):
            node = node.args[0]
        return node not in self._members and self._roles[node] not in (Role.VIEW, Role.FACTORY)

    def of(self, node: Any) -> Any:
        value = value_of(node)
        if isinstance(value, (int, torch.SymInt)):
            self.available.setdefault(fake_values.expression(value), (node, None))
            return value
        if node not in self._terms:
            if self._is_input(node):
                self._terms[node] = self._input(node)
            elif _is_copy(node) or _is_whole_slice(node):
                self._terms[node] = self.of(node.args[0])
            else:
                self._terms[node] = self._step(node)
        return self._terms[node]

    def _input(self, node: Any) -> _Term:
        tensor = value_of(node)
        for axis, size in enumerate(tensor.shape):
            self.available.setdefault(fake_values.expression(size), (node, axis))
        order = memory_order(tensor)
        term = _Term(shape=[tensor.shape[axis] for axis in order], port=Port(node, order))
        return _permute(term, inverse(order))

    def _step(self, node: Any) -> _Term:
        name, shape = name_of(node), getattr(value_of(node), "shape", ())
        if name in views.SPLITS:
            return self._piece(node)
        args, kwargs = torch.fx.map_arg((node.args, node.kwargs), self.of)
        if name.startswith("native_group_norm"):
            # These operators reject or misread other layouts, so the copies before them must stay.
            args = tuple(
                _contiguous(term) if isinstance(term, _Term) and _reorders(given) else term
                for given, term in zip(node.args, args, strict=True)
            )
        if name in views.RESHAPES:
            return _reshape(args[0], shape)
        if name in views.PERMUTATIONS:
            return _permute(args[0], _order_of(name, len(shape), args[1:]))
        if name == "expand":
            return _Term(node.target, (args[0], list(shape)), shape=shape)
        if node.target is operator.getitem:
            if operations.is_attention(name):
                return _Term(args[0].operator, args[0].args, args[0].kwargs, shape)
            return _Term(node.target, args, shape=shape)
        kwargs = {key: given for key, given in kwargs.items() if key not in _IGNORED_KEYWORDS}
        if self._roles[node] is Role.FACTORY:
            kwargs["dtype"] = value_of(node).dtype
        return _Term(*_portable(name, node.target, args, kwargs), shape=shape)

    def _piece(self, node: Any) -> _Term:
        """Returns an element of a split as a slice."""
        split, index = node.args
        whole, *settings = torch.fx.map_arg(split.args, self.of)
        shape, is_unbind = value_of(node).shape, name_of(split) == "unbind"
        axis = [*settings, split.kwargs.get("dim", 0)][0 if is_unbind else 1] % len(whole.shape)
        if is_unbind:
            return _Term(aten.select.int, (whole, axis, index), shape=shape)
        start = sum(piece.shape[axis] for piece in value_of(split)[:index])
        return _Term(aten.slice.Tensor, (whole, axis, start, start + shape[axis]), shape=shape)


class _Writer:
    """Numbers terms and size slots in the order of their first use."""

    def __init__(self) -> None:
        self.ports: list[Port] = []
        self.slots: list[Any] = []
        self.graph: dict[str, list[Any]] = {"inputs": [], "steps": [], "outputs": []}
        self._names: dict[_Term, str] = {}

    def _slot(self, size: Any) -> int:
        self.slots.append(fake_values.expression(size))
        return len(self.slots) - 1

    def tensor(self, node: Any, shape: Sequence[Any]) -> list[Any]:
        return [str(value_of(node).dtype).removeprefix("torch."), list(map(self._slot, shape))]

    def _argument(self, given: Any, may_be_size: bool) -> Any:
        if isinstance(given, _Term):
            return {"value": self.name(given)}
        if isinstance(given, (list, tuple)):
            return [self._argument(item, may_be_size) for item in given]
        if isinstance(given, torch.SymInt) or type(given) is int and may_be_size:
            return {"size": self._slot(given)}
        if isinstance(given, torch.dtype):
            return {"dtype": str(given).removeprefix("torch.")}
        if isinstance(given, float):
            return {"float": repr(given)}
        if given is None or isinstance(given, (int, str)):
            return given
        raise sizes.Inexpressible(repr(given))

    def name(self, term: _Term) -> str:
        if term in self._names:
            return self._names[term]
        if term.port:
            self._names[term] = f"x{len(self.ports)}"
            self.ports.append(term.port)
            self.graph["inputs"].append(self.tensor(term.port.node, term.shape))
            return self._names[term]
        is_item = term.operator is operator.getitem
        sized = {} if is_item else schemas.size_parameters(term.operator)
        flags = itertools.chain(sized.values(), itertools.repeat(False))
        args = list(map(self._argument, term.args, flags))
        kwargs = {key: self._argument(term.kwargs[key], sized[key]) for key in sorted(term.kwargs)}
        self._names[term] = f"t{len(self.graph['steps'])}"
        self.graph["steps"].append([term.operator.__name__, args, kwargs])
        return self._names[term]


def _is_worthless(region: Region) -> bool:
    """Returns whether a region reads nothing, computes single numbers, or is a plain copy."""
    tensors = [*region.inputs, *region.outputs]
    if not region.inputs or all(size == "1" for spec in tensors for size in spec.shape):
        return True
    return all(step.operator is aten.clone.default for step in region.steps())


def _is_one_elementwise_step(region: Region) -> bool:
    """Returns whether a region has nothing to fuse, so that PyTorch's kernel is as fast as any."""
    return len(region.operations) == 1 and operations.is_elementwise(region.operations[0])


def extract(group: Sequence[Any], roles: partition.Roles, is_whole: bool) -> Occurrence | None:
    """Returns None if the group cannot be a task, or if no kernel could safely make it faster."""
    if any(map(compared_values.is_pinned, group)):
        return None
    terms, writer = _Terms(group, roles, is_whole), _Writer()
    nodes = (partition.results_of if is_whole else partition.outputs_of)(group, roles)
    outputs = [Port(node, memory_order(value_of(node))) for node in nodes]
    try:
        for node in group:  # The order of the graph keeps the recursion shallow.
            if node.users and torch.is_tensor(value_of(node)) and not _is_copy(node):
                writer.name(terms.of(node))
        for port in outputs:
            is_copy = _is_copy(partition.base_of(port.node, roles))
            term = _permute(terms.of(port.node), port.order)
            term = _Term(aten.clone.default, (term,), shape=term.shape) if is_copy else term
            name = writer.name(term)
            writer.graph["outputs"].append([*writer.tensor(port.node, term.shape), name])
        texts, sources = sizes.parameterize(writer.slots, terms.available)
    except sizes.Inexpressible:
        return None
    region = Region(json.dumps(writer.graph, sort_keys=True), texts)
    if _is_worthless(region) or len(writer.ports) + len(outputs) > partition.MAX_TENSORS:
        return None
    if not all(spec.dtype in DTYPES for spec in region.inputs + region.outputs):
        return None
    dims = [DimensionSource(*terms.available[size], factor) for size, factor in sources]
    return Occurrence(region, list(group), writer.ports, outputs, dims)


def covers_graph(occurrence: Occurrence) -> bool:
    """Returns whether a region contains all operations of its graph, other than views."""
    roles = operations.roles_of(occurrence.nodes[0].graph)
    computing = (Role.FUSIBLE, Role.LIBRARY, Role.OPAQUE)
    return occurrence.nodes == [n for n, role in roles.items() if role in computing and n.users]


def occurrences(graph: Any) -> tuple[list[Occurrence], Occurrence | None]:
    """Returns the regions of a graph, and the whole graph as a region if it is another one."""
    roles = operations.roles_of(graph)
    parts = list(filter(None, (extract(group, roles, False) for group in partition.cut(roles))))
    # The copy that updates a buffer is no work that a larger kernel could share.
    computing = [part for part in parts if set(part.region.operations) != {"copy"}]
    is_larger = len(computing) > 1 or Role.LIBRARY in roles.values()
    if len(parts) > 1:
        parts = [part for part in parts if not _is_one_elementwise_step(part.region)]
    whole = partition.whole_graph(roles) if is_larger else None
    return parts, extract(whole, roles, True) if whole else None
