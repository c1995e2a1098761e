"""Recomputes the figures of `warpsmith score` with the code of a KernelBench clone."""

import ast
import collections
import json
import math
import os
import runpy
import statistics
import tempfile
from pathlib import Path
from typing import Any

import numpy as np


def _pass_at_k(clone: Path, answers: dict[str, list[Any]], ks: list[int]) -> dict[int, float]:
    # The script imports GPU and cloud packages, so only its two functions are loaded.
    script = ast.parse((clone / "scripts/eval_from_generations.py").read_text())
    script.body = [one for one in script.body if getattr(one, "name", "").endswith("pass_at_k")]
    names: dict[str, Any] = {"np": np, "os": os, "json": json, "print": lambda *_: None}
    exec(compile(script, "eval_from_generations.py", "exec"), names)
    verdicts = {
        problem: [{"compiled": True, "correctness": one["outcome"] == "correct"} for one in own]
        for problem, own in answers.items()
    }
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "eval_results.json")
        path.write_text(json.dumps(verdicts))
        found = {}
        for k in ks:
            names["calculate_pass_at_k"](str(path), [k])
            problems = json.loads(path.with_name("pass_at_k_results.json").read_text())["problems"]
            # KernelBench lowers k for a problem with fewer samples. Its own average then counts
            # that problem as 0, so this averages its figures per problem.
            found[k] = statistics.fmean(
                one[f"pass@{min(k, one['total_samples'])}"] for one in problems.values()
            )
    return found


def _timings(results: list[Any], baseline: str) -> tuple[Any, Any, Any, int]:
    speedups = np.array([one["speedups"].get(baseline, 0.0) for one in results])
    return speedups > 0, speedups, np.ones(len(results)), len(results)


def check(score: dict[str, Any], clone: Path) -> int:
    """Asserts that every level's figures equal KernelBench's, and returns how many it compared."""
    formulas = runpy.run_path(str(clone / "src/kernelbench/score.py"))
    pairs = []
    for level, row in [(None, score), *score["levels"].items()]:
        results = [one for one in score["results"] if level in (None, one["level"])]
        answers = collections.defaultdict(list)
        for one in results:
            answers[one["problem"]].append(one)
        if not answers:
            continue
        for k, value in _pass_at_k(clone, answers, [int(k) for k in row["pass_at_k"]]).items():
            pairs.append((f"{level} pass@{k}", row["pass_at_k"][str(k)], value))
        for baseline, speed in row["against"].items():
            for p, ours in [*speed["fast_p"].items(), *speed["curve"]]:
                # KernelBench scores one sample per problem, so each problem weighs the same.
                theirs = statistics.fmean(
                    formulas["fastp"](*_timings(own, baseline), float(p))
                    for own in answers.values()
                )
                pairs.append((f"{level} {baseline} fast_{p}", ours or 0, theirs))
            mean = formulas["geometric_mean_speed_ratio_correct_only"](*_timings(results, baseline))
            pairs.append((f"{level} {baseline} geometric mean", speed["geometric_mean"] or 0, mean))
    different = [pair for pair in pairs if not math.isclose(pair[1], pair[2], abs_tol=1e-12)]
    assert pairs and not different, different
    return len(pairs)
