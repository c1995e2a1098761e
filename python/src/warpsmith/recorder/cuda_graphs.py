"""Replaces PyTorch's CUDA graphs. A capture collects steps, and each replay appends them again."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any

import torch

from warpsmith.recorder.tracer import Tracer


def install(tracer: Tracer) -> None:
    class Graph:
        def __init__(self, keep_graph: bool = False) -> None:
            self._number = 0

        def capture_begin(self, *args: Any, **kwargs: Any) -> None:
            if tracer.capturing:
                raise RuntimeError("a capture of a CUDA graph has begun already")
            self._number = tracer.runtime.new_graph()
            tracer.runtime.capture(self._number)
            tracer.capturing = True

        def capture_end(self) -> None:
            tracer.runtime.capture(0)
            tracer.capturing = False

        def replay(self) -> None:
            if not self._number:
                raise RuntimeError("CUDAGraph.replay was called without a successful capture")
            tracer.runtime.replay(self._number)

        def reset(self) -> None:
            self._number = 0

        def instantiate(self) -> None:
            pass

        def pool(self) -> tuple[int, int]:
            return 0, self._number

    @contextlib.contextmanager
    def graph(cuda_graph: Graph, *args: Any, **kwargs: Any) -> Iterator[None]:
        cuda_graph.capture_begin()
        try:
            yield
        finally:
            cuda_graph.capture_end()

    torch._C._CUDAGraph = Graph
    for module in (torch.cuda, torch.cuda.graphs):
        module.CUDAGraph, module.graph = Graph, graph
        module.is_current_stream_capturing = lambda: tracer.capturing
        # The runner replays the steps without their host code anyway.
        module.make_graphed_callables = lambda callables, *args, **kwargs: callables
