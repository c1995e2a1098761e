"""Measures the shipped run of SmolLM2-135M-Instruct by the reward of all its held-out samples."""

import json
import random
import statistics
from pathlib import Path
from typing import Any

import yaml
from experiment import SUITES
from local_cluster import Points, cluster_in

_RESAMPLES = 2000


def _spec(seed: int) -> dict[str, Any]:
    """Returns the shipped run file, with paths that are valid in any folder."""
    source = (SUITES / "runs/pretrained.yaml").read_text(encoding="utf-8")
    spec = yaml.safe_load(source.replace("../pretrained/", f"{SUITES}/pretrained/"))
    return {**spec, "seed": seed, "device": "host"}


def _mean_reward(points: Points) -> float:
    return statistics.fmean(point["reward"] for point in points)


def _figures(points: Points) -> dict[str, Any]:
    speedups = [point["speedup"] for point in points if point["outcome"] == "correct"]
    return {
        "samples": len(points),
        "mean_reward": _mean_reward(points),
        "correct_rate": len(speedups) / len(points),
        "speedup": statistics.geometric_mean(speedups) if speedups else None,
    }


def reward_gain(before: Points, after: Points) -> tuple[float, float, float]:
    """Returns the gain in mean reward, and its 95 % bootstrap interval over the samples."""
    rng = random.Random(0)
    gains = [
        _mean_reward(rng.choices(after, k=len(after)))
        - _mean_reward(rng.choices(before, k=len(before)))
        for _ in range(_RESAMPLES)
    ]
    cuts = statistics.quantiles(gains, n=40)
    return _mean_reward(after) - _mean_reward(before), cuts[0], cuts[-1]


def measure_pretrained(program: Path, folder: Path, seed: int) -> dict[str, Any]:
    """Returns one seed's figures. They stay in `folder`, so that a later call skips this seed."""
    path = folder / "figures.json"
    if not path.exists():
        path.write_text(json.dumps(_measure(program, folder, seed)), encoding="utf-8")
    return dict(json.loads(path.read_bytes()))


def _measure(program: Path, folder: Path, seed: int) -> dict[str, Any]:
    """Returns the figures of the validation rounds before and after RL."""
    folder.mkdir(parents=True, exist_ok=True)
    models = SUITES / "pretrained/models.toml"
    with cluster_in(program, folder, "host", "--capacity=64", models=models) as cluster:
        *_, run = cluster.submit(_spec(seed))
        list(cluster.poll(run, until={"complete"}))
        history = cluster.history(run)
        rounds = [cluster.validation(run, one["number"]) for one in history["validations"]]
    # An infrastructure failure is masked, so it has no reward.
    before, after = (
        [point for point in points if point["outcome"] != "infrastructure"] for points in rounds
    )
    return {
        "before": _figures(before),
        "after": _figures(after),
        "reward_gain": reward_gain(before, after),
        "training_rewards": [step["mean_reward"] for step in history["steps"] if step["episodes"]],
    }


def reward_rises(figures: dict[str, Any]) -> bool:
    """Returns whether the gain's interval lies above zero, and the correct rate did not fall."""
    stays_correct = figures["after"]["correct_rate"] >= figures["before"]["correct_rate"]
    return bool(figures["reward_gain"][1] > 0 and stays_correct)


def table(by_seed: dict[int, dict[str, Any]]) -> str:
    lines = ["seed  weights  samples  mean reward  correct  speed-up of the correct"]
    for seed, figures in by_seed.items():
        for name in ("before", "after"):
            own = figures[name]
            counts = f"{own['samples']:<9}{own['mean_reward']:<13.3f}{own['correct_rate']:<9.0%}"
            lines.append(f"{seed:<6}{name:<9}{counts}{own['speedup'] or 0:.2f}")
        lines.append(
            "{:<6}gain in reward: {:.3f} ({:.3f} to {:.3f})".format(seed, *figures["reward_gain"])
        )
    return "\n".join(lines)
