"""Captures, checks and times the ATen graphs that the back end has described.

A whole call runs the forward graph and then the backward graph, if there is one.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.backend import capture
from warpsmith.backend.capture import Capture
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.description import Graph, chained
from warpsmith.optimizer import observation
from warpsmith.optimizer.examples import Example, examples_of
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.target import Target
from warpsmith.optimizer.whole_calls import WholeCalls


def capture_graphs(graphs: Sequence[Graph], arguments: Sequence[Any]) -> Capture:
    """Runs the graphs once on copies of their arguments, and returns their regions."""
    recording = capture.Recording()

    def recorded(graph: Graph) -> Callable[..., Any]:
        run = capture.RecordedGraph(recording, *graph.build())
        return lambda *inputs: run(list(inputs))

    chained(graphs, list(map(recorded, graphs)))(*(tensor.clone() for tensor in arguments))
    return recording.result([region for graph in graphs for region in graph.regions])


def _compiled_at_first_call(compiler: Compiler, graph: Graph) -> Callable[..., Any]:
    """Only a call shows the strides of the values that the forward graph saves."""
    compiled: list[Callable[..., Any]] = []

    def call(*inputs: Any) -> Any:
        if not compiled:
            module, places = graph.build()
            parts = [place for place, found in places if not found.is_whole_graph]
            whole = next((place for place, found in places if found.is_whole_graph), None)
            compiled.append(compiler.compile_aten(module, (parts, whole), inputs))
        return compiled[0](*inputs)

    return call


class GraphCalls(WholeCalls):
    """Runs the trials of `WholeCalls` on described graphs, without Dynamo and autograd."""

    def __init__(
        self,
        graphs: Sequence[Graph],
        arguments: Sequence[Any],
        captured: Capture,
        device: Any,
        compile: bool,
    ) -> None:
        self._graphs, self._arguments = graphs, arguments
        eager = self._step(Compiler([], compile=False))
        examples = examples_of(eager, [arguments], implies=False)
        super().__init__(eager, examples, captured, device, compile, Progress(enabled=False))

    def _step(self, compiler: Compiler) -> Callable[..., Any]:
        return chained(self._graphs, [_compiled_at_first_call(compiler, g) for g in self._graphs])

    @functools.cached_property
    def torch_compile(self) -> Any:
        return self._with([]) if self._compile else None

    def _build(self, targets: Sequence[Target]) -> Any:
        return self._step(Compiler([one.kernels[0].entry for one in targets], self._compile))

    def _observe(self, module: Any, example: Example) -> observation.Observation:
        arguments = [tensor.clone() for tensor in self._arguments]
        torch.manual_seed(0)
        outputs, *backward = module(*arguments)
        # A saved integer may be undefined, as an attention's unused seed is, or break a tie.
        compared = [
            tensor
            for name, tensor in zip(self._graphs[0].outputs, outputs, strict=True)
            if tensor.is_floating_point() or name not in self._graphs[-1].saved
        ]
        is_random = any(graph.is_random for graph in self._graphs)
        gradients = backward[0] if backward else ()
        return observation.of_results([*compared, *arguments], gradients, is_random)
