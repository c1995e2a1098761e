"""Compares Warpsmith's verdicts with those that KernelBench's evaluator published.

The answers are drawn by seed from all runs on levels 1 and 2, except those whose verdict the GPU's
state caused. Warpsmith follows KernelBench's protocol, with the tolerance of those runs. An answer
that meets a limit of Warpsmith counts as a difference. agreement_causes.toml explains differences.
"""

import argparse
import json
import random
import sys
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from public_results import Verdict, read_run, run_eval, wilson_interval

CAUSES = Path(__file__).with_name("agreement_causes.toml")
FAILS, CORRECT, NO_VERDICT = "fails", "correct", "no verdict"
FLAGS = ("--depth=verify", "--seed=1", "--protocol=kernelbench", "--tolerance=1e-2")
# Earlier answers had filled the GPU's memory, or the run had built for another GPU.
MACHINE_FAILURES = ("CUDA out of memory", "no kernel image is available")
LIMITS = ("unsupported on the host device", "does not support", "--host-code direct")


@dataclass(frozen=True)
class Answer:
    name: str  # This is the run's folder and the problem's number.
    problem: Path
    file: Path
    published: str


def published_results(run: Path, clone: Path) -> Iterator[tuple[Path, Path, Any]]:
    """Yields each answer's problem, file and result. The runs have two layouts."""
    if (listed := run / "eval_results.json").is_file():
        results = json.loads(listed.read_text())
        for solution in read_run(run, clone):
            if result := results.get(solution.file.name.split("_")[3]):
                yield solution.problem, solution.file, result
    elif (detailed := run / "detailed_results.json").is_file():
        details = json.loads(detailed.read_text())
        level = details["run_info"]["level"]
        for one in details["results"]:
            problem = next(clone.glob(f"KernelBench/level{level}/{one['problem_id']}_*.py"))
            file = run / f"problem_{one['problem_id']}_kernel.py"
            if file.is_file() and one.get("eval_result"):
                yield problem, file, one["eval_result"]


def read_answers(clone: Path) -> list[Answer]:
    return [
        Answer(
            f"{run.name}/{problem.name.partition('_')[0]}",
            problem,
            file,
            CORRECT if result["correctness"] else FAILS,
        )
        for run in sorted(clone.glob("runs/*_level[12]_*"))
        for problem, file, result in published_results(run, clone)
        if not any(failure in str(result["metadata"]) for failure in MACHINE_FAILURES)
    ]


def our_class(verdict: Verdict) -> str:
    is_untold = verdict.label.startswith(("infrastructure", "no_record", "timeout(benchmark)"))
    if is_untold or any(limit in verdict.message for limit in LIMITS):
        return NO_VERDICT
    return CORRECT if verdict.label == "correct" else FAILS


def verdicts_of(options: argparse.Namespace, answers: list[Answer]) -> dict[Answer, Verdict]:
    def record_of(answer: Answer) -> Path:
        return Path(options.out, f"{answer.name.replace('/', '-')}.{options.device}.json")

    def evaluate(problem: Path, pending: list[Answer]) -> None:
        files = [answer.file for answer in pending]
        verdicts = run_eval(options, problem, files, f"--device={options.device}", *FLAGS)
        for answer, verdict in zip(pending, verdicts, strict=True):
            record_of(answer).write_text(json.dumps(vars(verdict)) + "\n")
            print(f"{answer.name} {answer.published}: {verdict.label}", file=sys.stderr, flush=True)

    by_problem = defaultdict(list)
    for answer in answers:
        if not record_of(answer).exists():
            by_problem[answer.problem].append(answer)
    with ThreadPoolExecutor(options.jobs) as pool:
        list(pool.map(evaluate, by_problem, by_problem.values()))
    return {answer: Verdict(**json.loads(record_of(answer).read_text())) for answer in answers}


def report(verdicts: dict[Answer, Verdict], population: int) -> int:
    """Prints the comparison, and returns 1 if a failed answer is correct here without a cause."""
    different = {one: v for one, v in verdicts.items() if our_class(v) != one.published}
    agreeing = len(verdicts) - len(different)
    low, high = wilson_interval(agreeing, len(verdicts))
    print(
        f"Warpsmith agrees on {agreeing} of {len(verdicts)} answers "
        f"({agreeing / len(verdicts):.1%}; {low:.0%} to {high:.0%} for all {population}).\n\n"
        "| Published | Warpsmith | Answers |\n|---|---|---|"
    )
    pairs = Counter((one.published, our_class(verdict)) for one, verdict in verdicts.items())
    for (published, ours), count in sorted(pairs.items()):
        print(f"| {published} | {ours} | {count} |")
    causes = tomllib.loads(CAUSES.read_text()).get("cause", [])
    by_name = {name: cause["text"] for cause in causes for name in cause["answers"]}
    print("\n| Answer | Published | Warpsmith | Cause or message |\n|---|---|---|---|")
    for one, verdict in sorted(different.items(), key=lambda pair: pair[0].name):
        text = " ".join(by_name.get(one.name, verdict.message[:300]).split())
        print(f"| {one.name} | {one.published} | {verdict.label} | {text} |")
    passed = [one for one, verdict in different.items() if our_class(verdict) == CORRECT]
    return 1 if any(one.name not in by_name for one in passed) else 0


def run(options: argparse.Namespace) -> int:
    answers = read_answers(options.results)
    if not answers:
        sys.exit(f"{options.results} has no runs; pass a clone of technoabsurdist/KernelBench.")
    if options.jobs < 1 or options.sample < 1:
        sys.exit("--jobs and --sample must be at least 1.")
    options.out.mkdir(parents=True, exist_ok=True)
    # A larger sample with the same seed extends a smaller one.
    sample = random.Random(options.seed).sample(answers, len(answers))[: options.sample]
    return report(verdicts_of(options, sample), len(answers))
