"""The phase that compares this evaluator's speed-ups with those of KernelBench's own evaluator.

Each answer in techniques/ uses one technique that wins on a GPU. Both evaluators judge it at its
problem's own sizes and with the same tolerance.
"""

import json
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from headline_answers import NO_PROBLEMS, their_way
from headline_inputs import problem_file
from judging import ROOT, figure, held
from phases import PhaseBench, Record

_FOLDER = Path(__file__).resolve().parent / "techniques"
PROBLEM_OF = {
    "tf32_product": "2/12",
    "fused_convolution": "2/1",
    "product_epilogue": "2/76",
    "folded_weights": "2/14",
}
# KernelBench's own tolerance for float32 admits no TF32 in a matrix product.
_TOLERANCE = "--tolerance=1e-2"
_GOAL_PERCENT = 5
_Speedups = tuple[float | None, float | None]


def _theirs(bench: PhaseBench, technique: str, flag: str) -> Record | None:
    return their_way(bench, PROBLEM_OF[technique], _FOLDER / f"{technique}.py", flag)


def _ours(bench: PhaseBench, technique: str, *flags: str) -> Record:
    problem = problem_file(bench.args.kernelbench, PROBLEM_OF[technique])
    command = (ROOT / "warpsmith", "eval", problem, _FOLDER / f"{technique}.py")
    _, output = bench.run(*command, "--protocol=kernelbench", _TOLERANCE, "--json", *flags)
    record: Record = json.loads(output) if output else {}
    kept = {name: record.get(name) for name in ("label", "describe", "outcome")}
    bench.record("our_verdict", {"technique": technique, **kept})
    return record


def _build(bench: PhaseBench, technique: str) -> None:
    _theirs(bench, technique, "--build-only")
    _ours(bench, technique, "--compile-for=sm_90a")


def build_answers(bench: PhaseBench) -> None:
    if bench.on_gpu and bench.args.kernelbench:
        with ThreadPoolExecutor(len(PROBLEM_OF)) as pool:
            list(pool.map(lambda technique: _build(bench, technique), PROBLEM_OF))


def figures(speedups: Mapping[str, _Speedups]) -> list[Record]:
    """Each technique has this evaluator's speed-up and KernelBench's, or None for a failure."""
    found = []
    for technique, (ours, theirs) in speedups.items():
        difference = 100 * abs(ours / theirs - 1) if ours and theirs else None
        found += [
            figure(f"{technique} here", ours),
            figure(f"{technique} by KernelBench", theirs),
            figure(f"{technique} differs by", difference, "%", most=_GOAL_PERCENT),
        ]
    return found


def speedups(bench: PhaseBench) -> tuple[Any, ...]:
    """The host device only judges the answers, because KernelBench's evaluator needs a GPU."""
    if not bench.args.kernelbench:
        return False, NO_PROBLEMS
    if not bench.on_gpu:
        flags = ("--device=host", "--depth=verify")
        labels = {one: _ours(bench, one, *flags).get("label") for one in PROBLEM_OF}
        return set(labels.values()) == {"correct"}, f"not compared without a GPU: {labels}"
    found: dict[str, _Speedups] = dict.fromkeys(PROBLEM_OF, (None, None))
    for technique in PROBLEM_OF:
        if bench.seconds_left() > 10:
            outcome = _ours(bench, technique, "--device=cuda", "--depth=measure").get("outcome", {})
            theirs = _theirs(bench, technique, _TOLERANCE) or {}
            found[technique] = outcome.get("correct", {}).get("speedup"), theirs.get("speedup")
    complete = all(None not in pair for pair in found.values())
    return tuple(held(figures(found), complete))
