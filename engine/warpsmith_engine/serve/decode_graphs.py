"""Replays decode steps as CUDA graphs, because their time is mostly launch overhead."""

import logging
from collections.abc import Callable
from functools import partial

import torch
from torch import Tensor

_log = logging.getLogger(__name__)

# Each graph keeps its activations and logits, so the least recently used ones are dropped.
_MAX_GRAPHS = 8
# A capture costs about ten replays, so a larger graph serves a new shape for this many steps.
_BORROWED_STEPS = 16

Pass = Callable[[], Tensor]
# A recorder turns a pass into a function that repeats its kernels on the same memory.
Recorder = Callable[[Pass], Pass]


def recorder_for(device: torch.device) -> Recorder | None:
    return _Capture(torch.cuda.Stream(device)) if device.type == "cuda" else None


class _Capture:
    def __init__(self, stream: torch.cuda.Stream) -> None:
        self._stream = stream
        self._warm = False

    def __call__(self, forward: Pass) -> Pass:
        """Raises RuntimeError if the pass waits for the device, as the routers of some MoEs do."""
        graph, stream = torch.cuda.CUDAGraph(), self._stream
        stream.wait_stream(torch.cuda.current_stream(stream.device))
        with torch.cuda.device(stream.device), torch.cuda.stream(stream):
            if not self._warm:
                self._warm_up(forward)
            graph.capture_begin(capture_error_mode="thread_local")
            try:
                output = forward()
            finally:
                graph.capture_end()

        def replay() -> Tensor:
            graph.replay()
            return output

        return replay

    def _warm_up(self, forward: Pass) -> None:
        """Allocates the stream's cuBLAS workspace, and fails more cleanly than a capture would."""
        torch.cuda.set_sync_debug_mode("error")
        try:
            forward()
        finally:
            torch.cuda.set_sync_debug_mode("default")
            self._stream.synchronize()
        self._warm = True


class DecodeGraphs:
    """Keeps one graph per batch size and attention length.

    `decode` maps token ids and positions [2, row] and a length to logits. Repeating it with the
    same inputs must not change any state.
    """

    def __init__(self, decode: Callable[[Tensor, int], Tensor], recorder: Recorder | None) -> None:
        self._decode = decode
        self._recorder = recorder
        self._placement: object = None
        self._previous: tuple[int, int] | None = None
        self._graphs: dict[tuple[int, int], tuple[Tensor, Pass]] = {}
        self._wanted: tuple[int, int] | None = None
        self._wanted_steps = 0

    @property
    def enabled(self) -> bool:
        return self._recorder is not None

    def shape_for(self, rows: int, length: int, placement: object) -> tuple[int, int]:
        """Returns the shape to pad the next step to. A draining batch keeps its larger graph."""
        wanted = (rows, length)
        self._wanted_steps = self._wanted_steps + 1 if wanted == self._wanted else 1
        self._wanted = wanted
        if self._wanted_steps > _BORROWED_STEPS or placement != self._placement:
            return wanted
        fitting = [shape for shape in self._graphs if shape[0] >= rows and shape[1] >= length]
        return min(fitting, default=wanted)

    def run(self, inputs: Tensor, length: int, placement: object) -> Tensor:
        """Returns logits that stay valid until the next call.

        `placement` must differ from the last one if any other tensor that `decode` uses has moved.
        A shape is captured in its second consecutive step, because a capture costs several steps.
        """
        if placement != self._placement:
            self.clear()
            self._placement = placement
        shape = (inputs.shape[1], length)
        repeated, self._previous = shape == self._previous, shape
        if repeated and self.enabled and shape not in self._graphs:
            self._record(shape, inputs.clone())
        if shape not in self._graphs:
            return self._decode(inputs, length)
        recorded_inputs, replay = self._graphs[shape] = self._graphs.pop(shape)
        recorded_inputs.copy_(inputs)
        return replay()

    def clear(self) -> None:
        self._graphs.clear()
        self._previous = None

    def _record(self, shape: tuple[int, int], inputs: Tensor) -> None:
        assert self._recorder is not None
        if len(self._graphs) == _MAX_GRAPHS:
            del self._graphs[next(iter(self._graphs))]
        # Each graph has a private memory pool, which stays reserved after the graph is dropped.
        torch.cuda.empty_cache()
        try:
            self._graphs[shape] = inputs, self._recorder(partial(self._decode, inputs, shape[1]))
        except torch.OutOfMemoryError:
            self._graphs.clear()
        except RuntimeError as error:
            _log.warning(
                "Decoding continues without CUDA graphs, because capture failed: %s", error
            )
            self._recorder = None
