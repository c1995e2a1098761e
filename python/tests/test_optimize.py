"""Short optimizations by the command. tests/full has the long ones."""

import json
import os
import subprocess
import sys

import torch

import warpsmith

PROBLEM = """import torch

class Model(torch.nn.Module):
    def __init__(self, width):
        super().__init__()
        self.scale = torch.nn.Parameter(torch.ones(width))
        self.bias = torch.nn.Parameter(torch.zeros(width))
        self.dropout = torch.nn.Dropout()

    def forward(self, x):
        return self.dropout(torch.relu(self.bias + x)) * self.scale

def get_inputs():
    return [torch.randn(64, 512)]

def get_init_inputs():
    return [512]
"""
USE = """import torch
from optimized.optimized import Model, ModelNew, dropin, get_inputs

torch.manual_seed(0)
plain, fast = Model(512).eval(), ModelNew(512).eval()
plain.bias.data.normal_()
fast.load_state_dict(plain.state_dict())
[x] = get_inputs()
assert dropin.fallback_reason(fast, x) is None
results = [(y := model(x), torch.autograd.grad(y.sum(), model.bias)) for model in (fast, plain)]
torch.testing.assert_close(*results)
assert fast(x[:3]).equal(plain(x[:3]))
"""
# Timing decides which kernels the module keeps, but the store has them all.
USE_STORE = """import torch
from optimized.optimized import Model, ModelNew, get_inputs
from warpsmith.backend import kernel_calls

torch.manual_seed(0)
plain, kept = Model(512).eval(), ModelNew(512).eval()
plain.bias.data.normal_()
kept.load_state_dict(plain.state_dict())
[x] = get_inputs()
with torch.no_grad():
    torch.testing.assert_close(kept(x), plain(x))
    before = kernel_calls()
    compiled = torch.compile(plain, backend="warpsmith", options={"keep_slower": True})
    torch.testing.assert_close(compiled(x), plain(x))
assert kernel_calls() > before
"""


def optimize(tmp_path, *flags, **variables):
    (tmp_path / "problem.py").write_text(PROBLEM)
    flags = ["--device=host", "--evaluations=1", "--json", *flags]
    done = subprocess.run(
        [f"{os.environ['WARPSMITH_BIN']}/warpsmith", "optimize", "problem.py", *flags],
        cwd=tmp_path,
        env={**os.environ, "WARPSMITH_STORE": "store", **variables},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def test_the_default_mode_stores_kernels_that_run_inside_inductors_code(tmp_path):
    # This test keeps the shared TMPDIR, where Inductor caches a header that takes 30 s to compile.
    report = optimize(tmp_path)
    assert report["correct"] and report["speedup_eager"] > 0 and report["speedup_compile"] > 0
    environment = {**os.environ, "WARPSMITH_STORE": "store"}
    subprocess.run([sys.executable, "-c", USE_STORE], cwd=tmp_path, env=environment, check=True)


def test_the_command_writes_a_module_that_matches_the_original(tmp_path):
    (tmp_path / "tmp").mkdir()
    report = optimize(tmp_path, "--no-compile", "--keep-slower", TMPDIR=str(tmp_path / "tmp"))
    assert report["correct"] and report["speedup_eager"] > 0 and report["speedup_compile"] is None
    assert (tmp_path / report["kernels"][0]["file"]).read_text().startswith("/* warpsmith")
    assert not list((tmp_path / "tmp").glob("warpsmith*"))
    assert report["tasks"]["optimize/Model"] == {"runs": "kernel", "kernel": 0, "note": ""}
    # Without PYTHONPATH, the module finds the package that wrote it.
    environment = {"PATH": os.environ["PATH"]}
    subprocess.run([sys.executable, "-c", USE], cwd=tmp_path, env=environment, check=True)
    # The first kernel is the whole module's in eval mode. It takes the arguments, then the weights.
    kernel = warpsmith.load_kernel(tmp_path / "optimized/kernel.json")
    x, (scale, bias) = torch.randn(64, 512), torch.randn(2, 512)
    torch.testing.assert_close(kernel(x, scale, bias), torch.relu(bias + x) * scale)
