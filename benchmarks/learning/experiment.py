"""One seed of the learning benchmark, run through the product's own commands."""

import contextlib
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from warpsmith import Client

SUITES = Path(__file__).resolve().parents[2] / "suites"
Points = list[dict[str, Any]]


class Experiment:
    def __init__(self, program: Path, folder: Path, client: Client, seed: int) -> None:
        self._program, self._folder, self._client, self._seed = program, folder, client, seed

    def supervised_start(self) -> None:
        self._call("tiny-model", SUITES / "tiny/train.yaml", "tiny", "--seed", str(self._seed))

    def train(self, advantage: str) -> int:
        """Returns the number of the completed run."""
        spec = self._spec("tiny", "train")
        spec["algorithm"]["advantage"] = advantage
        return self._run(spec, until={"complete"})

    def sample(self, start_run: int, suite: str, temperature: float = 1) -> Points:
        """Returns fresh evaluations of a run's final weights; 0 names the supervised model."""
        spec = self._spec("tiny_frozen", suite)
        spec["policy"].update(start_run=start_run, temperature=temperature)
        algorithm = spec["algorithm"]
        if temperature == 0:
            algorithm["group"] = 2  # Greedy episodes differ only through their timing feedback.
        tasks = len(yaml.safe_load(Path(spec["suites"][0]).read_bytes())["tasks"])
        spec["budget"]["evaluations"] = tasks * algorithm["group"] * algorithm["turns"]
        run = self._run(spec, until={"finishing", "complete"})
        # The confirmations of the best kernels would take time and add no sample. The run may have
        # completed meanwhile, so the command may fail.
        self._call("cancel", str(run), check=False)
        return list(self._client.request("GET", f"/v1/runs/{run}/history")["evaluations"])

    def _spec(self, name: str, suite: str) -> dict[str, Any]:
        spec = dict(yaml.safe_load((SUITES / f"runs/{name}.yaml").read_bytes()))
        suites = [str(SUITES / f"tiny/{suite}.yaml")]
        return {**spec, "suites": suites, "seed": spec["seed"] + self._seed, "device": "host"}

    def _run(self, spec: dict[str, Any], until: set[str]) -> int:
        (self._folder / "run.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
        run = int(self._call("run", "--detach", "run.yaml").partition("run ")[2].split()[0])
        while (status := self._client.run(run))["state"] not in until:
            if status["state"] in ("failed", "cancelled"):
                raise RuntimeError(f"run {run} {status['state']}: {status['problem']}")
            time.sleep(0.5)
        return run

    def _call(self, *arguments: str | Path, check: bool = True) -> str:
        command = [self._program, *arguments]
        done = subprocess.run(
            command, cwd=self._folder, capture_output=True, text=True, check=False
        )
        if check and done.returncode != 0:
            raise RuntimeError(f"warpsmith {arguments[0]} failed: {done.stdout}{done.stderr}")
        return done.stdout


@contextlib.contextmanager
def local_experiment(program: Path, folder: Path, seed: int) -> Iterator[Experiment]:
    """Runs `warpsmith up` on the host device in `folder` while the body runs."""
    models = '[tiny]\nbase = "./tiny"\nprompts = "tiny/prompts"\n'
    models += 'train_device = "cpu"\nserver_device = "cpu"\n'
    (folder / "models.toml").write_text(models, encoding="utf-8")
    command: list[str | Path] = [program, "up", "--device", "host", "--models", "models.toml"]
    with subprocess.Popen(command, cwd=folder, stdout=sys.stderr) as up:
        try:
            while not (folder / "runs/current/address").exists():
                if up.poll() is not None:
                    raise RuntimeError("warpsmith up ended")
                time.sleep(0.1)
            with Client((folder / "runs/current/gateway/address").read_text().strip()) as client:
                yield Experiment(program, folder, client, seed)
        finally:
            up.terminate()
