"""Lints the quickstart's synthesized tasks on the host, at their GPU reduction lengths.

The check is independent of the synthesizer's filters. It reads only the suite files, chooses its
own sizes, and runs `warpsmith lint`. Each timed GPU case of a reduction becomes a task of its own,
because the lint examines only one case of a task closely. A task without a reduction has no such
lengths, and is skipped.
"""

import argparse
import math
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml

SYNTHESIS = ("--count=1250", "--families=elementwise,reduction", "--device=host")
MIN_RESULTS = 24


def at_gpu_lengths(task: dict[str, Any], role: str) -> dict[str, Any]:
    """Returns the task with one case, in which only the axes that are not reduced are small."""
    [sizes] = task["cases"]["gpu"][role]
    # In these families, a dimension is reduced exactly if the output lacks it.
    batch, *inner = (name for name in task["outputs"]["out"]["shape"] if name in sizes)
    small = dict.fromkeys(inner, 3)
    small[batch] = math.ceil(MIN_RESULTS / math.prod(small.values()))
    assert len(small) < len(sizes), task["id"]
    return task | {
        "id": f"{task['id'][-55:].lstrip('_')}_{role}",
        "cases": {"train": [sizes | small]},
    }


def check(warpsmith: str, suites: Path, scratch: Path) -> bool:
    """Prints the lint's problems and one summary line, and returns whether all tasks pass."""
    tasks = [
        task
        for file in sorted(suites.glob("*.yaml"))
        for task in yaml.load(file.read_text(), yaml.CSafeLoader)["tasks"]
    ]
    reductions = [task for task in tasks if "reduction" in task["tags"]]
    if not reductions:
        sys.exit(f"{suites} has no synthesized task with a reduction")
    resized = [at_gpu_lengths(task, role) for task in reductions for role in ("train", "holdout")]
    suite = scratch / "gpu_lengths.yaml"
    suite.write_text(yaml.safe_dump({"suite": "gpu_lengths", "tasks": resized}, sort_keys=False))
    passed = subprocess.call([warpsmith, "lint", "--device=host", suite]) == 0
    counts = f"{len(tasks)} tasks, {len(reductions)} reductions, {len(resized)} GPU cases"
    print(f"{suites.name}: {counts}: {'all pass' if passed else 'FAILED'}", flush=True)
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("warpsmith", help="the program")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3, 4, 5])
    source.add_argument("--suites", type=Path, metavar="DIR", help="check this synthesized folder")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        os.environ["XDG_CACHE_HOME"] = str(scratch / "cache")
        if options.suites:
            return 0 if check(options.warpsmith, options.suites, scratch) else 1
        results = []
        for seed in options.seeds:
            out = scratch / f"seed{seed}"
            command = [options.warpsmith, "synthesize", f"--seed={seed}", f"--out={out}"]
            subprocess.run([*command, *SYNTHESIS], check=True)
            results.append(check(options.warpsmith, out, scratch))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
