"""Writes a problem of gpu-mode/reference-kernels as a KernelBench problem.

The problem stands alone, because tasks store it: it holds the folder's Python files, and the code
of texts/gpu_mode_problem.txt, which calls them. This module does not import PyTorch.
"""

from __future__ import annotations

import ast
import hashlib
import pathlib
import re
from collections.abc import Mapping
from typing import Any

from warpsmith.importer.gpu_mode_tolerance import tolerance_of
from warpsmith.importer.problem import Unusable
from warpsmith.importer.source_file import read_source
from warpsmith.installation import TEXTS

_MAX_WORKLOADS = 32
_FILES = ("task", "utils", "reference")  # Each may import those before it.
_NOT_UNIQUE = re.compile(r"\.(geqrf|qr|eigh?|svd)\(")
_KERNEL = re.compile(rb"triton\.jit|load_inline|__global__")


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
    return {name: read_source(paths[f"{name}.py"]) for name in _FILES if f"{name}.py" in paths}


def _example_lines(folder: pathlib.Path) -> list[str]:
    """Returns a line for each PyTorch example, by which the evaluator knows it as the baseline."""
    files = [*folder.glob("submission*.py"), *folder.glob("solutions/**/*.py")]
    texts = {file.read_bytes().replace(b"\r", b"").rstrip(b" \t\n") for file in files}
    digests = (hashlib.sha256(text).hexdigest() for text in texts if not _KERNEL.search(text))
    return [f"# example: {digest}" for digest in sorted(digests)]


def captures_graph(folder: pathlib.Path) -> bool:
    """Returns whether the problem's harness calls a submission while it captures a CUDA graph."""
    entries = _description(folder).get("files") or []
    files = [folder / entry["source"] for entry in entries if entry["name"] == "eval.py"]
    return any(file.exists() and b"CUDAGraph" in file.read_bytes() for file in files)


def _sizes_of(cases: Any, first: Mapping[str, Any], sizes: list[str]) -> list[dict[str, int]]:
    """Returns the sizes of the cases that differ from `first` only in those and in their seed."""
    fixed = [name for name in first if name not in (*sizes, "seed")]
    found = [
        {name: case[name] for name in sizes}
        for case in (cases if isinstance(cases, list) else [])
        if isinstance(case, dict)
        and case.keys() == first.keys()
        and all(case[name] == first[name] for name in fixed)
        and all(type(case[name]) is int for name in sizes)
    ]
    return [case for index, case in enumerate(found) if case not in found[:index]][:_MAX_WORKLOADS]


def _parsed(name: str, text: str) -> ast.Module:
    try:
        return ast.parse(text)
    except SyntaxError as error:
        raise Unusable("no problem", f"{name}.py, line {error.lineno}: {error.msg}") from None


def problem_source(folder: pathlib.Path) -> str:
    """Raises Unusable if the folder holds no problem that a task can express."""
    record = _description(folder)
    sources = _sources(folder, record)
    trees = {name: _parsed(name, text) for name, text in sources.items()}
    tree = trees["reference"]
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
    facts: dict[str, Any] = {
        "outputs": [],
        "workloads": _sizes_of(benchmarks, first, sizes),
        "tests": _sizes_of(record.get("tests"), first, sizes),
        "tolerance": tolerance_of(trees.values()),
        "rounded": True,  # The check compares with the reference's result in the output's dtype.
    }
    description = str(record.get("description", "")).strip().splitlines()
    lines = [f"# {line}".rstrip() for line in description]
    # A size that is 1 in every benchmark becomes a dimension through a test's larger value.
    cases = [first, *facts["workloads"], *facts["tests"]]
    lines += [f"{name} = {next((c[name] for c in cases if c[name] > 1), 1)}" for name in sizes]
    lines += [f"DEFINITION = {facts!r}", *_example_lines(folder), "_FILES = {}"]
    for name, text in sources.items():
        is_plain = "'''" not in text and "\r" not in text
        lines.append(f"_FILES[{name!r}] = " + (f"r'''\n{text}\n'''" if is_plain else repr(text)))
    lines.append(f"_ARGUMENTS = dict({fixed!r}, {', '.join(f'{n}={n}' for n in sizes)})")
    return "\n".join([*lines, (TEXTS / "gpu_mode_problem.txt").read_text(encoding="utf-8")])
