"""Writes a problem of gpu-mode/reference-kernels as a KernelBench problem, and a submission for it.

The problem stands alone, because tasks store it: it holds the folder's Python files, and the code
of texts/gpu_mode_problem.txt, which calls them. This module does not import PyTorch.
"""

from __future__ import annotations

import ast
import contextlib
import pathlib
import re
from collections.abc import Mapping
from typing import Any

from warpsmith.importer.problem import Unusable
from warpsmith.installation import TEXTS

_MAX_WORKLOADS = 32
_FILES = ("task", "utils", "reference")  # Each may import those before it.
_NOT_UNIQUE = re.compile(r"\.(geqrf|qr|eigh?|svd)\(")
_SUBMISSION = """

_model = ModelNew()


def custom_kernel(data):
    return _model(_plain(data))
"""


def problems_in(folder: pathlib.Path) -> list[pathlib.Path]:
    """Returns the folders of all problems at or below this one."""
    folders = (file.parent for file in folder.rglob("task.yml"))
    return sorted(one for one in folders if (one / "reference.py").exists())


def _description(folder: pathlib.Path) -> dict[str, Any]:
    import yaml

    try:
        record = yaml.safe_load((folder / "task.yml").read_bytes())
    except yaml.YAMLError as error:
        raise Unusable("no problem", "task.yml: " + " ".join(str(error).split())) from None
    cases = (record.get("benchmarks") or record.get("tests")) if isinstance(record, dict) else None
    if not isinstance(cases, list) or not all(isinstance(case, dict) for case in cases):
        raise Unusable("no problem", "task.yml lists no benchmarks")
    if record.get("multi_gpu"):
        raise Unusable("several GPUs", "a task runs on one GPU")
    return {**record, "benchmarks": cases}


def _sources(folder: pathlib.Path, record: Mapping[str, Any]) -> dict[str, str]:
    paths = {entry["name"]: folder / entry["source"] for entry in record.get("files") or []}
    paths.setdefault("reference.py", folder / "reference.py")
    return {
        name: paths[f"{name}.py"].read_text(encoding="utf-8-sig")
        for name in _FILES
        if f"{name}.py" in paths
    }


def _tolerance(reference: ast.AST) -> dict[str, float] | None:
    """Returns the loosest constant tolerances that the problem's check passes, if it has both."""
    found: dict[str, list[float]] = {"rtol": [], "atol": []}
    for node in ast.walk(reference):
        if isinstance(node, ast.keyword) and node.arg in found:
            with contextlib.suppress(ValueError, TypeError):
                found[node.arg].append(float(ast.literal_eval(node.value)))
    return {kind: max(values) for kind, values in found.items()} if all(found.values()) else None


def problem_source(folder: pathlib.Path) -> str:
    """Raises Unusable if the folder holds no problem that a task can express."""
    record = _description(folder)
    sources = _sources(folder, record)
    try:
        tree = ast.parse(sources["reference"])
    except SyntaxError as error:
        raise Unusable("no problem", f"reference.py, line {error.lineno}: {error.msg}") from None
    functions = {n.name: ast.unparse(n) for n in tree.body if isinstance(n, ast.FunctionDef)}
    if missing := sorted({"generate_input", "ref_kernel"} - functions.keys()):
        raise Unusable("no problem", f"reference.py defines no {' and no '.join(missing)}")
    if found := _NOT_UNIQUE.search(functions["ref_kernel"]):
        text = f"`{found[1]}` has many valid results, and a task compares with one"
        raise Unusable("not unique", text)
    # A size of 1 cannot become a dimension, and a benchmark that differs in a constant is left out.
    benchmarks = sorted(record["benchmarks"], key=lambda case: list(case.values()).count(1))
    first = benchmarks[0]
    sizes = [name for name, value in first.items() if type(value) is int and name != "seed"]
    sizes = [name for name in sizes if first[name] > 0 and str(name).isidentifier()]
    fixed = {name: value for name, value in first.items() if name not in sizes}
    workloads = [
        {name: case[name] for name in sizes}
        for case in benchmarks[:_MAX_WORKLOADS]
        if case.keys() == first.keys()
        and all(case[name] == value for name, value in fixed.items() if name != "seed")
    ]
    facts = {"outputs": [], "workloads": workloads, "tolerance": _tolerance(tree)}
    description = str(record.get("description", "")).strip().splitlines()
    lines = [f"# {line}".rstrip() for line in description]
    lines += [f"{name} = {first[name]}" for name in sizes]
    lines += [f"DEFINITION = {facts!r}", "_FILES = {}"]
    for name, text in sources.items():
        is_plain = "'''" not in text and "\r" not in text
        lines.append(f"_FILES[{name!r}] = " + (f"r'''\n{text}\n'''" if is_plain else repr(text)))
    lines.append(f"_ARGUMENTS = dict({fixed!r}, {', '.join(f'{n}={n}' for n in sizes)})")
    return "\n".join([*lines, (TEXTS / "gpu_mode_problem.txt").read_text(encoding="utf-8")])


def submission(folder: pathlib.Path, kernel: str) -> str:
    """Returns a candidate as a submission.py that needs nothing of Warpsmith."""
    from warpsmith.importer import definition_solution, solution

    source = problem_source(folder)
    if re.search(r"^(def custom_kernel\b|custom_kernel *=)", kernel, re.MULTILINE):
        return kernel
    if re.search(r"^class ModelNew\b", kernel, re.MULTILINE):
        return definition_solution.after_problem(source, kernel) + _SUBMISSION
    return definition_solution.unmarked(solution.write(source, kernel)) + _SUBMISSION
