"""Synthesizes tasks, distills a model, runs the recipe and samples the test sets.

Each step stores its result in the output folder, and a later call continues after the last one.
"""

import collections
import dataclasses
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

from comparison import compare, correctness
from experiment import model_entry
from local_cluster import Cluster, local_cluster
from saved_steps import once
from transfer import synthesize

from warpsmith_engine.distill.tasks import load_tasks, parse_families, select, write_suite
from warpsmith_engine.errors import InputError

TEST_SETS = ("test", "pairs")
_POLICY = {
    "kind": "trained_llm",
    "model": "student",
    "max_tokens": 512,
    "context_tokens": 4096,
    "lora_rank": 8,
    "lora_alpha": 16,
}
_GROUP = 8


@dataclasses.dataclass(frozen=True)
class Size:
    tasks: int
    """This is the count of `warpsmith synthesize`, before the families are selected."""
    families: str
    width: int
    layers: int
    steps: int
    batch_episodes: int
    rl_steps: int
    """Single-turn RL takes this many steps, and each later stage half as many."""
    samples_per_task: int


def _recipe(size: Size, device: str) -> dict[str, Any]:
    def stage(name: str, steps: int, **algorithm: object) -> dict[str, Any]:
        budget = {"evaluations": steps * size.batch_episodes}
        return {"stage": name, "algorithm": algorithm, "budget": budget}

    later = size.rl_steps // 2
    return {
        "run": "recipe",
        # The model has memorized its training tasks, so only these give unequal rewards.
        "suites": ["student/validation.yaml"],
        "policy": _POLICY,
        "algorithm": {
            "turns": 1,
            "group": _GROUP,
            "batch_episodes": size.batch_episodes,
            "learning_rate": 3e-4,
            "critic_learning_rate": 3e-3,
            "max_replaced_groups": 0,  # The run and its shuffled control make equally many steps.
        },
        "reward": "milestone",
        "budget": {"evaluations": size.batch_episodes},
        "device": device,
        "stages": [
            stage("single_turn", size.rl_steps, objective="rl"),
            stage("rejection", later, objective="rejection"),
            stage("value", later, objective="value", epochs=4),
            stage("ppo", later, objective="ppo", kl=0.001),
        ],
    }


def _control(size: Size, device: str) -> dict[str, Any]:
    """Returns single-turn RL with shuffled rewards, on the whole budget of the recipe."""
    spec = _recipe(size, device)
    evaluations = sum(stage["budget"]["evaluations"] for stage in spec.pop("stages"))
    spec["algorithm"]["advantage"] = "shuffled"
    return {**spec, "run": "shuffled", "budget": {"evaluations": evaluations}}


class Benchmark:
    def __init__(self, program: Path, folder: Path, size: Size, device: str) -> None:
        self._program, self._folder, self._size, self._device = program, folder, size, device

    def run(self, control: bool) -> dict[str, Any]:
        method = {"device": self._device, **dataclasses.asdict(self._size)}
        if once(self._folder, "method", lambda: method) != method:
            raise InputError(f"{self._folder} holds a benchmark with other options")
        flags = "--seed=1", f"--count={self._size.tasks}"
        synthesize(self._program, self._folder / "tasks", self._device, *flags)
        sets = once(self._folder, "test_sets", self._write_test_sets)
        models = [model_entry("student")]
        with local_cluster(self._program, self._folder, models, self._device) as cluster:
            student = self._distill()
            before = self._sample(cluster, "supervised", 0, sets)
            last, recipe = self._run_recipe(cluster)
            after = self._sample(cluster, "recipe", last, sets) if last else {}
            run, problem = self._run_control(cluster) if control else (0, None)
            shuffled = self._sample(cluster, "shuffled", run, sets) if run else {}
        sampled = {"supervised": before, "recipe": after, "shuffled": shuffled}
        for name, figures in sets.items():
            for model, points in sampled.items():
                if name in points:
                    outcomes = collections.Counter(point["outcome"] for point in points[name])
                    figures[model] = {**correctness({0: points[name]}), "outcomes": outcomes}
            if name in after:
                figures["recipe_gain"] = compare({0: after[name]}, {0: before[name]})
            if name in after and name in shuffled:
                figures["gain_over_shuffled"] = compare({0: after[name]}, {0: shuffled[name]})
        training = {"student": student, "recipe": recipe, "control": {"problem": problem}}
        return {"method": method, **training, **sets}

    def _call(self, *arguments: str) -> None:
        command = [str(self._program), *arguments, f"--device={self._device}"]
        if subprocess.run(command, cwd=self._folder, stdout=sys.stderr, check=False).returncode:
            raise RuntimeError(f"warpsmith {arguments[0]} failed")

    def _suites(self, split: str) -> list[Path]:
        return sorted((self._folder / "tasks").glob(f"{split}-*.yaml"))

    def _write_test_sets(self) -> dict[str, dict[str, int]]:
        """Writes the selected tasks of each test set. The selection depends only on their tags."""
        counts = {}
        for name in TEST_SETS:
            tasks = load_tasks(self._suites(name))
            if selected := select(tasks, parse_families(self._size.families)):
                write_suite(self._folder / f"{name}.yaml", selected)
            counts[name] = {"tasks": len(selected), "tasks_of_all_families": len(tasks)}
        return counts

    def _distill(self) -> Any:
        summary = self._folder / "student/summary.json"
        if not summary.exists():
            names = ("families", "width", "layers", "steps")
            flags = [f"--{name}={getattr(self._size, name)}" for name in names]
            self._call("distill", *map(str, self._suites("train")), "--out=student", *flags)
        return json.loads(summary.read_bytes())

    def _run_recipe(self, cluster: Cluster) -> tuple[int, dict[str, Any]]:
        """Returns the last stage's run, or 0 if a stage had no usable data, and a summary."""
        runs = once(
            self._folder, "recipe", lambda: cluster.submit(_recipe(self._size, self._device))
        )
        stages: dict[str, collections.Counter[str]] = {}
        for run in runs:
            *_, status = cluster.poll(run, until={"complete", "failed"})
            if status["state"] == "failed":
                return 0, {"stages": stages, "problem": status["problem"]}
            outcomes = (point["outcome"] for point in cluster.history(run)["evaluations"])
            stages[status["name"].partition("/")[2]] = collections.Counter(outcomes)
        return runs[-1], {"stages": stages, "problem": None}

    def _run_control(self, cluster: Cluster) -> tuple[int, str | None]:
        """Returns the control's run, or 0 and the reason why it failed."""
        [run] = once(
            self._folder, "control", lambda: cluster.submit(_control(self._size, self._device))
        )
        *_, status = cluster.poll(run, until={"complete", "failed"})
        return (0, status["problem"]) if status["state"] == "failed" else (run, None)

    def _sample(
        self, cluster: Cluster, model: str, start_run: int, sets: dict[str, Any]
    ) -> dict[str, Any]:
        """Returns fresh samples at temperature 1 by test set. The weights stay frozen."""
        names = [name for name in sets if sets[name]["tasks"]]
        group = self._size.samples_per_task
        spec = {
            "run": f"frozen/{model}",
            "suites": [f"{name}.yaml" for name in names],
            "policy": {**_POLICY, "start_run": start_run},
            "algorithm": {
                "turns": 1,
                "group": group,
                "batch_episodes": 32 * group,
                "learning_rate": 0,
            },
            "budget": {"evaluations": group * sum(sets[name]["tasks"] for name in names)},
            "device": self._device,
            "seed": 100 + start_run,
        }
        [run] = once(self._folder, f"{model}_run", lambda: cluster.submit(spec))
        points = once(self._folder, f"{model}_samples", lambda: cluster.samples(run))
        cluster.skip_confirmations(run)
        return {
            name: [point for point in points if point["task"].startswith(f"{name}/")]
            for name in names
        }
