"""Supplies the arguments for each call of `forward`.

The calls use two sets of memory in the order A, B, B, A, A, B, B. Set A is the task's inputs. Every
call stands for new values, so a solution meets both a new address and a tensor that was refilled
in place.
"""

from __future__ import annotations

import inspect
from collections.abc import Collection, Mapping
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.importer.binding import Source
from warpsmith.recorder.tracer import Tracer

Call = tuple[list[Any], dict[str, Any]]


def labelled(model: Any, given: Any) -> dict[str, Any]:
    """Returns the result of `get_inputs` by name, as the importer's Instance labels it."""
    if isinstance(given, Mapping):
        return dict(given)
    declared = inspect.signature(model.forward).parameters.values()
    names = [p.name for p in declared if p.kind is not p.VAR_POSITIONAL]
    names += [f"input_{i}" for i in range(len(names), len(given))]
    return dict(zip(names, given, strict=False))


def scalar_value(scalar: Mapping[str, Any]) -> Any:
    """Returns a CaseScalar as a Python number of its type."""
    if "float" in scalar["dtype"]:
        return float(scalar["value"])
    return bool(scalar["value"]) if scalar["dtype"] == "bool" else int(scalar["value"])


def input_tensor(
    tracer: Tracer, request: Mapping[str, Any], source: Source, like: Any, base: int = 0
) -> Any:
    """Returns a tensor over one of the task's inputs, or over other memory at `base`."""
    buffer = next(b for b in request["buffers"] if b["spec"]["name"] == source.name)
    address = (base or buffer["address"]) + source.start(request["dims"]) * like.element_size()
    strides = [] if source.offset else buffer["spec"]["strides"]
    return tracer.input(address, like.dtype, like.shape, strides)


class Arguments:
    """`given` is the result of `get_inputs`, and `sources` names the task's input by label.

    The problem's own code changes the arguments whose labels are in `overwritten`.
    """

    def __init__(
        self,
        tracer: Tracer,
        request: Mapping[str, Any],
        sources: Mapping[str, Source],
        model: Any,
        given: Any,
        overwritten: Collection[str] = (),
    ) -> None:
        self._overwritten = overwritten
        self._tracer, self._request, self._sources = tracer, request, sources
        self._by_keyword, self._given = isinstance(given, Mapping), labelled(model, given)
        self._second_set: dict[str, int] = {}
        self._constants: dict[str, Any] = {}
        self._tensors: dict[tuple[str, int], tuple[Any, Any]] = {}

    def addresses(self, call: int) -> list[int]:
        """Returns RecordedCall.arguments for a call, counted from 0."""
        names = {source.name for source in self._sources.values()}
        inputs = [b for b in self._request["buffers"] if b["spec"].get("role") != "output"]
        return [self._address(b, call) if b["spec"]["name"] in names else 0 for b in inputs]

    def of(self, call: int) -> Call:
        """Returns the positional and the keyword arguments for a call, counted from 0."""

        def bound(path: Any, value: Any) -> Any:
            label = path[0].key + pytree.keystr(path[1:])
            source = self._sources.get(label)
            if not isinstance(value, torch.Tensor):
                scalars = self._request["scalars"] if source else []
                return next((s["value"] for s in scalars if Source(s["name"]) == source), value)
            if source:
                return self._tensor(label, source, value, call)
            return self._unbound(label, value)

        arguments = pytree.tree_map_with_path(bound, self._given)
        return ([], arguments) if self._by_keyword else (list(arguments.values()), {})

    def _unbound(self, label: str, value: Any) -> Any:
        """Returns an argument that the reference computes itself, only writes, or ignores."""
        view = self._tracer.view(value)
        if not view.version:
            return torch.empty_like(value, device="cuda")
        if label not in self._constants:
            known = self._tracer.is_constant([view])
            self._constants[label] = (value if known else torch.zeros_like(value)).cuda()
            self._tracer.view(self._constants[label]).memory.constant_argument = True
        return self._constants[label]

    def _address(self, buffer: Mapping[str, Any], call: int) -> int:
        name = buffer["spec"]["name"]
        if call % 4 in (0, 3):
            return int(buffer["address"])
        if name not in self._second_set:
            dtype = buffer["spec"].get("dtype", "uint8")
            self._second_set[name] = self._tracer.runtime.allocate(buffer["bytes"], dtype)
        return self._second_set[name]

    def _tensor(self, label: str, source: Source, like: Any, call: int) -> Any:
        """Returns the object of an earlier call, unless the solution has changed it."""
        buffer = next(b for b in self._request["buffers"] if b["spec"]["name"] == source.name)
        key = label, self._address(buffer, call)
        tensor, layout = self._tensors.get(key, (None, None))
        if (
            tensor is None
            or vars(self._tracer.view(tensor)) != layout
            or not layout["memory"].is_input
        ):
            tensor = input_tensor(self._tracer, self._request, source, like, key[1])
            self._tensors[key] = tensor, vars(self._tracer.view(tensor))
        memory = self._tracer.view(tensor).memory
        memory.refills, memory.copy_on_write = call, label in self._overwritten
        return tensor
