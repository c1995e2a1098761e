"""Trains one supervised model with our RL and with TRL's GRPOTrainer, one after the other.

Each trainer gets a new cluster, so neither finds the other's kernels in the compile cache. Both
clocks include the trainer's start-up. Both results are sampled through our own frozen runs.
"""

import json
import runpy
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

import yaml
from comparison import Curve, compare_curves
from experiment import SUITES, Experiment, Measured, TaskSets, local_experiment

from warpsmith_engine.distill.drafts import TaskDrafts
from warpsmith_engine.distill.examples import prompt_of
from warpsmith_engine.distill.tasks import load_tasks, write_suite

ROOT = Path(__file__).resolve().parents[2]
_SEED = 1


def measure_peer(program: Path) -> tuple[Measured, dict[str, Any]]:
    """Returns the fresh samples of all models, and the comparison of the training curves."""
    trainers = runpy.run_path(str(ROOT / "tests/full/trainers.py"))
    packages = trainers["LIBRARIES"]["trl"][0]
    python = trainers["environment"](ROOT / "build/trainers/trl", packages)
    found: Measured = {"train": defaultdict(dict), "held_out": defaultdict(dict)}

    def sample(experiment: Experiment, model: str, run: int, temperature: float = 1) -> None:
        for name, points in experiment.sample(start_run=run, temperature=temperature).items():
            found[name][model][_SEED] = points

    with tempfile.TemporaryDirectory(prefix="warpsmith-learning-") as scratch:
        start, ours, theirs = (Path(scratch, name) for name in ("supervised", "rl", "trl"))
        for folder in (start, ours, theirs):
            folder.mkdir()
        sampled = {name: Path(scratch, f"{name}.yaml") for name in found}
        for name, suite in sampled.items():
            write_suite(suite, load_tasks([SUITES / f"tiny/{name}.yaml"]))
        tasks = TaskSets(sampled["train"], sampled, samples_per_task=8)
        with local_experiment(program, start, _SEED, tasks) as experiment:
            experiment.supervised_start()
            sample(experiment, "supervised", 0)
            sample(experiment, "supervised_greedy", 0, temperature=0)
            spec = experiment.training_spec("tiny", turns=1, clip_low=0.2, clip_high=0.28)

        shutil.copytree(start / "tiny", ours / "tiny")
        with local_experiment(program, ours, _SEED, tasks) as experiment:
            run, our_curve = experiment.train(spec)
            sample(experiment, "rl", run)
        with local_experiment(program, theirs, _SEED, tasks) as experiment:
            their_curve = _train_with_trl(python, spec, start / "tiny", theirs)
            sample(experiment, "trl", 0)
    method = {"library": packages[0], "samples": spec["budget"]["evaluations"]}
    return found, {**method, **compare_curves(our_curve, their_curve)}


def _train_with_trl(python: Path, spec: dict[str, Any], model: Path, folder: Path) -> Curve:
    """Writes the trained model to `folder`/tiny, where the cluster of `folder` looks for it."""
    (folder / "trl.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
    tasks = (TaskDrafts(task, "host") for task in load_tasks(map(Path, spec["suites"])))
    prompts = {task.name: prompt_of(task) for task in tasks}
    (folder / "prompts.json").write_text(json.dumps(prompts), encoding="utf-8")
    script = Path(__file__).with_name("trl_grpo.py")
    command = [python, script, "trl.yaml", "prompts.json", model, "tiny"]
    began = time.monotonic()
    subprocess.run(list(map(str, command)), cwd=folder, stdout=sys.stderr, check=True)
    steps = json.loads((folder / "tiny/curve.json").read_bytes())
    return [(ended - began, reward) for ended, reward in steps]
