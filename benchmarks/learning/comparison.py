"""Summarizes frozen samples, and compares two models' samples task by task.

Intervals are 95 % percentile bootstraps that resample both the seeds and the tasks.
"""

import math
import random
import statistics
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from warpsmith.scores import scores_of

Point = Mapping[str, Any]
Samples = Mapping[int, Sequence[Point]]
"""The evaluations of one model, by seed."""
Cells = dict[tuple[int, str], float]
Curve = Sequence[tuple[float, float]]
"""For each training step, the seconds since the trainer's start and the batch's mean reward."""

_RESAMPLES = 4000
_LEAST_CORRECT_RATE = 0.6
_LEAST_CORRECT_RATE_BESIDE_COMPILER = 0.9
# A batch holds only a quarter of the tasks, so the training reward is a mean over this many steps.
_SMOOTHING_STEPS = 8


def _reward(point: Point) -> float | None:
    return None if point["outcome"] == "infrastructure" else point["reward"]


def _correct(point: Point) -> float | None:
    return None if point["outcome"] == "infrastructure" else float(point["outcome"] == "correct")


def _log_speedup(point: Point) -> float | None:
    return math.log(point["speedup"]) if point["speedup"] > 0 else None


def _log_speedup_compile(point: Point) -> float | None:
    return math.log(point["speedup_compile"]) if point.get("speedup_compile") else None


def _log_speedup_faster(point: Point) -> float | None:
    faster = min(point["speedup"], point.get("speedup_compile") or 0)
    return math.log(faster) if faster > 0 else None


def _cells(samples: Samples, value: Callable[[Point], float | None]) -> Cells:
    values = defaultdict(list)
    for seed, points in samples.items():
        for point in points:
            if (found := value(point)) is not None:
                values[seed, point["task"]].append(found)
    return {cell: statistics.fmean(found) for cell, found in values.items()}


def _estimate(name: str, cells: Cells, show: Callable[[float], float]) -> dict[str, float | None]:
    """Returns the mean of the cells and its interval, or None for each if there is no cell."""
    if not cells:
        return dict.fromkeys([name, f"{name}_low", f"{name}_high"])
    seeds, tasks = sorted({seed for seed, _ in cells}), sorted({task for _, task in cells})
    rng = random.Random(0)
    means: list[float] = []
    while len(means) < _RESAMPLES:
        drawn_tasks = rng.choices(tasks, k=len(tasks))
        drawn = [(seed, task) for seed in rng.choices(seeds, k=len(seeds)) for task in drawn_tasks]
        if values := [value for cell in drawn if (value := cells.get(cell)) is not None]:
            means.append(statistics.fmean(values))
    cuts = statistics.quantiles(means, n=40)
    mean = statistics.fmean(cells.values())
    return {name: show(mean), f"{name}_low": show(cuts[0]), f"{name}_high": show(cuts[-1])}


def summarize(samples: Samples) -> dict[str, Any]:
    """Returns the scores of all seeds together.

    The reward and the speed-up over `torch.compile` weight every task equally.
    """
    points = [
        {**point, "task": (seed, point["task"])} for seed, own in samples.items() for point in own
    ]
    return {
        **asdict(scores_of(points)),
        **_estimate("reward", _cells(samples, _reward), float),
        **_estimate("speedup_compile", _cells(samples, _log_speedup_compile), math.exp),
        **_estimate("speedup_faster", _cells(samples, _log_speedup_faster), math.exp),
        "reward_by_seed": [scores_of(own).reward for own in samples.values()],
    }


def correctness(samples: Samples) -> dict[str, float | None]:
    """Returns the share of correct samples and their speed-up. Every task has the same weight."""
    return {
        **_estimate("correct", _cells(samples, _correct), float),
        **_estimate("speedup", _cells(samples, _log_speedup), math.exp),
    }


def compare(ours: Samples, theirs: Samples) -> dict[str, float | None]:
    """Returns the differences in reward and correct share, and the ratio of the kernels' speeds."""

    def paired(value: Callable[[Point], float | None]) -> Cells:
        mine, others = _cells(ours, value), _cells(theirs, value)
        return {cell: mine[cell] - others[cell] for cell in mine if cell in others}

    return {
        **_estimate("reward", paired(_reward), float),
        **_estimate("correct", paired(_correct), float),
        **_estimate("speed", paired(_log_speedup), math.exp),
    }


def rl_wins(figures: Mapping[str, Any]) -> bool:
    """Returns whether RL beats its start and its control, and is mostly correct."""
    against = figures["rl_against"]
    gains = [against[name] for name in ("supervised", "shuffled") if name in against]
    better = all(gain["reward_low"] > 0 and (gain["speed_low"] or 0) > 1 for gain in gains)
    return better and bool(figures["rl"]["correct_rate"] >= _LEAST_CORRECT_RATE)


def rl_beats_compiler(figures: Mapping[str, Any]) -> bool:
    """Returns whether RL's kernels also match the compiler and beat the best fixed schedule."""
    own = figures["rl"]
    return bool(
        own["correct_rate"] >= _LEAST_CORRECT_RATE_BESIDE_COMPILER
        and (own["speedup_compile"] or 0) >= 1
        and (figures["rl_against"]["fixed_schedule"]["speed_low"] or 0) > 1
    )


def _smoothed(curve: Curve) -> Curve:
    steps = min(_SMOOTHING_STEPS, len(curve))
    windows = (curve[end - steps : end] for end in range(steps, len(curve) + 1))
    return [(one[-1][0], statistics.fmean(reward for _, reward in one)) for one in windows]


def compare_curves(ours: Curve, trl: Curve) -> dict[str, Any]:
    """Returns both trainers' wall times. The target is TRL's final smoothed training reward.

    `seconds_to_target` is None for a trainer that never reaches the target.
    """
    target = _smoothed(trl)[-1][1]

    def figures(curve: Curve) -> dict[str, Any]:
        smoothed = _smoothed(curve)
        return {
            "training_seconds": curve[-1][0],
            "seconds_to_target": next((at for at, reward in smoothed if reward >= target), None),
            "final_training_reward": smoothed[-1][1],
            "curve": curve,
        }

    return {"target_reward": target, "rl": figures(ours), "trl": figures(trl)}


def interval(figures: Mapping[str, Any], name: str) -> str:
    if figures[name] is None:
        return "-"
    return f"{figures[name]:.3f} ({figures[name + '_low']:.3f} to {figures[name + '_high']:.3f})"
