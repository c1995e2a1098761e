"""Writes the kernels, the suite and an importable module to the output directory."""

from __future__ import annotations

import json
import os
import pathlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from warpsmith.optimizer.report import Confirmed, kernel_file

_OURS = re.compile(r"kernel(_\d)?\.(cu|py|json)|suite\.yaml|(optimized|original)\.py|report\.json")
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


def prepare(directory: pathlib.Path, source: SourceFile | None) -> None:
    """Creates the directory. Raises ValueError if writing would fail or replace foreign files."""
    try:
        directory.mkdir(parents=True, exist_ok=True)
        taken = sorted(path for path in directory.iterdir() if _OURS.fullmatch(path.name))
    except OSError as error:
        raise ValueError(f"{directory} cannot be written: {error.strerror}") from None
    if not os.access(directory, os.W_OK):
        raise ValueError(f"{directory} cannot be written: permission denied")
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


def write(
    directory: pathlib.Path,
    report: dict[str, Any],
    kernels: Sequence[Confirmed],
    description: Mapping[str, Any],
    suite: str,
    source: SourceFile | None,
) -> None:
    """Replaces the files of an earlier optimization, and adds their paths to `report`."""
    report["out"] = str(directory)
    files = {_DESCRIPTION: json.dumps(description), "suite.yaml": suite}
    for rank, kernel in enumerate(kernels):
        name = kernel_file(rank, kernel.record["form"])
        files[name] = kernel.record["judged"]["candidate"]
        files[name.rpartition(".")[0] + ".json"] = json.dumps(kernel.record)
        report["kernels"][rank]["file"] = str(directory / name)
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
