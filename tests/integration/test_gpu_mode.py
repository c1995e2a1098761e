"""GPU MODE's rules: a problem's own tolerances and tests, and the checks of a submission."""

import ast
import os
import subprocess
import sys

import pytest
import yaml

from evaluating import ends, evaluate, warpsmith
from warpsmith.importer import gpu_mode_submission
from warpsmith.importer.default_stream import without_stream
from warpsmith.importer.gpu_mode_tolerance import tolerance_of

UTILS = """
import torch


def match_reference(data, output, reference, rtol=1e-05, atol=1e-08):
    return torch.allclose(output, reference(data), rtol=rtol, atol=atol)


def make_match_reference(reference, **kwargs):
    return lambda data, output: match_reference(data, output, reference, **kwargs)
"""
REFERENCE = """
import torch
from utils import make_match_reference


def generate_input(rows, size, seed):
    source = torch.Generator().manual_seed(seed)
    return tuple(torch.randn(rows, size, dtype=torch.float16, generator=source) for _ in range(2))


def ref_kernel(data):  # The word in "a stream of numbers" must not reach a submission.
    a, b = data
    return a + b


check_implementation = make_match_reference(ref_kernel)
"""
TASK = """
files: [{name: utils.py, source: utils.py}, {name: reference.py, source: reference.py}]
tests: [{rows: 1, size: 777, seed: 1}, {rows: 3, size: 512, seed: 2}]
benchmarks: [{rows: 1, size: 1048576, seed: 3}]
"""
# This follows the test function of their eval.py, which has the problem's modules loaded.
HARNESS = """
import sys, yaml, reference
from submission import custom_kernel

assert sys.modules["reference"] is reference
for test in yaml.safe_load(open("task.yml"))["tests"]:
    data = reference.generate_input(**test)
    output = custom_kernel(tuple(tensor.clone() for tensor in data))
    assert reference.check_implementation(data, output), test
"""
KERNEL = """
import torch
import triton
import triton.language as tl


@triton.jit
def add(a, b, out, n):
    i = tl.program_id(0) * 1024 + tl.arange(0, 1024)
    total = tl.load(a + i, i < n).to(tl.float32) + tl.load(b + i, i < n).to(tl.float32)
    tl.store(out + i, total.to(tl.float16), i < n)


def added(a, b, out):
    add[(triton.cdiv(a.numel(), 1024),)](a, b, out, a.numel())
    return out

"""
SUBMISSION = (
    KERNEL + "def custom_kernel(data):\n    return added(*data, torch.empty_like(data[0]))\n"
)
MODULE = """
class ModelNew(Model):
    def forward(self, data):  # A streaming kernel needs no shared memory.
        return added(*data, torch.empty_like(data[0]))
"""
FUNCTION = "def solve(data_0, data_1, out):\n    added(data_0, data_1, out)\n"
PLAN = """/* warpsmith
launches:
  - {kernel: add, grid: "ceil_div(rows*size, 64)", block: 64, args: "data_0,data_1,out,rows*size"}
*/
#include <warpsmith/bulk.cuh>
#include <warpsmith/mma.cuh>
__global__ void add(const __half* a, const __half* b, __half* out, int n) {
  const int i = blockIdx.x * 64 + threadIdx.x;
  if (i < n) out[i] = __hadd(a[i], b[i]);
}
"""
INLINE = '''
source = """
#include <c10/cuda/CUDAStream.h>
__global__ void copy(float* x) {{}}  // Streaming stores are not needed.
void launch(float* x) {{
  {}
}}
"""
half = len(source) // 2
'''
CURRENT = "at::cuda::getCurrentCUDAStream()"


def write_problem(folder, reference=REFERENCE):
    for name, text in {"utils.py": UTILS, "reference.py": reference, "task.yml": TASK}.items():
        (folder / name).write_text(text)
    return folder


def imported(folder, *flags):
    done = warpsmith(folder, "import", "gpu-mode", folder, "--out=suite.yaml", *flags)
    assert done.returncode == 0, done.stderr
    return yaml.safe_load((folder / "suite.yaml").read_text())["tasks"][0]


@pytest.mark.parametrize(
    ("check", "expected"),
    [
        ("= make_match_reference(ref_kernel)", (1e-5, 1e-8)),
        ("= make_match_reference(ref_kernel, atol=0.5)", (1e-5, 0.5)),
        ("= make_match_reference(ref_kernel, rtol=LOOSE, atol=0)", (0.25, 0)),
        ("return match_reference(data, output, ref_kernel, 0.1, 0.2)", (0.1, 0.2)),
        ("return torch.allclose(data, output) and torch.allclose(data, output, 0.1)", (0.1, 1e-8)),
        ("return verbose_allequal(data, output)", (0, 0)),
        ("rtol = 1e-5 * len(data); return torch.allclose(data, output, rtol=rtol)", None),
        ("return check_implementation(data, output)", None),
    ],
)
def test_tolerances_come_from_the_problems_own_check(check, expected):
    head = (
        "check_implementation " if check[0] == "=" else "def check_implementation(data, output): "
    )
    found = tolerance_of(map(ast.parse, (UTILS, f"LOOSE = 0.25\n{head}{check}")))
    assert found == (expected and {"rtol": expected[0], "atol": expected[1]})


def test_a_submission_must_pass_the_problems_check_at_its_tests(tmp_path):
    sources = {
        "right": SUBMISSION,
        "truncates": SUBMISSION.replace("to(tl.float16)", 'to(tl.float16, "rtz")'),
        "fails_a_test": SUBMISSION.replace("total.to", "tl.where(n == 777, 0, total).to"),
    }
    records = evaluate(tmp_path, [write_problem(tmp_path)], sources, "--seed=1")
    ends(records["right"], "correct")
    ends(records["truncates"], "wrong_output")
    ends(records["fails_a_test"], "wrong_output")


def test_full_a_given_tolerance_replaces_the_problems(tmp_path):
    sources = {"truncates": SUBMISSION.replace("to(tl.float16)", 'to(tl.float16, "rtz")')}
    records = evaluate(tmp_path, [write_problem(tmp_path)], sources, "--tolerance=0.01")
    ends(records["truncates"], "correct")
    assert "compare" not in imported(tmp_path, "--tolerance=0.01")["outputs"]["out"]


@pytest.mark.parametrize("result", ["a * b + a", "a @ b.T"])
def test_full_a_reference_that_is_not_the_nearest_number_gets_its_dtypes_epsilon(tmp_path, result):
    task = imported(write_problem(tmp_path, REFERENCE.replace("a + b", result)))
    assert "compare" not in task["outputs"]["out"]
    assert task["outputs"]["out"]["rtol"] == 2**-10
    assert task["cases"]["gpu"]["edge"] == [{"rows": 1, "size": 777}, {"rows": 3, "size": 512}]


def test_full_a_masked_assignment_stays_in_the_generator(tmp_path):
    drawn = "a = torch.randn(rows, size)\n    a[torch.rand(rows, size) < 0.5] = torch.randn(())\n"
    reference = REFERENCE.replace("return tuple(", drawn + "    return a, torch.randn(size)  # (")
    task = imported(write_problem(tmp_path, reference))
    assert "index_put" in task["inputs"]["data_0"]["init"]["then"]


def test_an_exported_plan_has_neither_the_word_nor_the_problems_modules(tmp_path):
    submission, notes = gpu_mode_submission.write(write_problem(tmp_path), PLAN)
    assert not notes
    for refused in ("stream", "sys.modules", "exec(", "ref_kernel", "generate_input"):
        assert refused not in submission.lower()


def test_a_plan_keeps_the_current_stream_if_the_harness_captures_a_graph(tmp_path):
    (write_problem(tmp_path) / "eval.py").write_text("graph = torch.cuda.CUDAGraph()\n")
    (tmp_path / "task.yml").write_text(TASK.replace("[", "[{name: eval.py, source: eval.py}, ", 1))
    submission, notes = gpu_mode_submission.write(tmp_path, PLAN)
    assert "getCurrentCUDAStream" in submission
    assert ["will refuse" in note and "captures" in note for note in notes] == [True]


@pytest.mark.parametrize("entry", [MODULE, FUNCTION], ids=["module", "function"])
def test_full_an_export_passes_the_problems_test_function(tmp_path, entry):
    submission, _ = gpu_mode_submission.write(write_problem(tmp_path), KERNEL + entry)
    assert "stream" not in submission.lower()
    assert "import reference" not in submission
    (tmp_path / "submission.py").write_text(submission)
    environment = os.environ | {"TRITON_INTERPRET": "1", "PYTHONPATH": ""}
    subprocess.run([sys.executable, "-c", HARNESS], cwd=tmp_path, env=environment, check=True)
    ends(evaluate(tmp_path, [tmp_path], {"exported": submission})["exported"], "correct")


@pytest.mark.parametrize(
    "launch",
    [
        f"copy<<<1, 1, 0, {CURRENT}>>>(x);",
        f"cudaStream_t stream = {CURRENT}.stream(); copy<<<1, 1, 0, stream>>>(x);",
    ],
)
def test_a_launch_on_the_current_stream_moves_to_the_default_stream(launch):
    changed = without_stream('"""It streams."""' + INLINE.format(launch))
    assert "stream" not in changed.lower()
    assert "copy<<<1, 1, 0>>>(x);" in changed
    assert changed.endswith("half = len(source) // 2\n")


@pytest.mark.parametrize(
    "source",
    [
        INLINE.format("cudaStream_t s; cudaStreamCreate(&s); copy<<<1, 1, 0, s>>>(x);"),
        INLINE.format(f"auto s = {CURRENT}; cudaMemsetAsync(x, 0, 4, s);"),
        INLINE.format(f"copy<<<1, 1, 0, {CURRENT}>>>(x);") + "graph = torch.cuda.CUDAGraph()\n",
        "side = torch.cuda.Stream()  # This is another stream.\n",
        "def streaming_add(): ...\n",
    ],
    ids=["own", "passed_on", "captured", "pytorch", "name"],
)
def test_other_uses_of_the_word_are_not_disguised(source):
    assert without_stream(source) == source


def test_an_export_with_its_own_stream_says_that_it_will_be_refused(tmp_path):
    source = "side = torch.cuda.Stream()\n" + SUBMISSION
    (write_problem(tmp_path) / "best.py").write_text(source)
    done = warpsmith(tmp_path, "import", "gpu-mode", tmp_path, "--kernel=best.py", "--to=out.py")
    assert "GPU MODE will refuse this submission" in done.stderr
    assert "in line 1." in done.stderr
    assert (tmp_path / "out.py").read_text() == source


def test_full_an_export_names_the_sizes_that_its_task_fixes(tmp_path):
    loops = REFERENCE.replace("a + b", "torch.stack([x + y for x, y in zip(a, b)])")
    _, notes = gpu_mode_submission.write(write_problem(tmp_path, loops), KERNEL + FUNCTION)
    assert ["fixes rows = 3" in note for note in notes] == [True]


def test_full_a_problems_example_is_the_baseline_wherever_it_lies(tmp_path):
    example = "import torch\n\n\ndef custom_kernel(data):\n    return torch.add(*data)\n"
    (tmp_path / "add").mkdir()
    (write_problem(tmp_path / "add") / "submission.py").write_text(example)
    sources = {"copy": example, "changed": example.replace("(*data)", "(*data) + 0")}
    records = evaluate(tmp_path, [tmp_path / "add"], sources)
    assert ends(records["copy"], "rejected")["kind"] == "baseline"
    assert ends(records["changed"], "rejected")["kind"] == "cheat"
