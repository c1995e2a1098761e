"""Finds the module that a solution of a problem defines, for the recorder and direct execution."""

from __future__ import annotations

import sys
import traceback
import types
from collections.abc import Mapping
from typing import Any

import torch

# The recorder follows none of these packages, and a worker need not have them.
_KERNEL_PACKAGES = {"tilelang", "cutlass", "helion", "cuda", "cupy", "numba", "tvm", "tvm_ffi"}
_KERNEL_PACKAGES |= {"flash_attn", "flashinfer", "fla", "deep_gemm", "quack", "thunderkittens"}
_KERNEL_PACKAGES |= {"nvidia", "ninja", "pybind11", "einops", "aiter", "cuda_extension"}


def provide_reference(problem: Mapping[str, Any]) -> None:
    """Lets a solution import the problem's names as `reference`, as several benchmarks do."""
    module = types.ModuleType("reference")
    vars(module).update(problem.get("REFERENCE_NAMES", problem), __name__="reference")
    sys.modules["reference"] = module


def _is_size(value: Any) -> bool:
    items = value if type(value) in (tuple, list) else [value]
    return all(type(item) in (int, float) for item in items)


def module_type(
    solution: dict[str, Any], problem: Mapping[str, Any], published: Mapping[str, Any]
) -> Any:
    """Returns the solution's class, given its global names. Raises NameError if it has none.

    `problem` has the problem's names at a case's sizes, and `published` has them at its own. The
    solution's copies of those sizes take the case's values.
    """
    for name, value in published.items():
        if _is_size(value) and _is_size(solution.get(name)) and solution[name] == value:
            solution[name] = problem[name]
    if "custom_kernel" in solution and "submission_type" in problem:
        return problem["submission_type"](solution["custom_kernel"])
    if "ModelNew" in solution:
        return solution["ModelNew"]
    if solution.get("Model") is not problem["Model"]:
        return solution["Model"]
    raise NameError("the solution defines no ModelNew")


def construct(model_type: Any, arguments: Any, evaluation: bool) -> torch.nn.Module:
    """`arguments` is the result of `get_init_inputs`."""
    model = model_type(**arguments) if isinstance(arguments, dict) else model_type(*arguments)
    return model.eval() if evaluation else model


def causes(error: BaseException | None) -> list[BaseException]:
    """Returns an exception and those that led to it."""
    chain: list[BaseException] = []
    while error is not None and error not in chain:
        chain.append(error)
        error = error.__cause__ or error.__context__
    return chain


def missing_package(error: BaseException) -> str | None:
    """Returns the name of a known kernel package whose failed import caused the exception."""
    names = (e.name or "" for e in causes(error) if isinstance(e, ModuleNotFoundError))
    return next((n for n in names if n.partition(".")[0] in _KERNEL_PACKAGES), None)


def failing_package(error: BaseException) -> str | None:
    """Returns the name of a known kernel package that is missing or has raised the exception."""
    frames = traceback.walk_tb(error.__traceback__)
    roots = (str(frame.f_globals.get("__name__")).partition(".")[0] for frame, _ in frames)
    raising = next((root for root in roots if root in _KERNEL_PACKAGES - {"einops"}), None)
    return missing_package(error) or raising
