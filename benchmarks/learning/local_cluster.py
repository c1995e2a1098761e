"""A local cluster that the learning benchmarks drive through the product's own commands."""

import contextlib
import os
import re
import statistics
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

from cluster_up import cluster_up
from warpsmith import Client, Evaluation

Points = list[dict[str, Any]]


def _point(task: str, result: Evaluation) -> dict[str, Any]:
    measurements = result.outcome.get("correct", {}).get("measurements", [])
    compared = [one["speedup"] for one in measurements if one["baseline"] == "compile"]
    return {
        "task": task,
        "group": 0,
        "episode": 0,
        "outcome": next(iter(result.outcome), "infrastructure"),
        "reward": result.reward("hybrid"),
        "speedup": result.speedup or 0,
        "speedup_compile": statistics.geometric_mean(compared) if compared else 0,
    }


class Cluster:
    def __init__(self, program: Path, folder: Path, client: Client) -> None:
        self._program, self._folder, self._client = program, folder, client

    def call(self, *arguments: str | Path, check: bool = True) -> str:
        command = [self._program, *arguments]
        done = subprocess.run(
            command, cwd=self._folder, capture_output=True, text=True, check=False
        )
        if check and done.returncode != 0:
            raise RuntimeError(f"warpsmith {arguments[0]} failed: {done.stdout}{done.stderr}")
        return done.stdout

    def submit(self, spec: dict[str, Any]) -> list[int]:
        """Returns the number of the run, or of each of its stages."""
        (self._folder / "run.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
        output = self.call("run", "--detach", "run.yaml")
        return [int(number) for number in re.findall(r"run (\d+) submitted", output)]

    def poll(self, run: int, until: set[str]) -> Iterator[dict[str, Any]]:
        """Yields the run's status twice a second. The last one has a state of `until`."""
        while (status := self._client.run(run))["state"] not in until:
            if status["state"] in ("failed", "cancelled"):
                raise RuntimeError(f"run {run} {status['state']}: {status['problem']}")
            yield status
            time.sleep(0.5)
        yield status

    def history(self, run: int) -> dict[str, Any]:
        return dict(self._client.request("GET", f"/v1/runs/{run}/history"))

    def samples(self, run: int) -> Points:
        """Waits for the last episode of a run with frozen weights, and returns its evaluations."""
        for _ in self.poll(run, until={"finishing", "complete"}):
            pass
        return list(self.history(run)["evaluations"])

    def validation(self, run: int, number: int) -> Points:
        """Returns the samples of a complete validation round."""
        points: Points = []
        while True:
            path = f"/v1/runs/{run}/validations/{number}?first={len(points)}"
            page = self._client.request("GET", path)
            points += page["samples"]
            if not page["more"]:
                return points

    def kernel(self, run: int, number: int) -> str:
        return str(self._client.request("GET", f"/v1/runs/{run}/evaluations/{number}")["candidate"])

    def screen(
        self, suite: Path, task: str, sources: Sequence[str], baselines: Sequence[str] = ()
    ) -> Points:
        """Evaluates kernels in one job as episodes would, and returns points of a history."""
        results = self._client.evaluate(
            task, sources, suite=suite, depth="screen", baselines=list(baselines)
        )
        return [_point(f"{suite.stem}/{task}", result) for result in results]

    def skip_confirmations(self, run: int) -> None:
        """Ends a finishing run. Its confirmations would add no sample and no training step."""
        self.call("cancel", str(run), check=False)  # This fails if the run has ended meanwhile.


def local_cluster(
    program: Path, folder: Path, models: Iterable[str], device: str, *flags: str
) -> contextlib.AbstractContextManager[Cluster]:
    """Runs `warpsmith up` in `folder` with these model list entries. It resumes earlier runs."""
    on_cpu = 'train_device = "cpu"\nserver_device = "cpu"\n' if device == "host" else ""
    (folder / "models.toml").write_text("".join(one + on_cpu for one in models), encoding="utf-8")
    return cluster_in(program, folder, device, *flags)


@contextlib.contextmanager
def cluster_in(
    program: Path,
    folder: Path,
    device: str,
    *flags: str,
    directory: str | Path = "runs/default",
    models: str | Path = "models.toml",
) -> Iterator[Cluster]:
    """Runs `warpsmith up` in `folder`, with the model list `models`."""
    for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_URL"):
        os.environ.pop(name, None)  # Later commands must find this cluster.
    flags = (f"--device={device}", f"--models={models}", *flags)
    with cluster_up(program, folder, *flags, directory=directory) as up, Client(up.url) as client:
        yield Cluster(program, folder, client)
