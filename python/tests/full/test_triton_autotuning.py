"""The configurations of `triton.autotune` that are recorded and exported."""

import subprocess
import sys

import pytest

from warpsmith.execution import triton_file

EXPORTED = '''"""Größen"""
from __future__ import annotations
import triton
import triton as tr
from triton import autotune as tune

CONFIGS = [triton.Config({"B": size}) for size in (1, 2)]
BODY
'''
KERNEL = "@triton.jit\ndef kernel(B): pass\n"
# This script records as for a GPU. It replaces Triton's launcher, so it needs a process of its own.
RECORDING = """
import types, torch, triton, triton.language as tl
from triton.tools.tensor_descriptor import TensorDescriptor
from warpsmith.recorder import triton_launches

flushed, tunings, kernels = set(), [], []
tracer = types.SimpleNamespace(on_device=lambda t: runtime.config or flushed.add(id(t)) or True)
runtime = types.SimpleNamespace(config={}, append=id, append_triton_kernel=kernels.append,
                                set_tunings=tunings.append)
triton_launches.current_line = lambda: 1
device = dict(kind="cuda", architecture="sm_90a", max_shared_bytes=1, sm_count=1, warp_size=32)
triton_launches.record_launches(tracer, runtime, device, 1)

@triton.autotune([triton.Config({"B": size}) for size in range(8)], key=["N"])
@triton.jit
def kernel(x, d, N: tl.constexpr, B: tl.constexpr):
    tl.store(x, 8 * N + B)

x, y = torch.zeros(16), torch.zeros(16)
for n in [*range(9), 0]:
    kernel[(1,)](triton.reinterpret(x, tl.int32), TensorDescriptor.from_tensor(y, [16]), n)
assert flushed == {id(x), id(y)}
assert [sum(map(bool, one["configs"])) for one in tunings[-1]] == [8] * 8 + [1]
assert len(kernels) == 65
"""


def run(folder, source):
    (folder / "script.py").write_text(source)
    subprocess.run([sys.executable, folder / "script.py"], check=True)


def test_wrapped_tensors_are_flushed_and_alternatives_stop_at_the_kernel_limit(tmp_path):
    run(tmp_path, RECORDING)


@pytest.mark.parametrize(
    "body",
    [
        f"@triton.autotune(CONFIGS, [])\n{KERNEL}tuned = kernel",
        f"{KERNEL}größe = tuned = tr.runtime.autotune(CONFIGS, key=[])(kernel)",
        f"{KERNEL}def make():\n    return tune(CONFIGS, [])(kernel)\ntuned = make()",
    ],
)
def test_an_export_limits_an_autotuner_wherever_it_is_made(tmp_path, body):
    tuned = {"kernel": "kernel", "config": "B=2, num_warps=4, num_ctas=1, num_stages=3"}
    evaluation = {"form": "python_function", "kernels": [{"triton": True}], "tuned": [tuned]}
    champion = {"evaluation": evaluation, "candidate": EXPORTED.replace("BODY", body)}
    run(tmp_path, triton_file.source_of(champion) + "assert tuned.configs == CONFIGS[1:]\n")
