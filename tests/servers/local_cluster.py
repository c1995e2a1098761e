"""`warpsmith up` on the host device, with the commands that the tests need."""

import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from relu_model import SUITE
from rendered import BIN, MODEL

import warpsmith
from cluster_up import cluster_up
from processes import await_, die_with_parent

Object = dict[str, Any]
RUN_TIMEOUT_S = 900  # This only guards against hangs.


@contextlib.contextmanager
def running(command: list[object], folder: Path, log_name: str) -> Iterator[None]:
    with (
        (folder / log_name).open("w") as log,
        subprocess.Popen(
            list(map(str, command)), cwd=folder, stdout=log, stderr=log, preexec_fn=die_with_parent
        ) as process,
    ):
        try:
            yield
        finally:
            process.terminate()


def call(folder: Path, *arguments: object, status: int = 0) -> str:
    command = [BIN / "warpsmith", *map(str, arguments)]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


class Cluster:
    def __init__(self, folder: Path, url: str) -> None:
        self._folder = folder
        self.client = warpsmith.Client(url)

    def submit(self, steps: int, algorithm: Object | None = None, **policy: object) -> int:
        """Submits a run at staleness 0, which fails if a sampler gap exceeds 1e-4."""
        defaults = {"kind": "trained_llm", "model": MODEL, "max_sampler_gap": 1e-4}
        spec = {
            "run": "real",
            "suites": ["relu.yaml"],
            "policy": {**defaults, "max_tokens": 48, "context_tokens": 4096, **policy},
            "algorithm": {
                "turns": 1,
                "group": 8,
                "batch_episodes": 8,
                "staleness": 0,
                "max_replaced_groups": 0,
                "learning_rate": 1e-4,
                **(algorithm or {}),
            },
            "budget": {"evaluations": 8 * steps},
            "device": "host",
        }
        (self._folder / "relu.yaml").write_text(SUITE)
        (self._folder / "run.yaml").write_text(yaml.safe_dump(spec))
        found = re.search(r"run (\d+) submitted", call(self._folder, "run", "--detach", "run.yaml"))
        assert found
        return int(found[1])

    def await_step(self, run: int, step: int) -> None:
        def reached() -> bool:
            status = self.client.run(run)
            assert status["version"]["step"] >= step or not status["ended_at_ms"], status
            return bool(status["version"]["step"] >= step)

        await_(f"step {step}", reached, RUN_TIMEOUT_S)

    def finish(self, run: int) -> Object:
        """Waits until the run is complete, and returns its history."""
        await_("the run's end", lambda: self.client.run(run)["ended_at_ms"], RUN_TIMEOUT_S)
        history: Object = self.client.request("GET", f"/v1/runs/{run}/history")
        assert history["status"]["state"] == "complete", history["status"]
        return history


@contextlib.contextmanager
def local_cluster(folder: Path, models: Path) -> Iterator[Cluster]:
    flags = ["--device=host", f"--models={models}"]
    with cluster_up(BIN / "warpsmith", folder, *flags, log=folder / "up.log") as up:
        yield Cluster(folder, up.url)
