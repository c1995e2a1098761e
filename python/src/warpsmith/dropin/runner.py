"""Runs the `forward` of optimized modules through Dynamo, and warns when no kernel runs."""

from __future__ import annotations

import threading
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import torch

from warpsmith.backend import counter, guards, kernel_calls, modules
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.internals import autograd_nodes, dynamo
from warpsmith.backend.store import Entry
from warpsmith.dropin import double_backward
from warpsmith.dropin.module_kernel import ModuleKernel

_UNEXPLAINED = "no kernel was kept for the operations and the values of this call"


@dataclass
class _Graph:
    """The guarded values of a compiled graph, and how they differ from the examples'."""

    facts: guards.Facts = field(default_factory=dict)
    difference: str | None = None


class _Call(threading.local):
    """The call that the current thread is making."""

    module: Any = None
    graphs: list[_Graph] | None = None  # These have run so far.


class Runner:
    """The kernels of one description with their compiled code. Copies of a module share it."""

    def __init__(self, description: Mapping[str, Any]) -> None:
        self._description, self._call, self._has_warned = description, _Call(), False
        self._compiler: Compiler | ModuleKernel
        if description["format"] == 1:
            self._compiler = ModuleKernel(description)
            self._examples: guards.Examples = {}
        else:
            entries = map(Entry.from_json, description["entries"])
            self._compiler = Compiler(entries, description["compile"])
            self._examples = dict(description["guards"])
        self.has_kernels = description["format"] == 1 or bool(description["entries"])
        self._trains = bool(description.get("trains"))
        self._newest = _Graph()
        self._forward = dynamo.compile_function(
            modules.new_original_forward(),
            self._compile_graph,
            self._remember,
            dynamic=False if description["format"] == 1 else None,
        )
        self.key = modules.register(self)

    def __deepcopy__(self, memo: Any) -> Runner:
        return self

    def __reduce__(self) -> Any:
        return Runner, (self._description,)

    def _compile_graph(self, graph: Any, inputs: Sequence[Any]) -> Any:
        described = _Graph()
        if isinstance(self._compiler, ModuleKernel):
            compiled = self._compiler(graph, inputs)
        elif not self._trains and (obstacle := double_backward.obstacle(graph, inputs)):
            compiled = graph.forward
            described.difference = f"{obstacle} under autograd, and no example was a training step"
        else:
            with autograd_nodes.keeping_saved_tensors():
                compiled = double_backward.TwiceDifferentiable(graph, self._compiler(graph, inputs))
        self._newest = described

        def call(*arguments: Any) -> Any:
            if self._call.graphs is not None:
                self._call.graphs.append(described)
            return compiled(*arguments)

        return call

    def _remember(self, guarded: Mapping[str, Any]) -> None:
        """Describes the guards of the graph that Dynamo has just compiled, if there is one."""
        self._newest.facts |= guards.facts_of(guarded, modules.parameter_names(self._call.module))
        self._newest = _Graph()

    def other_shape(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> str | None:
        if isinstance(self._compiler, ModuleKernel):
            return self._compiler.other_shape(args, kwargs)
        return None

    def _obstacle(self, module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> str | None:
        """Returns why a call must bypass Dynamo, or None."""
        if transform := dynamo.active_transform():
            return f"{transform} is active"
        if not module.recompute_gradients and torch.is_grad_enabled():
            tensors = [*module.parameters(), *modules.named_tensors(module, args, kwargs).values()]
            if any(tensor.requires_grad for tensor in tensors):
                return "gradients are needed, and `recompute_gradients` is False"
        return self.other_shape(args, kwargs)

    def attempt(
        self, module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]
    ) -> tuple[Any, str | None]:
        """Returns the result of a call, and why it ran no kernel, or None if it ran one."""
        if reason := self._obstacle(module, args, kwargs):
            return modules.original_forward(module, *args, **kwargs), reason
        call, before = self._call, kernel_calls()
        graphs: list[_Graph] = []
        call.module, call.graphs, counter.last_skip.reason = module, graphs, None
        try:
            result = self._forward(module, *args, **kwargs)
        finally:
            call.module = call.graphs = None
        if kernel_calls() != before:
            if isinstance(self._compiler, ModuleKernel) and not self._examples and graphs:
                self._examples = {name: [value] for name, value in graphs[0].facts.items()}
            return result, None
        if not graphs:
            return result, "Dynamo compiled none of the module's code"
        reasons = [counter.last_skip.reason, *map(self._difference, graphs)]
        return result, next(filter(None, reasons), _UNEXPLAINED)

    def _difference(self, graph: _Graph) -> str:
        if graph.difference is None and self._examples:
            graph.difference = "; ".join(guards.differences(graph.facts, self._examples))
        return graph.difference or ""

    def _warn(self, name: str, reason: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            warnings.warn(f"this call of {name} runs no Warpsmith kernel: {reason}", stacklevel=6)

    def __call__(self, module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        if self._has_warned or not self.has_kernels:
            bypass = self._obstacle(module, args, kwargs)
            return (modules.original_forward if bypass else self._forward)(module, *args, **kwargs)
        result, reason = self.attempt(module, args, kwargs)
        # A call like a training example's may have its only kernels in the backward pass.
        if reason and not (reason is _UNEXPLAINED and self._trains and torch.is_grad_enabled()):
            self._warn(modules.name_of(module), reason)
        return result

    def join(self, outer: Any) -> Any:
        """Returns the back end for a `torch.compile` of the user that contains the module."""
        joined = self._compiler.joined(outer)
        if joined is None and self.has_kernels and dynamo.name_of_backend(outer) != "warpsmith":
            self._warn("an optimized module", "the torch.compile around it cannot use its kernels")
        return joined or outer
