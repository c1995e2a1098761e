"""One seed of a learning benchmark, run through the product's own commands."""

import contextlib
import dataclasses
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml
from comparison import Curve
from local_cluster import Cluster, Points, local_cluster

from warpsmith_engine.distill.tasks import load_tasks

SUITES = Path(__file__).resolve().parents[2] / "suites"
Measured = dict[str, dict[str, dict[int, Points]]]
"""Evaluations by task set, model and seed."""


@dataclasses.dataclass(frozen=True)
class TaskSets:
    training: Path
    sampled: Mapping[str, Path]
    """Frozen models are sampled on these suites. Each key is the name of its suite."""
    samples_per_task: int
    device: str = "host"
    """The tasks run on this device, with its cases."""
    baselines: tuple[str, ...] = ()
    """The samples of frozen models are timed beside these compiled baselines too."""


def model_entry(name: str) -> str:
    """Returns the model list's entry for a model from `warpsmith tiny-model`."""
    return f'[{name}]\nbase = "./{name}"\nprompts = "{name}/prompts"\n'


class Experiment:
    def __init__(self, cluster: Cluster, seed: int, tasks: TaskSets) -> None:
        self.cluster, self._seed, self._tasks = cluster, seed, tasks

    def supervised_start(self) -> None:
        self.cluster.call("tiny-model", self._tasks.training, "tiny", f"--seed={self._seed}")

    def training_spec(self, run_file: str, **algorithm: object) -> dict[str, Any]:
        """Returns a shipped run without its validation, so that it never sees a held-out task."""
        spec = self._spec(run_file, [self._tasks.training])
        spec.pop("validation", None)
        spec["algorithm"].update(algorithm)
        return spec

    def train(self, spec: dict[str, Any]) -> tuple[int, Curve]:
        """Returns the number of the ended run, and its training curve."""
        began, seconds = time.monotonic(), [0.0]
        [run] = self.cluster.submit(spec)
        for status in self.cluster.poll(run, until={"complete"}):
            seconds += [time.monotonic() - began] * (status["version"]["step"] + 1 - len(seconds))
            trained = status["trajectories_consumed"] == status["trajectories_accepted"]
            if trained and status["state"] == "finishing":
                self.cluster.skip_confirmations(run)
                break
        steps = self.cluster.history(run)["steps"]
        return run, [(seconds[one["step"]], one["mean_reward"]) for one in steps if one["episodes"]]

    def sample(self, **policy: object) -> dict[str, Points]:
        """Returns fresh first answers by task set. `policy` names the weights and the sampling."""
        suites = list(self._tasks.sampled.values())
        spec, group = self._spec("tiny_frozen", suites), self._tasks.samples_per_task
        spec["policy"].update(policy)
        spec["baselines"] = list(self._tasks.baselines)
        spec["algorithm"].update(group=group, turns=1)
        spec["budget"]["evaluations"] = len(load_tasks(suites)) * group
        points = self.evaluate(spec)
        return {
            name: [point for point in points if point["task"].startswith(f"{name}/")]
            for name in self._tasks.sampled
        }

    def evaluate(self, spec: dict[str, Any]) -> Points:
        """Returns the evaluations of a run with frozen weights, each with its `kernel`."""
        [run] = self.cluster.submit(spec)
        points = self.cluster.samples(run)
        self.cluster.skip_confirmations(run)
        return [
            point | {"kernel": self.cluster.kernel(run, number)}
            for number, point in enumerate(points, 1)
        ]

    def _spec(self, name: str, suites: list[Path]) -> dict[str, Any]:
        spec = dict(yaml.safe_load((SUITES / f"runs/{name}.yaml").read_bytes()))
        seed = spec["seed"] + self._seed
        device = self._tasks.device
        return {**spec, "suites": list(map(str, suites)), "seed": seed, "device": device}


@contextlib.contextmanager
def local_experiment(
    program: Path, folder: Path, seed: int, tasks: TaskSets, *models: str
) -> Iterator[Experiment]:
    """Runs `warpsmith up` in `folder`, with these entries in its model list."""
    with local_cluster(program, folder, models or [model_entry("tiny")], tasks.device) as cluster:
        yield Experiment(cluster, seed, tasks)
