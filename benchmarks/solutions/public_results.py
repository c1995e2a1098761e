"""Counts the solutions of a public result set that Warpsmith takes unchanged.

A solution is *taken* if `warpsmith eval PROBLEM SOLUTION` compiles it, records it and executes its
kernels to a verdict, whether that is `correct` or not. Every other ending counts against the share,
including a problem that cannot be imported and a timeout.
"""

import argparse
import json
import math
import random
import re
import subprocess
import sys
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

EXECUTED = ("correct", "wrong_output", "nondeterministic", "device_fault", "violation")
# The first pattern that matches a message gives the reason. Without one, the outcome does.
REASONS = {
    "The benchmark's time limit expired": r"^timeout\(benchmark\)",
    "The problem does not yield a valid task": r"^(no_record|infrastructure\(bad_task\))",
    "Host code reads a tensor's values": r"\bitem\b|values of|reads .*buffer",
    "No kernel of the solution contributes": r"no kernel (of its own|to judge)|not contribute",
    "The solution calls cuBLAS or cuDNN": r"cublas|cudnn",
    "The host device lacks an operation": r"unsupported on the host device",
}


@dataclass(frozen=True)
class Solution:
    problem: Path
    file: Path


@dataclass(frozen=True)
class Verdict:
    label: str
    message: str
    compilation: str = ""  # With --compile-for, this is `compiled` or the failure.

    @property
    def taken(self) -> bool:
        return self.label.startswith(EXECUTED)

    @property
    def reason(self) -> str:
        if self.taken:
            return f"`{self.label}`" + (", with TF32 products" if "TF32" in self.message else "")
        text = f"{self.label} {self.message}"
        found = (name for name, words in REASONS.items() if re.search(words, text, re.IGNORECASE))
        return next(found, f"Another `{self.label}`")


def read_leaderboard(assets: Path) -> list[Solution]:
    # The table numbers the problems from 0, and the file names number them from 1.
    return [
        Solution(
            assets / "problems" / f"l{row['level']}_p{row['problem_id'] + 1}.py",
            assets / "solutions" / f"{row['file']}.py",
        )
        for row in json.loads((assets / "raw_data.json").read_text())
    ]


def read_run(folder: Path, kernelbench: Path | None) -> list[Solution]:
    solutions = []
    for file in sorted(folder.glob("level_*_problem_*_sample_*_kernel.py")):
        if kernelbench is None:
            sys.exit("A folder of generated samples needs --problems KERNELBENCH.")
        _, level, _, number, *_ = file.name.split("_")
        problem = next(kernelbench.glob(f"KernelBench/level{level}/{number}_*.py"), None)
        if problem is None:
            sys.exit(f"{kernelbench} has no problem {number} in level {level}.")
        solutions.append(Solution(problem, file))
    return solutions


def read_passed(clone: Path) -> list[Solution]:
    """Returns the level 1 solutions of Alisehen/LLMKernel that passed on their author's GPU."""
    solutions = []
    for path in sorted(clone.glob("results/level1/*/evaluation/eval_*.json")):
        result, folder = json.loads(path.read_text()), path.parents[1]
        file = folder / "code" / Path(result.get("candidate_file", "")).name
        if result.get("runnable") and file.is_file():
            solutions.append(Solution(clone / "KernelBench" / "level1" / f"{folder.name}.py", file))
    return list(dict.fromkeys(solutions))


def run_eval(
    options: argparse.Namespace, problem: Path, files: list[Path], *flags: str
) -> list[Verdict]:
    command = [options.warpsmith, "eval", problem, *files, *flags, "--json"]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        try:
            output, errors = process.communicate(timeout=options.timeout * len(files))
            missing = Verdict("no_record", errors[-1000:])
        except subprocess.TimeoutExpired:
            process.terminate()
            output, _ = process.communicate()
            missing = Verdict("timeout(benchmark)", f"No verdict came in {options.timeout} s.")
    records = [json.loads(line) for line in output.splitlines() if line.endswith("}")]
    verdicts = [Verdict(record["label"], record["describe"]) for record in records]
    return verdicts + [missing] * (len(files) - len(verdicts))


def evaluate(options: argparse.Namespace, problem: Path, files: list[Path]) -> list[Verdict]:
    flags = f"--device={options.device}", "--depth=verify", f"--seed={options.seed}"
    verdicts = run_eval(options, problem, files, *flags)
    if not options.compile_for:
        return verdicts
    compiled = run_eval(options, problem, files, f"--compile-for={options.compile_for}")
    return [
        replace(verdict, compilation=one.label if one.label == "compiled" else one.message)
        for verdict, one in zip(verdicts, compiled, strict=True)
    ]


def wilson_interval(successes: int, count: int) -> tuple[float, float]:
    """Returns the 95 % Wilson score interval of a proportion."""
    z = 1.96
    center = successes + z * z / 2
    half_width = z * math.sqrt(successes * (count - successes) / count + z * z / 4)
    return (center - half_width) / (count + z * z), (center + half_width) / (count + z * z)


def report(verdicts: list[Verdict], population: int) -> str:
    taken, count = sum(verdict.taken for verdict in verdicts), len(verdicts)
    lines = [f"Warpsmith takes {taken} of {count} solutions unchanged ({taken / count:.0%})."]
    if count < population:
        low, high = wilson_interval(taken, count)
        lines += [f"The 95 % interval for all {population} is {low:.0%} to {high:.0%}."]
    if any(verdict.compilation for verdict in verdicts):
        both = sum(verdict.taken and verdict.compilation == "compiled" for verdict in verdicts)
        lines += [f"Of those that it takes, {both} also compile for the GPU."]
    lines += ["", "| Taken | Verdict or reason | Solutions |", "|---|---|---|"]
    counts = Counter((verdict.taken, verdict.reason) for verdict in verdicts)
    for (is_taken, reason), number in sorted(counts.items(), key=lambda c: (not c[0][0], -c[1])):
        lines += [f"| {'yes' if is_taken else 'no'} | {reason} | {number} |"]
    return "\n".join(lines)


def run(options: argparse.Namespace) -> int:
    assets = options.results / "docs" / "assets"
    if (assets / "raw_data.json").exists():
        solutions = read_leaderboard(assets)
    elif (options.results / "results" / "level1").is_dir():
        solutions = read_passed(options.results)
    else:
        solutions = read_run(options.results, options.problems)
    if not solutions:
        sys.exit(f"{options.results} holds neither a leaderboard nor generated samples.")
    if options.jobs < 1 or (options.sample is not None and options.sample < 1):
        sys.exit("--jobs and --sample must be at least 1.")
    # A larger sample with the same seed extends a smaller one.
    sample = random.Random(options.seed).sample(solutions, len(solutions))[: options.sample]
    options.out.mkdir(parents=True, exist_ok=True)

    def record_of(file: Path) -> Path:
        return Path(options.out, f"{file.stem}.{options.device}.json")

    pending = defaultdict(list)
    for solution in sample:
        if not record_of(solution.file).exists():
            pending[solution.problem].append(solution.file)

    def evaluate_problem(problem: Path, files: list[Path]) -> None:
        for file, verdict in zip(files, evaluate(options, problem, files), strict=True):
            record_of(file).write_text(json.dumps(vars(verdict)) + "\n")
            print(f"{problem.name} {file.name}: {verdict.label}", file=sys.stderr, flush=True)

    with ThreadPoolExecutor(options.jobs) as pool:
        list(pool.map(evaluate_problem, pending, pending.values()))
    verdicts = [Verdict(**json.loads(record_of(one.file).read_text())) for one in sample]
    print(report(verdicts, len(solutions)))
    return 0
