"""Loads the sets of tasks on which the generator is measured."""

import argparse
import json
import os
import random
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, TypeVar

import yaml

from warpsmith.optimizer.workspace import BAD_INPUT, ProgramFailed, Workspace

OPERATORS = Path(__file__).resolve().parents[2] / "suites" / "operators.yaml"
PUBLIC_SETS = ("level1", "level2", "operators")

T = TypeVar("T")
Task = dict[str, Any]


def evenly_spaced(items: Sequence[T], count: int | None) -> list[T]:
    if count is None or count >= len(items):
        return list(items)
    return [items[(2 * i + 1) * len(items) // (2 * count)] for i in range(count)]


def shard(text: str) -> slice:
    """Parses the flag --shard: I/N selects every Nth task, from the Ith on."""
    found = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"{text} is not I/N with I between 1 and N")
    return slice(int(found[1]) - 1, None, int(found[2]))


def add_selection_flags(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--kernelbench",
        type=Path,
        default=os.environ.get("KERNELBENCH"),
        metavar="DIR",
        help="a clone of KernelBench (default: $KERNELBENCH)",
    )
    parser.add_argument("--tasks", type=int, help="take this many evenly spaced tasks of each set")
    purpose = "take every Nth task of each set, from the Ith on"
    parser.add_argument("--shard", type=shard, default="1/1", metavar="I/N", help=purpose)


def run_program(workspace: Workspace, *command: Any, allowed: Sequence[int] = ()) -> str:
    """Returns the output of a program, which is one of ours unless it has an absolute path."""
    print(*command[:2], file=sys.stderr, flush=True)
    done = workspace.run([workspace.programs / command[0], *command[1:]])
    if done.returncode not in (0, *allowed):
        raise ProgramFailed(done.stderr or done.stdout, done.returncode)
    return str(done.stdout)


def _tasks_in(file: Path) -> list[Task]:
    return list(yaml.safe_load(file.read_text(encoding="utf-8"))["tasks"])


def available_sets(wanted: Sequence[str], kernelbench: Path | None) -> list[str]:
    """Leaves out KernelBench's levels if there is no clone."""
    names = [name for name in wanted if kernelbench or not name.startswith("level")]
    if len(names) < len(wanted):
        print("Levels 1 and 2 are skipped without --kernelbench.", file=sys.stderr)
    return names


def members(name: str, kernelbench: Path | None) -> list[Any]:
    """Returns the operator suite's tasks, or the files of a level's problems."""
    if name == "operators" or kernelbench is None:
        return _tasks_in(OPERATORS)
    folder = kernelbench.resolve() / "KernelBench" / name
    if problems := sorted(folder.glob("*.py")):
        return problems
    raise ProgramFailed(f"{folder} has no problems", BAD_INPUT)


def name_of(member: Any) -> str:
    """Returns a task's id, or the name of a problem's file without its suffix."""
    return member.stem if isinstance(member, Path) else str(member["id"])


def draw(sets: dict[str, list[Any]], count: int, *seeds: int) -> dict[str, list[Any]]:
    """Draws `count` members per seed from all sets together, and none of them twice."""
    pool = [(name, member) for name, own in sets.items() for member in own]
    chosen: list[tuple[str, Any]] = []
    for seed in seeds:
        random.Random(seed).shuffle(pool)
        chosen, pool = chosen + pool[:count], pool[count:]
    drawn = {name: [member for owner, member in chosen if owner == name] for name in sets}
    return {name: own for name, own in drawn.items() if own}


def synthesize(workspace: Workspace, count: int, device: str) -> list[Task]:
    words = ["synthesize", f"--count={count}", "--out=drawn", f"--device={device}", "--json"]
    files = json.loads(run_program(workspace, "warpsmith", *words))["files"]
    return [task for file in files for task in _tasks_in(workspace.path / file)]


def write_suite(workspace: Workspace, name: str, chosen: Sequence[Any]) -> list[str]:
    """Writes NAME.yaml with the members, and returns their ids. Problems are imported first."""
    suite = workspace.path / f"{name}.yaml"
    if chosen and isinstance(chosen[0], Path):
        words = ["import", "kernelbench", *chosen, f"--out={suite}"]
        run_program(workspace, "warpsmith", *words, allowed=[BAD_INPUT])
        chosen = _tasks_in(suite) if suite.exists() else []
    tasks = [{key: value for key, value in task.items() if key != "starter"} for task in chosen]
    suite.write_text(yaml.safe_dump({"suite": name, "tasks": tasks}, sort_keys=False))
    return [str(task["id"]) for task in tasks]
