"""One seed of the learning benchmark, run through the product's own commands."""

import contextlib
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from comparison import Curve

from warpsmith import Client

SUITES = Path(__file__).resolve().parents[2] / "suites"
_TINY = '[tiny]\nbase = "./tiny"\nprompts = "tiny/prompts"\n'
Points = list[dict[str, Any]]
Measured = dict[str, dict[str, dict[int, Points]]]
"""Evaluations by suite, model and seed."""


class Experiment:
    def __init__(self, program: Path, folder: Path, client: Client, seed: int, turns: int) -> None:
        self._program, self._folder, self._client, self._seed = program, folder, client, seed
        self._turns = turns

    def supervised_start(self) -> None:
        self._call("tiny-model", SUITES / "tiny/train.yaml", "tiny", "--seed", str(self._seed))

    def training_spec(self, advantage: str) -> dict[str, Any]:
        spec = self._spec("tiny", "train")
        spec["algorithm"].update(advantage=advantage, turns=self._turns)
        return spec

    def train(self, spec: dict[str, Any]) -> tuple[int, Curve]:
        """Returns the number of the completed run, and its training curve."""
        began, seconds = time.monotonic(), [0.0]
        run = self._submit(spec)
        for status in self._poll(run, until={"complete"}):
            seconds += [time.monotonic() - began] * (status["version"]["step"] + 1 - len(seconds))
        steps = self._client.request("GET", f"/v1/runs/{run}/history")["steps"]
        return run, [(seconds[one["step"]], one["mean_reward"]) for one in steps if one["episodes"]]

    def sample(self, start_run: int, suite: str, temperature: float = 1) -> Points:
        """Returns fresh evaluations of a run's final weights; 0 names the supervised model."""
        spec = self._spec("tiny_frozen", suite)
        spec["policy"].update(start_run=start_run, temperature=temperature)
        algorithm = spec["algorithm"]
        # The number of samples per task does not depend on the number of turns.
        group = algorithm["group"] * algorithm["turns"] // self._turns
        algorithm.update(group=group, turns=self._turns)
        if temperature == 0:
            algorithm["group"] = 2  # Greedy episodes differ only through their timing feedback.
        tasks = len(yaml.safe_load(Path(spec["suites"][0]).read_bytes())["tasks"])
        spec["budget"]["evaluations"] = tasks * algorithm["group"] * algorithm["turns"]
        return self.evaluate(spec)

    def evaluate(self, spec: dict[str, Any]) -> Points:
        """Returns the evaluations of a run with frozen weights."""
        run = self._submit(spec)
        for _ in self._poll(run, until={"finishing", "complete"}):
            pass
        # The confirmations of the best kernels would take time and add no sample. The run may have
        # completed meanwhile, so the command may fail.
        self._call("cancel", str(run), check=False)
        return list(self._client.request("GET", f"/v1/runs/{run}/history")["evaluations"])

    def _spec(self, name: str, suite: str) -> dict[str, Any]:
        spec = dict(yaml.safe_load((SUITES / f"runs/{name}.yaml").read_bytes()))
        suites = [str(SUITES / f"tiny/{suite}.yaml")]
        return {**spec, "suites": suites, "seed": spec["seed"] + self._seed, "device": "host"}

    def _submit(self, spec: dict[str, Any]) -> int:
        (self._folder / "run.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
        return int(self._call("run", "--detach", "run.yaml").partition("run ")[2].split()[0])

    def _poll(self, run: int, until: set[str]) -> Iterator[dict[str, Any]]:
        """Yields the run's status twice a second. The last one has a state of `until`."""
        while (status := self._client.run(run))["state"] not in until:
            if status["state"] in ("failed", "cancelled"):
                raise RuntimeError(f"run {run} {status['state']}: {status['problem']}")
            yield status
            time.sleep(0.5)
        yield status

    def _call(self, *arguments: str | Path, check: bool = True) -> str:
        command = [self._program, *arguments]
        done = subprocess.run(
            command, cwd=self._folder, capture_output=True, text=True, check=False
        )
        if check and done.returncode != 0:
            raise RuntimeError(f"warpsmith {arguments[0]} failed: {done.stdout}{done.stderr}")
        return done.stdout


@contextlib.contextmanager
def local_experiment(
    program: Path, folder: Path, seed: int, turns: int, model: str = _TINY
) -> Iterator[Experiment]:
    """Runs `warpsmith up` on the host device in `folder`, with `model` as its model list."""
    models = model + 'train_device = "cpu"\nserver_device = "cpu"\n'
    (folder / "models.toml").write_text(models, encoding="utf-8")
    command: list[str | Path] = [program, "up", "--device", "host", "--models", "models.toml"]
    with subprocess.Popen(command, cwd=folder, stdout=sys.stderr) as up:
        try:
            while not (folder / "runs/current/address").exists():
                if up.poll() is not None:
                    raise RuntimeError("warpsmith up ended")
                time.sleep(0.1)
            with Client((folder / "runs/current/gateway/address").read_text().strip()) as client:
                yield Experiment(program, folder, client, seed, turns)
        finally:
            up.terminate()
