"""Replaces PyTorch's CUDA graphs. The recording runtime applies CUDA's rules of capture."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import torch
from torch.utils._pytree import tree_map_only

from warpsmith.recorder.tracer import Tracer

_CAPTURE_MODES = {"global": 0, "thread_local": 1, "relaxed": 2}

_PYTORCHS_GRAPHED_CALLABLES = torch.cuda.graphs.make_graphed_callables


def _graphed(function: Callable[..., Any], samples: Any) -> Callable[..., Any]:
    """Lets PyTorch capture the function at its first call, when a ModelNew has its weights.

    The warm-up runs on zeros, because the samples are often random numbers.
    """
    captured = None

    def call(*args: Any) -> Any:
        nonlocal captured
        if captured is None:
            static = tree_map_only(torch.Tensor, torch.zeros_like, samples)
            captured = _PYTORCHS_GRAPHED_CALLABLES(function, static, 1, pool=(0, 1))
        return captured(*args)

    return call


def _make_graphed_callables(callables: Any, sample_args: Any, *args: Any, **kwargs: Any) -> Any:
    if isinstance(callables, tuple):
        return tuple(map(_make_graphed_callables, callables, sample_args))
    if not isinstance(callables, torch.nn.Module):
        return _graphed(callables, sample_args)
    eager, training = callables.forward, callables.training
    graphed = _graphed(eager, sample_args)
    # As in PyTorch, a module leaves its graph when its mode changes.
    callables.forward = lambda *given: (graphed if callables.training == training else eager)(
        *given
    )
    return callables


def install(tracer: Tracer) -> None:
    class Graph:
        def __init__(self, keep_graph: bool = False) -> None:
            self._number = 0

        def capture_begin(self, pool: Any = None, capture_error_mode: str = "global") -> None:
            stream, mode = tracer.runtime.current_stream(), _CAPTURE_MODES[capture_error_mode]
            tracer.runtime.cuda("cudaStreamBeginCapture", stream, mode)

        def capture_end(self) -> None:
            self._number = tracer.runtime.end_capture()

        def replay(self) -> None:
            if not self._number:
                raise RuntimeError("CUDAGraph.replay was called without a successful capture")
            tracer.runtime.cuda("cudaGraphLaunch", self._number, tracer.runtime.current_stream())

        def reset(self) -> None:
            self._number = 0

        def instantiate(self) -> None:
            pass

        def pool(self) -> tuple[int, int]:
            return 0, self._number

    @contextlib.contextmanager
    def graph(
        cuda_graph: Graph, pool: Any = None, stream: Any = None, capture_error_mode: str = "global"
    ) -> Iterator[None]:
        torch.cuda.synchronize()
        with torch.cuda.stream(stream or torch.cuda.Stream()):
            cuda_graph.capture_begin(pool, capture_error_mode)
            try:
                yield
            finally:
                cuda_graph.capture_end()

    torch._C._CUDAGraph = Graph
    for module in (torch.cuda, torch.cuda.graphs):
        module.CUDAGraph, module.graph = Graph, graph
        module.is_current_stream_capturing = lambda: tracer.runtime.is_capturing()
        module.make_graphed_callables = _make_graphed_callables
