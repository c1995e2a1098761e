"""Decides whether the evaluator has verified a kernel for the sizes and scalars of a call.

A kernel may assume what holds in all of its cases, so the rules for other sizes are those of the
secret shapes in evaluator/judgement/nearby_case.h.
"""

from __future__ import annotations

import ast
import itertools
import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from warpsmith.plans.arithmetic import values

Dims = Mapping[str, int]

_DEPTHS_WITH_HOLDOUT = ("measure", "confirm")
_FLOAT32_EPSILON = 2**-23


def _verified_cases(task: Mapping[str, Any], evaluation: Mapping[str, Any]) -> list[Dims]:
    correct = evaluation["outcome"].get("correct")
    if correct is None:
        return []
    listed = task["cuda_cases" if evaluation["device"]["kind"] == "cuda" else "host_cases"]
    if resized := correct.get("resized"):
        listed = resized["cases"]
    timed = [one["timed_case"] for one in correct["measurements"]]
    has_holdout = evaluation["depth"] in _DEPTHS_WITH_HOLDOUT
    return [c["dims"] for c in listed if c["role"] != "holdout" or has_holdout or c in timed]


def _conditions(reference: str) -> Iterator[str]:
    """Yields the expressions that decide which statements of a reference run."""
    for node in ast.walk(ast.parse(reference)):
        if isinstance(node, ast.If | ast.IfExp | ast.While | ast.Assert):
            yield ast.unparse(node.test)
        elif isinstance(node, ast.For | ast.comprehension):
            yield ast.unparse(node.iter)


def _size_difference(name: str, size: int, listed: Sequence[int]) -> str | None:
    if size in listed:
        return None
    sizes = [one for one in listed if one > 0] or [0]
    low, high, step = min(sizes), max(sizes), math.gcd(*sizes)
    if not low <= size <= high:
        allowed = str(low) if low == high else f"from {low} to {high}"
    elif all(one.bit_count() == 1 for one in sizes) and size.bit_count() != 1:
        allowed = "a power of two"
    elif size % step:
        allowed = f"a multiple of {step}"
    else:
        return None
    return f"{name} is {size} and not {allowed}"


class VerifiedCalls:
    """`champion` is as for `Executor`, and may have the `confirmation` of its evaluation."""

    def __init__(self, champion: Mapping[str, Any]) -> None:
        self._task, self._evaluation = champion["task"], champion["evaluation"]
        records = filter(None, (self._evaluation, champion.get("confirmation")))
        self._cases = [case for record in records for case in _verified_cases(self._task, record)]

    def difference(self, numbers: Mapping[str, Any]) -> str | None:
        """Returns why a call with these dimensions and scalars is not verified, or None."""
        if not self._cases:
            return "its evaluation is not `correct`"
        dims = {name: int(numbers[name]) for name in self._cases[0] if name in numbers}
        if found := self._scalar_difference(numbers) or self._recording_difference(dims):
            return found
        if self.has_case(dims):
            return None
        return next(filter(None, self._unlisted_differences(dims)), None)

    def has_case(self, numbers: Mapping[str, Any]) -> bool:
        """Returns whether a verified case has exactly these dimensions."""
        return any(
            all(numbers.get(name, size) == size for name, size in case.items())
            for case in self._cases
        )

    def _scalar_difference(self, numbers: Mapping[str, Any]) -> str | None:
        for scalar in self._task["scalars"]:
            name, text = scalar["name"], scalar["expression"]
            own = values(text, numbers)[0] if text else scalar["value"]
            tolerance = _FLOAT32_EPSILON if scalar["dtype"] == "float32" else 0
            if not math.isclose(numbers[name], type(numbers[name])(own), rel_tol=tolerance):
                return f"{name} is {numbers[name]} and not {own}"
        return None

    def _recording_difference(self, dims: Dims) -> str | None:
        """The recorded launches of a launcher or a ModelNew hold for one case."""
        if not (program := self._evaluation.get("program")):
            return None
        for name, size in program.get("dims", {}).items():
            if dims.get(name, size) != size:
                return f"{name} is {dims[name]}, and the host code was recorded for {size}"
        # The programs of `optimize` and of earlier releases have only the shapes.
        recorded = {spec["name"]: spec["shape"] for spec in program["plan"]["buffers"]}
        for name, shape in self._shapes(dims).items():
            if shape != recorded.get(name):
                return f"{name} is {shape}, and the host code was recorded for {recorded.get(name)}"
        return None

    def _shapes(self, dims: Dims) -> dict[str, list[int]]:
        """Returns the shapes of the outputs and of the inputs that are present."""
        specs = self._task["inputs"] + self._task["outputs"]
        return {s["name"]: values(s["shape"], dims) for s in specs if dims.get(s.get("present"), 1)}

    def _unlisted_differences(self, dims: Dims) -> Iterator[str | None]:
        listed = {name: [case[name] for case in self._cases] for name in dims}
        for name, size in dims.items():
            yield _size_difference(name, size, listed[name])
        for one, other in itertools.combinations(dims, 2):
            if listed[one] == listed[other] and dims[one] != dims[other]:
                yield f"{one} differs from {other}"
        shapes = self._shapes(dims)
        alike = [found for found in map(self._shapes, self._cases) if found.keys() == shapes.keys()]
        if not alike:
            yield "no verified case omits the same inputs"
        for name, shape in shapes.items():
            # An index into a larger tensor could overflow.
            if math.prod(shape) > max(math.prod(found[name]) for found in alike):
                yield f"{name} has more elements than in any verified case"
        branches = self._branches(dims)
        if branches is None or branches not in map(self._branches, self._cases):
            yield "the reference may take another branch than in the verified cases"

    def _branches(self, dims: Dims) -> list[Any] | None:
        """Returns the value of each condition, or None if the sizes alone do not decide them."""
        if self._task.get("python_reference"):
            return None
        names: dict[str, Any] = {"__builtins__": {"min": min, "max": max, "range": range}, **dims}
        for spec in self._task["inputs"]:
            names[spec["name"]] = object() if dims.get(spec.get("present"), 1) else None
        try:
            return [eval(text, names) for text in _conditions(self._task["reference"])]
        except (NameError, AttributeError, TypeError, ArithmeticError, SyntaxError):
            return None
