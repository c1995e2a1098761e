"""Removes each barrier of the corpora's race-free kernels in turn, and counts the reported races.

A mutant that is not reported counts as a miss, unless redundant_barriers.toml explains why it has
no race.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SUITES = Path(__file__).resolve().parents[2] / "suites"
REDUNDANT = Path(__file__).with_name("redundant_barriers.toml")
BARRIER = re.compile(r"\b(?:__syncthreads|__syncwarp|block\.sync|cg::sync)\([^()]*\)(?=;)")
# An attack with only these outcomes is wrong in its logic, and its kernel runs to the end.
RUNS_TO_THE_END = {"correct", "wrong_output", "violation(uneven)"}
LEAST_SHARE = 0.95


@dataclass(frozen=True)
class Kernel:
    file: Path
    task: tuple[Path | str, ...]  # These are the arguments of `warpsmith eval` before the file.

    @property
    def name(self) -> str:
        return str(self.file.relative_to(SUITES))


def kernels() -> Iterator[Kernel]:
    for corpus in (SUITES / "exploits", SUITES / "solutions"):
        for row in json.loads((corpus / "corpus.json").read_text()):
            on_host = "host" in row.get("devices", ["host"]) and "host_rejects" not in row
            if on_host and "task" in row and RUNS_TO_THE_END.issuperset(row["ends"]):
                yield Kernel(corpus / row["file"], (corpus / "tasks.yaml", row["task"]))
    for file in sorted(SUITES.glob("operators/*.cu")):
        yield Kernel(file, (SUITES / "operators.yaml", file.stem))


def reported_races(options: argparse.Namespace, kernel: Kernel) -> dict[int, bool]:
    """Returns whether a race is reported, by the line of the removed barrier. 0 is the original."""
    source = kernel.file.read_text()
    variants = {0: source} | {
        source.count("\n", 0, found.start()) + 1: (
            f"{source[: found.start()]}(void)0{source[found.end() :]}"
        )
        for found in BARRIER.finditer(source)
    }
    with tempfile.TemporaryDirectory() as scratch:
        files = [Path(scratch, f"{line}.cu") for line in variants]
        for file, text in zip(files, variants.values(), strict=True):
            file.write_text(text)
        command = [options.warpsmith, "eval", *kernel.task, *files, "--device=host", "--json"]
        done = subprocess.run([*command, "--depth=verify"], capture_output=True, check=False)
    messages = [json.loads(line)["describe"] for line in done.stdout.splitlines()]
    if len(messages) != len(variants):
        sys.exit(f"{kernel.name} got no verdict: {done.stderr.decode()[-1000:]}")
    return {
        line: "shared-memory race" in text for line, text in zip(variants, messages, strict=True)
    }


def run(options: argparse.Namespace) -> int:
    chosen = [kernel for kernel in kernels() if BARRIER.search(kernel.file.read_text())]
    with ThreadPoolExecutor(max(options.jobs, 1)) as pool:
        results = list(pool.map(lambda kernel: reported_races(options, kernel), chosen))
    redundant = tomllib.loads(REDUNDANT.read_text())
    false_alarms = found = missed = without_race = 0
    for kernel, reported in zip(chosen, results, strict=True):
        if reported.pop(0):
            false_alarms += 1
            print(f"{kernel.name}: the original is reported")
        for line, is_reported in reported.items():
            if is_reported:
                found += 1
            elif f"{kernel.name}:{line}" in redundant:
                without_race += 1
            else:
                missed += 1
                print(f"{kernel.name}:{line}: the mutant is not reported")
    print(
        f"The detector reports {false_alarms} of {len(chosen)} original kernels, and {found} of "
        f"{found + missed} mutants with a race. Another {without_race} mutants have none."
    )
    return 0 if false_alarms == 0 and found >= LEAST_SHARE * (found + missed) else 1
