"""Evaluates solutions directly. The arguments are the program `warpsmith` and a device.

Only a GPU tests the mapping of the oracle's buffers, the sandbox around the driver, and the wait
for all streams. The problem's reference reads a value, so it runs in a PyTorch process too.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

PROBLEM = """
import torch


class Model(torch.nn.Module):
    def __init__(self, cols):
        super().__init__()
        self.gain = torch.nn.Parameter(torch.randn(cols))

    def forward(self, x):
        return x * self.gain if x.abs().max().item() > 0 else x


rows, cols = 4096, 1024


def get_inputs():
    return [torch.randn(rows, cols)]


def get_init_inputs():
    return [cols]
"""
SOLUTION = """
import torch
import triton
import triton.language as tl


@triton.jit
def scale(x, gain, y, n, cols):
    i = tl.program_id(0) * 8192 + tl.arange(0, 8192)
    tl.store(y + i, tl.load(x + i, i < n) * tl.load(gain + i % cols), i < n)


class ModelNew(Model):
    kept = None

    def launch(self, x):
        y = torch.empty_like(x)
        scale[(triton.cdiv(x.numel(), 8192),)](x, self.gain, y, x.numel(), x.shape[1])
        return y

    def forward(self, x):
"""
ON_BOTH = {
    "item": ("x[0, 0].item(); return self.launch(x)", "correct"),
    "fallback": ("self.launch(x); return x * self.gain", "rejected"),
}
ON_A_GPU = {
    "graph": (
        """if self.kept is None:
            self.x, self.kept = self.launch(x), torch.cuda.CUDAGraph()
            with torch.cuda.graph(self.kept):
                self.y = self.launch(self.x)
        self.x.copy_(x); self.kept.replay(); return self.y""",
        "correct",
    ),
    "side_stream": (
        """with torch.cuda.stream(torch.cuda.Stream()):
            torch.cuda._sleep(2_000_000); return self.launch(x)""",
        "correct",
    ),
}


def main() -> int:
    warpsmith, device = sys.argv[1:]
    rows = ON_BOTH | (ON_A_GPU if device == "cuda" else {})
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "problem.py").write_text(PROBLEM)
        for name, (body, _) in rows.items():
            Path(folder, f"{name}.py").write_text(f"{SOLUTION}        {body}\n")
        command = [warpsmith, "eval", "problem.py", *(f"{name}.py" for name in rows), "--json"]
        command += ["--host-code=direct", f"--device={device}", "--depth=screen"]
        done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False)
    records = dict(zip(rows, map(json.loads, done.stdout.splitlines()), strict=False))
    good, times = 0, {}
    for name, record in records.items():
        timed = record["outcome"].get("correct", {}).get("measurements", [{}])[0]
        times[name] = timed.get("candidate_us", 0)
        print(f"{name}: {record['describe']}; {times[name]:.0f} us\n{record['log']}")
        good += rows[name][1] in record["outcome"]
    # The side stream's idle kernel must count, although the call returns at once.
    waits = device != "cuda" or times.get("side_stream", 0) > 2 * times.get("graph", 0)
    print(f"{good} of {len(rows)} verdicts are as expected" + "; a stream is untimed" * (not waits))
    return 0 if good == len(rows) and waits else 1


if __name__ == "__main__":
    sys.exit(main())
