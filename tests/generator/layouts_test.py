"""The generator's default kernels for channels-last and transposed tensors."""

import json
import os
import pathlib
import subprocess

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
SUITE = pathlib.Path(__file__).resolve().parents[2] / "benchmarks/optimize/layouts.yaml"


def lines_of(*words):
    done = subprocess.run([WARPSMITH, *words], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return list(map(json.loads, done.stdout.splitlines()))


def evaluated(folder, depth, *generate):
    """Returns the host device's record of each generated kernel."""
    records = []
    for one in lines_of("generate", SUITE, "--json", *generate):
        (folder / "kernel.cu").write_text(one["source"])
        flags = [f"--depth={depth}", "--device=host", "--json"]
        records += lines_of("eval", SUITE, one["task"], folder / "kernel.cu", *flags)
    assert {(one["label"], one.get("nan_note")) for one in records} == {("correct", None)}
    return records


def test_a_convolution_keeps_channels_last(tmp_path):
    [default] = lines_of("generate", SUITE, "depthwise_norm", "--json", "--device=host")
    assert "coalesced::kernel" in default["source"], "only adjacent loads get this kind of kernel"
    assert evaluated(tmp_path, "verify", "dense_small", "--device=host")


def test_every_default_is_near_eager_or_faster(tmp_path):
    records = evaluated(tmp_path, "screen", "--device=host")
    assert {one["task"]: one["speedup"] for one in records if one["speedup"] < 0.4} == {}


def test_every_default_for_a_gpu_is_correct(tmp_path):
    assert evaluated(tmp_path, "verify", "--arch=sm_86")
