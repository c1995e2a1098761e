"""Turns a KernelBench problem into a task that also accepts the problem's ModelNew solutions."""

from __future__ import annotations

import contextlib
from typing import Any

from warpsmith.importer import check, protocols, rounded_outputs, stable_sizes, task, untraced
from warpsmith.importer.binding import Binding
from warpsmith.importer.problem import Problem, Unusable
from warpsmith.importer.seen import Seen
from warpsmith.importer.tracing import refusal

_MAX_PROBED_COST = 1 << 36  # A core takes seconds for so many operations.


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
    try:
        made = _task_despite_draws(problem, exact_sizes)
    except Exception as error:
        if refusal(error).kind not in untraced.REFUSALS:
            raise
        problem.untraced = True
        made = _checked_task(problem, exact_sizes)
    if definition and definition["tolerance"]:
        made = with_tolerance(made, **definition["tolerance"])
    if definition and definition["rounded"]:
        rounded_outputs.adjust(problem, made)
        for spec in made["outputs"].values():
            spec |= {"order_free": True} if "rtol" in spec else {}  # The check sees only one run.
    made["problem"] = {"source": source, "binding": Binding.of(problem, made).to_json()}
    return _with_protocol(made, protocol, dtype)
