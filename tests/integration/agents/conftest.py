"""A task with three kernels, and a cluster that scores agents on it."""

import contextlib
import json
import os
import subprocess
from pathlib import Path

import pytest

from model_list import toml_of
from processes import await_, die_with_parent

PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
SUITE = """suite: s
tasks:
  - id: double
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor:\\n    return x * 2"
    cases: {host: {train: [{n: 16384}]}}
"""
FAST = """/* warpsmith
launches: [{kernel: twice, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void twice(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i] * 2;
}
"""
DELAY = "for (volatile int k = 0; k < 100; k = k + 1) {}\n  "
SLOW = FAST.replace("if (i < n)", DELAY + "if (i < n)")
WRONG = SLOW.replace("* 2", "* 3")


def command(folder, *words, status=0):
    done = subprocess.run(
        [PROGRAM, *map(str, words)], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done


@contextlib.contextmanager
def cluster_with(folder, tables, device, prefix=()):
    (folder / "suite.yaml").write_text(SUITE)
    (folder / "models.toml").write_text(toml_of(tables))
    words = [*prefix, PROGRAM, "up", "--device", device, "--models", "models.toml"]
    environment = {**os.environ, "MODEL_KEY": "secret-of-the-operator"}

    def status():
        return command(folder, "status", "--json").stdout

    with subprocess.Popen(words, cwd=folder, env=environment, preexec_fn=die_with_parent) as up:
        try:
            await_("the cluster", (folder / "runs/current/address").exists)
            await_("a worker", lambda: json.loads(status())["workers"])
            yield up
        finally:
            up.terminate()


def score(folder, agent, *flags):
    """Returns the command's JSON and the agent's episodes."""
    words = ["score", "suite.yaml", f"--agent={agent}", f"--out={agent}", "--against=eager"]
    result = json.loads(command(folder, *words, "--json", *flags).stdout)
    lines = (folder / agent / "replies.jsonl").read_text().splitlines()
    return result, list(map(json.loads, lines))


@pytest.fixture(autouse=True)
def own_settings(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    for name in ("WARPSMITH_COORDINATOR", "WARPSMITH_MODELS", "OPENAI_API_KEY"):
        monkeypatch.delenv(name, raising=False)
