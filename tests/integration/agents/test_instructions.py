"""Runs the examples of a workspace's instructions, and checks what the instructions promise."""

import re

import pytest
from conftest import cluster_with, command, make_workspace, run, score

from agent_machine import needs_sandbox
from doubling_task import FAST, SLOW, WRONG

SKILL = ".agents/skills/optimize-kernel/SKILL.md"
SUITE = """
suite: examples
tasks:
  - id: scaled_tanh
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [rows, cols], rtol: 1e-3}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.tanh(2 * x)
    cases:
      train: [{rows: 256, cols: 512}]
      edge: [{rows: 3, cols: 17}]
      holdout: [{rows: 100, cols: 300}]
  - id: column_sums
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [cols], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.tanh(x).sum(0)
    cases: {train: [{rows: 256, cols: 512}], edge: [{rows: 3, cols: 17}]}
  - id: product
    inputs:
      a: {dtype: float32, shape: [m, k], init: normal}
      b: {dtype: float32, shape: [k, n], init: normal}
    outputs: {y: {dtype: float32, shape: [m, n], rtol: 1e-4}}
    reference: |
      def reference(a: Tensor, b: Tensor) -> Tensor:
          return torch.mm(a, b)
    cases: {train: [{m: 96, n: 128, k: 128}], edge: [{m: 7, n: 37, k: 5}]}
  - id: sigmoid
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.sigmoid(2 * x)
    cases: {train: [{n: 8192}], edge: [{n: 17}]}
"""
PROBLEM = """
import torch
class Model(torch.nn.Module):
    def forward(self, x):
        return torch.%s(2 * x)
def get_inputs():
    return [torch.randn(64, 256)]
def get_init_inputs():
    return []
"""


def examples(path, part):
    blocks = re.findall(r"(?ms)^```\w+\n(.*?)^```", path.read_text())
    return [one for one in blocks if part in one]


@pytest.fixture
def work(tmp_path):
    return make_workspace(
        tmp_path, "--device=host", "--evaluations=9", suite=SUITE, task="scaled_tanh"
    )


def test_the_commands_do_what_the_instructions_say(work):
    text = " ".join((work / "AGENTS.md").read_text().split())
    assert all(
        (work / name).exists()
        for name in re.findall(r"`\./(\w+)", text + (work / SKILL).read_text())
    )
    assert re.search(r"# Time to beat cols=512, rows=256: eager PyTorch [\d.]+ us", text)
    assert "within 0.001 times its expected magnitude, plus 0.001 times" in text
    assert "2. edge: cols=17, rows=3" in text
    assert "cols=300" not in text
    [example] = examples(work / "AGENTS.md", "__global__")

    status, output = run(work, "profile", kernel=example)
    assert re.match(r"correct: [\d.]+x the speed of eager PyTorch", output), output
    assert "held-out ones" in text
    assert "\nheld-out cols=300" in output
    for promised in (
        "100 % of the time",
        "GFLOP/s (",
        "SIMD: vectorized across threads",
        "limit: ",
    ):
        assert promised in output
    assert (status, (work / "best.cu").read_text()) == (0, example)

    # The sweep's first error is within the stated tolerance, and its second is not.
    printing = 'constexpr float ERROR = 0;\n  if (i == 0) printf("n is %d\\n", n);\n  if (i < n)'
    biased = example.replace("if (i < n)", printing).replace("x[i]);", "x[i]) * (1 + ERROR);")
    (work / "biased.cu").write_text(biased)
    status, output = run(
        work, "verify", "biased.cu", "--sweep=ERROR=5e-4,5e-3", "--case=2", "--show=0,3"
    )
    within, beyond = output.split("== attempt ")[1:]
    assert within.startswith("2: biased.cu ERROR=5e-4\npasses case 2\n"), output
    assert re.findall("n is .*", within) == ["n is 51"]
    assert "\nwrong_output" in beyond
    assert "from [0, 3] on\ngot: " in beyond
    assert (status, (work / "best.cu").read_text()) == (1, example)
    assert output.endswith("Evaluations left: 6.\n")

    assert run(work, "restore", "3")[0] == 0
    assert (work / "kernel.cu").read_text() == biased.replace("ERROR = 0", "ERROR = 5e-3")
    assert (work / "kernel.cu.bak").read_text() == example
    assert run(work, "restore", "best")[0] == 0
    assert (work / "kernel.cu").read_text() == example

    assert run(work, "generate")[0] == 0
    status, output = run(work, "verify", "../generated.cu", "../kernel.cu", cwd=work / ".agents")
    assert (status, output.count("\ncorrect\n")) == (0, 2), output
    assert run(work, "baseline")[1].startswith("cols=512, rows=256: eager PyTorch ")
    for words, message in [
        (["verify", "absent.cu"], "absent.cu"),
        (["verify", "--case=3"], "from 1 to 2"),
        (["verify", "--sweep=TILE=1"], "no `#define TILE NUMBER`"),
        (["verify", "biased.cu", "--sweep=ERROR=1,2,3,4,5"], "the budget has 4 left"),
        (["restore", "6"], "no attempt '6'"),
    ]:
        status, output = run(work, *words)
        assert (status, message in output) == (2, True), output
    assert len((work / "attempts.log").read_text().splitlines()) == 5


def test_the_guides_forms_are_vectorized_and_those_that_it_warns_of_are_not(tmp_path, work):
    def profiles(task, *kernels):
        files = [tmp_path / f"{task}{i}.cu" for i in range(len(kernels))]
        for file, kernel in zip(files, kernels, strict=True):
            file.write_text(kernel)
        words = ["eval", "suite.yaml", task, *files, "--device=host", "--depth=verify", "--profile"]
        return re.findall("SIMD: .*", command(tmp_path, *words).stdout)

    across, within = examples(work / SKILL, "__global__")
    with_barrier = across.replace("  if (col >=", "  __syncthreads();\n  if (col >=")
    vectorized, scalar = profiles("column_sums", across, with_barrier)
    assert vectorized.startswith("SIMD: vectorized across threads; 100 %")
    assert "because it has a barrier, such as __syncthreads" in scalar
    # Host code takes another way through the compiler, as a ModelNew's does.
    launcher = within.split("*/\n")[1] + (
        'extern "C" void solve(const float* a, const float* b, float* y,'
        " int64_t m, int64_t k, int64_t n) {\n"
        "  product<<<dim3((m + 5) / 6, (n + 31) / 32), 1>>>(a, b, y, m, n, k);\n}\n"
    )
    prefetching = within.replace(
        "    const float factor", "    __builtin_prefetch(b);\n    const float factor"
    )
    reports = profiles("product", prefetching, launcher)
    assert ["; 100 % of its arithmetic uses SIMD" in one for one in reports] == [True, True]


def test_full_the_scored_baseline_and_its_code_are_shown(tmp_path):
    work = make_workspace(tmp_path, "--device=host", "--against=compile")
    assert re.search(r"us, torch.compile [\d.]+ us", (work / "AGENTS.md").read_text())
    assert re.match(
        r"correct: [\d.]+x the speed of .*, the faster baseline",
        run(work, "measure", kernel=FAST)[1],
    )
    assert run(work, "inductor")[0] == 0
    assert "cpp_fused" in (work / "inductor.py").read_text()


@pytest.mark.parametrize(
    ("form", "task", "file", "part"),
    [
        ("launcher", "scaled_tanh", "kernel.cu", "<<<"),
        ("triton", "sigmoid", "kernel.py", "@triton.jit"),
        ("model_new", "tanh", "model_new.py", "class ModelNew"),
        ("triton_model_new", "sigmoid", "model_new.py", "class ModelNew"),
    ],
)
def test_full_the_example_of_each_form_is_correct_and_has_a_profile(
    tmp_path, form, task, file, part
):
    if "model_new" in form:
        (tmp_path / "problem.py").write_text(PROBLEM % task)
        command(tmp_path, "workspace", "problem.py", "work", "--device=host", f"--form={form}")
        work = tmp_path / "work"
    else:
        work = make_workspace(tmp_path, "--device=host", f"--form={form}", suite=SUITE, task=task)
    [example] = examples(work / "AGENTS.md", part)
    if "triton" not in form:
        assert "vec<T, N>" in (work / "AGENTS.md").read_text()
        example = example.replace("tanhf(2 * x[i])", "fast_tanh(2 * load_vec<1>(x + i)[0])")
    (work / file).write_text(example)
    status, output = run(work, "profile")
    assert (status, "100 % of the time" in output) == (0, True), output


def test_full_a_profile_has_the_library_steps(tmp_path):
    work = make_workspace(tmp_path, "--device=host", suite=SUITE, task="product")
    kernel = """/* warpsmith
temps: {h: {dtype: float32, shape: [m, n]}}
launches:
  - {op: mm, args: "a, b", out: h}
  - {kernel: doubled, grid: "m", block: 128, args: "h, y, n"}
*/
__global__ void doubled(const float* h, float* y, int n) {
  for (int i = threadIdx.x; i < n; i += blockDim.x)
    y[blockIdx.x * n + i] = 0.5f * (h[blockIdx.x * n + i] * 2);
}
"""
    output = run(work, "profile", kernel=kernel)[1]
    assert re.search(r"mm \(PyTorch\): .* of the time\n.* 3.146 MFLOP", output), output
    assert re.search(r"doubled \(grid 96x1x1, block 128x1x1\): .*\n.* 0.02458 MFLOP", output), (
        output
    )


@needs_sandbox
def test_an_episodes_workspace_has_the_same_commands(tmp_path):
    script = """
printf %s "$WRONG" > a.cu; printf %s "$FAST" > b.cu
./verify a.cu b.cu --case=1; ./restore 2; ./measure; ./verify a.cu b.cu
./baseline; ./baseline; ./inductor
"""
    agent = {
        "command": ["bash", "-c", script],
        "api": "none",
        "env": {"WRONG": WRONG, "FAST": SLOW},
    }
    with cluster_with(tmp_path, {"tester": agent}, "host"):
        _, [episode] = score(tmp_path, "tester", "--evaluations=4", "--tools=baseline")
    steps = [one["evaluation"] for one in episode["transcript"]]
    assert steps == ["verify", "verify", "measure", "baseline"], episode
    [answer] = episode["turns"]
    assert answer["candidate"] == SLOW
    assert "the budget has 1 left" in answer["reply"]
    assert answer["reply"].count(": eager PyTorch ") == 2
    assert "inductor: No such file" in answer["reply"]
