"""Writes a Triton candidate as a Python file that does not need Warpsmith."""

from __future__ import annotations

import ast
import collections
import re
from collections.abc import Mapping
from typing import Any

# The labels are those that recorder/triton_launches.py writes.
_KEEP_VERIFIED = """

def _keep_verified(tuner, verified):
    # Warpsmith verified only these configurations of an autotuner.
    while not hasattr(tuner, "configs") and hasattr(tuner, "fn"):
        tuner = tuner.fn
    kept = [
        config
        for config in getattr(tuner, "configs", [])
        if ", ".join(f"{k}={v}" for k, v in config.all_kwargs().items()) in verified
    ]
    if kept:
        tuner.configs = kept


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
    tree = ast.parse(source)
    if evaluation["form"] == "model_new":
        problem = champion["task"]["problem"]["source"]
        bound, read = _names(tree)
        if (read - bound) & _names(ast.parse(problem))[0]:
            source = f"{problem.rstrip()}\n\n\n{source}"
    functions = {node.name for node in tree.body if isinstance(node, ast.FunctionDef)}
    verified = collections.defaultdict(set)
    for tuned in evaluation["tuned"]:
        if tuned["kernel"] in functions:
            verified[tuned["kernel"]].add(tuned["config"])
    calls = "".join(f"_keep_verified({name}, {sorted(kept)})\n" for name, kept in verified.items())
    return source.rstrip() + "\n" + (_KEEP_VERIFIED + calls if calls else "")
