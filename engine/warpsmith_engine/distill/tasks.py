"""Reads, selects and writes tasks."""

import re
import zlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from warpsmith_engine.distill.shapes import Shape, UnsupportedError
from warpsmith_engine.errors import InputError

Task = dict[str, Any]
"""A task as it stands in a suite file."""

FAMILIES = (
    "elementwise",
    "broadcast",
    "matmul",
    "convolution",
    "reduction",
    "scan",
    "softmax",
    "norm",
    "layout",
    "pooling",
)
_VALIDATION_ONE_IN = 20


def parse_families(text: str) -> Sequence[str]:
    """Returns the families of a comma-separated list, or all of them if it is empty."""
    names = [name.strip() for name in text.split(",") if name.strip()]
    if unknown := [name for name in names if name not in FAMILIES]:
        raise InputError(f"{unknown[0]} is not a family; choose from {', '.join(FAMILIES)}")
    return names or FAMILIES


def load_tasks(suites: Iterable[Path]) -> list[Task]:
    """Returns the tasks of suites that have passed `warpsmith lint --static`."""
    tasks: dict[str, Task] = {}
    for suite in suites:
        for task in yaml.load(suite.read_bytes(), yaml.CSafeLoader)["tasks"]:
            if tasks.setdefault(task["id"], task) is not task:
                raise InputError(f"{suite}: task {task['id']} is also in an earlier suite")
    return list(tasks.values())


def select(tasks: Iterable[Task], families: Collection[str]) -> list[Task]:
    """Returns the tasks whose operators all belong to `families`."""
    others = set(FAMILIES).difference(families)
    return [task for task in tasks if others.isdisjoint(task.get("tags", []))]


def is_validation(task: Task) -> bool:
    """Returns whether training holds the task out, as it does with one in 20 synthesized tasks."""
    synthesized = "synthetic" in task.get("tags", [])
    return synthesized and zlib.crc32(task["id"].encode()) % _VALIDATION_ONE_IN == 0


def shape_of(buffer: Mapping[str, Any]) -> Shape:
    """Takes a list of extents, or their text with commas between them."""
    shape = buffer["shape"]
    extents = shape if isinstance(shape, list) else re.split(r",(?![^(]*\))", str(shape))
    return tuple(str(extent).strip() for extent in extents)


def timed_sizes(task: Task, device: str) -> dict[str, int]:
    """Returns the dimensions of the task's first training case on `cuda` or on `host`."""
    cases = task["cases"]
    own = cases.get("gpu" if device == "cuda" else "host", cases)
    if "train" not in own:
        raise UnsupportedError(f"it has no cases for the device {device}")
    return dict(own["train"][0])


def write_suite(path: Path, tasks: Sequence[Task]) -> None:
    """Writes a suite that is named after its file."""
    suite = {"suite": path.stem, "tasks": list(tasks)}
    text = yaml.dump(suite, Dumper=yaml.CSafeDumper, sort_keys=False, default_flow_style=None)
    path.write_text(text, encoding="utf-8")
