"""Writes the kernels, the suite and an importable module to the output directory."""

from __future__ import annotations

import copy
import json
import os
import pathlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from warpsmith.optimizer.region_task import SUITE, suite_of
from warpsmith.optimizer.report import ranked_kernels
from warpsmith.optimizer.target import Target

_OURS = re.compile(r"kernel(_\d+)?\.(cu|py|json)|suite\.yaml|(optimized|original)\.py|report\.json")
_DESCRIPTION = "dropin.json"
_MODULE = '''"""{name}, optimized by `warpsmith optimize`. report.json has the figures."""

import importlib.util
import pathlib
import sys

if importlib.util.find_spec("warpsmith") is None:
    sys.path.append({package!r})  # The package that wrote this file.

from warpsmith import dropin

_HERE = pathlib.Path(__file__).resolve().parent


def apply(module):
    """Returns an optimized copy of `module`, which shares its parameters and buffers."""
    return dropin.apply(module, _HERE / "dropin.json")
'''
_ORIGINAL = """

original = dropin.load_source(_HERE / "original.py", neighbors={neighbors!r})
"""
_CLASS = """Model = original.{member}
ModelNew = dropin.subclass(Model, _HERE / "dropin.json")
ModelNew.__module__ = __name__
"""
_FUNCTION = "{member} = apply(original.{member})\n"
_FORWARDED = "{name} = original.{name}\n"


@dataclass(frozen=True)
class SourceFile:
    """The file that defines the class, function or module `member`."""

    path: pathlib.Path
    member: str
    is_class: bool
    helpers: Sequence[str]  # It defines these among `get_inputs` and `get_init_inputs`.
    problem: Any = None  # This is the parsed file, if it is a KernelBench problem.
    sizes: Mapping[str, int] = field(default_factory=dict)  # These replace the problem's own.


def require_writable(directory: pathlib.Path) -> None:
    """Creates the directory. Raises ValueError if files cannot be written there."""
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ValueError(f"{directory} cannot be written: {error.strerror}") from None
    if not os.access(directory, os.R_OK | os.W_OK):
        raise ValueError(f"{directory} cannot be written: permission denied")


def prepare(directory: pathlib.Path, source: SourceFile | None) -> None:
    """Creates the directory. Raises ValueError if writing would fail or replace foreign files."""
    require_writable(directory)
    taken = sorted(path for path in directory.iterdir() if _OURS.fullmatch(path.name))
    if (directory / _DESCRIPTION).exists():  # An earlier optimization wrote these files.
        taken = [path for path in taken if source and path.samefile(source.path)]
    if taken:
        raise ValueError(f"{taken[0]} would be overwritten; name another directory")


def _module_text(name: str, source: SourceFile | None) -> str:
    text = _MODULE.format(name=name, package=str(pathlib.Path(__file__).resolve().parents[2]))
    if source:
        text += _ORIGINAL.format(neighbors=str(source.path.resolve().parent))
        text += (_CLASS if source.is_class else _FUNCTION).format(member=source.member)
        text += "".join(_FORWARDED.format(name=helper) for helper in source.helpers)
    return text


def _overlap_note(target: Target, targets: Sequence[Target], speedup: float | None) -> str:
    """Returns a note if the module runs a kernel for a part of a region, or for its whole graph."""
    replaced = [one.captured for one in targets if one.replaced]
    if any(target.captured.region in one.parts for one in replaced):
        where = "a kernel for a whole graph that contains this region"
    elif not target.replaced and any(one.region in target.captured.parts for one in replaced):
        where = "kernels for parts of this region"
    else:
        return ""
    gain = f" Its kernels give whole calls a speed-up of {speedup:.2f}." if speedup else ""
    return f"The module runs {where}, so a win here may not make it faster.{gain}"


def _what_runs(
    target: Target, targets: Sequence[Target], report: Mapping[str, Any], baseline: str
) -> dict[str, Any]:
    """Describes the module's code for a region, against which `warpsmith workspace` scores."""
    owners = [owner for owner, _ in ranked_kernels(targets)]
    return {
        "runs": "kernel" if target.replaced else baseline,
        "kernel": owners.index(target) if target.replaced else None,
        "note": _overlap_note(target, targets, report[f"speedup_{baseline}"]),
    }


def _kernel_files(
    directory: pathlib.Path, report: dict[str, Any], targets: Sequence[Target], baseline: str
) -> dict[str, str]:
    """Returns the kernels, their records and their suite, and adds the paths and tasks to `report`.

    The task of `kernel_2.cu` is NAME_2. A region without a kernel has a task too, so that one can
    be written by hand. The module runs the `baseline` where it has no kernel.
    """
    files: dict[str, str] = {}
    entries: list[str] = []
    owners: dict[str, Target] = {}

    def suffix() -> str:
        return f"_{len(entries) + 1}" if entries else ""

    for (target, kernel), described in zip(ranked_kernels(targets), report["kernels"], strict=True):
        stem, task = f"kernel{suffix()}", report["name"] + suffix()
        record = copy.deepcopy(dict(kernel.entry.record))
        record["task"] = record["judged"]["task"]["id"] = f"{SUITE}/{task}"
        name = stem + (".cu" if record["form"] in ("plan", "launcher") else ".py")
        files |= {name: record["judged"]["candidate"], f"{stem}.json": json.dumps(record)}
        described["file"] = str(directory / name)
        entries.append(kernel.task.entry(task))
        owners[task] = target
    for target in targets:
        if target.task and not target.kernels:
            task = report["name"] + suffix()
            entries.append(target.task.entry(task))
            owners[task] = target
    report["tasks"] = {
        f"{SUITE}/{task}": _what_runs(target, targets, report, baseline)
        for task, target in owners.items()
    }
    return files | ({"suite.yaml": suite_of(entries)} if entries else {})


def write(
    directory: pathlib.Path,
    report: dict[str, Any],
    targets: Sequence[Target],
    description: Mapping[str, Any],
    source: SourceFile | None,
) -> None:
    """Replaces the files of an earlier optimization, and adds their paths to `report`."""
    report["out"] = str(directory)
    baseline = "compile" if description["compile"] else "eager"
    files = {_DESCRIPTION: json.dumps(description)}
    files |= _kernel_files(directory, report, targets, baseline)
    files["optimized.py"] = _module_text(report["name"], source)
    files["report.json"] = json.dumps(report, indent=2)
    contents = {name: (text.rstrip("\n") + "\n").encode() for name, text in files.items()}
    if source:
        contents["original.py"] = source.path.read_bytes()
    # A full disk must not destroy an earlier result, so no file is replaced until all are written.
    partial = {name: directory / f".{name}.partial" for name in contents}
    try:
        for name, content in contents.items():
            partial[name].write_bytes(content)
        for name, path in partial.items():
            path.replace(directory / name)
    finally:
        for path in partial.values():
            path.unlink(missing_ok=True)
    for path in directory.iterdir():
        if _OURS.fullmatch(path.name) and path.name not in contents:
            path.unlink()
