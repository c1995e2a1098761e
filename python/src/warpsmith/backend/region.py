"""The canonical form of a region.

`graph` is JSON text that holds no size. Every axis and every size-like argument is a numbered slot,
and `sizes` has an expression for each slot. Two regions with one graph and equal values in all
slots therefore compute the same function, whether they came from static or from symbolic traces.

| Member of `graph` | Content |
|---|---|
| `inputs` | The [dtype, slots] of each input. |
| `steps` | The [operator, args, kwargs] of each step. |
| `outputs` | The [dtype, slots, value] of each output. |

An argument is {"value": name}, {"size": slot}, {"dtype": name}, {"float": text}, a list, or a
JSON constant. The inputs are named x0, x1, ..., and the results of the steps t0, t1, ...

Describing a region does not load PyTorch, so that `warpsmith kernel-store` starts quickly.
"""

from __future__ import annotations

import functools
import hashlib
import json
import operator
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from warpsmith.backend import sizes
from warpsmith.backend.views import VIEWS


def digest(value: Any) -> str:
    """Returns a short hash of JSON data that is the same in every process."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:20]


@dataclass(frozen=True)
class TensorSpec:
    dtype: str
    shape: tuple[str, ...]


@dataclass(frozen=True)
class Value:
    """An input of the region, or the result of an earlier step."""

    name: str


@dataclass(frozen=True)
class Size:
    """An integer that depends on the dimensions."""

    text: str


@dataclass(frozen=True)
class Step:
    name: str
    operator: Any
    args: list[Any]
    kwargs: dict[str, Any]


def _operator(name: str) -> Any:
    import torch

    if name == "getitem":
        return operator.getitem
    packet, overload = name.split(".")
    return getattr(getattr(torch.ops.aten, packet), overload)


@dataclass(frozen=True)
class Region:
    """A pure function whose inputs and outputs are contiguous tensors."""

    graph: str
    sizes: tuple[str, ...]

    def to_json(self) -> dict[str, Any]:
        return {"graph": json.loads(self.graph), "sizes": list(self.sizes)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Region:
        return cls(json.dumps(data["graph"], sort_keys=True), tuple(data["sizes"]))

    @functools.cached_property
    def _members(self) -> dict[str, Any]:
        return dict(json.loads(self.graph))

    @functools.cached_property
    def key(self) -> str:
        return digest(self.graph)

    @functools.cached_property
    def id(self) -> str:
        return digest([self.key, self.sizes])

    @functools.cached_property
    def _definitions(self) -> dict[str, tuple[int, int]]:
        return sizes.definitions(self.sizes)

    @property
    def dims(self) -> tuple[str, ...]:
        return tuple(self._definitions)

    def _specs(self, tensors: Sequence[Any]) -> list[TensorSpec]:
        return [TensorSpec(t[0], tuple(self.sizes[slot] for slot in t[1])) for t in tensors]

    @property
    def inputs(self) -> list[TensorSpec]:
        return self._specs(self._members["inputs"])

    @property
    def outputs(self) -> list[TensorSpec]:
        return self._specs(self._members["outputs"])

    @property
    def results(self) -> list[str]:
        """The names of the values that are the outputs."""
        return [output[2] for output in self._members["outputs"]]

    @property
    def operations(self) -> list[str]:
        """The name of each step that is no view."""
        names = [step[0].partition(".")[0] for step in self._members["steps"]]
        return [name for name in names if name not in VIEWS and name != "getitem"]

    @property
    def has_indexing(self) -> bool:
        from warpsmith.backend import operations

        return any(map(operations.is_indexing, self.operations))

    def slots(self, dims: Mapping[str, Any]) -> list[Any]:
        """Returns the value of each slot. The dimensions may be symbolic."""
        return sizes.evaluate(self.sizes, dims)

    def dims_for(self, slots: Sequence[Any]) -> dict[str, Any]:
        """Returns the only dimensions at which the slots can have these values."""
        return {name: slots[slot] // factor for name, (slot, factor) in self._definitions.items()}

    def solve(self, slots: Sequence[int]) -> dict[str, int] | None:
        """Returns the dimensions at which the slots have these values, or None."""
        dims = self.dims_for(slots)
        return dims if min(dims.values(), default=1) > 0 and self.slots(dims) == slots else None

    def at(self, dims: Mapping[str, int]) -> Region:
        """Returns the static region for these dimensions."""
        return Region(self.graph, tuple(map(str, self.slots(dims))))

    def _argument(self, given: Any) -> Any:
        if isinstance(given, list):
            return list(map(self._argument, given))
        if not isinstance(given, dict):
            return given
        if "size" in given:
            text = self.sizes[given["size"]]
            return int(text) if text.lstrip("-").isdigit() else Size(text)
        if "dtype" in given:
            import torch

            return getattr(torch, given["dtype"])
        return Value(given["value"]) if "value" in given else float(given["float"])

    def steps(self) -> list[Step]:
        return [
            Step(
                f"t{index}",
                _operator(name),
                self._argument(args),
                {keyword: self._argument(given) for keyword, given in kwargs.items()},
            )
            for index, (name, args, kwargs) in enumerate(self._members["steps"])
        ]

    def module(self, dims: Mapping[str, int], device: Any) -> Any:
        """Returns a GraphModule that computes the tuple of outputs with PyTorch's operations."""
        import torch

        from warpsmith.backend.internals import schemas

        graph = torch.fx.Graph()
        nodes = {f"x{index}": graph.placeholder(f"x{index}") for index in range(len(self.inputs))}

        def resolved(given: Any) -> Any:
            if isinstance(given, list):
                return list(map(resolved, given))
            return nodes[given.name] if isinstance(given, Value) else given

        for step in self.at(dims).steps():
            kwargs = {keyword: resolved(given) for keyword, given in step.kwargs.items()}
            if step.operator is not operator.getitem and schemas.is_factory(step.operator):
                kwargs["device"] = torch.device(device)
            args = tuple(resolved(step.args))
            nodes[step.name] = graph.call_function(step.operator, args, kwargs)
        contiguous = torch.ops.aten.contiguous.default
        graph.output(tuple(graph.call_function(contiguous, (nodes[n],)) for n in self.results))
        return torch.fx.GraphModule(torch.nn.Module(), graph)
