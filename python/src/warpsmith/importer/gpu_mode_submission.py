"""Writes a candidate as a submission.py for GPU MODE, which needs nothing of Warpsmith.

The submission runs in the process of GPU MODE's harness. It therefore copies none of the problem's
files, and leaves the harness's modules as they are.
"""

from __future__ import annotations

import ast
import pathlib
import re
import symtable
from collections.abc import Mapping
from typing import Any

from warpsmith.importer import default_stream, definition_solution, gpu_mode, sandbox, solution
from warpsmith.importer.problem import Problem, Unusable
from warpsmith.plans import solve

_MODULE_ENTRY = """

_model = ModelNew()


def custom_kernel(data):
    return _model(_plain(data))
"""
_CALLS_MODEL = re.compile(r"\.forward\b|\bModel\(")
_STREAM_ADVICE = "Its rules forbid work on another stream; use only the default stream"
_CAPTURE_ADVICE = (
    "This problem's harness captures a CUDA graph, so CUDA C++ must name the current stream; "
    "write the kernel in Triton"
)
_SHOWN_LINES = 10


def _globals_in(code: str) -> set[str]:
    """Returns the global names that the code reads. Raises SyntaxError."""
    scopes = [symtable.symtable(code, "submission.py", "exec")]
    for scope in scopes:
        scopes += scope.get_children()
    symbols = (symbol for scope in scopes for symbol in scope.get_symbols())
    return {one.get_name() for one in symbols if one.is_global() and one.is_referenced()}


def _definitions_for(code: str, problem: str) -> str:
    """Returns the top-level statements of the problem that `code` needs."""
    statements: dict[str, str] = {}
    # GPU MODE's check flags an import of the reference, which a mere base class does not need.
    base = "" if _CALLS_MODEL.search(code) else "Model = torch.nn.Module"
    for text in ("import reference", problem, "REFERENCE_NAMES = vars(reference)", base):
        for node in ast.parse(text).body:
            match node:
                case (
                    ast.FunctionDef(name=name)
                    | ast.ClassDef(name=name)
                    | ast.Assign(targets=[ast.Name(id=name)])
                    | ast.Import(names=[ast.alias(name=name)])
                    | ast.ImportFrom(names=[ast.alias(name=name)])
                ):
                    statements[name] = ast.unparse(node)
    try:
        pending = _globals_in(code)
    except SyntaxError as error:
        raise Unusable("form", f"the candidate is not valid Python: {error.msg}") from None
    needed: set[str] = set()
    while found := (pending & statements.keys()) - needed:
        needed |= found
        pending = {name for one in found for name in _globals_in(statements[one])}
    return "".join(f"{text}\n" for name, text in statements.items() if name in needed) + "\n\n"


def _entry(task: Mapping[str, Any], lines: list[str]) -> str:
    if not all(re.fullmatch(r"data(\[\d+\])*", label) for label in task["labels"].values()):
        lines = ["data = _plain(data)", *lines]
    return "\n\ndef custom_kernel(data):\n" + "".join(f"    {line}\n" for line in lines)


def _plan_code(task: Mapping[str, Any], kernel: str, captures: bool) -> str:
    plan = solution.full_plan(kernel)
    unmarked = definition_solution.unmarked(kernel)
    definitions, lines = solution.launch_code(task, plan, unmarked, default_stream=not captures)
    return str(definitions) + _entry(task, lines)


def _function_code(task: Mapping[str, Any], kernel: str, function: str) -> str:
    places, lines = solution.dimension_lines(task)
    values = {name: f"{places[name]}.contiguous()" for name in task["inputs"]}
    device = places[next(iter(task["inputs"]))] + ".device"
    for name, spec in task["outputs"].items():
        shape = solution.shape_tuple(spec["shape"])
        values.setdefault(
            name, f"torch.empty({shape}, dtype=torch.{spec['dtype']}, device={device})"
        )
    values |= {name: name for name in task["dims"]}
    values |= {name: places[name] for name in task["scalars"]}
    lines += ["_values = {", *(f'    "{name}": {code},' for name, code in values.items()), "}"]
    lines.append(f"_results = call_solve({function}, _values, {list(task['outputs'])!r})")
    one = "_results if torch.is_tensor(_results) else _results[0]"
    lines.append(f"return {one if len(task['outputs']) == 1 else 'tuple(_results)'}")
    helpers = pathlib.Path(solve.__file__).read_text(encoding="utf-8").partition("annotations\n")[2]
    return kernel + helpers + _entry(task, lines)


def _constant_sizes(problem: str, task: Mapping[str, Any]) -> list[str]:
    """Returns a warning if the task has constants for sizes that the problem's cases vary."""
    parsed = Problem(problem)
    definition, variable = parsed.definition(), task["sizes"](dict.fromkeys(task["dims"]))
    cases = [*definition["workloads"], *definition["tests"]]
    constants = [
        f"{name} = {size}"
        for name, size in parsed.sizes.items()
        if name not in variable and any(case.get(name, size) != size for case in cases)
    ]
    text = f"warning: the task fixes {', '.join(constants)}, but GPU MODE also runs other values"
    return [text] if constants else []


def _source(problem: str, kernel: str, captures: bool) -> tuple[str, list[str]]:
    names = definition_solution.top_level_names(kernel)
    if "custom_kernel" in names:
        return kernel, []
    if "ModelNew" in names:
        code, notes = kernel + _MODULE_ENTRY, []
    else:
        task = solution.task_to_export(problem)
        if names & {"solve", "solution"}:
            code = _function_code(task, kernel, "solve" if "solve" in names else "solution")
        else:
            code = _plan_code(task, kernel, captures)
        notes = _constant_sizes(problem, task)
    return definition_solution.after_problem(_definitions_for(code, problem), code), notes


def write(folder: pathlib.Path, kernel: str, library: str | None = None) -> tuple[str, list[str]]:
    """Returns the submission and the notes for its user. Raises Unusable if there is none.

    The problem's code runs in the sandbox `library`, if one is given.
    """
    problem, captures = gpu_mode.problem_source(folder), gpu_mode.captures_graph(folder)
    source, notes = sandbox.call(library, lambda: _source(problem, kernel, captures))
    submission = default_stream.without_stream(source, harness_captures=captures)
    if submission != source:
        notes.append(
            'note: GPU MODE refuses the word "stream", so comments with it are removed, and '
            "launches on the current stream use the default stream"
        )
    if lines := default_stream.lines_with_stream(submission):
        shown = ", ".join(map(str, lines[:_SHOWN_LINES])) + ", ..." * (len(lines) > _SHOWN_LINES)
        advice = _CAPTURE_ADVICE if captures else _STREAM_ADVICE
        notes.append(
            'warning: GPU MODE will refuse this submission, because it has the word "stream" in '
            f"line{'s' * (len(lines) > 1)} {shown}. {advice}"
        )
    return submission, notes
