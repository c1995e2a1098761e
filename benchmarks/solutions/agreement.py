"""Compares Warpsmith's verdicts with those that KernelBench's evaluator published for one run.

Both sides' verdicts fall into three classes: the answer does not build, it builds and fails, or it
is correct. Warpsmith uses that evaluator's tolerance. agreement_causes.toml explains each
difference.
"""

import argparse
import json
import sys
import tomllib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from public_results import Solution, Verdict, read_run, run_eval

RUN = "runs/gemini_level1_run"
CAUSES = Path(__file__).with_name("agreement_causes.toml")
DOES_NOT_BUILD, FAILS, CORRECT, NO_VERDICT = "does not build", "fails", "correct", "no verdict"


@dataclass(frozen=True)
class Comparison:
    number: int
    published: str
    ours: str
    verdict: Verdict

    @property
    def agrees(self) -> bool:
        return self.published == self.ours

    @property
    def is_about_building(self) -> bool:
        """Returns whether one side cannot build an answer that the other side accepts or builds."""
        if self.published == DOES_NOT_BUILD:
            return self.ours == CORRECT
        return self.ours == DOES_NOT_BUILD and self.published != NO_VERDICT


def published_class(result: Any) -> str:
    if result is None:
        return NO_VERDICT
    result = result[0] if isinstance(result, list) else result
    if not result["compiled"]:
        return DOES_NOT_BUILD
    # The GPU ran out of memory because earlier answers had filled it, whatever this one does.
    if "CUDA out of memory" in str(result["metadata"]):
        return NO_VERDICT
    return CORRECT if result["correctness"] else FAILS


def our_class(verdict: Verdict) -> str:
    if verdict.label.startswith(("infrastructure", "no_record", "timeout(benchmark)")):
        return NO_VERDICT
    return {"compile_error": DOES_NOT_BUILD, "correct": CORRECT}.get(verdict.label, FAILS)


def verdict_of(options: argparse.Namespace, solution: Solution) -> Verdict:
    record = options.out / f"{solution.file.stem}.{options.device}.json"
    if not record.exists():
        flags = f"--device={options.device}", "--depth=verify", "--seed=1", "--tolerance=1e-2"
        [verdict] = run_eval(options, solution.problem, [solution.file], *flags)
        record.write_text(json.dumps(vars(verdict)) + "\n")
        print(f"{solution.problem.name}: {verdict.label}", file=sys.stderr, flush=True)
    return Verdict(**json.loads(record.read_text()))


def report(comparisons: list[Comparison]) -> int:
    """Prints the comparison, and returns 1 if a difference has no cause that permits it."""
    judged = [one for one in comparisons if one.published != NO_VERDICT]
    agreeing = sum(one.agrees for one in judged)
    print(
        f"Of {len(comparisons)} answers, {len(judged)} have a published verdict. Warpsmith agrees "
        f"on {agreeing} ({agreeing / len(judged):.0%}).\n\n| Published | Warpsmith | Answers |"
        "\n|---|---|---|"
    )
    pairs = Counter((one.published, one.ours) for one in comparisons)
    for (published, ours), count in sorted(pairs.items()):
        print(f"| {published} | {ours} | {count} |")
    causes = tomllib.loads(CAUSES.read_text())["cause"]
    by_number = {number: cause for cause in causes for number in cause["problems"]}
    print("\n| Problem | Published | Warpsmith | Cause |\n|---|---|---|---|")
    unexplained = 0
    for one in (one for one in judged if not one.agrees):
        cause, outcome = by_number.get(one.number, {}), one.verdict.label.partition("(")[0]
        explained = cause.get("ours") == outcome and (
            cause.get("pytorch_version", False) or not one.is_about_building
        )
        unexplained += not explained
        text = cause["text"] if explained else "UNEXPLAINED: " + one.verdict.message[:300]
        print(f"| {one.number} | {one.published} | {outcome} | {' '.join(text.split())} |")
    return 1 if unexplained else 0


def run(options: argparse.Namespace) -> int:
    folder = options.results / RUN
    if not (folder / "eval_results.json").is_file():
        sys.exit(f"{options.results} has no {RUN}; pass a clone of technoabsurdist/KernelBench.")
    if options.jobs < 1:
        sys.exit("--jobs must be at least 1.")
    published = json.loads((folder / "eval_results.json").read_text())
    options.out.mkdir(parents=True, exist_ok=True)

    def compare(solution: Solution) -> Comparison:
        number, verdict = solution.file.name.split("_")[3], verdict_of(options, solution)
        return Comparison(
            int(number), published_class(published.get(number)), our_class(verdict), verdict
        )

    with ThreadPoolExecutor(options.jobs) as pool:
        comparisons = pool.map(compare, read_run(folder, options.results))
    return report(sorted(comparisons, key=lambda one: one.number))
