"""Runs the policy `search` through the real programs, on the simulated device."""

import json
import pathlib
import urllib.request
from typing import Any

from warpsmith.optimizer.cluster import local_cluster
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.workspace import Workspace

TASK = """
  - id: {name}
    inputs:
      x: {{dtype: float32, shape: [n], init: normal}}
    outputs:
      y: {{dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return {expression}
    cases: {{train: [{{n: 3}}], holdout: [{{n: 5}}]}}
"""
BUDGET = 2000


def evaluations_of(directory: pathlib.Path) -> list[Any]:
    gateway = (directory / "runs/default/gateway/address").read_text().strip()

    def get(path: str) -> Any:
        with urllib.request.urlopen(f"{gateway}/v1/runs/1/{path}") as reply:
            return json.load(reply)

    return [get(f"evaluations/{n + 1}") for n in range(len(get("history")["evaluations"]))]


def test_a_run_skips_unsupported_tasks_and_ends_when_its_space_is_exhausted() -> None:
    tasks = {"doubled": "x * 2.0", "spectrum": "torch.abs(torch.fft.fft(x))"}
    suite = "".join(TASK.format(name=name, expression=text) for name, text in tasks.items())
    run = {
        "run": "search",
        "suites": ["suite.yaml"],
        "policy": {"kind": "search"},
        "algorithm": {"turns": 100, "group": 4},
        "budget": {"evaluations": BUDGET},
    }
    with Workspace() as workspace, local_cluster(workspace, "simulated", Progress(enabled=False)):
        (workspace.path / "suite.yaml").write_text(f"suite: s\ntasks:{suite}")
        (workspace.path / "run.yaml").write_text(json.dumps(run))
        refused = workspace.warpsmith("run", "run.yaml")
        assert refused.returncode == 2
        assert "does not support 1 of the run's 2 tasks" in refused.stderr
        assert "the generator cannot write s/spectrum: " in refused.stderr

        done = workspace.warpsmith("run", "run.yaml", "--skip-unwritable")
        assert done.returncode == 0, done.stdout + done.stderr
        evaluations = evaluations_of(workspace.path)
        [best] = json.loads(workspace.warpsmith("best", "--json").stdout)["rows"]

    assert 1 < len({one["candidate"] for one in evaluations}) == len(evaluations) < BUDGET
    assert "correct" in best["confirmation"]["outcome"]
    screening = best["evaluation"]
    roles = [one["timed_case"]["role"] for one in screening["outcome"]["correct"]["measurements"]]
    assert (screening["depth"], roles) == ("screen", ["train", "holdout"])
