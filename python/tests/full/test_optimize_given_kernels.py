"""A kernel from a workspace goes back into the module and the kernel store."""

import functools
import json
import os
import subprocess
import sys
import warnings

import pytest
import torch

import warpsmith
from warpsmith.backend import kernel_calls

WARPSMITH = f"{os.environ['WARPSMITH_BIN']}/warpsmith"
# The sines undo the arcsines, which no compiler knows.
PROBLEM = """import torch

class Model(torch.nn.Module):
    def forward(self, x):
        y = torch.tanh(x) / 2
        for _ in range(4):
            y = y.asin().sin()
        return y

def get_inputs():
    return [torch.randn(64, 1024)]

def get_init_inputs():
    return []
"""
KERNEL = """/* warpsmith
launches: [{kernel: by_hand, grid: "n0 * 4", block: 256, args: "x, out"}]
*/
__global__ void by_hand(const float* x, float* out) {
  const int i = blockIdx.x * 256 + threadIdx.x;
  out[i] = tanhf(x[i]) / 2;
}
"""
USE = """import torch
from optimized.optimized import Model, ModelNew, get_inputs
from warpsmith.backend.store import Entry

ran, task_inputs = [], Entry.task_inputs
Entry.task_inputs = lambda entry, inputs: ran.append(entry) or task_inputs(entry, inputs)
[x] = get_inputs()
for fast in ModelNew(), torch.compile(Model(), backend="warpsmith", options={"compile": False}):
    ran.clear()
    torch.testing.assert_close(fast(x), Model()(x))
    print(any("by_hand" in entry.record["judged"]["candidate"] for entry in ran))
"""
LAUNCHER = """__global__ void by_hand(const float* x, float* out, int count) {
  const int i = blockIdx.x * 256 + threadIdx.x;
  if (i < count) out[i] = tanhf(x[i]) / 2;
}
extern "C" void solve(const float* x, float* out, int64_t n0) {
  by_hand<<<n0 * 4, 256>>>(x, out, n0 * 1024);
}
"""


@pytest.fixture
def run(tmp_path):
    environment = os.environ | {"WARPSMITH_STORE": "store", "XDG_STATE_HOME": str(tmp_path)}

    def run(*command, status=0):
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout

    return run


def test_a_workspaces_kernel_goes_back_into_the_module(tmp_path, run):
    (tmp_path / "problem.py").write_text(PROBLEM)
    optimize = [WARPSMITH, "optimize", "problem.py", "--device=host", "--no-compile", "--json"]
    is_kept = json.loads(run(*optimize, "--evaluations=1"))["uses_kernel"]
    run(WARPSMITH, "workspace", "optimized", "work", "--device=host")
    (tmp_path / "work/kernel.cu").write_text(KERNEL)
    assert f"It beats the module's {'kernel' if is_kept else 'eager code'}." in run("work/measure")

    report = json.loads(run(*optimize, "--kernel=work"))
    assert report["given_kernels"] == [{"path": "work", "used": True, "reason": ""}]
    assert report["evaluations"] == 1 and "by_hand" in report["kernels"][0]["source"]
    assert run(sys.executable, "-c", USE).split() == ["True", "True"]

    run(WARPSMITH, "workspace", "optimized", "next", "--device=host")
    slow = KERNEL.replace("out[i] =", "for (volatile int k = 0; k < 8;) k = k + 1;\n  out[i] =")
    (tmp_path / "next/slow.cu").write_text(slow)
    assert "over the module's kernel. It is slower." in run("next/measure", "next/slow.cu")
    assert "over the module's kernel. That is a tie" in run("next/measure")

    (tmp_path / "wrong.cu").write_text(KERNEL.replace("/ 2", "/ 3"))
    kept = (tmp_path / "optimized/dropin.json").read_text()
    assert "correct for no region" in run(*optimize, "--kernel=wrong.cu", status=1)
    assert (tmp_path / "optimized/dropin.json").read_text() == kept

    listed = json.loads(run(WARPSMITH, "kernel-store", "list", "--json"))["kernels"]
    [name] = [one["name"] for one in listed if one["faster_than"]]
    assert "disabled" in run(WARPSMITH, "kernel-store", "disable", name[:8])
    assert run(sys.executable, "-c", USE).split() == ["True", "False"]
    [given] = json.loads(run(*optimize, "--kernel=work"))["given_kernels"]
    assert not given["used"] and "disabled" in given["reason"]


class TwoRegions(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.weight = torch.nn.Parameter(torch.randn(1024, 8), requires_grad=False)

    def forward(self, x):
        y = torch.tanh(x) / 2
        for _ in range(12):
            y = y.asin().sin()
        return (y @ self.weight).sigmoid() * 3


def test_a_launcher_runs_within_inductors_code(tmp_path, run, request):
    # On busy cores, a kernel's threads would wait for each other.
    request.addfinalizer(functools.partial(torch.set_num_threads, torch.get_num_threads()))
    torch.set_num_threads(1)
    module, x, launcher = TwoRegions().eval(), torch.randn(64, 1024), tmp_path / "launcher.cu"
    launcher.write_text(LAUNCHER)
    folders = {"store": tmp_path / "store", "out": tmp_path / "optimized"}
    fast = warpsmith.optimize(module, (x,), device="host", kernels=[launcher], **folders)
    report = fast.warpsmith_report
    assert report["given_kernels"] == [{"path": str(launcher), "used": True, "reason": ""}]
    assert report["replaced"] == 1 and report["speedup_compile"] > 1
    # The recorded host code holds for the example's sizes only.
    for given, calls in ((x, 1), (x[:5], 0)):
        before = kernel_calls()
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", ".*runs no Warpsmith kernel")
            torch.testing.assert_close(fast(given), module(given), atol=1e-3, rtol=1e-3)
        assert kernel_calls() == before + calls

    tasks = report["tasks"]
    [index] = {task["kernel"] for task in tasks.values() if task["runs"] == "kernel"}
    assert report["kernels"][index]["form"] == "launcher"
    whole = next(name for name, task in tasks.items() if "parts of this region" in task["note"])
    assert tasks[whole]["runs"] == "compile"
    words = ["workspace", "optimized/suite.yaml", whole.partition("/")[2], "work", "--device=host"]
    assert "against Inductor code without the module's kernels" in run(WARPSMITH, *words)
    instructions = (tmp_path / "work/AGENTS.md").read_text()
    assert tasks[whole]["note"] in instructions and "us, torch.compile" in instructions
