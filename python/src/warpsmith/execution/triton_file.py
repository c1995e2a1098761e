"""Writes a Triton candidate as a Python file that does not need Warpsmith."""

from __future__ import annotations

import ast
import collections
import re
from collections.abc import Mapping
from typing import Any

# The labels are those that recorder/triton_launches.py writes.
_KEEP_VERIFIED = """def _keep_verified(autotune):
    # Warpsmith verified only these configurations of each autotuned kernel.
    verified = VERIFIED

    def limit(tuner):
        labels = verified.get(tuner.base_fn.__name__, [])
        tuner.configs = [
            config
            for config in tuner.configs
            if ", ".join(f"{k}={v}" for k, v in config.all_kwargs().items()) in labels
        ] or tuner.configs
        return tuner

    return lambda *args, **kwargs: lambda kernel: limit(autotune(*args, **kwargs)(kernel))


"""


def uses_triton(evaluation: Mapping[str, Any]) -> bool:
    return any(kernel.get("triton") for kernel in evaluation["kernels"])


def _names(tree: ast.AST) -> tuple[set[str], set[str]]:
    """Returns the names that a module binds anywhere, and those that it reads."""
    bound: set[str] = set()
    read: set[str] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Name):
            (read if isinstance(node.ctx, ast.Load) else bound).add(node.id)
        elif isinstance(node, ast.alias):
            bound.add(node.asname or node.name.partition(".")[0])
        elif isinstance(node, ast.arg):
            bound.add(node.arg)
        elif isinstance(node, ast.FunctionDef | ast.ClassDef):
            bound.add(node.name)
    return bound, read


def _uses_of_autotune(tree: ast.Module) -> list[ast.expr]:
    """Returns the expressions that name `triton.autotune`, the last one first."""
    imported: dict[str, str] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imported |= {alias.asname: alias.name for alias in node.names if alias.asname}
        elif isinstance(node, ast.ImportFrom):
            imported |= {a.asname or a.name: f"{node.module}.{a.name}" for a in node.names}
    uses: list[ast.expr] = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Load):
            root, dot, rest = ast.unparse(node).partition(".")
            if re.fullmatch(r"triton\.(\w+\.)*autotune", imported.get(root, root) + dot + rest):
                uses.append(node)
    return sorted(uses, key=lambda use: (use.lineno, use.col_offset), reverse=True)


def _limit_autotuners(source: str, verified: Mapping[str, list[str]]) -> str:
    """Wraps each use of `triton.autotune`, because an autotuner need not have a global name."""
    tree = ast.parse(source)
    uses = _uses_of_autotune(tree)
    if not uses or not verified:
        return source
    lines = source.encode().splitlines(keepends=True)  # The parser counts columns in bytes.
    for use in uses:
        end = (use.end_lineno or use.lineno, use.end_col_offset, b")")
        for number, column, text in (end, (use.lineno, use.col_offset, b"_keep_verified(")):
            line = lines[number - 1]
            lines[number - 1] = line[:column] + text + line[column:]
    first = next(node for node in tree.body if uses[-1] in ast.walk(node))
    start = min(node.lineno for node in (first, *getattr(first, "decorator_list", ())))
    lines.insert(start - 1, _KEEP_VERIFIED.replace("VERIFIED", repr(verified)).encode())
    return b"".join(lines).decode()


def source_of(champion: Mapping[str, Any]) -> str:
    """Returns the candidate, with its autotuners limited to the configurations that were verified.

    A ModelNew that uses names of its problem follows the problem's source. Raises ValueError for a
    candidate without a Triton kernel, and for one with several files.
    """
    evaluation, source = champion["evaluation"], str(champion["candidate"]).removeprefix("\ufeff")
    if not uses_triton(evaluation):
        raise ValueError("the record has no Triton kernel; its `candidate` is the whole source")
    if len(re.findall(r"^(?://|#) file: *\S+\s*$", source, re.MULTILINE)) > 1:
        raise ValueError("the candidate has several files; save each section of `candidate`")
    verified = collections.defaultdict(set)
    for tuned in evaluation["tuned"]:
        verified[tuned["kernel"]].add(tuned["config"])
    source = _limit_autotuners(source, {name: sorted(kept) for name, kept in verified.items()})
    if evaluation["form"] == "model_new":
        problem = champion["task"]["problem"]["source"]
        bound, read = _names(ast.parse(source))
        if (read - bound) & _names(ast.parse(problem))[0]:
            source = f"{problem.rstrip()}\n\n\n{source}"
    return source.rstrip() + "\n"
