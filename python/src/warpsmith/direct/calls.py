"""Builds a solution or a reference at one case's sizes, and binds it to sets of buffers."""

from __future__ import annotations

import functools
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Protocol

import torch
from torch.utils import _pytree as pytree

from warpsmith.direct.weights import build_with_weights
from warpsmith.importer.binding import Binding, Source
from warpsmith.importer.casts import cast_module, cast_tensors
from warpsmith.importer.instance import state_of
from warpsmith.importer.operations import FLOAT8
from warpsmith.importer.protocols import PROTOCOLS
from warpsmith.importer.solution_entry import construct, module_type, provide_reference
from warpsmith.importer.weight_delivery import load_weights, mapped_state_dict
from warpsmith.plans.solve import call_solve, find_solve
from warpsmith.recorder.arguments import labelled, scalar_value
from warpsmith.recorder.tracer import KERNELBENCH_SEED, EagerMode

Tensors = Mapping[str, Any]  # These are a set's inputs and outputs by name.
Call = Callable[[], Any]


class Callee(Protocol):
    arguments: set[str]  # These inputs change from call to call.

    def bind(self, tensors: Tensors) -> Call:
        """Returns the call on these tensors. The first set also supplies a module's weights."""


def solution_folder() -> Path:
    return Path.home() / "solution"


def _execute(program: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Writes the solution's files, executes the main one, and returns its global names."""
    main, sections = program["main_file"], program["files"]
    folder = solution_folder()
    for name, text in sections.items():
        if not (folder / name).exists():  # A newer file would be compiled again.
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, errors="replace")
    module = sys.modules["solution"] = types.ModuleType("solution")
    names = vars(module)
    names.update(given, __name__="solution", __file__=str(folder / main))
    exec(compile(sections[main], folder / main, "exec", dont_inherit=True), names)
    return names


class Function:
    """A candidate's `solve`."""

    def __init__(self, program: Mapping[str, Any], request: Mapping[str, Any]) -> None:
        self._solve = find_solve(_execute(program, {}))
        specs = [buffer["spec"] for buffer in request["buffers"]]
        self._outputs = [spec["name"] for spec in specs if spec["role"] == "output"]
        self.arguments = {spec["name"] for spec in specs} - set(self._outputs)
        self._numbers = {name: request["dims"][name] for name in request["dim_order"]}
        self._numbers |= {scalar["name"]: scalar_value(scalar) for scalar in request["scalars"]}

    def bind(self, tensors: Tensors) -> Call:
        values = {**tensors, **self._numbers}
        return functools.partial(call_solve, self._solve, values, self._outputs)


class _Problem:
    """The problem's names, its Model and its arguments."""

    def __init__(self, problem: Mapping[str, str], request: Mapping[str, Any], device: Any) -> None:
        self._request, self._device = request, device
        self._binding = Binding.from_json(problem["binding"])
        parsed, sizes = self._binding.problem(problem["source"], request["dims"])
        self._published, self._names = parsed.build(), parsed.build(sizes)
        torch.manual_seed(KERNELBENCH_SEED)
        self._init_arguments = self._names["get_init_inputs"]()
        self._model = self._construct(self._names["Model"])
        self._state = state_of(self._model)
        given = cast_tensors(self._names["get_inputs"](), self._binding.dtype)
        self._by_keyword = isinstance(given, Mapping)
        self._given = pytree.tree_map_with_path(self._kept, labelled(self._model, given))
        self.arguments = {source.name for source in self._binding.arguments.values()}

    def _construct(self, model_type: Any) -> Any:
        torch.manual_seed(KERNELBENCH_SEED)
        return construct(model_type, self._init_arguments, self._binding.evaluation)

    def _source(self, path: Any) -> Source | None:
        return self._binding.arguments.get(path[0].key + pytree.keystr(path[1:]))

    def _kept(self, path: Any, value: Any) -> Any:
        """Keeps only the shape of an argument that the task supplies."""
        if not isinstance(value, torch.Tensor):
            return value
        return value.to("meta" if self._source(path) else self._device)

    def _input(self, tensors: Tensors, source: Source, like: Any) -> Any:
        tensor = tensors[source.name]
        if source.offset is None:
            return tensor
        start = source.start(self._request["dims"])
        return tensor.view(-1)[start : start + like.numel()].view(like.shape)

    def _weights(self, tensors: Tensors) -> dict[str, Any]:
        sources = self._binding.state.items()
        return {path: self._input(tensors, source, self._state[path]) for path, source in sources}

    def _call_arguments(self, tensors: Tensors) -> tuple[Sequence[Any], dict[str, Any]]:
        def bound(path: Any, value: Any) -> Any:
            source = self._source(path)
            if source and isinstance(value, torch.Tensor):
                return self._input(tensors, source, value)
            scalars = self._request["scalars"]
            return next((s["value"] for s in scalars if Source(s["name"]) == source), value)

        values = pytree.tree_map_with_path(bound, self._given)
        return ((), values) if self._by_keyword else (tuple(values.values()), {})


class Solution(_Problem):
    """A candidate's ModelNew."""

    _module: Any = None

    def execute(self, program: Mapping[str, Any]) -> None:
        provide_reference(self._names)
        self._type = module_type(_execute(program, self._names), self._names, self._published)

    def bind(self, tensors: Tensors) -> Call:
        if self._module is None:
            weights = self._weights(tensors)
            initial = {path: self._state[path] for path in weights}
            protocol = PROTOCOLS[self._binding.protocol]
            built = build_with_weights(
                lambda: self._construct(self._type), initial, weights, protocol
            )
            self._module = cast_module(built.to(self._device), self._binding.dtype)

            def task_weight(path: str, tensor: Any) -> Any:
                return weights.get(path, tensor).to(self._device, copy=True).reshape(tensor.shape)

            load_weights(
                self._module, lambda: mapped_state_dict(self._model, task_weight), protocol
            )
        args, kwargs = self._call_arguments(tensors)
        return functools.partial(self._module, *args, **kwargs)


class _InFloat64(EagerMode):
    """Replaces these types by fp64. Rounding to fp8 is part of what a reference computes."""

    def __init__(self, narrow: set[Any]) -> None:
        super().__init__()
        self._narrow = narrow - FLOAT8 | {torch.float32}

    def widened(self, value: Any) -> Any:
        if isinstance(value, torch.Tensor):
            return value.double() if value.dtype in self._narrow else value
        return torch.float64 if type(value) is torch.dtype and value in self._narrow else value

    def __torch_dispatch__(
        self, operator: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        if operator.is_view:
            result = operator(*args, **(kwargs or {}))
            return self.widened(result) if operator is torch.ops.aten.lift_fresh.default else result
        args = [self.widened(a) if type(a) is torch.dtype else a for a in args]
        if kwargs and "dtype" in kwargs:
            kwargs = kwargs | {"dtype": self.widened(kwargs["dtype"])}
        return self.widened(operator(*args, **(kwargs or {})))


class Reference(_Problem):
    """The problem's Model. It computes in fp64 if a set has that type in place of the task's."""

    def _construct(self, model_type: Any) -> Any:
        return cast_module(super()._construct(model_type), self._binding.dtype)

    def bind(self, tensors: Tensors) -> Call:
        specs = [buffer["spec"] for buffer in self._request["buffers"]]
        own = {spec["name"]: getattr(torch, spec["dtype"]) for spec in specs}
        narrow = {dtype for name, dtype in own.items() if tensors[name].dtype != dtype}
        state = self._weights(tensors)
        state |= {path: t.to(self._device) for path, t in self._state.items() if path not in state}
        arguments = (state, *self._call_arguments(tensors))
        call = functools.partial(torch.func.functional_call, self._model)
        if not narrow:
            return functools.partial(call, *arguments)
        mode = _InFloat64(narrow)
        wide = pytree.tree_map_only(torch.Tensor, mode.widened, arguments)

        def call_in_float64() -> Any:
            with mode:
                return call(*wide)

        return call_in_float64
