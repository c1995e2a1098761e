"""Serves one request in a sandboxed process: it builds Model and ModelNew, and traces `forward`."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import importlib
import json
import os
import re
import sys
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, NoReturn

import torch

from warpsmith.importer.binding import Binding, Source
from warpsmith.importer.casts import cast_module, cast_tensors
from warpsmith.importer.instance import state_of
from warpsmith.importer.protocols import PROTOCOLS
from warpsmith.importer.solution_entry import (
    causes,
    construct,
    failing_package,
    module_type,
    provide_reference,
)
from warpsmith.importer.weight_delivery import deliver_weights
from warpsmith.recorder import devices
from warpsmith.recorder.arguments import Arguments, input_tensor
from warpsmith.recorder.bridge import Bridge
from warpsmith.recorder.candidate import Candidate
from warpsmith.recorder.cuda_module import CUDA
from warpsmith.recorder.function import FunctionCase
from warpsmith.recorder.runtime import Discarding, Recording, describe
from warpsmith.recorder.tracer import Tracer
from warpsmith.recorder.weights import Weights

# After the second call of `forward`, no call begins once this many operators have been traced.
_MAX_OPERATORS = 512
# A refusal of the sandbox is our limit only for a solution that builds or inspects its own code.
_BUILD_PROGRAM = re.compile(r"\b(?:nvcc|ptxas|cuobjdump|nvidia-smi|ninja|cmake|gcc)\b|\bg\+\+")


@contextlib.contextmanager
def tracing(tracer: Tracer) -> Iterator[None]:
    with torch.inference_mode(), tracer, devices.Devices(tracer):
        yield


class Case(Candidate):
    """The problem at one case's sizes. Construct and use it under `tracing`."""

    def __init__(self, tracer: Tracer, message: Mapping[str, Any]) -> None:
        super().__init__(tracer, message)
        self._binding = Binding.from_json(message["binding"])
        problem, sizes = self._binding.problem(message["problem"], self._request["dims"])
        self._published = problem.build()
        self._names = problem.build(sizes)
        tracer.seed()
        self._init_arguments = self._names["get_init_inputs"]()
        model = self._construct(self._names["Model"])
        state = state_of(model)
        weights = {path: self._weight(s, state[path]) for path, s in self._binding.state.items()}
        given = cast_tensors(self._names["get_inputs"](), self._binding.dtype)
        self._arguments = Arguments(
            tracer, self._request, self._binding.arguments, model, given, self._binding.overwritten
        )
        tracer.allows_draws = self._binding.idle_draws
        self.calls = self._request.get("calls", 1)
        if self.calls > 1 and self._reference_keeps_state(state):
            self.calls = 1
        self._protocol = PROTOCOLS[self._binding.protocol]
        self._weights = Weights(tracer, model, weights, self._protocol)

    def execute(self) -> Any:
        """Executes the solution's main file, which sees the problem's names. Returns ModelNew."""
        provide_reference(self._names)
        return module_type(self._run_main_file(self._names), self._names, self._published)

    def forward(self, model_type: Any) -> list[dict[str, Any]]:
        """Constructs ModelNew, calls it repeatedly, and returns the last call's RecordedTensors."""
        model = self._construct(model_type)
        self._weights.bind(model)
        cast_module(model, self._binding.dtype)
        for tensor in (*model.parameters(), *model.buffers()):
            self._tracer.view(tensor).memory.on_device = True
        deliver_weights(model, CUDA, self._weights.state_dict, self._protocol)
        for note in self._weights.notes(model):
            print(f"note: {note}", flush=True)
        self._tracer.constructing = False
        runtime, limit = self._tracer.runtime, self._tracer.work + _MAX_OPERATORS
        results = self._call(model, 0)
        for number in range(1, self.calls):
            if number > 1 and (self._tracer.work > limit or not runtime.has_room()):
                break
            runtime.next_call(results, self._arguments.addresses(number))
            results = self._call(model, number)
        return results

    def _construct(self, model_type: Any) -> Any:
        self._tracer.seed()
        return construct(model_type, self._init_arguments, self._binding.evaluation)

    def _call(self, model: Any, number: int) -> list[dict[str, Any]]:
        args, kwargs = self._arguments.of(number)
        self._tracer.call = number
        self._enter(self._arguments.addresses(number), is_first=number == 0)
        return self._describe("forward", model(*args, **kwargs))

    def _spec(self, source: Source) -> Any:
        specs = (buffer["spec"] for buffer in self._request["buffers"])
        return next(spec for spec in specs if spec["name"] == source.name)

    def _weight(self, source: Source, like: Any) -> Any:
        # Both modules are constructed in their own types, so that equal weights are recognized.
        dtype = self._spec(source)["dtype"] if self._binding.dtype else None
        tensor = input_tensor(self._tracer, self._request, source, cast_tensors(like, dtype))
        for index, buffer in enumerate(self._request["buffers"]):
            if buffer["spec"]["name"] == source.name and buffer["spec"].get("value") is not None:
                self._tracer.offer(tensor, index, buffer["spec"]["value"])
        return tensor

    def _reference_keeps_state(self, state: Mapping[str, Any]) -> bool:
        """Returns whether `Model.forward` changes a tensor that its next call reads.

        The task describes only the first call of such a module.
        """
        paths = [p for p in self._binding.state if not isinstance(state[p], torch.nn.Parameter)]
        if not paths:
            return False
        model = self._construct(self._names["Model"])

        def versions() -> list[Any]:
            tensors = state_of(model)
            views = [self._tracer.view(tensors[path]) for path in paths if path in tensors]
            return [(view.memory, view.version) for view in views]

        before, runtime = versions(), self._tracer.runtime
        self._tracer.runtime = Discarding(sys.exit)
        with contextlib.suppress(Exception, SystemExit):  # The tracer lacks some operators.
            given = self._names["get_inputs"]()
            model(**given) if isinstance(given, Mapping) else model(*given)
        self._tracer.runtime = runtime
        return versions() != before


def _limit_behind(error: BaseException, solution: str) -> str | None:
    """Returns the limit of the recorder that has caused a solution's exception, if any."""
    if package := failing_package(error):
        return f"the package `{package}` is not supported"
    refused = any(isinstance(cause, PermissionError) for cause in causes(error))
    if refused and _BUILD_PROGRAM.search(solution):
        return "host code cannot start programs or use the machine's files"
    if isinstance(error, OSError) and "cannot open shared object file" in str(error):
        return "host code cannot load libraries"
    return None


def _case(tracer: Tracer, message: Mapping[str, Any]) -> Case | FunctionCase:
    return (Case if "problem" in message else FunctionCase)(tracer, message)


def triton_launches() -> Any:
    """Imports Triton, which only its own candidates need."""
    return importlib.import_module("warpsmith.recorder.triton_launches")


# A session calls this once it has built the problem. An earlier exception is not the solution's.
Started = Callable[[], None]


def collect_sources(message: Mapping[str, Any], reply: int, started: Started) -> NoReturn:
    """Replies with `Extensions.collected`, or with an error if the file cannot be executed.

    A later failure is left to the recording, which meets it again.
    """

    def send(answer: Mapping[str, Any]) -> NoReturn:
        data = memoryview(json.dumps(answer, ensure_ascii=False).encode(errors="replace") + b"\n")
        while data:
            data = data[os.write(reply, data) :]
        os._exit(0)

    def stop() -> NoReturn:
        send(extensions.collected())

    def uncompiled(*args: Any, **kwargs: Any) -> Any:
        # A guess at the result lets `forward` reach an extension that it loads later.
        if len(extensions) >= len(re.findall(r"\bload(?:_inline)?\s*\(", case.source)):
            stop()
        tensors = [value for value in args if isinstance(value, torch.Tensor)]
        return torch.empty_like(tensors[0]) if tensors else None

    tracer = Tracer(Discarding(stop))
    with tracing(tracer):
        case = _case(tracer, message)
        if message.get("triton"):
            triton_launches().skip_launches(uncompiled, message["request"]["device"])
        started()
        extensions = case.load(lambda *_: functools.partial(uncompiled))
        try:
            model_type = case.execute()
        except BaseException as error:
            if _limit_behind(error, case.source):
                stop()
            send({"error": describe(error)})
        with contextlib.suppress(BaseException):
            case.forward(model_type)
        stop()


def record(
    message: Mapping[str, Any],
    reply: int,
    started: Started,
    runtime: Recording,
    support: ctypes.CDLL,
    library: Path,
) -> NoReturn:
    """Replies with the Recording of one case."""
    tracer = Tracer(runtime)
    with tracing(tracer):
        case = _case(tracer, message)
        if message.get("triton"):
            device, first = message["request"]["device"], message["request"].get("first_config", 0)
            triton_launches().record_launches(tracer, runtime, device, case.calls, first)
        started()
        runtime.begin(message["request"], reply)
        try:
            case.load(Bridge(support, library, tracer).resolve)
            results = case.forward(case.execute())
            if torch.backends.cudnn.benchmark:
                print("note: `cudnn.benchmark` has no effect on a recorded solution", flush=True)
        except BaseException as error:
            if limit := _limit_behind(error, case.source):
                runtime.reject(f"{describe(error)}; {limit}")
            runtime.fail(describe(error).replace(f"{library}: ", ""))
        runtime.finish(results)
