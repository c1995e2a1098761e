"""Trains a tiny language model with RL on a local cluster whose roles share one device.

One run trains a LoRA adapter and another trains all weights. Both write checkpoints in the
background. FOLDER is emptied first, and keeps the cluster's logs.
"""

import argparse
import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster_up import cluster_up

_SUITE = """\
suite: one
tasks:
  - id: relu
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
"""
_EVALUATIONS = {"lora": 24, "full": 16}


class Loop:
    def __init__(self, program: Path, folder: Path, device: str) -> None:
        self._program, self._folder, self._device = program, folder, device

    def call(self, *words: object) -> None:
        """Runs a command with its output in ours, so that a hang leaves its progress lines."""
        print("$ warpsmith", *words, flush=True)
        subprocess.run([self._program, *map(str, words)], cwd=self._folder, check=True)

    def status(self, run: int) -> Any:
        command = [str(self._program), "status", str(run), "--json"]
        return json.loads(subprocess.check_output(command, cwd=self._folder))

    def train(self, run: int, tuning: str) -> str:
        """Completes and exports a run, and returns its summary."""
        policy = {"kind": "trained_llm", "model": "tiny", "tuning": tuning}
        algorithm = {"turns": 2, "group": 4, "batch_episodes": 4, "learning_rate": 1e-4}
        spec = {
            "run": tuning,
            "suites": ["relu.yaml"],
            "policy": policy | {"max_tokens": 128, "context_tokens": 2048},
            "algorithm": algorithm | {"checkpoint_steps": 2},
            "budget": {"evaluations": _EVALUATIONS[tuning]},
            "device": self._device,
        }
        (self._folder / f"{tuning}.yaml").write_text(json.dumps(spec))
        self.call("run", f"{tuning}.yaml")
        status = self.status(run)
        assert status["state"] == "complete" and status["version"]["step"] > 0, status
        assert status["correct_evaluations"] > 0, status
        self.call("export", run, "-o", f"exported-{tuning}")
        correct = f"{status['correct_evaluations']} of {status['finished_evaluations']} correct"
        return f"{tuning}: {status['version']['step']} steps, {correct}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("warpsmith", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--device", required=True, choices=["cuda", "host"])
    args = parser.parse_args()
    program, folder = args.warpsmith.absolute(), args.folder
    if folder.exists() and not (folder / "relu.yaml").exists():
        parser.error(f"{folder} was not written by this program; name a new folder")
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / "relu.yaml").write_text(_SUITE)
    device = "cuda" if args.device == "cuda" else "cpu"
    (folder / "models.toml").write_text(
        '[tiny]\nbase = "./tiny"\nprompts = "tiny/prompts"\n'
        f'train_device = "{device}"\nserver_device = "{device}"\n'
    )
    loop = Loop(program, folder, args.device)
    with cluster_up(program, folder, "--device", args.device, "--models", "models.toml"):
        loop.call("tiny-model", "relu.yaml", "tiny", "--steps", 200)
        results = [loop.train(run, tuning) for run, tuning in enumerate(_EVALUATIONS, 1)]
    print("; ".join(results))


if __name__ == "__main__":
    main()
