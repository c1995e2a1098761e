"""`warpsmith optimize --model` with replies that have host code, and with a server that is down."""

import json
import math
import socket
import threading

import pytest
import torch
from test_optimize_command import KERNEL, Command
from torch.testing import assert_close

import warpsmith
from warpsmith import dropin

# The generator does not support a sort, so the model's kernel is the only one.
PROBLEM = """import torch

class Model(torch.nn.Module):
    def __init__(self, width):
        super().__init__()
        self.linear = torch.nn.Linear(width, width)

    def forward(self, x):
        return torch.tanh(2 * self.linear(x.sort(-1).values))

rows, width = 1 << 22, 16

def get_inputs():
    return [torch.randn(rows, width)]

def get_init_inputs():
    return [width]
"""
MODEL_NEW = '''import torch
from torch.utils.cpp_extension import load_inline

source = """
__global__ void squash_kernel(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = tanhf(FACTOR * x[i]);
}

torch::Tensor squash(torch::Tensor x) {
  auto y = torch::empty_like(x);
  const int n = x.numel();
  squash_kernel<<<(n + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), n);
  return y;
}
"""
extension = load_inline(name="squash", cpp_sources="torch::Tensor squash(torch::Tensor x);",
                        cuda_sources=source, functions=["squash"], extra_cuda_cflags=["-DFACTOR=2"])

class ModelNew(torch.nn.Module):
    def __init__(self, width):
        super().__init__()
        self.linear = torch.nn.Linear(width, width)

    def forward(self, x):
        ordered = x.clamp(max=float("inf")).sort(-1).values.to(torch.float64).float()
        return extension.squash(self.linear(ordered))
'''
LAUNCHER = """#include <cuda_runtime.h>
struct Half { const float* x; const float* factor; float* sums; float shift; };

template <int kThreads>
__global__ void add_tanh(Half half) {
  const int i = blockIdx.x * kThreads + threadIdx.x;
  half.sums[i] += tanhf(*half.factor * half.x[i]) + half.shift;
}

extern "C" void solve(const float* x, float* out, int64_t n0) {
  const int n = 64 * 512;
  const float factor = 2;
  float* scratch;
  cudaMalloc(&scratch, (n + 1) * sizeof(float));
  cudaMemset(scratch, 0, n * sizeof(float));
  cudaMemcpy(scratch + n, &factor, sizeof(float), cudaMemcpyHostToDevice);
  for (int first : {0, n / 2})
    add_tanh<256><<<n / 512, 256>>>({x + first, scratch + n, scratch + first, -0.0f});
  cudaMemcpy(out, scratch, n * sizeof(float), cudaMemcpyDeviceToDevice);
  cudaFree(scratch);
}
"""
CONSTANT = """__constant__ float factor;
__global__ void squash(const float* x, float* out) {
  const int i = blockIdx.x * 512 + threadIdx.x;
  out[i] = tanhf(factor * x[i]);
}
extern "C" void solve(const float* x, float* out, int64_t n0) {
  const float two = 2;
  cudaMemcpyToSymbol(factor, &two, sizeof(two));
  squash<<<64, 512>>>(x, out);
}
"""
FLAGS = ("--model=scripted", "--no-compile", "--keep-slower")


@pytest.fixture
def command(tmp_path_factory):
    return Command(tmp_path_factory.mktemp("o"))


def test_a_launcher_becomes_a_kernel_and_the_report_has_the_spending(command):
    server = command.serve(LAUNCHER)
    models = command.folder / "models.toml"
    models.write_text(models.read_text() + "prompt_price = 100\nreply_price = 400\n")
    replies = [LAUNCHER, KERNEL.replace("2 * x", "3 * x"), LAUNCHER, LAUNCHER]
    server.script = lambda number, _: ("says", f"```cuda\n{replies[number]}```")
    output, _ = command.run("mine.py:tanh", *FLAGS, "--evaluations=8", "--archive")
    assert "model scripted: 60 tokens, cost 0.0120; 3 correct, 1 wrong_output" in output
    shown = ["add_tanh" in request["messages"][-1]["content"] for request in server.requests]
    assert shown == [False, False, True, True]
    report = json.loads((command.folder / "optimized/report.json").read_text())
    [kernel] = [kernel for kernel in report["kernels"] if kernel["form"] == "launcher"]
    assert kernel["launches"] == 2 and report["tokens"] == 60
    loaded = warpsmith.load_kernel(command.folder / kernel["file"].replace(".cu", ".json"))
    for x in (torch.rand(64, 512), torch.rand(65, 512)[1:]):
        assert_close(loaded(x), torch.tanh(2 * x))


def test_a_model_new_becomes_the_module_at_reduced_sizes(command):
    (command.folder / "problem.py").write_text(PROBLEM)
    server = command.serve(MODEL_NEW)
    flags = (*FLAGS, "--evaluations=1", "--form=model_new", "--json")
    report = json.loads(command.run("problem.py", *flags)[0])
    assert "class Model(" in server.requests[0]["messages"][-1]["content"]
    assert report["kernels"][0]["file"] == "optimized/kernel.py" and report["uses_kernel"]
    [row] = [row for row in report["region_table"] if row["replaced"] and row["whole_graph"]]
    shape = max(row["shapes"], key=math.prod)
    result = command.result()
    plain, fast, x = result["Model"](shape[1]), result["ModelNew"](shape[1]), torch.randn(shape)
    fast.load_state_dict(plain.state_dict())
    with torch.no_grad():
        assert dropin.fallback_reason(fast, x) is None
        assert_close(fast(x), plain(x))
    results = [
        (y := model(x), torch.autograd.grad(y.sum(), model.linear.weight))
        for model in (fast, torch.compile(fast, backend="aot_eager", fullgraph=True), plain)
    ]
    assert_close(results[0], results[2])
    assert_close(results[1], results[2])


def test_a_kernel_that_cannot_be_replayed_leaves_the_result_of_the_search(command):
    command.serve(CONSTANT)
    report = json.loads(command.run("mine.py:tanh", *FLAGS, "--evaluations=2", "--json")[0])
    assert [kernel["policy"] for kernel in report["kernels"]] == ["search"]
    assert "cannot use a copy to a device variable" in report["notes"][0]


def test_a_server_that_is_down_is_named_before_the_search(command):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{unused.getsockname()[1]}/v1"
        (command.folder / "models.toml").write_text(f'[scripted]\nurl = "{url}"\n')
        command.environment["WARPSMITH_MODELS"] = "models.toml"
        _, errors = command.run("mine.py:tanh", *FLAGS, status=4)
    assert f"the server of model scripted is down: {url}" in errors and "tracing" not in errors


def test_a_server_that_goes_down_ends_its_part_and_keeps_the_kernels(command):
    server = command.serve(KERNEL)

    def stop(*_):
        threading.Thread(target=lambda: (server.shutdown(), server.server_close())).start()
        return "status", 503, {}

    server.script = stop
    report = json.loads(command.run("mine.py:tanh", *FLAGS, "--evaluations=2", "--json")[0])
    assert report["correct"] and f"is down: {server.url}" in report["notes"][0]
