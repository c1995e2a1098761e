"""Solutions in the JSON of flashinfer-bench and SOL-ExecBench are judged and exported."""

import json
import os
import pathlib
import subprocess

import pytest

from warpsmith.importer import definition_solution
from warpsmith.importer.problem import Unusable

WARPSMITH = pathlib.Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
TENSOR = {"shape": ["rows", "width"], "dtype": "float32"}
DEFINITION = {
    "name": "scale.w256",
    "op_type": "elementwise",
    "axes": {"rows": {"type": "var"}, "width": {"type": "const", "value": 256}},
    "inputs": {"X": TENSOR, "factor": {"shape": None, "dtype": "float32"}},
    "outputs": {"Y": TENSOR},
    "reference": "import torch\nWIDTH = 256\ndef run(X, factor):\n    return X * factor + WIDTH\n",
}
TRITON = """import torch, triton, triton.language as tl
@triton.jit
def scale(x, y, factor):
    i = tl.program_id(0) * 256 + tl.arange(0, 256)
    tl.store(y + i, tl.load(x + i) * factor + 256)
"""
PASSING = "from .ops.scale import *\ndef run(x, factor, y):\n    scale[(len(x),)](x, y, factor)\n"
RETURNING = """from ops.scale import *
def run(x, factor):
    y = torch.empty_like(x)
    scale[(len(x),)](x, y, factor + ERROR)
    return {"Y": y}
"""
KERNEL = """__global__ void scale(const float* x, float* y, float factor) {
  const int i = blockIdx.x * 256 + threadIdx.x;
  y[i] = x[i] * factor + 256;
}
"""
TORCH_BINDING = """#include <torch/extension.h>
torch::Tensor run(torch::Tensor x, double factor) {
  auto y = torch::empty_like(x);
  scale<<<x.size(0), 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), factor);
  return y;
}
PYBIND11_MODULE(TORCH_EXTENSION_NAME, m) { m.def("run", &run); }
"""
TVM_FFI = """#include <tvm/ffi/container/tensor.h>
#include <tvm/ffi/extra/c_env_api.h>
#include <tvm/ffi/function.h>
using tvm::ffi::Tensor;
void Into(tvm::ffi::TensorView x, double factor, tvm::ffi::TensorView y) {
  TVM_FFI_ICHECK_EQ(x.size(1), 256) << "the width is " << x.size(1);
  if (x.dtype().code != kDLFloat) TVM_FFI_THROW(TypeError) << "x must be float32";
  auto stream = static_cast<cudaStream_t>(TVMFFIEnvGetStream(kDLCUDA, x.device().device_id));
  scale<<<x.size(0), 256, 0, stream>>>((float*)x.data_ptr(), (float*)y.data_ptr(), factor);
}
Tensor Scaled(tvm::ffi::TensorView x, double factor) {
  Tensor y = Tensor::FromEnvAlloc(TVMFFIEnvTensorAlloc, x.shape(), x.dtype(), x.device());
  Into(x, factor, y);
  return y;
}
TVM_FFI_DLL_EXPORT_TYPED_FUNC(into, Into);
TVM_FFI_DLL_EXPORT_TYPED_FUNC(scaled, Scaled);
"""
PLAN = """/* warpsmith
let: {parts: "max(ceil_div(width, 256), 1)"}
temps: {unused: {dtype: int32, shape: sm_count}}
zero: [unused]
launches: [{kernel: scale, grid: "rows > 0 ? rows * parts : 0", block: 256, args: "X, Y, factor"}]
*/
"""
CANDIDATES = {
    "plan.cu": PLAN + KERNEL,
    "solve.py": TRITON + "def solve(X, Y, factor, rows):\n    scale[(rows,)](X, Y, factor)\n",
    "module.py": TRITON + "class ModelNew(torch.nn.Module):\n    def forward(self, x, factor):\n"
    "        y = torch.empty_like(x)\n        scale[(len(x),)](x, y, factor)\n        return y\n",
}


def solution(spec, entry, sources, passing):
    spec = spec | {"entry_point": entry, "destination_passing_style": passing}
    files = [{"path": path, "content": text} for path, text in sources.items()]
    return json.dumps({"definition": DEFINITION["name"], "spec": spec, "sources": files})


def triton_solution(main, passing):
    sources = {"main.py": main, "ops/scale.py": TRITON}
    return solution({"language": "triton"}, "main.py::run", sources, passing)


SOLUTIONS = {
    "triton_passing": triton_solution(PASSING, True),
    "triton_returning": triton_solution(RETURNING.replace("ERROR", "0"), False),
    "torch": solution(
        {"languages": ["cuda_cpp"]}, "a.cu::run", {"a.cu": KERNEL + TORCH_BINDING}, False
    ),
    "ffi_passing": solution({"language": "cuda"}, "a.cu::into", {"a.cu": KERNEL + TVM_FFI}, True),
    "ffi_returning": solution(
        {"language": "cuda"}, "a.cu::scaled", {"a.cu": KERNEL + TVM_FFI}, False
    ),
}


def write_data_set(folder, **workload):
    inputs = {"X": {"type": "random"}, "factor": {"type": "scalar", "value": 100}}
    lines = [{"axes": {"rows": rows}, "inputs": inputs, **workload} for rows in (7, 512, 33.0)]
    (folder / "definition.json").write_text(json.dumps(DEFINITION))
    (folder / "workload.jsonl").write_text("".join(json.dumps(one) + "\n" for one in lines))


def command(folder, *words, status=0):
    done = subprocess.run(
        [WARPSMITH, *words], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done


def judged(folder, text, status=0):
    (folder / "solution.json").write_text(text)
    words = ["eval", "definition.json", "solution.json", "--device=host", "--depth=verify"]
    return command(folder, *words, "--json", status=status)


@pytest.fixture
def folder(tmp_path):
    write_data_set(tmp_path)
    return tmp_path


def test_a_solution_is_judged_on_the_workloads_with_its_constant_axes(folder):
    task = json.loads(judged(folder, SOLUTIONS["triton_passing"]).stdout)["judged"]["task"]
    assert [case["dims"] for case in task["cuda_cases"]] == [{"rows": n} for n in (512, 33, 7)]
    assert task["outputs"][0]["rtol"] == 1e-2


@pytest.mark.parametrize(
    ("text", "status", "message"),
    [
        (solution({"languages": ["cutile"]}, "a.py::run", {"a.py": ""}, True), 3, "cutile"),
        (solution({"language": "triton"}, "b.py::run", {"a.py": ""}, True), 2, "entry_point"),
        (solution({"language": "triton"}, "/a.py::run", {"/a.py": ""}, True), 2, "relative"),
        (solution({}, "a.py::run", {"a.py": ""}, True), 2, "language"),
        (SOLUTIONS["torch"][:-1] + ",}", 2, "no valid solution"),
    ],
    ids=["language", "entry", "path", "spec", "syntax"],
)
def test_a_solution_that_cannot_be_judged_says_why(folder, text, status, message):
    assert message in judged(folder, text, status).stderr


@pytest.mark.parametrize("name", SOLUTIONS)
def test_full_each_binding_and_calling_convention_is_correct(folder, name):
    assert "correct" in json.loads(judged(folder, SOLUTIONS[name]).stdout)["outcome"]


def test_full_the_workloads_tolerance_decides(folder):
    inexact = triton_solution(RETURNING.replace("ERROR", "0.001"), False)
    judged(folder, inexact)
    write_data_set(folder, tolerance={"max_atol": 1e-5, "max_rtol": 1e-6})
    assert "wrong_output" in judged(folder, inexact, 1).stdout


def test_full_each_workload_has_its_own_tolerance_and_scalars(folder):
    def change_smallest(**changes):
        write_data_set(folder)
        first, *others = (folder / "workload.jsonl").read_text().splitlines()
        lines = [json.dumps(json.loads(first) | changes), *others]
        (folder / "workload.jsonl").write_text("\n".join(lines))

    def returning(error):
        return triton_solution(RETURNING.replace("ERROR", error), False)

    change_smallest(tolerance={"max_atol": 1e-5, "max_rtol": 1e-6})
    judged(folder, returning("0"))
    assert "wrong_output" in judged(folder, returning("0.001"), 1).stdout
    change_smallest(inputs={"X": {"type": "random"}, "factor": {"type": "scalar", "value": 3}})
    judged(folder, returning("0"))
    assert "wrong_output" in judged(folder, returning("(100 - factor)"), 1).stdout


def test_full_score_takes_a_folder_of_definitions_and_solutions(folder):
    (folder / "good.json").write_text(SOLUTIONS["triton_passing"])
    (folder / "other.json").write_text(solution({"language": "tilelang"}, "a.py::run", {}, True))
    words = ["score", ".", "--answers=good.json", "--answers=other.json", "--device=host"]
    result = json.loads(command(folder, *words, "--against=eager", "--json").stdout)
    assert (result["scored"], result["pass_at_k"]["1"]) == (1, 1)
    assert "does not support" in json.dumps(result["unscored"])


@pytest.mark.parametrize("project", ["flashinfer-bench", "sol-execbench"])
@pytest.mark.parametrize("name", CANDIDATES)
def test_full_an_exported_kernel_is_a_correct_solution(folder, project, name):
    (folder / name).write_text(CANDIDATES[name])
    command(folder, "import", project, "definition.json", f"--kernel={name}", "--to=out.json")
    judged(folder, (folder / "out.json").read_text())


def test_an_export_to_flashinfer_bench_enables_half_conversions_before_any_header(folder):
    text = definition_solution.write(folder / "definition.json", CANDIDATES["plan.cu"], False)
    before_headers = json.loads(text)["sources"][0]["content"].partition("#include")[0]
    for macro in ("HALF_OPERATORS", "HALF_CONVERSIONS", "BFLOAT16_CONVERSIONS", "HALF2_OPERATORS"):
        assert f"#undef __CUDA_NO_{macro}__" in before_headers


def test_an_export_to_sol_execbench_rejects_an_extension_that_its_runner_forbids(folder):
    kernel = "from torch.utils.cpp_extension import load_inline\n" + CANDIDATES["module.py"]
    assert "load_inline" in definition_solution.write(folder / "definition.json", kernel, False)
    with pytest.raises(Unusable, match="SOL-ExecBench forbids"):
        definition_solution.write(folder / "definition.json", kernel, True)
