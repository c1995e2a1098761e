"""Measures the CPU time of a verdict in a running evaluator, summed over all of its processes."""

import argparse
import contextlib
import os
import re
import resource
import statistics
import tempfile
import time
from pathlib import Path

import latency

_SETTLE_SECONDS = 1.5  # The evaluator starts its next compiler and runner after a verdict.
_REPETITIONS = 3


def _cpu_seconds(root: int) -> float:
    """Sums a process and its descendants. One that has ended counts in its parent's times."""
    time.sleep(_SETTLE_SECONDS)
    parents, ticks = {}, {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields, pid = file.read_text().rpartition(")")[2].split(), int(file.parent.name)
            parents[pid], ticks[pid] = int(fields[1]), sum(map(int, fields[11:15]))

    def total(pid: int) -> int:
        return ticks[pid] + sum(total(child) for child in parents if parents[child] == pid)

    return total(root) / os.sysconf("SC_CLK_TCK")


def _edited(source: str, number: int) -> str:
    """Adds a statement to the first kernel."""
    statement = f"\\g<0> if (threadIdx.x > {1024 + number}) return;"
    return re.sub(r"__global__[^{]*\{", statement, source, count=1)


def measure(options: argparse.Namespace, problem: Path, source: str) -> tuple[float, float]:
    """Returns the medians for a new solution and for an edit of its device code."""
    with latency.watching(options, problem, source, f"--depth={options.depth}") as watch:
        totals = [_cpu_seconds(watch.process.pid)]
        for number in range(_REPETITIONS):
            # Renamed kernels miss the caches of compiled code and of recordings.
            new = source.replace("_kernel", f"_kernel{number}")
            for text in (new, _edited(new, number)):
                watch.evaluate(text)
                totals.append(_cpu_seconds(watch.process.pid))
    costs = [after - before for before, after in zip(totals, totals[1:], strict=False)]
    return statistics.median(costs[::2]), statistics.median(costs[1::2])


def _kernelbench_seconds(options: argparse.Namespace, problem: Path, solution: Path) -> float:
    """Leaves out its imports, which a running evaluator has finished."""

    def children() -> float:
        return float(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]))

    before = children()
    with tempfile.TemporaryDirectory() as scratch:
        wall = latency.time_kernelbench(options, problem, solution, Path(scratch))
    return children() - before - (wall.cold - wall.warm)


def run(options: argparse.Namespace) -> int:
    print("| Solution | New, CPU-seconds | Edit of device code | Ratio | KernelBench |")
    print("|---|---|---|---|---|")
    rows = []
    for name in options.only:
        problem = latency.CORPUS / "problems" / f"{latency.PROBLEMS[name]}.py"
        solution = latency.CORPUS / "model_new" / f"{name}.py"
        new, edit = measure(options, problem, solution.read_text())
        theirs = "not measured"
        if options.kernelbench:
            theirs = f"{_kernelbench_seconds(options, problem, solution):.0f}"
        rows.append((new, edit))
        print(f"| {name} | {new:.2f} | {edit:.2f} | {edit / new:.2f} | {theirs} |", flush=True)
    new, edit = map(statistics.median, zip(*rows, strict=True))
    print(f"\nmedians: {new:.2f} and {edit:.2f}, ratio {edit / new:.2f}")
    return 0
