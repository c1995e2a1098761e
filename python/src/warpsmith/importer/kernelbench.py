"""Turns a KernelBench problem into a task that also accepts the problem's ModelNew solutions."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any

from warpsmith.importer import check, protocols, rounded_outputs, stable_sizes, task, untraced
from warpsmith.importer.binding import Binding
from warpsmith.importer.foreign_values import watching_generators
from warpsmith.importer.problem import Problem, Unusable
from warpsmith.importer.seen import Seen
from warpsmith.importer.tracing import refusal

_MAX_PROBED_COST = 1 << 36  # A core takes seconds for so many operations.
_RESIZING_REFUSALS = ("no size", "sizes", "content", "does not run", "reference", "not the same")
# A problem whose sizes cannot be reduced must be this small, because the host device runs it too.
_MAX_FIXED_ELEMENTS = 1 << 25
_MAX_FIXED_COST = 1 << 32


def with_tolerance(made: dict[str, Any], rtol: float, atol: float) -> dict[str, Any]:
    """Returns the task with these tolerances for each output that is compared by value."""
    rule = {"rtol": rtol, "atol": atol, "order_free": True}
    outputs = dict(made["outputs"])
    for name, spec in outputs.items():
        if rounded_outputs.is_rounded(spec) or ("rtol" in spec and "compare" not in spec):
            outputs[name] = {key: value for key, value in spec.items() if key != "compare"} | rule
    return made | {"outputs": outputs}


def _with_protocol(made: dict[str, Any], protocol: str, dtype: str | None) -> dict[str, Any]:
    rules = protocols.PROTOCOLS[protocol]
    dtypes = {dtype, *(output["dtype"] for output in made["outputs"].values())}
    tolerance = rules.tolerance_16_bits if dtypes & {"float16", "bfloat16"} else rules.tolerance
    if tolerance is not None:
        made = with_tolerance(made, tolerance, tolerance)
    if rules.ops:
        made["ops"] = rules.ops
    if protocol != protocols.DEFAULT:
        made["protocol"] = protocol
    return made


def _checked_task(problem: Problem, exact_sizes: bool) -> dict[str, Any]:
    made: dict[str, Any]
    try:
        made = task.make_exact(problem) if exact_sizes else task.make(problem)
    except Unusable as why:
        if why.kind != "no size" or not problem.definition():
            raise
        made = task.make_exact(problem)
    if problem.untraced:
        untraced.finish(problem, made)
        check.check_draws(made)
    else:
        check.check(problem, made)
    return made


def _task_despite_draws(problem: Problem, exact_sizes: bool) -> dict[str, Any]:
    """Also accepts random draws that change no output at the problem's own sizes.

    An LSTM forgets its random initial state in this way. The reference has zeros in their place.
    """
    try:
        return _checked_task(problem, exact_sizes)
    except Unusable as why:
        if why.kind != "random":
            raise
        problem.has_idle_draws = True
        with contextlib.suppress(Unusable):
            seen = Seen(problem, {})
            if seen.elements <= stable_sizes.MAX_PROBED_ELEMENTS and seen.cost <= _MAX_PROBED_COST:
                noise = stable_sizes.noise(problem, {})
                if noise is not None and noise <= stable_sizes.MAX_NOISE_WITH_DRAWS:
                    return _checked_task(problem, exact_sizes)
        raise


def _task_of_any_reference(problem: Problem, exact_sizes: bool) -> dict[str, Any]:
    """Falls back to the module as the reference if `forward` cannot be traced."""
    # A traced reference has one value for each scalar.
    problem.untraced = (problem.definition() or {}).get("varies_scalars", False)
    problem.has_idle_draws = False
    try:
        return _task_despite_draws(problem, exact_sizes)
    except Exception as error:
        if refusal(error).kind not in untraced.REFUSALS:
            raise
        problem.untraced = True
        return _checked_task(problem, exact_sizes)


def _may_keep_own_sizes(problem: Problem) -> bool:
    observe: Any = untraced.Untraced if problem.untraced else Seen
    # A number that `forward` draws with Python or NumPy looks like a constant in a single trace.
    with watching_generators(generators := list(problem.generators)):
        seen = observe(problem, {})
    return not generators and seen.elements <= _MAX_FIXED_ELEMENTS and seen.cost <= _MAX_FIXED_COST


def _task_at_any_sizes(problem: Problem, exact_sizes: bool) -> dict[str, Any]:
    """Falls back to the problem's own sizes if it fails at others, and is small enough."""
    try:
        return _task_of_any_reference(problem, exact_sizes)
    except Exception as error:
        if not exact_sizes and refusal(error).kind in _RESIZING_REFUSALS:
            with contextlib.suppress(Exception):  # The first refusal is the more useful one.
                if _may_keep_own_sizes(problem):
                    return _task_of_any_reference(problem, exact_sizes=True)
        raise


def _task_with_drawn_arguments(problem: Problem, exact_sizes: bool) -> dict[str, Any]:
    """Draws the arguments that a problem writes out, if otherwise none would vary.

    Beside a random argument, such a tensor is usually a mask or an index, and keeps its values.
    """
    try:
        made = _task_at_any_sizes(problem, exact_sizes)
        inputs = [made["inputs"][name] for name in made["forward"] if name in made["inputs"]]
        if problem.definition() or any(spec["init"]["kind"] != "constant" for spec in inputs):
            return made
    except Unusable as why:
        if problem.definition() or why.kind not in ("no input", "constant tensor"):
            raise
    problem.draws_examples = True
    return _task_at_any_sizes(problem, exact_sizes)


def task_of(
    source: str,
    file_name: str,
    *,
    evaluation: bool = False,
    exact_sizes: bool = False,
    protocol: str = protocols.DEFAULT,
    dtype: str | None = None,
) -> dict[str, Any]:
    """Executes the problem and returns its checked task, which has no id yet.

    With `exact_sizes`, the host case has the problem's own sizes, as the GPU case always does.
    Raises Unusable, or whatever the problem's code raises.
    """
    evaluation = evaluation or protocols.PROTOCOLS[protocol].evaluation
    problem = Problem(source, file_name, evaluation=evaluation, dtype=dtype)
    definition = problem.definition()
    if definition:
        problem.output_names = definition["outputs"]
        problem.gpu_cases = {"train": definition["workloads"], "edge": definition["tests"]}
        exact_sizes = exact_sizes or not problem.sizes
    problem.max_operations = untraced.MAX_TRACED_OPERATIONS
    problem.may_overwrite = True  # KernelBench compares only the outputs.
    made = _task_with_drawn_arguments(problem, exact_sizes)
    if definition and definition["tolerance"]:
        made = with_tolerance(made, **definition["tolerance"])
    if definition and definition["rounded"]:
        rounded_outputs.adjust(problem, made)
        for spec in made["outputs"].values():
            spec |= {"order_free": True} if "rtol" in spec else {}  # The check sees only one run.
    binding = Binding.of(problem, made)
    if definition and definition["tolerances"]:
        pairs = zip(definition["workloads"], definition["tolerances"], strict=True)
        tolerances = [
            {"dims": {dim: sizes[size] for size, dim in binding.sizes.items()}, **tolerance}
            for sizes, tolerance in pairs
        ]
        binding = dataclasses.replace(binding, tolerances=tolerances)
    made["problem"] = {"source": source, "binding": binding.to_json()}
    return _with_protocol(made, protocol, dtype)
