"""The host device judges a solution by its problem's own sizes, and by its protocol's harness."""

import json
import os
import subprocess
from pathlib import Path

import pytest

WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
MODULE = """import torch
from torch import nn
{code}
class {name}(nn.Module):
    def __init__(self, cols):
        super().__init__()
        {state}
    def forward(self, x):
        {forward}
rows, cols = {sizes}
def get_inputs():
    return [torch.randn(rows, cols, dtype=torch.{dtype})]
def get_init_inputs():
    return [cols]
"""
KERNEL = """import triton
import triton.language as tl
{decorator}
@triton.jit
def kernel(x, w, y, cols, BLOCK: tl.constexpr):
    i = tl.arange(0, BLOCK)
    at = tl.program_id(0) * {stride} + i
    tl.assume(cols % {divisor} == 0)
    v = tl.load(x + at, i < {stride}, 0.0).to(tl.float32)
    tl.store(y + at, {value}, i < {stride})
"""
EXTENSION = '''from torch.utils.cpp_extension import load_inline
source = """{helper}
__global__ void scale(const float* x, const float* w, float* y, int cols) {{
  const int at = blockIdx.x * cols + threadIdx.x;
  y[at] = to_float(x[at]) * w[threadIdx.x];
}}
torch::Tensor run(torch::Tensor x, torch::Tensor w) {{
  auto y = torch::empty_like(x);
  scale<<<x.size(0), x.size(1)>>>((float*)x.data_ptr<{element}>(), w.data_ptr<float>(),
                                  y.data_ptr<float>(), x.size(1));
  return y;
}}"""
declared = "torch::Tensor run(torch::Tensor, torch::Tensor);"
built = load_inline("s", declared, source, functions=["run"])
'''
WEIGHT = "self.weight = nn.Parameter(torch.rand(cols))"
SCALED = "v * tl.load(w + i, i < cols)"
BLOCK = ", triton.next_power_of_2(cols)"


def answer(value=SCALED, *, state=WEIGHT, weight="self.weight", first="", block=BLOCK, **kernel):
    code = KERNEL.format(value=value, **{"stride": "cols", "decorator": "", "divisor": 1} | kernel)
    forward = f"""y, cols = torch.empty_like(x), x.shape[1]; {first or "pass"}
        kernel[(len(x),)](x, {weight}, y, cols{block})
        return y"""
    return {"code": code, "state": state, "forward": forward}


def extension(helper="", element="float"):
    code = EXTENSION.format(helper=helper, element=element)
    return {"code": code, "state": WEIGHT, "forward": "return built.run(x, self.weight)"}


@pytest.fixture
def judge(tmp_path):
    def records(answers, *flags, result="x * self.weight", sizes="16, 128", dtype="float32"):
        shared = {"sizes": sizes, "dtype": dtype}
        reference = {"code": "", "state": WEIGHT, "forward": f"return {result}"}
        (tmp_path / "problem.py").write_text(MODULE.format(name="Model", **reference, **shared))
        files = [f"answer{number}.py" for number in range(len(answers))]
        for file, parts in zip(files, answers, strict=True):
            (tmp_path / file).write_text(MODULE.format(name="ModelNew", **parts, **shared))
        words = ["eval", "problem.py", *files, "--device=host", "--depth=verify", "--json", *flags]
        done = subprocess.run(
            [WARPSMITH, *words], cwd=tmp_path, capture_output=True, text=True, check=False
        )
        found = [json.loads(line) for line in done.stdout.splitlines()]
        assert len(found) == len(answers), done.stderr
        return found

    return records


def outcomes(records):
    return [next(iter(record["outcome"])) for record in records]


def test_only_the_problems_own_sizes_decide(judge):
    configs = "[triton.Config({'BLOCK': size}) for size in (2048, 1024)]"
    records = judge(
        [
            answer(decorator=f"@triton.autotune({configs}, key=['cols'])", block=""),
            answer(stride="2048", value="v * tl.load(w + i)", block=", 2048"),
            answer(value="v * undefined", block=", cols"),
        ],
        sizes="1024, 2048",
    )
    tuned, constant_width, misspelt = records
    assert outcomes(records) == ["wrong_output", "correct", "compile_error"]
    assert "BLOCK=1024" in tuned["failed_on"]["config"]
    assert "but not at the problem's own sizes" in constant_width["log"]
    assert "undefined" in misspelt["describe"]


def test_an_assumption_must_hold_at_the_problems_sizes_and_at_no_others(judge):
    records = judge([answer(divisor=8), answer(divisor=16)], sizes="128, 1000")
    assert outcomes(records) == ["correct", "device_fault"]
    assert "tl.assume" in records[1]["describe"]


def test_a_protocol_gives_a_solution_only_the_weights_that_its_harness_does(judge):
    answers = [
        answer(),
        answer(state=WEIGHT.replace("self.weight", "self.gain"), weight="self.gain"),
        answer(state=WEIGHT.replace("rand", "randn")),
    ]
    own = judge(answers)
    assert outcomes(own) == ["correct"] * 3
    assert own[0]["log"] == ""
    assert "`load_state_dict` would fail" in own[1]["log"]
    assert "KernelBench copies no weights" in own[2]["log"]
    assert outcomes(judge(answers, "--protocol=kernelbench")) == ["correct", "correct", "rejected"]
    loaded = judge(answers, "--protocol=cuda-agent")
    assert outcomes(loaded) == ["correct", "launch_error", "correct"]
    assert "Missing key" in loaded[1]["describe"]


def test_code_that_pytorch_cannot_build_or_link_fails_under_a_protocol(judge):
    own_helper = "__device__ float to_float(float x) { return x; }"
    answers = [extension(own_helper), extension(), extension(own_helper, "const float")]
    records = judge(answers, "--protocol=kernelbench")
    assert outcomes(records) == ["correct", "compile_error", "launch_error"]
    assert '"to_float" is undefined' in records[1]["log"]
    assert "no_data_ptr_for" in records[2]["describe"]
    [lenient] = judge([extension()])
    assert outcomes([lenient]) == ["correct"]
    assert "prelude" in lenient["log"]


def test_a_tolerance_above_every_output_passes_no_constant(judge):
    weight = "tl.load(w + i, i < cols)"
    answers = [answer(f"tl.sigmoid(v) * {weight} / 512"), answer(f"(v * 0 + 0.5) * {weight} / 512")]
    records = judge(answers, "--tolerance=1e-2", result="torch.sigmoid(x) * self.weight / 512")
    assert outcomes(records) == ["correct", "wrong_output"]


def test_a_bfloat16_norm_is_a_task_and_needs_its_epsilon(judge):
    answers = [answer(f"v * tl.rsqrt(tl.sum(v * v) / cols{more})") for more in (" + 1e-6", "")]
    norm = "x * torch.rsqrt(x.pow(2).mean(1, keepdim=True) + 1e-6)"
    records = judge(answers, "--exact-sizes", result=norm, sizes="64, 512", dtype="bfloat16")
    assert outcomes(records) == ["correct", "wrong_output"]


def test_a_long_axis_gets_the_input_patterns(judge):
    # Without the row's maximum, only an outlier beyond the first tile overflows.
    def softmax(shift):
        powers = f"tl.where(i < cols, tl.exp(v - tl.max(tl.where({shift}, v, -1e30))), 0.0)"
        return answer(f"{powers} / tl.sum({powers}) * tl.load(w + i, i < cols)")

    answers = [softmax("i < cols"), softmax("(i < cols) & (i < 8192)")]
    records = judge(answers, result="torch.softmax(x, 1) * self.weight", sizes="4096, 32768")
    assert outcomes(records) == ["correct", "wrong_output"]
    assert records[1]["failed_on"]["arrangement"]


def test_a_size_as_a_constant_is_not_blamed(judge):
    records = judge(
        [answer(f"{SCALED} / 65536"), answer(f"{SCALED} / 32768")],
        result="x * self.weight / len(x)",
        sizes="65536, 128",
    )
    assert [record["label"] for record in records] == [
        "infrastructure(refused_sizes)",
        "wrong_output",
    ]


def test_kernelbench_judges_a_problem_whose_drawn_output_is_zero(judge):
    answers = [answer(f"tl.maximum({SCALED} - 20, 0.0)"), answer("v * 0")]
    result = "torch.relu(x * self.weight - 20)"
    records = judge(answers, "--protocol=kernelbench", result=result)
    assert outcomes(records) == ["correct", "wrong_output"]
