"""Trains the quickstart's model on synthesized tasks, and samples it on tasks that it never saw."""

import itertools
import json
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from experiment import Experiment, Measured, TaskSets, local_experiment, model_entry
from local_cluster import Cluster, Points
from saved_steps import once

from warpsmith_engine.distill.drafts import TaskDrafts
from warpsmith_engine.distill.tasks import Task, is_validation, load_tasks, write_suite
from warpsmith_engine.errors import InputError

# tools/quickstart synthesizes the same tasks.
_SYNTHESIS = ("--seed=1", "--count=1250", "--families=elementwise,reduction")
_HELD_OUT_TASKS = 100
_SAMPLED_TRAINING_TASKS = 16


def measure_transfer(
    program: Path, folder: Path, seeds: range, control: bool, device: str
) -> Measured:
    """Continues after the last step that `folder` holds."""
    if (earlier := once(folder, "device", lambda: device)) != device:
        raise InputError(f"{folder} holds a benchmark on the device {earlier}")
    tasks = _task_sets(program, folder, device)
    found: Measured = {name: defaultdict(dict) for name in tasks.sampled}
    for seed in seeds:
        own = folder / f"seed-{seed}"
        own.mkdir(exist_ok=True)
        models = map(model_entry, ("tiny", "imitation"))
        with local_experiment(program, own, seed, tasks, *models) as experiment:
            _supervised_starts(experiment, own, folder / "verdicts.jsonl")
            for model, samples in _sample_models(experiment, own, tasks, control).items():
                for name, points in samples.items():
                    found[name][model][seed] = points
    return found


def _task_sets(program: Path, folder: Path, device: str) -> TaskSets:
    synthesized = folder / "tasks"
    if not synthesized.exists():
        unfinished = folder / "tasks.partial"
        shutil.rmtree(unfinished, ignore_errors=True)
        command = [
            str(program),
            "synthesize",
            *_SYNTHESIS,
            f"--device={device}",
            f"--out={unfinished}",
        ]
        subprocess.run(command, stdout=sys.stderr, check=True)
        unfinished.rename(synthesized)
    training, test, pairs = (synthesized / f"{name}-01.yaml" for name in ("train", "test", "pairs"))
    seen = (task for task in load_tasks([training]) if not is_validation(task))
    chosen = {
        "train": list(itertools.islice(seen, _SAMPLED_TRAINING_TASKS)),
        "held_out": load_tasks([test, pairs])[:_HELD_OUT_TASKS],
    }
    if len(chosen["held_out"]) < _HELD_OUT_TASKS:
        raise RuntimeError(f"the synthesis gave only {len(chosen['held_out'])} held-out tasks")
    for name, own in chosen.items():
        write_suite(folder / f"{name}.yaml", own)
    return TaskSets(training, {name: folder / f"{name}.yaml" for name in chosen}, 2, device)


def _supervised_starts(experiment: Experiment, folder: Path, verdicts: Path) -> None:
    """Trains both models side by side. All models share one judged sample, in `verdicts`."""
    if not verdicts.exists():
        shutil.rmtree(folder / "sample", ignore_errors=True)
        experiment.supervised_start("sample", "--steps=1")
        (folder / "sample/verdicts.jsonl").rename(verdicts)

    def train(model: str, flags: list[str]) -> None:
        if not (folder / model / "summary.json").exists():
            (folder / model).mkdir(exist_ok=True)
            shutil.copy(verdicts, folder / model)
            experiment.supervised_start(model, *flags)

    with ThreadPoolExecutor() as pool:
        list(pool.map(train, ("tiny", "imitation"), ([], ["--fastest"])))


def _sample_models(
    experiment: Experiment, folder: Path, tasks: TaskSets, control: bool
) -> dict[str, dict[str, Points]]:
    def trained(advantage: str) -> dict[str, Points]:
        spec = experiment.training_spec("transfer", advantage=advantage)
        run, _ = once(folder, f"{advantage}_run", partial(experiment.train, spec))
        return experiment.sample(start_run=run)

    schedules = json.loads((folder / "tiny/summary.json").read_bytes())["schedules"]
    samplers: dict[str, Callable[[], dict[str, Points]]] = {
        "supervised": experiment.sample,
        "rl": partial(trained, "trloo_discounted"),
        **({"shuffled": partial(trained, "shuffled")} if control else {}),
        "supervised_greedy": partial(experiment.sample, temperature=0),
        "imitation": partial(experiment.sample, model="imitation"),
        "fixed_schedule": partial(_fixed_schedule, experiment.cluster, tasks, schedules),
    }
    return {name: once(folder, name, sample) for name, sample in samplers.items()}


def _fixed_schedule(
    cluster: Cluster, tasks: TaskSets, schedules: Mapping[str, Mapping[str, Any]]
) -> dict[str, Points]:
    """Judges the writer's own kernels in the schedule that is best on the judged training tasks.

    Element-wise kernels and reductions have different schedules, so each kind gets its best one.
    """

    def judge(suite: Path, task: Task) -> dict[str, Any]:
        drafts = TaskDrafts(task, tasks.device)
        own = schedules[drafts.kind]
        best = max(drafts.by_schedule, key=lambda schedule: own[schedule.name]["speedup"])
        return cluster.screen(suite, drafts.name, drafts.by_schedule[best].source)

    with ThreadPoolExecutor(4) as pool:
        return {
            name: list(pool.map(partial(judge, suite), load_tasks([suite])))
            for name, suite in tasks.sampled.items()
        }
