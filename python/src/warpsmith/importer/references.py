"""Lowers a task's Python reference to the TorchScript that workers run.

The function is traced with symbolic dims and scalars. A trace holds under conditions, such as the
outcome of an `if` on a size. A case that fails them gets a trace and a branch of its own.
"""

from __future__ import annotations

import ast
import inspect
import math
import re
import textwrap
import typing
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils._pytree import tree_leaves

from warpsmith.importer import check, distributions, suite_text, tracing, weights
from warpsmith.importer.instance import without_gpu
from warpsmith.importer.lowering import Lowering
from warpsmith.importer.problem import Unusable
from warpsmith.importer.symbols import FloatMarkers, Symbols
from warpsmith.plans import arithmetic

Dims = dict[str, int]
Spec = Mapping[str, Any]

_MAX_CHECKED_ELEMENTS = 1 << 21
_MAX_CHECKED_CASES = 8
# The two markers of a float differ even after rounding to bfloat16.
_MARKER_SPACINGS = (0.0314159265, 0.0718281828)
_SYMBOLIC = (torch.SymInt, torch.SymFloat)
_SYMBOLIC_BUILTINS: dict[str, Callable[..., Any]] = {
    "float": lambda x: torch.sym_float(x) if isinstance(x, _SYMBOLIC) else float(x),
    "int": lambda x: torch.sym_int(x) if isinstance(x, _SYMBOLIC) else int(x),
    "len": lambda x: x.shape[0] if isinstance(x, torch.Tensor) else len(x),
}


@dataclass
class _Branch:
    conditions: list[str]
    lines: list[list[Any]]
    sources: list[str]

    def statements(self, wide: bool = False) -> list[str]:
        return list(suite_text.statements({"lines": self.lines}, wide))

    def holds(self, numbers: Mapping[str, Any]) -> bool:
        names = {"torch": math, **numbers}
        return all(eval(condition, names) for condition in self.conditions)


def _compile(source: str, field: str) -> Any:
    """Compiles the author's text so that `float`, `int` and `len` keep symbols."""
    try:
        tree = ast.parse(textwrap.dedent(source), field)
    except SyntaxError as error:
        raise Unusable("syntax", f"{error.msg} ({field}, line {error.lineno})") from None
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
            if node.func.id in _SYMBOLIC_BUILTINS and len(node.args) == 1:
                node.func.id = f"_symbolic_{node.func.id}"
    return compile(tree, field, "exec", dont_inherit=True)


class _Reference:
    def __init__(self, task: Spec, field: str) -> None:
        self._task, self._field = task, field
        self._code = _compile(task[field], field)
        self._parameters = list(inspect.signature(self._function()).parameters)
        self._branches: list[_Branch] = []
        self._optional = {s["name"]: s["present"] for s in task["inputs"] if s.get("present")}

    def _sizes(self, dims: Dims) -> Dims:
        """Returns the dims without those that switch an optional input."""
        return {name: size for name, size in dims.items() if name not in self._optional.values()}

    def _is_degenerate(self, dims: Dims) -> bool:
        return any(size < 2 for size in self._sizes(dims).values())

    def _omitted(self, dims: Dims) -> dict[str, None]:
        return {name: None for name, flag in self._optional.items() if dims[flag] == 0}

    def _empty(self, spec: Spec, dims: Spec) -> Any:
        shape, dtype = arithmetic.values(spec["shape"], dims), self._dtype(spec)
        if spec.get("strides"):
            return torch.empty_strided(shape, arithmetic.values(spec["strides"], dims), dtype=dtype)
        return torch.empty(shape, dtype=dtype)

    def _function(self) -> Any:
        """Executes the text. The names that references commonly use need no import."""
        names: dict[str, Any] = {f"_symbolic_{n}": f for n, f in _SYMBOLIC_BUILTINS.items()}
        names |= {name: getattr(typing, name) for name in ("List", "Optional", "Tuple")}
        names |= {"torch": torch, "Tensor": torch.Tensor, "nn": torch.nn, "math": math}
        names |= {"F": torch.nn.functional, "__name__": __name__}
        exec(self._code, names)
        return names["reference"]

    def _call(self, values: Mapping[str, Any]) -> Any:
        with without_gpu():
            return self._function()(**{name: values[name] for name in self._parameters})

    def _dtype(self, spec: Spec) -> Any:
        dtype = getattr(torch, spec["dtype"])
        return torch.float64 if self._field == "reference64" and dtype.is_floating_point else dtype

    def _numbers(self, dims: Spec, real: Callable[[str, float], Any]) -> dict[str, Any]:
        """Returns the dims and scalars. `real` converts the scalars that the oracle varies."""
        numbers = dict(dims)
        for scalar in self._task["scalars"]:
            name, dtype = scalar["name"], getattr(torch, scalar["dtype"])
            if scalar.get("expression"):
                [value] = arithmetic.values(scalar["expression"], dims)
                numbers[name] = torch.sym_float(value) if dtype.is_floating_point else value
            elif dtype.is_floating_point:
                numbers[name] = real(name, torch.tensor(float(scalar["value"]), dtype=dtype).item())
            else:
                whole = int(float(scalar["value"]))
                numbers[name] = bool(whole) if dtype == torch.bool else whole
        return numbers

    def _trace(self, dims: Dims, spacing: float) -> tuple[_Branch, bool]:
        """Returns the trace at `dims`, and whether it has float markers."""
        symbols = Symbols()
        sizes = dims | {n: symbols.integer(n, size) for n, size in self._sizes(dims).items()}
        omitted = self._omitted(dims)
        numbers = self._numbers(sizes, symbols.real)
        markers = FloatMarkers(symbols, spacing)
        with FakeTensorMode(shape_env=symbols, allow_non_fake_inputs=True):
            passed = {
                spec["name"]: self._empty(spec, sizes)
                for spec in self._task["inputs"]
                if spec["name"] not in omitted
            }
            passed |= {name: n for name, n in numbers.items() if isinstance(n, _SYMBOLIC)}

            def call(*values: Any) -> Any:
                with markers, symbols.symbolic_math():
                    return self._call(numbers | omitted | dict(zip(passed, values, strict=True)))

            module = tracing.trace(call, list(passed.values()))
        flags = dict.fromkeys(self._optional.values())
        conditions = [f"({flag} == {dims[flag]})" for flag in flags] + symbols.conditions()
        lowering = Lowering(module, {*passed, *numbers, *omitted})
        lowering.names.update(zip(lowering.placeholders, passed, strict=True))
        lowering.emit(markers.texts, symbols.text)
        # TorchScript uses an Optional[Tensor] as a Tensor only after such an assertion.
        lines = [[f"assert {name} is not None"] for name in self._optional if name not in omitted]
        return _Branch(conditions, lines + lowering.lines, lowering.sources), bool(markers.texts)

    def _add_branch(self, dims: Dims, only_here: bool = False) -> None:
        branch, has_markers = self._trace(dims, _MARKER_SPACINGS[0])
        # The traces differ if PyTorch computed a new float from a marker.
        if has_markers and self._trace(dims, _MARKER_SPACINGS[1])[0].lines != branch.lines:
            branch, _ = self._trace(dims, 0)
        if only_here:
            exact = [f"({name} == {size})" for name, size in dims.items()]
            branch.conditions = list(dict.fromkeys(branch.conditions + exact))
        self._branches.insert(0 if only_here else len(self._branches), branch)

    def text(self, wide: bool) -> str:
        """Returns the TorchScript function, or with `wide` its fp64 version."""
        lines = []
        for branch in self._branches[:-1]:
            lines.append(f"if {' and '.join(branch.conditions) or 'True'}:")
            lines += [f"    {statement}" for statement in branch.statements(wide)]
        last = self._branches[-1]
        if last.conditions:
            message = "the Python reference was not lowered for these sizes; list them as a case"
            lines.append(f"assert {' and '.join(last.conditions)}, {message!r}")
        body = "".join(f"    {line}\n" for line in [*lines, *last.statements(wide)])
        types = {spec["name"]: "Tensor" for spec in self._task["inputs"]}
        types |= dict.fromkeys(self._optional, "Optional[Tensor]")
        numbers = {
            s["name"]: "float" if "float" in s["dtype"] else "int" for s in self._task["scalars"]
        }
        numbers |= dict.fromkeys(self._task["cases"][0], "int")
        types |= {name: kind for name, kind in numbers.items() if re.search(rf"\b{name}\b", body)}
        return f"def reference({', '.join(f'{n}: {kind}' for n, kind in types.items())}):\n{body}"

    def _inputs(self, dims: Dims) -> dict[str, Any]:
        inputs = {}
        for spec in self._task["inputs"]:
            shape, dtype = arithmetic.values(spec["shape"], dims), getattr(torch, spec["dtype"])
            values = distributions.draw(spec["init"], shape, dims).to(dtype)
            if spec["init"].get("then") and values.numel():
                then = f"def reference(x: Tensor):\n    return {spec['init']['then']}\n"
                values = check.compiled(then)(values).to(dtype).contiguous()
            inputs[spec["name"]] = self._empty(spec, dims).copy_(values)
        return inputs | self._omitted(dims)

    def _agrees(self, dims: Dims) -> bool:
        """Returns whether the TorchScript computes what the Python does on drawn inputs."""
        values = self._inputs(dims) | self._numbers(dims, lambda _, value: value)
        function = check.compiled(self.text(wide=False), self._branches[-1].sources)
        want = tree_leaves(weights.call(lambda **copies: self._call(copies), values))
        try:
            got = check.run(
                function, {n: int(v) if type(v) is bool else v for n, v in values.items()}
            )
        except Unusable:
            return False
        return len(want) == len(got) and all(
            one.shape == other.shape
            and one.dtype == other.dtype
            and weights.close(one.detach(), other, 1e-4 if one.element_size() > 2 else 2e-2)
            for one, other in zip(want, got, strict=True)
        )

    def _is_covered(self, dims: Dims) -> bool:
        numbers = self._numbers(dims, lambda _, value: value)
        return any(branch.holds(numbers) for branch in self._branches)

    def _elements(self, dims: Dims) -> int:
        specs = [*self._task["inputs"], *self._task["outputs"]]
        return sum(math.prod(arithmetic.values(spec["shape"], dims)) for spec in specs)

    def _small_cases(self) -> Iterator[Dims]:
        cases = sorted(self._task["cases"], key=self._elements)[:_MAX_CHECKED_CASES]
        yield from (dims for dims in cases if self._elements(dims) <= _MAX_CHECKED_ELEMENTS)

    def lower(self) -> None:
        # Cases without the sizes 0 and 1 come first, because their traces are the most general.
        for dims in sorted(self._task["cases"], key=self._is_degenerate):
            if not self._is_covered(dims):
                self._add_branch(dims)
        check.compiled(self.text(wide=False), self._branches[-1].sources)
        small = list(self._small_cases())
        for dims in self._task["cases"]:
            if dims not in small and self._is_degenerate(dims):
                self._add_branch(dims, only_here=True)
        for dims in small:
            if not self._agrees(dims):
                self._add_branch(dims, only_here=True)
                if not self._agrees(dims):
                    text = f"its traced operations compute something else with {dims}"
                    raise Unusable("not the same", text)
        if small and not self._holds_near(small[0]):
            self._branches = []
            for dims in self._task["cases"]:
                self._add_branch(dims, only_here=True)

    def _holds_near(self, dims: Dims) -> bool:
        """Returns false if a trace claims an unlisted size and computes something else there."""
        for factor in (1, 2):
            sizes = self._sizes(dims).items()
            near = dims | {name: factor * max(size, 2) + (factor == 1) for name, size in sizes}
            try:
                if self._is_covered(near) and self._elements(near) <= _MAX_CHECKED_ELEMENTS:
                    return self._agrees(near)
            except Exception:
                continue  # The author's function does not accept these sizes.
        return True


def lower(task: Spec) -> dict[str, str]:
    """Returns `reference` and `reference64` as TorchScript, or the `error` that prevents it.

    `task` has the members of a Task record, with all cases in `cases`. `fields` names the
    references that are Python.
    """
    lowered = {"reference": task["reference"], "reference64": task["reference64"]}
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        try:
            for field in task["fields"]:
                reference = _Reference(task, field)
                reference.lower()
                lowered[field], wide = reference.text(wide=False), reference.text(wide=True)
                if field == "reference" and not task["reference64"] and wide != lowered[field]:
                    lowered["reference64"] = wide
        except (Exception, SystemExit) as error:
            return {"error": str(tracing.refusal(error))}
    return lowered
