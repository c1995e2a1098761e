"""Calls a candidate's `solve` with the tensors of a suite's task."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any

import torch

from warpsmith.recorder.candidate import Candidate


def call_solve(solve: Any, values: Mapping[str, Any], outputs: list[str]) -> Any:
    """Calls `solve`, and returns its result, or else the outputs that it was given.

    `values` holds the task's inputs, outputs, dimensions and scalars, in this order. Parameters are
    bound by name. If one has a name that the task lacks, they must be all of the values in order.
    """
    declared = inspect.signature(solve).parameters
    names = [n for n, p in declared.items() if n in values or p.default is p.empty]
    if all(name in values for name in names):
        returned = solve(**{name: values[name] for name in names})
        if returned is None and (missing := [name for name in outputs if name not in names]):
            raise TypeError(f"`solve` neither takes the output `{missing[0]}` nor returns it")
    elif len(names) == len(values):
        returned = solve(*values.values())
    else:
        unknown = next(name for name in names if name not in values)
        raise TypeError(f"`solve` has a parameter `{unknown}`; the task has: {', '.join(values)}")
    return [values[name] for name in outputs] if returned is None else returned


class FunctionCase(Candidate):
    def execute(self) -> Any:
        """Executes the main file, and returns `solve`."""
        names = self._run_main_file({})
        if not callable(solve := names.get("solve", names.get("solution"))):
            raise NameError("the solution defines no function `solve`")
        return solve

    def forward(self, solve: Any) -> list[dict[str, Any]]:
        """Calls `solve`, and returns a RecordedTensor for each output."""
        self._tracer.constructing = False
        request = self._request
        values = {b["spec"]["name"]: self._tensor(b) for b in request["buffers"]}
        values |= {name: request["dims"][name] for name in request["dim_order"]}
        values |= {scalar["name"]: self._scalar(scalar) for scalar in request["scalars"]}
        outputs = [b["spec"]["name"] for b in request["buffers"] if b["spec"]["role"] == "output"]
        return self._describe("solve", call_solve(solve, values, outputs))

    def _tensor(self, buffer: Mapping[str, Any]) -> Any:
        spec = buffer["spec"]
        if spec["absent"]:
            return None
        dtype = getattr(torch, spec["dtype"])
        return self._tracer.input(buffer["address"], dtype, spec["shape"], spec["strides"])

    @staticmethod
    def _scalar(scalar: Mapping[str, Any]) -> Any:
        if "float" in scalar["dtype"]:
            return float(scalar["value"])
        return bool(scalar["value"]) if scalar["dtype"] == "bool" else int(scalar["value"])
