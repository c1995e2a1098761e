"""Reads what NVRTC makes of the generator's default kernels for the operator suite.

It needs no GPU. WARPSMITH_BIN names the folder that has `compile_for_gpus`.
"""

import json
import math
import os
import re
import subprocess
from pathlib import Path

import pytest
import torch
import triton
import yaml

SUITE = Path(__file__).resolve().parents[2] / "suites/operators.yaml"
TASKS = {task["id"]: task for task in yaml.safe_load(SUITE.read_text())["tasks"]}
DISASSEMBLER = Path(triton.__file__).parent / "backends/nvidia/bin/nvdisasm"
WIDE = {"inputs": r"\bLDG(STS)?\.\S*128", "outputs": r"\bSTG\.\S*128"}

pytestmark = [
    pytest.mark.parametrize("architecture", ["sm_80", "sm_90a"]),
    pytest.mark.parametrize("task", TASKS),
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("kernels")
    command = [Path(os.environ["WARPSMITH_BIN"], "compile_for_gpus"), SUITE, path]
    for line in subprocess.check_output(command, text=True).splitlines():
        problems = json.loads(line)
        assert not problems["sm_80"] and not problems["sm_90a"], problems
    return path


def vectorizable_tensors(task, role):
    """Returns the tensors that have half the size of the largest, and rows of whole vectors."""
    cases = task["cases"]["gpu"]["train"] + task["cases"]["gpu"].get("holdout", [])

    def byte_shape(tensor, dims):
        shape = [eval(str(size), {}, dims) for size in tensor["shape"]] or [1]
        return [*shape[:-1], shape[-1] * getattr(torch, tensor["dtype"]).itemsize]

    tensors = task["inputs"] | task["outputs"]
    sizes = {name: math.prod(byte_shape(tensor, cases[0])) for name, tensor in tensors.items()}
    return [
        name
        for name, tensor in task[role].items()
        if 2 * sizes[name] >= max(sizes.values())
        and all(byte_shape(tensor, dims)[-1] % 16 == 0 for dims in cases)
    ]


def test_no_kernel_spills_or_uses_local_memory(folder, task, architecture):
    for kernel in json.loads((folder / f"{task}.{architecture}.json").read_text()):
        assert (kernel["spill_bytes"], kernel["local_bytes"]) == (0, 0), kernel


def test_large_aligned_tensors_have_128_bit_accesses(folder, task, architecture):
    if not json.loads((folder / f"{task}.{architecture}.json").read_text()):
        pytest.skip("the candidate has only library steps")
    cubin = folder / f"{task}.{architecture}.cubin"
    command = [DISASSEMBLER, "--print-code", "--no-dataflow", cubin]
    code = subprocess.check_output(command, text=True)
    for role, instruction in WIDE.items():
        tensors = vectorizable_tensors(TASKS[task], role)
        assert len(re.findall(instruction, code)) >= len(tensors), tensors
