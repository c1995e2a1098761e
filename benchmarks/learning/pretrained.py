"""Measures whether RL makes the kernels of SmolLM2-135M-Instruct faster, on two CPU cores.

A supervised start teaches the format (pretrained_data.py). RL and a control with shuffled rewards
then train on one task. The three frozen models are sampled afresh, and timed together.
"""

import json
import random
import statistics
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

from experiment import Experiment, TaskSets
from joint_timing import Kernels, Round, speed, speed_ratio
from local_cluster import Cluster, Points, cluster_in
from pretrained_data import (
    BASE,
    DEMONSTRATIONS,
    SUITES,
    size_of,
    write_demonstrations,
    write_suites_and_prompts,
)

EPISODES = 64  # Each arm trains on this many, and the frozen start is sampled as often.
_FRESH_SAMPLES = {"trained": 48, "unseen": 32}
_BATCH, _TIMING_ROUNDS = 16, 3
_LEAST_CORRECT_RATE = 0.6
# The server, the evaluator and the engine take turns, so each may use both cores.
_MODEL_LIST = f"""[smol]
base = "{BASE}"
prompts = "prompts"
train_device = "cpu"
server_device = "cpu"
train_threads = 2
server_threads = 2
micro_batch_tokens = 320
concurrency = {EPISODES}
"""


def _spec(seed: int, start_run: int, evaluations: int, **algorithm: object) -> dict[str, Any]:
    batches = {"turns": 1, "group": _BATCH, "batch_episodes": _BATCH, "staleness": 0}
    return {
        "run": "smol",
        "suites": ["trained.yaml"],
        "policy": {
            "kind": "trained_llm",
            "max_tokens": 140,
            "context_tokens": 2048,
            "start_run": start_run,
        },
        "algorithm": {**batches, "checkpoint_steps": 100, **algorithm},
        "budget": {"evaluations": evaluations},
        "device": "host",
        "seed": seed,
    }


class _Seed:
    """Keeps each step's result in a file, so that an interrupted measurement continues."""

    def __init__(self, cluster: Cluster, folder: Path, seed: int) -> None:
        self._cluster, self._folder, self._seed = cluster, folder, seed
        self._experiment = Experiment(cluster, seed, TaskSets(folder / "trained.yaml", {}, 0))

    def measure(self) -> dict[str, Any]:
        start = self._kept("start", self._supervised_start)
        runs = {"start": start}
        runs["rl"] = self._kept("rl", self._train, start, "trloo_discounted")
        runs["shuffled"] = self._kept("shuffled", self._train, start, "shuffled")
        figures = {}
        for suite, models in (("trained", runs), ("unseen", ("start", "rl"))):
            samples = {}
            for name in models:
                count = EPISODES if (suite, name) == ("trained", "start") else _FRESH_SAMPLES[suite]
                samples[name] = self._kept(
                    f"{name}-{suite}", self._sample, runs[name], suite, count
                )
            rounds = self._kept(f"timings-{suite}", self._time_together, suite, samples)
            figures[suite] = _figures(samples, rounds)
        return figures

    def _kept(self, name: str, step: Callable[..., Any], *arguments: object) -> Any:
        path = self._folder / f"{name}.json"
        if not path.exists():
            began = time.monotonic()
            path.write_text(json.dumps(step(*arguments)), encoding="utf-8")
            print(f"seed {self._seed}, {name}: {time.monotonic() - began:.0f} s", file=sys.stderr)
        return json.loads(path.read_bytes())

    def _supervised_start(self) -> int:
        write_demonstrations(self._folder / "format.jsonl", self._seed)
        schedule = {
            "learning_rate": 2e-3,
            "lr_decay": "linear",
            "lr_decay_steps": DEMONSTRATIONS // 2,
        }
        spec = _spec(
            self._seed, 0, DEMONSTRATIONS, objective="supervised", batch_episodes=2, **schedule
        )
        [run] = self._cluster.submit(spec | {"demonstrations": "format.jsonl"})
        list(self._cluster.poll(run, until={"complete"}))
        return run

    def _train(self, start: int, advantage: str) -> int:
        # With a few large updates, Adam moves the control as far as RL, in a random direction. Over
        # many small ones, noise cancels and a signal adds up. Under the reward `speedup`, a broken
        # kernel does not drown the differences between correct ones.
        updates = {"learning_rate": 5e-5, "minibatches": _BATCH}
        spec = _spec(self._seed, start, EPISODES, advantage=advantage, **updates)
        # A broken kernel has a far larger gradient than a correct one. Unclipped, one such kernel
        # with a shuffled reward destroys the control's format.
        spec["policy"]["max_grad_norm"] = 1e-3
        run, curve = self._experiment.train(spec | {"reward": "speedup"})
        print(f"{advantage}: rewards", *(f"{reward:.2f}" for _, reward in curve), file=sys.stderr)
        return run

    def _sample(self, run: int, suite: str, count: int) -> Points:
        group = min(count // len(SUITES[suite]), _BATCH)
        spec = _spec(100 + self._seed, run, count, group=group, staleness=8, learning_rate=0)
        return self._experiment.evaluate(spec | {"suites": [f"{suite}.yaml"]})

    def _time_together(self, suite: str, samples: dict[str, Points]) -> list[Round]:
        """Each round screens all distinct correct kernels of a task in one job, in a new order."""
        kernels = _correct([point for points in samples.values() for point in points])
        rng, rounds = random.Random(self._seed), list[Round]()
        for _ in range(_TIMING_ROUNDS):
            rounds.append(
                {
                    task: self._time(suite, task, sorted(set(own)), rng)
                    for task, own in kernels.items()
                }
            )
        return rounds

    def _time(
        self, suite: str, task: str, sources: list[str], rng: random.Random
    ) -> dict[str, float]:
        speedups: dict[str, float] = {}
        for _ in range(_TIMING_ROUNDS):  # A noisy screening is masked, and has to be repeated.
            left = [
                source for source in rng.sample(sources, len(sources)) if source not in speedups
            ]
            points = self._cluster.screen(
                self._folder / f"{suite}.yaml", task.partition("/")[2], left
            )
            speedups |= {
                one: point["speedup"]
                for one, point in zip(left, points, strict=True)
                if point["speedup"]
            }
            if len(speedups) == len(sources):
                return speedups
        raise RuntimeError(f"a correct kernel of {task} gets no timing; repeat this on idle cores")


def _correct(points: Points) -> Kernels:
    kernels: dict[str, list[str]] = {}
    for point in points:
        if point["outcome"] == "correct":
            kernels.setdefault(point["task"], []).append(point["kernel"])
    return kernels


def _figures(samples: dict[str, Points], rounds: list[Round]) -> dict[str, Any]:
    figures = {}
    for name, points in samples.items():
        kernels = _correct(points)
        sizes = Counter(size_of(source) for own in kernels.values() for source in own)
        # The first screenings choose the best sample, so its figure from the rounds is unbiased.
        best = max(points, key=lambda point: point["speedup"])
        figures[name] = {
            "samples": len(points),
            "correct_rate": statistics.fmean(point["outcome"] == "correct" for point in points),
            "speedup": speed(kernels, rounds) if kernels else None,
            "best_speedup": speed(_correct([best]), rounds) if kernels else None,
            "best_size": size_of(best["kernel"]),
            "common_sizes": sizes.most_common(3),
            "rl_ratio": None
            if name == "rl"
            else speed_ratio(_correct(samples["rl"]), kernels, rounds),
        }
    return figures


def measure_pretrained(program: Path, folder: Path, seed: int) -> dict[str, Any]:
    """Returns one seed's figures by suite and model."""
    folder.mkdir(parents=True, exist_ok=True)
    write_suites_and_prompts(folder)
    (folder / "models.toml").write_text(_MODEL_LIST, encoding="utf-8")
    with cluster_in(program, folder, "host", f"--capacity={EPISODES}") as cluster:
        return _Seed(cluster, folder, seed).measure()


def rl_is_faster(figures: dict[str, Any]) -> bool:
    """Returns whether RL beats its start and the control on the trained task, by both intervals."""
    models = figures["trained"]
    ratios = [models[name]["rl_ratio"] for name in ("start", "shuffled")]
    is_faster = all(ratio is not None and ratio[1] > 1 for ratio in ratios)
    return is_faster and models["rl"]["correct_rate"] >= _LEAST_CORRECT_RATE


def table(by_seed: dict[int, dict[str, Any]]) -> str:
    lines = [
        "seed  tasks    model     samples  correct  speed-up  best    RL's speed ratio    sizes"
    ]
    for seed, figures in by_seed.items():
        for suite, models in figures.items():
            lines += [f"{seed:<6}{suite:<9}{name:<10}{_cells(own)}" for name, own in models.items()]
    return "\n".join(lines)


def _cells(own: dict[str, Any]) -> str:
    ratio = "{:.2f} ({:.2f}-{:.2f})".format(*own["rl_ratio"]) if own["rl_ratio"] else "-"
    sizes = ", ".join(f"{size} ({count}x)" for size, count in own["common_sizes"])
    speeds = f"{own['speedup'] or 0:<10.2f}{own['best_speedup'] or 0:<8.2f}"
    return f"{own['samples']:<9}{own['correct_rate']:<9.0%}{speeds}{ratio:<20}{sizes}"
