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
from experiment import Experiment, Measured, local_experiment

ROOT = Path(__file__).resolve().parents[2]
_SEED = 1


def measure_peer(program: Path) -> tuple[Measured, dict[str, Any]]:
    """Returns the fresh samples of all models, and the comparison of the training curves."""
    trainers = runpy.run_path(str(ROOT / "tests/full/trainers.py"))
    packages = trainers["LIBRARIES"]["trl"][0]
    python = trainers["environment"](ROOT / "build/trainers/trl", packages)
    found: Measured = {"train": defaultdict(dict), "held_out": defaultdict(dict)}

    def sample(experiment: Experiment, model: str, run: int, temperature: float = 1) -> None:
        for suite, models in found.items():
            models[model][_SEED] = experiment.sample(run, suite, temperature)

    with tempfile.TemporaryDirectory(prefix="warpsmith-learning-") as scratch:
        start, ours, theirs = (Path(scratch, name) for name in ("supervised", "rl", "trl"))
        for folder in (start, ours, theirs):
            folder.mkdir()
        with local_experiment(program, start, _SEED, turns=1) as experiment:
            experiment.supervised_start()
            sample(experiment, "supervised", 0)
            sample(experiment, "supervised_greedy", 0, temperature=0)
            spec = experiment.training_spec("trloo_discounted")
        spec["algorithm"].update(clip_low=0.2, clip_high=0.28)

        shutil.copytree(start / "tiny", ours / "tiny")
        with local_experiment(program, ours, _SEED, turns=1) as experiment:
            run, our_curve = experiment.train(spec)
            sample(experiment, "rl", run)
        with local_experiment(program, theirs, _SEED, turns=1) as experiment:
            their_curve = _train_with_trl(python, spec, start / "tiny", theirs)
            sample(experiment, "trl", 0)
    method = {"library": packages[0], "samples": spec["budget"]["evaluations"]}
    return found, {**method, **compare_curves(our_curve, their_curve)}


def _train_with_trl(python: Path, spec: dict[str, Any], model: Path, folder: Path) -> Curve:
    """Writes the trained model to `folder`/tiny, where the cluster of `folder` looks for it."""
    (folder / "trl.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
    command = [python, Path(__file__).with_name("trl_grpo.py"), "trl.yaml", model, "tiny"]
    began = time.monotonic()
    subprocess.run(list(map(str, command)), cwd=folder, stdout=sys.stderr, check=True)
    steps = json.loads((folder / "tiny/curve.json").read_bytes())
    return [(ended - began, reward) for ended, reward in steps]
