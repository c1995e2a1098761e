"""Runs `warpsmith eval` on sources that a test holds as text."""

import json
import os
import subprocess
from pathlib import Path

WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
CORPUS = Path(__file__).resolve().parents[2] / "suites" / "solutions"


def warpsmith(folder, *arguments):
    command = [WARPSMITH, *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


def evaluate(folder, problem, sources, *flags):
    """Returns each source's record. `problem` is a text, or the arguments that name one."""
    if isinstance(problem, str):
        (folder / "problem.py").write_text(problem)
        problem = ["problem.py"]
    for name, source in sources.items():
        (folder / f"{name}.py").write_text(source)
    if not any(flag.startswith("--depth") for flag in flags):
        flags = (*flags, "--depth=verify")
    files = (f"{name}.py" for name in sources)
    done = warpsmith(folder, "eval", *problem, *files, "--device=host", "--json", *flags)
    records = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(records) == len(sources), done.stderr
    return dict(zip(sources, records, strict=True))


def ends(record, outcomes):
    """Returns the outcome's details, which must be one of those that `|` separates."""
    (outcome,) = record["outcome"]
    assert outcome in outcomes.split("|"), record["describe"] + record["log"]
    return record["outcome"][outcome]
