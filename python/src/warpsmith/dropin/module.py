"""Builds modules whose `forward` runs through Dynamo with the kernels of a description.

A description of format 2 has the store's `entries`, whether Inductor should `compile` the rest,
the `guards` of the example calls, and whether one of them `trains`. Only then are graphs compiled
that would lose their second derivatives. `module_kernel` reads format 1, which version 0.3 wrote.
"""

from __future__ import annotations

import functools
import json
import os
import pathlib
from collections.abc import Iterable, Mapping
from typing import Any

from warpsmith.backend import capture, guards, modules, user_state
from warpsmith.backend.modules import new_instance as _new
from warpsmith.backend.modules import plain_copy
from warpsmith.backend.store import Entry
from warpsmith.dropin.runner import Runner

# The pickles of version 0.3 name `_new`.
__all__ = ["_new", "apply", "describe", "fallback_reason", "plain_copy", "subclass"]

Source = Mapping[str, Any] | str | os.PathLike[str]
FORMAT = 2
_MEMBERS = {
    1: {"record", "arguments", "inputs", "limits"},
    FORMAT: {"entries", "compile", "guards"},
}


def describe(
    entries: Iterable[Entry],
    *,
    compile: bool,
    guards: guards.Examples | None = None,
    trains: bool = False,
) -> dict[str, Any]:
    """Returns the JSON description of a module that uses all of `entries`."""
    return {
        "format": FORMAT,
        "compile": compile,
        "trains": trains,
        "entries": [entry.to_json() for entry in entries],
        "guards": dict(guards or {}),
    }


def _runner(source: Source) -> Runner | None:
    """Returns None if the original can run unchanged. Raises ValueError for a damaged source."""
    if isinstance(source, Mapping):
        description, name = source, "the description"
    else:
        name = str(source)
        try:
            description = json.loads(pathlib.Path(source).read_bytes())
        except (ValueError, RecursionError) as error:
            raise ValueError(f"{name} is not valid JSON: {error}") from None
    advice = "run `warpsmith optimize` again"
    if not isinstance(description, Mapping) or description.get("format") not in tuple(_MEMBERS):
        raise ValueError(f"{name} does not have format 1 or {FORMAT}; {advice}")
    if description["format"] == 1 and description.get("record", True) is None:
        return None
    if missing := sorted(_MEMBERS[description["format"]] - description.keys()):
        raise ValueError(f"{name} has no `{missing[0]}`; {advice}")
    if (
        description["format"] == FORMAT
        and not description["entries"]
        and not description["compile"]
    ):
        return None
    try:
        return Runner(description)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        raise ValueError(f"{name} has a damaged kernel: {error}; {advice}") from None


def apply(target: Any, source: Source) -> Any:
    """Returns an optimized copy of a module or function, which shares its parameters and buffers.

    A kernel runs only where the copy performs the operations that the kernel was verified for.
    """
    return modules.routed_copy(target, _runner(source))


def subclass(base: Any, source: Source) -> Any:
    """Returns a subclass with the constructor of `base`, whose instances are optimized."""
    runner = _runner(source)

    @functools.wraps(base.__init__)
    def initialize(self: Any, /, *args: Any, **kwargs: Any) -> None:
        base.__init__(self, *args, **kwargs)
        self._warpsmith_replacement = runner

    members = {"__init__": initialize, "__module__": base.__module__, "__qualname__": "ModelNew"}
    return type(base)(base.__name__, (modules.routed_class(base),), members)


def fallback_reason(module: Any, /, *args: Any, **kwargs: Any) -> str | None:
    """Returns why `module(*args, **kwargs)` would run no kernel, or None if one runs.

    It makes that call on copies, so the module, the arguments and the RNG state stay unchanged.
    """
    runner: Runner | None = getattr(module, "_warpsmith_replacement", None)
    if runner is None or not runner.has_kernels:
        return "the module has no kernel"
    trial = modules.routed_copy(module, runner)

    def attempt(*args: Any, **kwargs: Any) -> str | None:
        return runner.attempt(trial, args, kwargs)[1]

    with user_state.preserved(trial):
        try:
            reason: str | None = capture.call_with(args, kwargs)(attempt)
        except Exception as error:  # The module's own code may raise anything.
            return f"the call fails: {error}"
    return reason
