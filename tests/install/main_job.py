"""Uses an installation from an empty folder: evaluates kernels, trains a model, optimizes a module.

    PYTHON main_job.py WARPSMITH

PYTHON is the installation's. Nothing is activated, and no variable names the installation.
bias_gelu.py, kernels.md, cluster_up.py and processes.py lie beside this script.
"""

import importlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.request

import torch
from safetensors.torch import load_file

import warpsmith
from cluster_up import cluster_up

HERE = pathlib.Path(__file__).resolve().parent
TIMEOUT_S = 3000  # This only guards against hangs.

SUITE = """
suite: one
tasks:
  - id: relu
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x)
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
"""
RUN = """
run: rl
suites: [relu.yaml]
policy: {kind: trained_llm, model: tiny, max_tokens: 128, context_tokens: 2048}
algorithm: {turns: 2, group: 4, batch_episodes: 4, learning_rate: 1e-3}
budget: {evaluations: 32}
"""
MODULE = """
import torch


class Model(torch.nn.Module):
    def forward(self, x):
        return torch.tanh(x * 2) + x


def get_inputs():
    return [torch.randn(64, 512)]


def get_init_inputs():
    return []
"""


def call(*words: str) -> str:
    print("$ warpsmith", *words, flush=True)
    done = subprocess.run(
        [sys.argv[1], *words], stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_S, check=False
    )
    print(done.stdout, flush=True)
    assert done.returncode == 0, f"exit status {done.returncode}"
    return done.stdout


def evaluate() -> None:
    assert "This machine is ready." in call("doctor")
    verify = ["--device", "host", "--depth", "verify"]
    call("eval", "starter", "softmax_rows", "suites/starter/softmax_rows.cu", *verify)
    # A ModelNew needs the recorder, its precompiled headers and the Python sandbox.
    solution = re.search(r"```python\n(.*?)```", (HERE / "kernels.md").read_text(), re.S)
    assert solution
    pathlib.Path("solution.py").write_text(solution[1])
    call("eval", shutil.copy(HERE / "bias_gelu.py", "."), "solution.py", *verify)


def train() -> None:
    pathlib.Path("relu.yaml").write_text(SUITE)
    pathlib.Path("rl.yaml").write_text(RUN)
    pathlib.Path("models.toml").write_text('[tiny]\nbase = "./tiny"\nprompts = "tiny/prompts"\n')
    flags = ["--device=host", "--models=models.toml"]
    with cluster_up(sys.argv[1], pathlib.Path.cwd(), *flags, directory="runs/up") as cluster:
        call("tiny-model", "relu.yaml", "tiny", "--steps", "200")
        call("run", "rl.yaml")
        assert warpsmith.Client().run(1)["version"]["step"] > 0
        call("report", "1", "-o", "report.html")
        call("export", "1", "-o", "adapter")
        call("run", "--detach", "grammar")
        with urllib.request.urlopen(cluster.url) as page:
            assert b"<script" in page.read(), "the gateway serves no dashboard"
    # LoRA's second matrices start at zero, so any other value comes from a gradient.
    weights = load_file("adapter/adapter_model.safetensors")
    assert any(weight.any() for name, weight in weights.items() if "lora_B" in name)


def optimize() -> None:
    pathlib.Path("module.py").write_text(MODULE)
    flags = ["--device", "host", "--evaluations", "4", "--keep-slower", "--json"]
    report = json.loads(call("optimize", "module.py", "--out", "fast", *flags))
    assert report["correct"] and report["uses_kernel"] and report["speedup_compile"], report
    sys.path.insert(0, ".")
    model = importlib.import_module("fast.optimized").ModelNew()
    x = torch.randn(64, 512)
    torch.testing.assert_close(model(x), torch.tanh(x * 2) + x)
    assert not importlib.import_module("warpsmith.dropin").fallback_reason(model, x)


if __name__ == "__main__":
    assert not any(pathlib.Path().iterdir()), "the working directory is not empty"
    evaluate()
    train()
    optimize()
    print("The installation evaluated, trained and optimized.")
