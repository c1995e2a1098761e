"""Finds and calls the function `solve` of a Python candidate."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any


def find_solve(names: Mapping[str, Any]) -> Any:
    """Returns the entry function among a module's names. Raises NameError if there is none."""
    if not callable(solve := names.get("solve", names.get("solution"))):
        raise NameError("the solution defines no function `solve`")
    return solve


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
