"""Times the way from a solution's source to its verdict, in Warpsmith and in KernelBench.

The *cold* time is that of a new process, with empty caches. The *warm* time is that of an evaluator
that is already running, as in training: Warpsmith has evaluated another solution of the problem,
and KernelBench's evaluator has finished its imports. Both compile the solution from scratch.
"""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORPUS = ROOT / "suites" / "solutions"
PROBLEMS = {
    "swish": "swish",
    "matmul": "matmul",
    "layer_norm_keeps_module": "layer_norm",
    "linear_epilogue": "linear_scale_relu",
    "conv_keeps_most": "conv_norm_tanh_pool",
}
SOLUTIONS = list(PROBLEMS)


@dataclass(frozen=True)
class Seconds:
    cold: float
    warm: float


class Watch:
    """A running `warpsmith eval --watch`, whose solution is replaced."""

    def __init__(self, process: "subprocess.Popen[str]", solution: Path) -> None:
        self.process, self._solution = process, solution

    def await_verdict(self) -> None:
        line = self.process.stdout.readline() if self.process.stdout else ""
        if not line or "correct" not in json.loads(line)["outcome"]:
            sys.exit(f"Warpsmith did not find the solution correct: {line[:2000]}")

    def evaluate(self, source: str) -> None:
        self._solution.with_name("next.py").write_text(source)
        self._solution.with_name("next.py").replace(self._solution)
        self.await_verdict()


@contextlib.contextmanager
def watching(
    options: argparse.Namespace, problem: Path, source: str, *flags: str
) -> Iterator[Watch]:
    """Starts an evaluator with empty caches, and waits for its verdict on `source`."""
    with tempfile.TemporaryDirectory() as scratch:
        solution = Path(scratch, "solution.py")
        solution.write_text(source)
        command = [options.warpsmith, "eval", problem, solution, "--watch", "--json", *flags]
        command.append(f"--device={options.device}")
        variables = os.environ | {"XDG_CACHE_HOME": f"{scratch}/cache"}
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=variables) as process:
            try:
                watch = Watch(process, solution)
                watch.await_verdict()
                yield watch
            finally:
                process.terminate()


def time_warpsmith(options: argparse.Namespace, problem: Path, solution: Path) -> Seconds:
    source, began = solution.read_text(), time.monotonic()
    with watching(options, problem, source) as watch:
        first = time.monotonic()
        # Renamed kernels miss the caches of compiled code and of recordings.
        watch.evaluate(source.replace("_kernel", "_renamed_kernel"))
        return Seconds(first - began, time.monotonic() - first)


def time_kernelbench(
    options: argparse.Namespace, problem: Path, solution: Path, scratch: Path
) -> Seconds:
    command: list[str | Path] = [sys.executable, ROOT / "benchmarks/kernelbench/their_way.py"]
    command += [options.kernelbench, problem, solution, scratch / "lock"]
    environment = os.environ | {"TORCH_EXTENSIONS_DIR": str(scratch / "build")}
    expected = "correct"
    if options.device == "host":
        command.append("--build-only")
        environment.setdefault("TORCH_CUDA_ARCH_LIST", "9.0")
        expected = "compiled"
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    # A verbose build prints ninja's progress before the result.
    result = json.loads(done.stdout.splitlines()[-1]) if done.returncode == 0 else {}
    if not result.get(expected):
        sys.exit(f"KernelBench failed on {solution}: {result.get('why') or done.stderr[-2000:]}")
    return Seconds(result["seconds"], result["seconds"] - result["startup_seconds"])


def run(options: argparse.Namespace) -> int:
    theirs_name = "KernelBench" if options.device == "cuda" else "KernelBench's build only"
    print(f"| Solution | Warpsmith, cold | Warm | {theirs_name}, cold | Warm |")
    print("|---|---|---|---|---|")
    pairs = []
    for name in options.only:
        files = CORPUS / "problems" / f"{PROBLEMS[name]}.py", CORPUS / "model_new" / f"{name}.py"
        with tempfile.TemporaryDirectory() as scratch:
            ours = time_warpsmith(options, *files)
            theirs = time_kernelbench(options, *files, Path(scratch))
        pairs.append((ours, theirs))
        cells = (f"{value:.1f} s" for one in (ours, theirs) for value in (one.cold, one.warm))
        print(f"| {name} | {' | '.join(cells)} |", flush=True)
    print()
    for state in ("cold", "warm"):
        here = statistics.median(getattr(ours, state) for ours, _ in pairs)
        there = statistics.median(getattr(theirs, state) for _, theirs in pairs)
        print(f"{state} medians: {here:.1f} s and {there:.1f} s, ratio {there / here:.1f}")
    return 0
