"""Launchers call cuBLAS and cuBLASLt. Each call is one step with the math mode of its source."""

import json
import os
import re
import subprocess
import sysconfig
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
ENTRY = """#include <cublasLt.h>
#include <stdexcept>
#define OK(call) if (auto s = (call)) throw std::runtime_error(cublasGetStatusString(s))
extern "C" void solve(const float* a, const float* b, const float* bias, float* y, int n) {
  const float one = 1, zero = 0;
"""
# The task multiplies row-major matrices of n x 8 and 8 x 4.
GEMM = (
    ENTRY
    + """  cublasHandle_t handle;
  OK(cublasCreate(&handle));
  OK(cublasSetMathMode(handle, CUBLAS_DEFAULT_MATH));
  OK(cublasGemmEx(handle, CUBLAS_OP_N, CUBLAS_OP_N, 4, n, 8, &one, b, CUDA_R_32F, 4, a, CUDA_R_32F,
                  8, &zero, y, CUDA_R_32F, 4, CUBLAS_COMPUTE_32F, CUBLAS_GEMM_DEFAULT));
}
"""
)
LT = (
    ENTRY
    + """  cublasLtHandle_t handle;
  cublasLtMatmulDesc_t call;
  cublasLtMatrixLayout_t left, right, out;
  cublasLtMatmulPreference_t wishes;
  cublasLtMatmulHeuristicResult_t best;
  int found;
  OK(cublasLtCreate(&handle));
  OK(cublasLtMatmulDescCreate(&call, CUBLAS_COMPUTE_32F, CUDA_R_32F));
  const auto epilogue = CUBLASLT_EPILOGUE_DEFAULT;
  OK(cublasLtMatmulDescSetAttribute(call, CUBLASLT_MATMUL_DESC_EPILOGUE, &epilogue, 4));
  OK(cublasLtMatmulDescSetAttribute(call, CUBLASLT_MATMUL_DESC_BIAS_POINTER, &bias, 8));
  const auto order = CUBLASLT_ORDER_COL;
  const bool by_rows = order == CUBLASLT_ORDER_ROW;
  const auto describe = [&](cublasLtMatrixLayout_t& layout, int rows, int columns) {
    OK(cublasLtMatrixLayoutCreate(&layout, CUDA_R_32F, by_rows ? rows : columns,
                                  by_rows ? columns : rows, columns));
    OK(cublasLtMatrixLayoutSetAttribute(layout, CUBLASLT_MATRIX_LAYOUT_ORDER, &order, 4));
  };
  describe(by_rows ? left : right, n, 8);
  describe(by_rows ? right : left, 8, 4);
  describe(out, n, 4);
  OK(cublasLtMatmulPreferenceCreate(&wishes));
  OK(cublasLtMatmulAlgoGetHeuristic(handle, call, left, right, out, out, wishes, 1, &best, &found));
  OK(cublasLtMatmul(handle, call, &one, by_rows ? a : b, left, by_rows ? b : a, right, &zero,
                    y, out, y, out, &best.algo, nullptr, 0, nullptr));
}
"""
)
ON_HOST = ("--device=host", "--depth=verify")


def with_epilogue(name):
    return LT.replace("EPILOGUE_DEFAULT", f"EPILOGUE_{name}")


def evaluated(folder, launchers, *flags, value="a @ b", **settings):
    shapes = {"a": ["n", 8], "b": [8, 4], "bias": [4]}
    if "bias" not in value:  # A task must use each of its inputs.
        del shapes["bias"]
        launchers = [
            text.replace("const float* bias, ", "").replace("&bias", "&a") for text in launchers
        ]
    parameters = ", ".join(f"{name}: Tensor" for name in shapes)
    task = {
        "id": "product",
        "inputs": {
            k: {"dtype": "float32", "shape": v, "init": "normal"} for k, v in shapes.items()
        },
        "outputs": {"y": {"dtype": "float32", "shape": ["n", 4], "rtol": 1e-4}},
        "reference": f"def reference({parameters}) -> Tensor:\n    return {value}\n",
        "cases": {"train": [{"n": 5}]},
        **settings,
    }
    suite = yaml.safe_dump({"suite": "s", "tasks": [task]}, sort_keys=False)
    (folder / "suite.yaml").write_text(suite)
    files = [f"{number}.cu" for number in range(len(launchers))]
    for file, launcher in zip(files, launchers, strict=True):
        (folder / file).write_text(launcher)
    words = [WARPSMITH, "eval", "suite.yaml", "product", *files, *flags, "--json"]
    done = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    lines = [json.loads(line) for line in done.stdout.splitlines()]
    records = {record["file"]: record for record in lines if "file" in record}
    assert records.keys() == set(files), done.stderr
    return [records[file] for file in files]


def test_a_gpu_gets_the_math_mode_of_the_call_and_not_of_the_task(tmp_path):
    requests = {
        GEMM: "forbidden",
        GEMM.replace("COMPUTE_32F", "COMPUTE_32F_FAST_TF32"): "allowed",
        GEMM.replace("CUBLAS_DEFAULT_MATH", "CUBLAS_TF32_TENSOR_OP_MATH"): "allowed",
        with_epilogue("RELU_BIAS").replace("COMPUTE_32F", "COMPUTE_32F_FAST_TF32"): "allowed",
    }
    records = evaluated(tmp_path, requests, "--compile-for=sm_90a", precision="tf32")
    for record, request in zip(records, requests.values(), strict=True):
        [step] = record["plan"]["launches"]
        assert (step["call"]["library"], step["call"]["math"]["tf32"]) == ("cublas", request)


@pytest.mark.parametrize(("tolerance", "outcome"), [("1e-4", "rejected"), ("1e-2", "correct")])
def test_full_the_host_device_leaves_tf32_at_a_tight_tolerance_to_a_gpu(
    tmp_path, tolerance, outcome
):
    launcher = GEMM.replace("COMPUTE_32F", "COMPUTE_32F_FAST_TF32")
    [record] = evaluated(tmp_path, [launcher], *ON_HOST, f"--tolerance={tolerance}")
    assert record["outcome"][outcome].get("kind", "needs_gpu") == "needs_gpu"


@pytest.mark.parametrize(
    ("launcher", "value"),
    [
        (with_epilogue("GELU_BIAS"), 'torch.gelu(a @ b + bias, approximate="tanh")'),
        (with_epilogue("RELU_BIAS"), "torch.relu(a @ b + bias)"),
        (with_epilogue("BIAS"), "a @ b + bias"),
        (LT, "a @ b"),
        (LT.replace("order = CUBLASLT_ORDER_COL", "order = CUBLASLT_ORDER_ROW"), "a @ b"),
    ],
    ids=["gelu", "full_relu", "full_bias", "full_by_columns", "full_by_rows"],
)
def test_a_product_and_its_epilogue_are_one_step(tmp_path, launcher, value):
    [record] = evaluated(tmp_path, [launcher], *ON_HOST, value=value)
    assert "correct" in record["outcome"], record["describe"]
    assert len(record["operators"]) == 1


def test_full_a_call_that_cannot_be_replayed_or_is_invalid_says_why(tmp_path):
    ends = {
        with_epilogue("RELU"): ("rejected", "pass one of zeros"),
        with_epilogue("BIAS").replace("&zero", "&one"): ("rejected", "apply it in a kernel"),
        with_epilogue("RELU_AUX"): ("rejected", "cuBLASLt, other than"),
        LT.replace("&bias, 8", "&bias, 4"): ("launch_error", "wrong size"),
        LT.replace("out, n, 4", "out, n, 3"): ("launch_error", "do not match"),
        GEMM.replace("COMPUTE_32F", "COMPUTE_16F"): ("launch_error", "compute type"),
    }
    records = evaluated(tmp_path, ends, "--compile-for=sm_90a")
    for record, (outcome, message) in zip(records, ends.values(), strict=True):
        assert record["label"].startswith(outcome) and message in record["describe"]


def test_the_stand_ins_agree_with_the_real_headers():
    folder = ROOT / "evaluator/recorder/standin"
    headers = "".join((folder / name).read_text() for name in ("cublas_v2.h", "cublasLt.h"))
    constants = re.findall(r"\b(CUBLAS\w+) = (-?\d+)", headers)
    assert len(constants) > 50
    source = "#include <cublas_v2.h>\n" + GEMM + LT.replace("solve", "solve_with_lt")
    source += "".join(f"static_assert({name} == {value});" for name, value in constants)
    include = Path(sysconfig.get_path("purelib")) / "nvidia/cu13/include"
    command = ["g++", "-std=c++20", "-fsyntax-only", "-xc++", "-", f"-I{include}"]
    subprocess.run(command, input=source, text=True, check=True)
