"""Launchers call cuDNN, and PyTorch's own convolutions decide whether their steps are right."""

import json
import os
import random
import re
import subprocess
import sysconfig
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
NVIDIA = Path(sysconfig.get_path("purelib")) / "nvidia"
LAUNCHER = """#include <cudnn.h>
#include <stdexcept>
#define OK(call) if (auto s = (call)) throw std::runtime_error(cudnnGetErrorString(s))
extern "C" void solve(const float* x, const float* w, const float* b, float* y, int n) {
  cudnnHandle_t handle;
  cudnnTensorDescriptor_t in, out, bias;
  cudnnFilterDescriptor_t filter;
  cudnnConvolutionDescriptor_t by;
  cudnnActivationDescriptor_t relu;
  OK(cudnnCreate(&handle));
  for (auto* one : {&in, &out, &bias}) OK(cudnnCreateTensorDescriptor(one));
  OK(cudnnCreateFilterDescriptor(&filter));
  OK(cudnnCreateConvolutionDescriptor(&by));
  OK(cudnnCreateActivationDescriptor(&relu));
  OK(cudnnSetActivationDescriptor(relu, CUDNN_ACTIVATION_RELU, CUDNN_NOT_PROPAGATE_NAN, 0));
  OK(cudnnSetTensor4dDescriptor(in, FORMAT, CUDNN_DATA_FLOAT, n, 4, 9, 8));
  OK(cudnnSetTensor4dDescriptor(out, FORMAT, CUDNN_DATA_FLOAT, n, 6, HEIGHT, WIDTH));
  OK(cudnnSetTensor4dDescriptor(bias, FORMAT, CUDNN_DATA_FLOAT, 1, 6, 1, 1));
  OK(cudnnSetFilter4dDescriptor(filter, CUDNN_DATA_FLOAT, FORMAT, FILTER));
  OK(cudnnSetConvolution2dDescriptor(by, SETTINGS, MODE, CUDNN_DATA_FLOAT));
  OK(cudnnSetConvolutionGroupCount(by, GROUPS));
  const float alpha = ALPHA, zero = 0, one = 1, half = 0.5f;
  int found;
  size_t bytes;
  CALL
  OK(cudnnDestroyTensorDescriptor(in));
  OK(cudnnDestroy(handle));
}
"""
FORWARD = """cudnnConvolutionFwdAlgoPerf_t best;
  OK(cudnnGetConvolutionForwardAlgorithm_v7(handle, in, filter, by, out, 1, &found, &best));
  OK(cudnnGetConvolutionForwardWorkspaceSize(handle, in, filter, by, out, best.algo, &bytes));
  void* workspace;
  cudaMalloc(&workspace, bytes);
"""
ADD_BIAS = "OK(cudnnAddTensor(handle, &one, bias, b, &half, out, y));"
CALLS = {
    "forward": FORWARD + "OK(cudnnConvolutionForward(handle, &alpha, in, x, filter, w, by, "
    "best.algo, workspace, bytes, &zero, out, y));" + ADD_BIAS,
    "fused": FORWARD + "OK(cudnnConvolutionBiasActivationForward(handle, &alpha, in, x, filter, w, "
    "by, best.algo, workspace, bytes, &zero, out, y, bias, b, relu, out, y));",
    "transposed": """cudnnConvolutionBwdDataAlgoPerf_t best;
  OK(cudnnFindConvolutionBackwardDataAlgorithm(handle, filter, in, by, out, 1, &found, &best));
  OK(cudnnConvolutionBackwardData(handle, &alpha, filter, w, in, x, by, best.algo, nullptr, 0,
                                  &zero, out, y));"""
    + ADD_BIAS,
}


def drawn(seed):
    """Returns a task and its launcher. The seed's digits choose the call, layout and mode."""
    rng, call = random.Random(seed), list(CALLS)[seed % 3]
    channels_last, flips, transposed = seed % 2, seed % 4 > 1, call == "transposed"
    padding, stride, dilation = ([rng.randint(low, 2) for _ in "hw"] for low in (0, 1, 1))
    groups, alpha, extra = rng.choice([1, 2]), rng.choice([1, 2.5]), [one - 1 for one in stride]
    spans = [d * (k - 1) + 1 - 2 * p for d, k, p in zip(dilation, (3, 2), padding, strict=True)]
    sizes = [
        (size - 1) * s + span + s - 1 if transposed else (size - span) // s + 1
        for size, span, s in zip((9, 8), spans, stride, strict=True)
    ]
    kernel = [4, 6 // groups, 3, 2] if transposed else [6, 4 // groups, 3, 2]
    x, w = (f"{name}.permute(0, 3, 1, 2)" if channels_last else name for name in "xw")
    settings = f"{stride}, {padding}, " + (
        f"{extra}, {groups}, {dilation}" if transposed else f"{dilation}, {groups}"
    )
    function = "conv_transpose2d" if transposed else "conv2d"
    value = f"torch.{function}({x}, {w}{'.flip([2, 3])' * flips}, None, {settings}) * {alpha}"
    bias = "b.view(1, 6, 1, 1)"
    value = f"torch.relu({value} + {bias})" if call == "fused" else f"({value} * 0.5 + {bias})"

    def tensor(shape, **more):
        stored = [shape[0], *shape[2:], shape[1]] if channels_last and len(shape) > 1 else shape
        return {"dtype": "float32", "shape": stored, **more}

    shapes = {"x": ["n", 4, 9, 8], "w": kernel, "b": [6]}
    task = {
        "id": "conv",
        "inputs": {name: tensor(shape, init="normal") for name, shape in shapes.items()},
        "outputs": {"y": tensor(["n", 6, *sizes], rtol=1e-4)},
        "reference": "def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:\n"
        f"    return {value}{'.permute(0, 2, 3, 1)' * channels_last}.contiguous()\n",
        "cases": {"train": [{"n": 3}]},
    }
    words = {
        "FORMAT": "CUDNN_TENSOR_NHWC" if channels_last else "CUDNN_TENSOR_NCHW",
        "MODE": "CUDNN_CONVOLUTION" if flips else "CUDNN_CROSS_CORRELATION",
        "FILTER": str(kernel)[1:-1],
        "SETTINGS": str(padding + stride + dilation)[1:-1],
        **{"HEIGHT": sizes[0], "WIDTH": sizes[1], "GROUPS": groups, "ALPHA": alpha},
        "CALL": CALLS[call],
    }
    return task, re.sub(r"\b[A-Z]+\b", lambda word: str(words.get(word[0], word[0])), LAUNCHER)


def evaluated(folder, task, launcher):
    (folder / "suite.yaml").write_text(
        yaml.safe_dump({"suite": "s", "tasks": [task]}, sort_keys=False)
    )
    (folder / "conv.cu").write_text(launcher)
    words = [WARPSMITH, "eval", "suite.yaml", "conv", "conv.cu", "--device=host", "--depth=verify"]
    done = subprocess.run(
        [*words, "--json"], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("seed", range(12), ids=lambda seed: f"{'full_' * (seed > 2)}{seed}")
def test_a_convolution_is_a_library_step(tmp_path, seed):
    record = evaluated(tmp_path, *drawn(seed))
    assert "correct" in record["outcome"], record["outcome"]
    assert record["operators"][0] == "convolution.cudnn"
    assert (len(record["operators"]) == 1) == (list(CALLS)[seed % 3] == "fused")


@pytest.mark.parametrize(
    ("old", "new", "outcome", "message"),
    [
        ("n, 4, 9, 8", "n, 2, 9, 8", "launch_error", "CUDNN_STATUS_BAD_PARAM"),
        ("best.algo, n", "CUDNN_CONVOLUTION_FWD_ALGO_DIRECT, n", "launch_error", "NOT_SUPPORTED"),
        ("best.algo, n", "CUDNN_CONVOLUTION_FWD_ALGO_WINOGRAD, n", "launch_error", "NOT_SUPPORTED"),
        ("ION, CUDNN_DATA_FLOAT", "ION, CUDNN_DATA_HALF", "launch_error", "NOT_SUPPORTED"),
        (
            "cudnnAddTensor",
            "cudnnPoolingForward",
            "rejected",
            "other than its forward convolutions",
        ),
    ],
)
def test_full_a_call_that_cannot_be_recorded_says_why(tmp_path, old, new, outcome, message):
    task, launcher = drawn(0)
    record = evaluated(tmp_path, task, launcher.replace(old, new))
    assert message in json.dumps(record["outcome"][outcome])


def test_the_stand_in_agrees_with_the_real_header():
    header = (ROOT / "evaluator/recorder/standin/cudnn.h").read_text()
    constants = re.findall(r"\b(CUDNN_\w+) = (\d+)", header)
    assert len(constants) > 30
    source = "".join(f"namespace n{i} {{ {drawn(i)[1]} }}" for i in range(3))
    source = "#include <cudnn.h>\n#include <stdexcept>\n" + re.sub(
        r'#include <.*>|extern "C"', "", source
    )
    source += "".join(f"static_assert({name} == {value});" for name, value in constants)
    includes = [f"-I{NVIDIA / name / 'include'}" for name in ("cudnn", "cu13")]
    command = ["g++", "-std=c++20", "-fsyntax-only", "-xc++", "-", *includes]
    subprocess.run(command, input=source, text=True, check=True)
