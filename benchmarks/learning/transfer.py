"""Trains the quickstart's model on synthesized tasks, and samples it on tasks that it never saw."""

import itertools
import json
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from experiment import SUITES, Experiment, Measured, TaskSets, local_experiment, model_entry
from local_cluster import Points, local_cluster
from saved_steps import once
from teacher import fastest_schedules, fixed_schedules, screen_beside_samples, time_schedules

from warpsmith_engine.distill.tasks import is_validation, load_tasks, write_suite
from warpsmith_engine.errors import InputError

# tools/quickstart synthesizes and judges the same tasks.
SYNTHESIS = ("--seed=1", "--count=1250", "--families=elementwise,reduction")
JUDGED_TASKS = "--sample=16"
_TEST_SYNTHESIS = ("--seed=2", "--count=1500", "--families=elementwise,reduction")
_HELD_OUT_TASKS = 100
_SAMPLED_TRAINING_TASKS = 16


def measure_transfer(
    program: Path, folder: Path, seeds: range, control: bool, device: str
) -> Measured:
    """Continues after the last step that `folder` holds."""
    if (earlier := once(folder, "device", lambda: device)) != device:
        raise InputError(f"{folder} holds a benchmark on the device {earlier}")
    tasks = _task_sets(program, folder, device)
    build_baselines(folder / "baselines", tasks)
    _supervised_starts(program, folder, seeds, tasks)
    found: Measured = {name: defaultdict(dict) for name in tasks.sampled}
    for seed in seeds:
        own, first = folder / f"seed-{seed}", seed == seeds[0]
        _share_compile_cache(own, folder / "compiled")
        models = map(model_entry, ("tiny", "imitation") if first else ("tiny",))
        with local_experiment(program, own, seed, tasks, *models) as experiment:
            for model, samples in _sample_models(experiment, own, tasks, control, first).items():
                for name, points in samples.items():
                    found[name][model][seed] = points
    return found


def synthesize(program: Path, folder: Path, device: str, *flags: str) -> list[Path]:
    """Returns the suite of training tasks, and then those of the held-out splits."""
    if not folder.exists():
        unfinished = folder.with_suffix(".partial")
        shutil.rmtree(unfinished, ignore_errors=True)
        command = [str(program), "synthesize", *flags, f"--device={device}", f"--out={unfinished}"]
        subprocess.run(command, stdout=sys.stderr, check=True)
        unfinished.rename(folder)
    return [folder / f"{name}-01.yaml" for name in ("train", "test", "pairs")]


def _task_sets(program: Path, folder: Path, device: str) -> TaskSets:
    training, *validated = synthesize(program, folder / "tasks", device, *SYNTHESIS)
    # Settings are tuned on the quickstart's validation, so the test set excludes those graphs. The
    # held-out splits of any seed are disjoint from the training split.
    excluded = (f"--exclude={suite}" for suite in validated)
    _, *unseen = synthesize(program, folder / "test_tasks", device, *_TEST_SYNTHESIS, *excluded)
    seen = (task for task in load_tasks([training]) if not is_validation(task))
    chosen = {
        "train": list(itertools.islice(seen, _SAMPLED_TRAINING_TASKS)),
        "held_out": load_tasks(unseen)[:_HELD_OUT_TASKS],
    }
    if len(chosen["held_out"]) < _HELD_OUT_TASKS:
        raise RuntimeError(f"the synthesis gave only {len(chosen['held_out'])} held-out tasks")
    sampled = {name: folder / f"{name}.yaml" for name in chosen}
    for name, own in chosen.items():
        write_suite(sampled[name], own)
    return TaskSets(training, sampled, 2, device, ("compile",))


def build_baselines(folder: Path, tasks: TaskSets) -> None:
    """Builds the packages that all seeds share, so that no build runs beside a timing."""
    command = [sys.executable, SUITES.parent / "tools/baselines", *tasks.sampled.values()]
    command += ["--no-holdout", f"--device={tasks.device}", f"--output={folder}"]
    subprocess.run(list(map(str, command)), stdout=sys.stderr, check=True)
    os.environ["WARPSMITH_BASELINES"] = str(folder)


def _share_compile_cache(cluster_folder: Path, cache: Path) -> None:
    """All seeds sample mostly the same kernels, which then compile only once."""
    settings = cluster_folder / "runs/default/worker.toml"
    settings.parent.mkdir(parents=True, exist_ok=True)
    lines = f"cache_directory = {json.dumps(str(cache))}\nbaseline_builders = 1\n"
    settings.write_text(lines, encoding="utf-8")


def _supervised_starts(program: Path, folder: Path, seeds: range, tasks: TaskSets) -> None:
    """Trains one model per core. All models share one judged sample."""
    wanted = {folder / f"seed-{seed}/tiny": [f"--seed={seed}"] for seed in seeds}
    wanted[folder / f"seed-{seeds[0]}/imitation"] = [f"--seed={seeds[0]}", "--fastest"]
    missing = [model for model in wanted if not (model / "summary.json").exists()]
    if not missing:
        return
    scratch, verdicts = folder / "judge", folder / "verdicts.jsonl"
    _share_compile_cache(scratch, folder / "compiled")
    with local_cluster(program, scratch, [], tasks.device) as cluster:
        tiny_model = partial(cluster.call, "tiny-model", JUDGED_TASKS, tasks.training)
        if not verdicts.exists():
            shutil.rmtree(scratch / "sample", ignore_errors=True)
            tiny_model("sample", "--steps=1")
            (scratch / "sample/verdicts.jsonl").rename(verdicts)

        def train(model: Path) -> None:
            model.mkdir(parents=True, exist_ok=True)
            shutil.copy(verdicts, model)
            tiny_model(model, *wanted[model])

        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            list(pool.map(train, missing))


def _sample_models(
    experiment: Experiment, folder: Path, tasks: TaskSets, control: bool, first_seed: bool
) -> dict[str, dict[str, Points]]:
    def trained(advantage: str) -> dict[str, Points]:
        spec = experiment.training_spec("transfer", advantage=advantage)
        spec["suites"] = [str(folder / "tiny/balanced.yaml")]
        run, _ = once(folder, f"{advantage}_run", partial(experiment.train, spec))
        return experiment.sample(start_run=run)

    cluster = experiment.cluster
    # The chosen schedules are timed again, so a lucky timing gains nothing.
    timings = once(folder.parent, "schedules", partial(time_schedules, cluster, tasks))
    samplers: dict[str, Callable[[], dict[str, Points]]] = {
        "supervised": experiment.sample,
        "rl": partial(trained, "trloo_discounted"),
        **({"shuffled": partial(trained, "shuffled")} if control else {}),
    }
    choices = {"fixed_schedule": fixed_schedules(timings)}
    if first_seed:  # The exit status does not depend on these rows.
        choices["fastest_schedule"] = fastest_schedules(timings)
        samplers["supervised_greedy"] = partial(experiment.sample, temperature=0)
        samplers["imitation"] = partial(experiment.sample, model="imitation")
    found = {name: once(folder, name, sample) for name, sample in samplers.items()}
    schedules = partial(screen_beside_samples, cluster, tasks, choices, found["rl"])
    return {**found, **once(folder, "schedules_beside_rl", schedules)}
