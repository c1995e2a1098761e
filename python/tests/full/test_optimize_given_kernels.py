"""A kernel from a workspace goes back into the module and the kernel store."""

import json
import os
import subprocess
import sys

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


def test_a_workspaces_kernel_goes_back_into_the_module(tmp_path):
    environment = os.environ | {"WARPSMITH_STORE": "store", "XDG_STATE_HOME": str(tmp_path)}

    def run(*command, status=0):
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout

    (tmp_path / "problem.py").write_text(PROBLEM)
    optimize = [WARPSMITH, "optimize", "problem.py", "--device=host", "--no-compile", "--json"]
    run(*optimize, "--evaluations=1")
    run(WARPSMITH, "workspace", "optimized", "work", "--device=host")
    (tmp_path / "work/kernel.cu").write_text(KERNEL)
    run("work/measure")

    report = json.loads(run(*optimize, "--kernel=work"))
    assert report["given_kernels"] == [{"path": "work", "used": True, "reason": ""}]
    assert report["evaluations"] == 1 and "by_hand" in report["kernels"][0]["source"]
    assert run(sys.executable, "-c", USE).split() == ["True", "True"]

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
