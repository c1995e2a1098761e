"""Replaces `load_inline` and `load` by functions that only collect sources.

The worker compiles all extensions of a solution into one library. Each extension's module is named
after a digest of its sources, so a later process finds its functions in that library again.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any

import torch

from warpsmith.recorder.files import Files

# Given a module's name and a function's name, this returns the function or raises AttributeError.
Resolver = Callable[[str, str], Callable[..., Any]]

_TOOLKIT = "/usr/local/cuda"
_PROGRAMS = {name: f"{_TOOLKIT}/bin/{name}" for name in ("nvcc", "ninja")}
_UNITS = (".cu", ".cpp", ".cc", ".cxx")
_HEADERS = (".h", ".hpp", ".cuh")
_IMPLICIT_HEADERS = {
    "main.cpp": ["torch/extension.h"],
    "cuda.cu": ["torch/types.h", "cuda.h", "cuda_runtime.h"],
}
_AGENT_MODULE = "cuda_extension"
_AGENT_FIXED_FILES = ("binding.cpp", "binding_registry.h")
_AGENT_REGISTRY = "#include <warpsmith_agent_registry.h>"
_AGENT_OPTIONS = ["--use_fast_math"]  # CUDA Agent's build script always passes this option.

# The worker supplies the toolkit and CUTLASS, wherever the author's machine had them.
_SEARCH_PATHS = re.compile(r"(?<!\S)(?:-I|-L|-isystem|--include-path)[= ]?\S+|(?<!\S)-lcu\w+")

_COMMENT_OR_STRING = r"//[^\n]*|/\*.*?\*/|\"(?:\\.|[^\"\\\n])*\""
_DEFINITION = re.compile(
    r"\b(\w+)\s*\((?:[^(){};]|\([^(){};]*\))*\)\s*\{"
    r"|\b(?:struct|class)\s+(\w+)\s*\{"
    r"|\b__(?:constant|device)__[\w\s]*\s(\w+)\s*[\[=;]"
)
_NOT_DEFINITIONS = re.compile(r"if|for|while|switch|catch|constexpr|operator|__\w+|[A-Z0-9_]+")


def _listed(value: Any) -> list[Any]:
    return [value] if isinstance(value, (str, os.PathLike)) else list(value or [])


def _defined_names(sources: Iterable[str]) -> set[str]:
    code = re.sub(_COMMENT_OR_STRING, " ", "\n".join(sources), flags=re.DOTALL)
    names = ("".join(groups) for groups in _DEFINITION.findall(code))
    return {name for name in names if not _NOT_DEFINITIONS.fullmatch(name)}


def _renamed(source: str, names: set[str], suffix: str) -> str:
    """Appends a suffix to these names, except in strings and in members of other namespaces."""
    pattern = rf"{_COMMENT_OR_STRING}|(?:\b(?:std|at|torch|c10)::|\.|->)?\b\w+"
    return re.sub(pattern, lambda m: m[0] + suffix * (m[0] in names), source, flags=re.DOTALL)


class Extensions:
    """Collects the extensions of one solution, whose main file holds the text `python`."""

    def __init__(self, python: str, files: Files, resolve: Resolver) -> None:
        self._python, self._files, self._resolve = python, files, resolve
        self._sources: dict[str, dict[str, str]] = {}  # These are files by path, for each module.
        self._options: list[str] = []
        self._defined: set[str] = set()

    def __len__(self) -> int:
        return len(self._sources)

    def collected(self) -> dict[str, Any]:
        """Returns the `sources` of all extensions by path, and nvcc's `options`."""
        sources = {path: text for files in self._sources.values() for path, text in files.items()}
        return {"sources": sources, "options": " ".join(" ".join(self._options).split())}

    def install(self) -> None:
        """Replaces `torch.utils.cpp_extension`, and provides CUDA Agent's module."""
        module = types.ModuleType("torch.utils.cpp_extension")
        vars(module).update(
            load_inline=self.load_inline,
            load=self.load,
            CUDA_HOME=_TOOLKIT,
            include_paths=lambda *args, **kwargs: [],
            library_paths=lambda *args, **kwargs: [],
            _get_build_directory=lambda name, verbose: f"/tmp/torch_extensions/{name}",
            is_ninja_available=lambda: True,
            **dict.fromkeys(["BuildExtension", "CUDAExtension", "CppExtension"]),
        )
        sys.modules[module.__name__] = torch.utils.cpp_extension = module
        if re.search(rf"^\s*(import|from)\s+{_AGENT_MODULE}\b", self._python, re.MULTILINE):
            sys.modules[_AGENT_MODULE] = self._agent_module()
        self._serve_operator_namespaces()
        self._show_build_programs()

    def load_inline(
        self,
        name: str,
        cpp_sources: Any,
        cuda_sources: Any = None,
        sycl_sources: Any = None,
        functions: Any = None,
        extra_cflags: Any = None,
        extra_cuda_cflags: Any = None,
        *ignored: Any,
        no_implicit_headers: bool = False,
        **also_ignored: Any,
    ) -> types.ModuleType:
        files = {"main.cpp": self._aligned("\n".join(_listed(cpp_sources)))}
        if functions is not None:
            exports = " ".join(f'm.def("{name}", {name});' for name in _listed(functions))
            files["main.cpp"] += f"\nPYBIND11_MODULE(TORCH_EXTENSION_NAME, m) {{ {exports} }}"
        if _listed(cuda_sources):
            files["cuda.cu"] = self._aligned("\n".join(_listed(cuda_sources)))
        if not no_implicit_headers:
            # The compiler moves includes to the top. Here they do not shift the author's lines.
            for path in files:
                files[path] += "".join(f"\n#include <{name}>" for name in _IMPLICIT_HEADERS[path])
        return self._add(name, files, extra_cflags, extra_cuda_cflags)

    def load(
        self,
        name: str,
        sources: Any,
        extra_cflags: Any = None,
        extra_cuda_cflags: Any = None,
        *ignored: Any,
        **also_ignored: Any,
    ) -> types.ModuleType:
        files = {os.path.basename(p): self._aligned(self._files.read(p)) for p in _listed(sources)}
        return self._add(name, files, extra_cflags, extra_cuda_cflags)

    def _aligned(self, source: str) -> str:
        """Pads a source so that its line numbers are those of the Python file that quotes it."""
        start = self._python.find(source)
        if start < 0:  # Escapes and interpolation change the text, but rarely its first lines.
            head = re.split(r"[\\{}%]", source, maxsplit=1)[0]
            start = self._python.find(head) if head.strip() else -1
        return "\n" * self._python.count("\n", 0, max(start, 0)) + source

    def _add(
        self, name: str, files: dict[str, str], host_options: Any, device_options: Any
    ) -> types.ModuleType:
        headers = [path for path in self._files.paths() if path.endswith(_HEADERS)]
        files = {os.path.basename(path): self._files.read(path) for path in headers} | files
        key = "extension_" + hashlib.sha256(repr(files).encode()).hexdigest()[:16]
        if key not in self._sources:
            # One library holds all extensions, so a name that an earlier one defines must change.
            defined = _defined_names(files.values())
            clashes, suffix = defined & self._defined, f"_{len(self) + 1}"
            self._defined |= defined
            folder = re.sub(r"\W", "_", str(name))[:64] + (suffix if self._sources else "")
            self._sources[key] = {
                f"{folder}/{path}": _renamed(_with_module(source, key), clashes, suffix)
                for path, source in files.items()
            }
            macros = [o for o in _listed(host_options) if str(o).startswith(("-D", "-std="))]
            options = map(str, [*macros, *_listed(device_options)])
            self._options.append(_SEARCH_PATHS.sub("", " ".join(options)))
            self._options = list(dict.fromkeys(self._options))
        return self._module(name, key)

    def _agent_module(self) -> types.ModuleType:
        registry = re.compile(r'#\s*include\s*"[./]*binding_registry\.h"')
        self._sources[_AGENT_MODULE] = {
            path: _with_module(registry.sub(_AGENT_REGISTRY, source), _AGENT_MODULE)
            for path, source in self._files.sections.items()
            if path.endswith(_UNITS + _HEADERS) and path not in _AGENT_FIXED_FILES
        }
        self._options += _AGENT_OPTIONS
        return self._module(_AGENT_MODULE, _AGENT_MODULE)

    def _module(self, name: str, key: str) -> types.ModuleType:
        def attribute(function: str) -> Any:
            if function.startswith("__"):
                raise AttributeError(function)
            return self._resolve(key, function)

        module = types.ModuleType(str(name))
        vars(module)["__getattr__"] = attribute
        return module

    def _show_build_programs(self) -> None:
        """Satisfies a solution that looks for nvcc or ninja before it calls `load_inline`."""
        for path in _PROGRAMS.values():
            self._files.open(path, "w").close()
        vars(shutil)["which"] = lambda name, *args, **kwargs: _PROGRAMS.get(name)
        sys.modules["ninja"] = types.ModuleType("ninja")
        vars(sys.modules["ninja"])["BIN_DIR"] = f"{_TOOLKIT}/bin"

    def _serve_operator_namespaces(self) -> None:
        """Lets `torch.ops.NAMESPACE.name` find the functions of a TORCH_LIBRARY block."""
        namespace_type = torch._ops._OpNamespace
        original = namespace_type.__getattr__

        def attribute(namespace: Any, name: str) -> Any:
            try:
                return original(namespace, name)
            except AttributeError:
                block = rf"TORCH_LIBRARY\w*\s*\(\s*{re.escape(namespace.name)}\b"
                sources = "".join(self.collected()["sources"].values())
                if name.startswith("_") or not re.search(block, sources):
                    raise
            return self._resolve(f"torch.ops.{namespace.name}", name)

        namespace_type.__getattr__ = attribute


def _with_module(source: str, key: str) -> str:
    return re.sub(r"(\bPYBIND11_MODULE\s*\(\s*)\w+", rf"\g<1>{key}", source)
