"""Traces one task."""

from __future__ import annotations

import functools
import logging
import math
import operator
from collections.abc import Callable, Mapping
from typing import Any

import torch
from torch._dispatch.python import enable_python_dispatcher
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils._pytree import tree_leaves

from warpsmith.graphs import Unsupported
from warpsmith.graphs.expressions import Writer
from warpsmith.graphs.graph import Graph, Value
from warpsmith.graphs.interpreter import Interpreter
from warpsmith.graphs.recorder import Recorder
from warpsmith.graphs.symbols import Dims, Strictness, Symbols
from warpsmith.importer import check
from warpsmith.importer.problem import Unusable
from warpsmith.plans import arithmetic

Spec = Mapping[str, Any]

# A refusal already carries the error that this module would log with its traceback.
logging.getLogger("torch._subclasses.fake_tensor").setLevel(logging.CRITICAL)

_MARKER_SPACINGS = (0.0314159265, 0.0718281828)
# These operations add no guard on a symbolic dimension.
_SYMBOLIC_OPERATIONS: arithmetic.Operations = {
    **arithmetic.OPERATIONS,
    "/": operator.floordiv,
    "%": operator.mod,
    "ceil_div": lambda a, b: (a + b - 1) // b,
    "min": torch.sym_min,
    "max": torch.sym_max,
}


def _sizes(expressions: Any, dims: Spec) -> list[Any]:
    return arithmetic.values(expressions, dims, _SYMBOLIC_OPERATIONS)


def _cases(task: Spec) -> list[Dims]:
    """Returns the cases that the graph must hold for. Any graph is right for empty outputs."""
    shapes = [output["shape"] for output in task["outputs"]]
    cases: list[Dims] = task["cases"]
    return [c for c in cases if any(all(arithmetic.values(shape, c)) for shape in shapes)] or cases


def _example(cases: list[Dims]) -> Dims:
    """Returns large sizes, which avoid PyTorch's special cases for the sizes 0 and 1."""
    largest = {name: max(case[name] for case in cases) for name in cases[0]}
    general = [c for c in cases if all(c[name] >= min(size, 2) for name, size in largest.items())]
    return max(general, key=lambda case: math.prod(case.values()), default=largest)


def _numbers(task: Spec, symbols: Symbols, example: Dims) -> dict[str, Any]:
    """Returns the dimensions and scalars. Those that the evaluator never varies are constants."""
    dims = {
        name: size
        if all(c[name] == size < 2 for c in task["cases"])
        else symbols.dimension(name, size)
        for name, size in example.items()
    }
    numbers = dict(dims)
    for scalar in task["scalars"]:
        name, is_real = scalar["name"], "float" in scalar["dtype"]
        if scalar["expression"]:
            [value] = _sizes(scalar["expression"], dims)
            numbers[name] = torch.sym_float(value) if is_real else value
        elif not is_real:
            numbers[name] = int(float(scalar["value"]))
        elif (value := float(scalar["value"])) == 0 or not math.isfinite(value):
            numbers[name] = value
        else:
            numbers[name] = symbols.scalar(name, value)
    return numbers


def _input(spec: Spec, numbers: Spec, graph: Graph) -> Any:
    shape, dtype = _sizes(spec["shape"], numbers), getattr(torch, spec["dtype"])
    strides = _sizes(spec["strides"], numbers) if spec.get("strides") else None
    if strides:
        tensor = torch.empty_strided(shape, strides, dtype=dtype)
    else:
        tensor = torch.empty(shape, dtype=dtype)
    value = Value(dtype, shape)
    graph.add("input", {"name": spec["name"], "strides": strides}, [value])
    graph.bind(tensor, value)
    return tensor


def _trace(task: Spec, function: Any, path: Dims, spacing: float) -> tuple[dict[str, Any], Symbols]:
    """Returns the graph along the branches that the sizes in `path` take."""
    cases = _cases(task)
    symbols, graph = Symbols(cases, path, spacing), Graph()
    values = _numbers(task, symbols, _example(cases))
    fake = FakeTensorMode(shape_env=symbols, allow_fallback_kernels=False)
    # In inference mode, composite operations reach the recorder before PyTorch decomposes them.
    with torch.inference_mode(), enable_python_dispatcher(), fake:
        with symbols.strictness(Strictness.NONE):
            values |= {spec["name"]: _input(spec, values, graph) for spec in task["inputs"]}
        casts: dict[str, Callable[[Any], Any]] = {"float": torch.sym_float, "bool": bool}
        arguments = [
            casts.get(str(parameter.type), lambda same: same)(values[parameter.name])
            for parameter in function.schema.arguments
        ]
        with Recorder(graph, symbols):
            interpreter = Interpreter(symbols, functools.partial(setattr, graph, "origin"))
            outputs = tree_leaves(interpreter.run(function, arguments))
        traced = graph.to_json(list(map(graph.read, outputs)), Writer(symbols.example))
    return traced, symbols


def _trace_all_branches(task: Spec, function: Any) -> dict[str, Any]:
    """Returns the one graph of all cases. A lowered reference repeats its code for some sizes."""
    cases, graphs = _cases(task), []
    while cases:
        path = _example(cases)
        graph, symbols = _trace(task, function, path, _MARKER_SPACINGS[0])
        # The two graphs differ if PyTorch computed a new number from a marker.
        if symbols.has_markers and _trace(task, function, path, _MARKER_SPACINGS[1])[0] != graph:
            raise Unsupported("PyTorch turns a floating-point scalar into a constant")
        graphs.append(graph)
        others = [case for case in cases if case not in symbols.agreeing]
        if graph != graphs[0] or others == cases:
            raise Unsupported("the cases take different branches of the reference")
        cases = others
    return graphs[0]


def trace(task: Spec) -> dict[str, Any]:
    """Returns a task's graph, or its `refusal` with the reason.

    `task` has the members `inputs`, `scalars`, `outputs` and `reference` of a Task record, and the
    dimensions of all cases in `cases`.
    """
    try:
        if any(spec.get("present") for spec in task["inputs"]):
            raise Unsupported("optional inputs are not supported")
        return _trace_all_branches(task, check.compiled(task["reference"]))
    except Unsupported as reason:
        return {"refusal": str(reason)}
    except Unusable:
        return {"refusal": "the reference does not compile as TorchScript"}
    except Exception as error:
        first_line = next(iter(str(error).strip().splitlines()), "")
        return {"refusal": f"tracing failed with {type(error).__name__}: {first_line[:200]}"}
