"""Serves one request in a sandboxed process: it builds Model and ModelNew, and traces `forward`."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import importlib.abc
import importlib.util
import io
import json
import os
import re
import sys
import types
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, NoReturn

import torch
from torch.utils import _pytree as pytree

from warpsmith.importer.binding import Binding, Source
from warpsmith.importer.instance import state_of
from warpsmith.recorder import devices
from warpsmith.recorder.arguments import Arguments, input_tensor
from warpsmith.recorder.bridge import Bridge
from warpsmith.recorder.extensions import Extensions, Resolver
from warpsmith.recorder.files import Files, sections_of
from warpsmith.recorder.runtime import SOLUTION_DIRECTORY, Discarding, Recording, Runtime, describe
from warpsmith.recorder.tracer import Tracer, untraced
from warpsmith.recorder.weights import Weights

# After the second call of `forward`, no call begins once this many operators have been traced.
_MAX_OPERATORS = 512


@contextlib.contextmanager
def tracing(tracer: Tracer) -> Iterator[None]:
    with torch.inference_mode(), tracer, devices.Devices(tracer):
        yield


class _Output(io.TextIOBase):
    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime

    def write(self, text: str) -> int:
        self._runtime.print(text)
        return len(text)


class _SectionImporter(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Imports the other Python files of a solution."""

    def __init__(self, sections: Mapping[str, str]) -> None:
        self._sections = sections

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        is_section = f"{name}.py" in self._sections
        return importlib.util.spec_from_loader(name, self) if is_section else None

    def exec_module(self, module: types.ModuleType) -> None:
        name = f"{module.__name__}.py"
        exec(
            compile(self._sections[name], SOLUTION_DIRECTORY + name, "exec", dont_inherit=True),
            vars(module),
        )


class Case:
    """The problem at one case's sizes. Construct and use it under `tracing`."""

    def __init__(self, tracer: Tracer, message: Mapping[str, Any]) -> None:
        self._tracer, self._request = tracer, message["request"]
        devices.install(tracer, self._request["device"])
        self._binding = Binding.from_json(message["binding"])
        problem, sizes = self._binding.problem(message["problem"], self._request["dims"])
        self._published = problem.build()
        self._names = problem.build(sizes)
        tracer.seed()
        self._init_arguments = self._names["get_init_inputs"]()
        model = self._construct(self._names["Model"])
        state = state_of(model)
        weights = {path: self._weight(s, state[path]) for path, s in self._binding.state.items()}
        given = self._names["get_inputs"]()
        self._arguments = Arguments(tracer, self._request, self._binding.arguments, model, given)
        self._calls = self._request.get("calls", 1)
        if self._calls > 1 and self._reference_keeps_state(state):
            self._calls = 1
        self._weights = Weights(tracer, model, weights)

    def load(self, solution: str, resolve: Resolver) -> Extensions:
        """Prepares the solution's environment, and returns the collector of its extensions."""
        self._main, self._sections = sections_of(solution)
        files = Files(self._sections)
        files.install()
        extensions = Extensions(self._sections[self._main], files, resolve)
        extensions.install()
        sys.meta_path.append(_SectionImporter(self._sections))
        sys.stdout = sys.stderr = _Output(self._tracer.runtime)
        return extensions

    def execute(self) -> Any:
        """Executes the solution's main file, and returns ModelNew.

        As in KernelBench, the file sees the problem's names. Its own copies of the problem's sizes
        then take the case's values.
        """
        path = SOLUTION_DIRECTORY + self._main
        module = sys.modules["solution"] = types.ModuleType("solution")
        names = vars(module)
        names.update(self._names, __name__="solution", __file__=path)
        exec(compile(self._sections[self._main], path, "exec", dont_inherit=True), names)
        for name, published in self._published.items():
            if _is_size(published) and _is_size(names.get(name)) and names[name] == published:
                names[name] = self._names[name]
        if "ModelNew" not in names:
            raise NameError("the solution defines no ModelNew")
        return names["ModelNew"]

    def forward(self, model_type: Any) -> list[dict[str, Any]]:
        """Constructs ModelNew, calls it repeatedly, and returns the last call's RecordedTensors."""
        model = self._construct(model_type)
        self._weights.bind(model)
        for tensor in (*model.parameters(), *model.buffers()):
            self._tracer.view(tensor).memory.on_device = True
        self._tracer.constructing = False
        runtime, limit = self._tracer.runtime, self._tracer.operators + _MAX_OPERATORS
        results = self._call(model, 0)
        for number in range(1, self._calls):
            if number > 1 and (self._tracer.operators > limit or not runtime.has_room()):
                break
            runtime.next_call(results, self._arguments.addresses(number))
            results = self._call(model, number)
        return results

    def _construct(self, model_type: Any) -> Any:
        self._tracer.seed()
        arguments = self._init_arguments
        model = model_type(**arguments) if isinstance(arguments, dict) else model_type(*arguments)
        return model.eval() if self._binding.evaluation else model

    def _call(self, model: Any, number: int) -> list[dict[str, Any]]:
        args, kwargs = self._arguments.of(number)
        results = pytree.tree_leaves(model(*args, **kwargs))
        for result in results:
            if type(result) not in (torch.Tensor, torch.nn.Parameter):
                self._tracer.runtime.reject(
                    f"`forward` returns an object of type {type(result).__name__}. It must return "
                    "plain tensors, because other objects can postpone their computation"
                )
        with untraced():
            return [self._tracer.steps.describe(self._tracer.view(result)) for result in results]

    def _weight(self, source: Source, like: Any) -> Any:
        tensor = input_tensor(self._tracer, self._request, source, like)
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


def _is_size(value: Any) -> bool:
    items = value if type(value) in (tuple, list) else [value]
    return all(type(item) in (int, float) for item in items)


# A session calls this once it has built the problem. An earlier exception is not the solution's.
Started = Callable[[], None]


def collect_sources(message: Mapping[str, Any], reply: int, started: Started) -> NoReturn:
    """Replies with {"sources": text}, or with {"error": text} if the file cannot be executed.

    A later failure is left to the recording, which meets it again.
    """

    def send(answer: dict[str, str]) -> NoReturn:
        data = memoryview(json.dumps(answer).encode() + b"\n")
        while data:
            data = data[os.write(reply, data) :]
        os._exit(0)

    def stop() -> NoReturn:
        send({"sources": extensions.text().encode(errors="replace").decode()})

    def uncompiled(*args: Any, **kwargs: Any) -> Any:
        # A guess at the result lets `forward` reach an extension that it loads later.
        if len(extensions) >= len(re.findall(r"\bload(?:_inline)?\s*\(", message["solution"])):
            stop()
        tensors = [value for value in args if isinstance(value, torch.Tensor)]
        return torch.empty_like(tensors[0]) if tensors else None

    tracer = Tracer(Discarding(stop))
    with tracing(tracer):
        case = Case(tracer, message)
        started()
        extensions = case.load(message["solution"], lambda *_: functools.partial(uncompiled))
        try:
            model_type = case.execute()
        except BaseException as error:
            send({"error": describe(error).encode(errors="replace").decode()})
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
        case = Case(tracer, message)
        started()
        runtime.begin(message["request"], reply)
        try:
            case.load(message["solution"], Bridge(support, library, tracer).resolve)
            results = case.forward(case.execute())
        except BaseException as error:
            runtime.fail(describe(error).replace(f"{library}: ", ""))
        runtime.finish(results)
