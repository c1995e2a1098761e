"""What a ModelNew and a Python function share: their files, their output and their results."""

from __future__ import annotations

import importlib.abc
import importlib.util
import io
import linecache
import sys
import types
from collections.abc import Mapping
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.recorder import devices, math_mode
from warpsmith.recorder.extensions import Extensions, Resolver
from warpsmith.recorder.files import Files
from warpsmith.recorder.runtime import SOLUTION_DIRECTORY, Runtime
from warpsmith.recorder.tracer import Tracer, untraced


class _Output(io.TextIOBase):
    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime

    def write(self, text: str) -> int:
        self._runtime.print(text)
        return len(text)


class _SectionImporter(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Imports the other Python files of a solution, by their paths or relative to its main file."""

    def __init__(self, sections: Mapping[str, str]) -> None:
        self._sections = sections

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        stem = self._stem(name)
        is_package = any(
            one.startswith(f"{stem}/") and one.endswith(".py") for one in self._sections
        )
        if not is_package and f"{stem}.py" not in self._sections:
            return None
        return importlib.util.spec_from_loader(name, self, is_package=is_package)

    def exec_module(self, module: types.ModuleType) -> None:
        name = self._stem(module.__name__) + (
            "/__init__.py" if hasattr(module, "__path__") else ".py"
        )
        source = self._sections.get(name, "")
        exec(compile(source, SOLUTION_DIRECTORY + name, "exec", dont_inherit=True), vars(module))

    @staticmethod
    def _stem(name: str) -> str:
        return name.removeprefix("solution.").replace(".", "/")


class Candidate:
    """A Python candidate at one case's sizes. Construct and use it under `session.tracing`."""

    def __init__(self, tracer: Tracer, message: Mapping[str, Any]) -> None:
        self._tracer, self._request = tracer, message["request"]
        self._main, self._sections = message["main_file"], message["files"]
        self.source = "".join(self._sections.values())
        devices.install(tracer, self._request["device"])

    def load(self, resolve: Resolver) -> Extensions:
        """Prepares the solution's environment, and returns the collector of its extensions."""
        for name, text in self._sections.items():  # `triton.jit` reads its function's source.
            path = SOLUTION_DIRECTORY + name
            linecache.cache[path] = len(text), None, io.StringIO(text, None).readlines(), path
        math_mode.begin(self._request.get("precision", "pytorch"))
        files = Files(self._sections)
        files.install()
        extensions = Extensions(self._sections[self._main], files, resolve)
        extensions.install()
        sys.meta_path.append(_SectionImporter(self._sections))
        sys.stdout = sys.stderr = _Output(self._tracer.runtime)
        return extensions

    def _run_main_file(self, given: Mapping[str, Any]) -> dict[str, Any]:
        """Executes the main file with the `given` global names, and returns all of its names."""
        path = SOLUTION_DIRECTORY + self._main
        module = sys.modules["solution"] = types.ModuleType("solution")
        names = vars(module)
        names.update(given, __name__="solution", __file__=path)
        exec(compile(self._sections[self._main], path, "exec", dont_inherit=True), names)
        return names

    def _enter(self, arguments: list[int], is_first: bool) -> None:
        """Notes that the caller writes the buffers at these addresses, and begins a call."""
        if is_first:  # The work of the module and its constructor is complete.
            self._tracer.runtime.cuda("cudaDeviceSynchronize")
        self._tracer.runtime.append_operation("enter", list(filter(None, arguments)))

    def _describe(self, function: str, returned: Any) -> list[dict[str, Any]]:
        """Ends a call, and returns a RecordedTensor for each tensor that it has returned."""
        results = pytree.tree_leaves(returned)
        for result in results:
            if type(result) not in (torch.Tensor, torch.nn.Parameter):
                self._tracer.runtime.reject(
                    f"`{function}` returns an object of type {type(result).__name__}. It must "
                    "return plain tensors, because other objects can postpone their computation",
                    "cheat",
                )
        with untraced():
            tensors = [self._tracer.steps.describe(self._tracer.view(result)) for result in results]
        self._tracer.runtime.append_operation("leave", [tensor["address"] for tensor in tensors])
        return tensors
