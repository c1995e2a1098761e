"""Times a kernel at one size, with a local cluster's evaluator and from plain Python."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import statistics
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import plain_timing
import torch
import yaml

from warpsmith import Client
from warpsmith.optimizer.cluster import Cluster, local_cluster
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import Workspace

Row = dict[str, Any]
Task = Mapping[str, Any]

_BUILD_BASELINES = Path(__file__).resolve().parents[2] / "tools/baselines"


class Skipped(Exception):
    """A task or one of its passes cannot be timed."""


def _with_faster(speedups: dict[str, float]) -> dict[str, float]:
    return speedups | {"faster": min(speedups["eager"], speedups["compile"])}


def _suite(task: Task) -> str:
    own = {name: value for name, value in task.items() if name != "starter"}
    return str(yaml.safe_dump({"suite": "outside", "tasks": [own]}, sort_keys=False))


@dataclasses.dataclass
class Contest:
    """`suite` has the task with `dims` as its only case, and `passes` the figures of each pass."""

    task: str
    scale: int
    dims: dict[str, int]
    suite: Path
    source: str
    calls: dict[str, plain_timing.Call]
    passes: list[dict[str, dict[str, float]]] = dataclasses.field(default_factory=list)

    def row(self) -> Row:
        medians = {
            part: {name: statistics.median(one[part][name] for one in self.passes) for name in own}
            for part, own in self.passes[0].items()
        }
        return {"task": self.task, "scale": self.scale, "dims": self.dims, **medians}


class Contests:
    def __init__(self, workspace: Workspace, cluster: Cluster, client: Client, device: str) -> None:
        self._workspace, self._cluster, self._client = workspace, cluster, client
        self._device, self.torch_device = device, "cuda" if device == "cuda" else "cpu"

    @staticmethod
    @contextlib.contextmanager
    def on(workspace: Workspace, device: str) -> Iterator[Contests]:
        with local_cluster(workspace, device, Progress(enabled=False)) as cluster:
            url = (workspace.path / "runs/default/gateway/address").read_text().strip()
            with Client(url) as client:
                yield Contests(workspace, cluster, client, device)

    def _generated(self, task: Task) -> str:
        (self._workspace.path / "suite.yaml").write_text(_suite(task))
        words = ["generate", "suite.yaml", task["id"], f"--device={self._device}"]
        if (done := self._workspace.warpsmith(*words)).returncode != 0:
            raise Skipped(done.stderr.strip()[-300:])
        return done.stdout

    def prepare(self, task: Task, source: str | None, scales: Sequence[int]) -> list[Contest]:
        """Compiles a task's kernel for each scale. Without `source`, the generator writes one."""
        source = source or self._generated(task)
        [record] = self._cluster.verify([(_suite(task), source)])
        if isinstance(record, str):
            raise Skipped(record)
        listed = record["judged"]["task"]
        own = next(one["dims"] for one in listed[f"{self._device}_cases"] if one["role"] == "train")
        if (leading := listed["inputs"][0]["shape"][0]) not in own:
            raise Skipped("its first input has no variable leading dimension")
        if self._device == "host":
            torch.set_num_threads(record["device"]["sm_count"])
        contests = []
        for scale in scales:
            dims = {**own, leading: scale * own[leading]}
            suite = self._workspace.path / f"{task['id']}-{scale}.yaml"
            suite.write_text(_suite({**task, "cases": {"train": [dims]}}))
            try:
                calls = plain_timing.calls_of(record, dims, self.torch_device, self._workspace.path)
            except (ValueError, AssertionError) as error:
                raise Skipped(str(error)) from error
            contests.append(Contest(task["id"], scale, dims, suite, source, calls))
        return contests

    def build_baselines(self, contests: Sequence[Contest]) -> None:
        """Builds the evaluator's packages, so that no build runs beside a timing."""
        python, folder = self._workspace.python, os.environ["WARPSMITH_BASELINES"]
        flags = [f"--device={self._device}", f"--python={python}", f"--output={folder}"]
        suites = [one.suite for one in contests]
        if (done := self._workspace.run([python, _BUILD_BASELINES, *suites, *flags])).returncode:
            print(done.stdout, done.stderr, file=sys.stderr)

    def time(self, contest: Contest, seconds: float) -> None:
        """Adds one pass to a contest."""
        [result] = self._client.evaluate(
            contest.task,
            [contest.source],
            suite=contest.suite,
            depth="screen",
            baselines=["compile"],
        )
        if not (correct := result.outcome.get("correct")):
            raise Skipped(result.error or result.describe)
        timed = {one["baseline"]: one for one in correct["measurements"]}
        if "compile" not in timed:
            raise Skipped(str(correct["missing"]))
        times = plain_timing.interleaved(contest.calls, self.torch_device, seconds)
        plain = {name: plain_timing.median_ratio(times[name], times["kernel"]) for name in timed}
        contest.passes.append(
            {
                "evaluator": _with_faster({name: one["speedup"] for name, one in timed.items()}),
                "plain": _with_faster(plain),
                "evaluator_us": {name: one["baseline_us"] for name, one in timed.items()}
                | {"kernel": timed["eager"]["candidate_us"]},
                "plain_us": {name: statistics.median(own) for name, own in times.items()},
            }
        )
