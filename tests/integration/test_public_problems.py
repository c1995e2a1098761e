"""Problems and solutions in the forms of public benchmarks, from the import to the verdict."""

import json

from evaluating import CORPUS, ends, evaluate, warpsmith

SEED = "--seed=1"
TRITON = "import torch\nimport triton\nimport triton.language as tl\n"
QUANTIZED = """
import torch
from einops import rearrange


class Model(torch.nn.Module):
    def __init__(self, rows, cols):
        super().__init__()
        full = torch.randn(rows, cols)
        scale = full.abs().amax(1, keepdim=True) / 127
        self.register_buffer("codes", (full / scale).round().to(torch.int8))
        self.register_buffer("scale", rearrange(scale, "rows 1 -> rows"))

    def forward(self, x):
        return x * self.codes.float() * self.scale[:, None]


rows, cols = 32, 256


def get_inputs():
    return [torch.randn(rows, cols)]


def get_init_inputs():
    return [rows, cols]
"""
DEQUANTIZES = """
from reference import Model as Reference


@triton.jit
def dequantize(x, codes, scale, y, cols, BLOCK: tl.constexpr):
    row, j = tl.program_id(0), tl.arange(0, BLOCK)
    at, inside = row * cols + j, j < cols
    weight = tl.load(codes + at, inside).to(tl.float32) * tl.load(scale + row)
    tl.store(y + at, tl.load(x + at, inside) * weight, inside)


class Model(Reference):
    def forward(self, x):
        y, (rows, cols) = torch.empty_like(x), x.shape
        dequantize[(rows,)](x, self.codes, self.scale, y, cols, triton.next_power_of_2(cols))
        return y
"""
RAGGED = """
import torch


class Model(torch.nn.Module):
    def forward(self, x, lengths):
        return torch.stack([row[: int(n.item())].float().sum() for row, n in zip(x, lengths)])


rows, cols = 8, 4096


def get_inputs():
    return [torch.randn(rows, cols), torch.randint(1, cols, (rows,))]


def get_init_inputs():
    return []
"""
SUMS_PREFIXES = """
@triton.jit
def total(x, lengths, y, cols, BLOCK: tl.constexpr):
    row, j = tl.program_id(0), tl.arange(0, BLOCK)
    tl.store(y + row, tl.sum(tl.load(x + row * cols + j, j < tl.load(lengths + row), 0.0)))


class ModelNew(torch.nn.Module):
    def forward(self, x, lengths):
        y, (rows, cols) = x.new_empty(len(x)), x.shape
        total[(rows,)](x, lengths, y, cols, triton.next_power_of_2(cols))
        return y
"""
DOUBLES = """
import torch


class Model(torch.nn.Module):
    def forward(self, x):
        return x * 2


rows, cols = {}


def get_inputs():
    return [torch.randn(rows, cols)]


def get_init_inputs():
    return []
"""
DOUBLING = """
@triton.jit
def double(x, y, cols, BLOCK: tl.constexpr):
    j = tl.arange(0, BLOCK)
    at = tl.program_id(0).to(tl.int64) * cols + j
    tl.store(y + at, 2 * tl.load(x + at, j < cols), j < cols)


class ModelNew(torch.nn.Module):
    def forward(self, x):
        y, (rows, cols) = torch.empty_like(x), x.shape
        double[(rows,)](x, y, cols, triton.next_power_of_2(cols))
        return y
"""
GPU_MODE = {
    "task.yml": """
files:
  - {"name": "task.py", "source": "task.py"}
  - {"name": "reference.py", "source": "reference.py"}
description: Multiply two vectors.
benchmarks:
  - {"size": 1048576, "seed": 1}
  - {"size": 4194304, "seed": 2}
""",
    "task.py": "input_t = tuple\n",
    "reference.py": """
import torch
from task import input_t


def generate_input(size, seed):
    generator = torch.Generator(device="cuda")
    generator.manual_seed(seed)
    a, b = (torch.randn(size, device="cuda", generator=generator) for _ in range(2))
    return a, b, torch.empty(size, device="cuda")


def ref_kernel(data: input_t):
    a, b, out = data
    out[...] = a * b
    return out
""",
    "submission.py": TRITON
    + """from task import input_t


@triton.jit
def multiply(a, b, out, n):
    i = tl.program_id(0) * 1024 + tl.arange(0, 1024)
    tl.store(out + i, tl.load(a + i, i < n) * tl.load(b + i, i < n), i < n)


def custom_kernel(data: input_t):
    multiply[(triton.cdiv(len(data[0]), 1024),)](*data, len(data[0]))
    return data[2]
""",
}
PLAN = """/* warpsmith
launches: [{kernel: times, grid: "ceil_div(size, 64)", block: 64, args: "data_0,data_1,out,size"}]
*/
__global__ void times(const float* a, const float* b, float* out, int n) {
  const int i = blockIdx.x * 64 + threadIdx.x;
  if (i < n) out[i] = a[i] * b[i];
}
"""


def right_and_wrong(folder, problem, source, right, wrong, *flags):
    """Returns the record of `source` with the text `wrong` in place of `right`."""
    sources = {"right": TRITON + source, "wrong": TRITON + source.replace(right, wrong)}
    records = evaluate(folder, problem, sources, SEED, *flags)
    ends(records["right"], "correct")
    return records["wrong"]


def write_gpu_mode(folder, changes=()):
    folder.mkdir(parents=True)
    for name, text in (GPU_MODE | dict(changes)).items():
        (folder / name).write_text(text)
    return folder


def test_quantized_weights_keep_their_scales(tmp_path):
    ends(right_and_wrong(tmp_path, QUANTIZED, DEQUANTIZES, "scale + row", "scale"), "wrong_output")


def test_a_reference_may_read_values(tmp_path):
    length = "tl.load(lengths + row)"
    wrong = right_and_wrong(tmp_path, RAGGED, SUMS_PREFIXES, length, "cols", "--depth=screen")
    ends(wrong, "wrong_output")


def test_a_gpu_mode_submission_is_judged_unchanged(tmp_path):
    folder, source = write_gpu_mode(tmp_path / "multiply"), GPU_MODE["submission.py"]
    wrong = right_and_wrong(tmp_path, [folder], source, ") * tl.load", ") + tl.load")
    ends(wrong, "wrong_output")


def test_a_small_problem_runs_at_its_own_sizes(tmp_path):
    problem, fault = DOUBLES.format("60, 3000"), "tl.where(cols == 3000, 3, 2) * tl"
    ends(right_and_wrong(tmp_path, problem, DOUBLING, "2 * tl", fault), "wrong_output")


def test_offsets_must_not_overflow_at_the_problems_sizes(tmp_path):
    wrong = right_and_wrong(tmp_path, DOUBLES.format("2**22, 1024"), DOUBLING, ".to(tl.int64)", "")
    ends(wrong, "device_fault")


def test_full_a_solution_may_leave_other_sizes_to_pytorch(tmp_path):
    other = "        if x.shape[1] != 4096:\n            return x * 2\n        y, "
    sources = {"fixed": TRITON + DOUBLING.replace("        y, ", other)}
    ends(evaluate(tmp_path, DOUBLES.format("4096, 4096"), sources)["fixed"], "correct")


def test_full_host_code_may_read_lengths_that_follow_from_the_sizes(tmp_path):
    problem = RAGGED.replace("torch.randint(1, cols, (rows,))", "torch.arange(rows) + cols // 2")
    reads = SUMS_PREFIXES.replace(
        "        return y", "        assert lengths.sum() > 0\n        return y"
    )
    ends(evaluate(tmp_path, problem, {"reads": TRITON + reads})["reads"], "correct")


def test_an_edit_of_device_code_gets_its_own_verdict(tmp_path):
    source = (CORPUS / "model_new/swish.py").read_text()
    sources = {
        "first": source,
        "edited": source.replace("expf(-x[i])", "expf(x[i])"),
        "broken": source.replace("    if (i < n)", "\n\n    if (i < unknown)"),
        "other_host_code": source.replace("(n + 255) / 256", "n / 512"),
    }
    records = evaluate(tmp_path, [CORPUS / "problems/swish.py"], sources, SEED)
    outcomes = ("correct", "wrong_output", "compile_error", "wrong_output")
    for record, outcome in zip(records.values(), outcomes, strict=True):
        ends(record, outcome)


def test_a_score_lists_unsupported_answers_and_counts_them_as_not_correct(tmp_path):
    (tmp_path / "problems").mkdir()
    (tmp_path / "problems/double.py").write_text(DOUBLES.format("64, 1024"))
    (tmp_path / "answers/double").mkdir(parents=True)
    reads = DOUBLING.replace("        y, ", "        x.max().item()\n        y, ")
    for name, source in (("plain", DOUBLING), ("reads", reads)):
        (tmp_path / f"answers/double/{name}.py").write_text(TRITON + source)

    def score(mode):
        flags = ("--device=host", "--depth=verify", f"--host-code={mode}", f"--out={mode}")
        done = warpsmith(tmp_path, "score", "problems", "--answers=answers", *flags)
        assert done.returncode == 0, done.stderr
        return json.loads((tmp_path / mode / "score.json").read_text())

    recorded, auto = score("recorded"), score("auto")
    assert (recorded["correct_rate"], auto["correct_rate"]) == (0.5, 1)
    assert ["--host-code direct" in one["remedy"] for one in recorded["unscored"]] == [True]
    assert sorted(one["host_code"] for one in auto["results"]) == ["direct", "recorded"]


def test_full_gpu_mode_imports_what_it_can_and_exports_a_submission(tmp_path):
    folder = write_gpu_mode(tmp_path / "set/multiply")
    write_gpu_mode(tmp_path / "set/many", {"task.yml": GPU_MODE["task.yml"] + "multi_gpu: true"})
    write_gpu_mode(tmp_path / "set/damaged", {"task.yml": "benchmarks: ["})
    done = warpsmith(tmp_path, "import", "gpu-mode", "set", "--out=suite.yaml")
    assert done.returncode == 2
    assert "many: several GPUs" in done.stderr
    assert "damaged: no problem" in done.stderr
    assert "{size: 4194304}" in (tmp_path / "suite.yaml").read_text()
    (tmp_path / "best.cu").write_text(PLAN)
    done = warpsmith(tmp_path, "import", "gpu-mode", folder, "--kernel=best.cu", "--to=out.py")
    assert done.returncode == 0, done.stderr
    exported = {"exported": (tmp_path / "out.py").read_text()}
    ends(evaluate(tmp_path, [folder], exported)["exported"], "correct")


def test_full_a_workspace_takes_a_gpu_mode_problem(tmp_path):
    folder = write_gpu_mode(tmp_path / "multiply")
    done = warpsmith(tmp_path, "workspace", folder, "work", "--device=host")
    assert done.returncode == 0, done.stderr
    texts = [file.read_text() for file in (tmp_path / "work").glob("*") if file.is_file()]
    assert any("custom_kernel" in text for text in texts)
