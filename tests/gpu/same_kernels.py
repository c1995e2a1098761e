"""Checks that a compiled baseline has the kernels of `torch.compile`, without running either.

    same_kernels.py --device host|cuda|mock [--only CASE ...]

Both compilers stop after code generation. The script compares the source of their kernels, and
their calls of libraries. `mock` describes an H200 to Inductor, and needs no GPU.
"""

import argparse
import contextlib
import difflib
import importlib.util
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

import mock_gpu
import torch
from torch._inductor import config, ir
from torch._inductor.codegen.wrapper import PythonWrapperCodegen
from torch._inductor.graph import GraphLowering

SCRIPT = Path(__file__).resolve().parents[2] / "python/src/warpsmith/baselines/compile.py"


@dataclass(frozen=True)
class Case:
    """`body` is valid as TorchScript and as Python. On a GPU, its kernels contain `expected`."""

    shapes: dict[str, list[int]]
    body: str
    dtype: str = "float32"
    baseline: str = "compile"
    expected: str = ""

    def order(self, device: str) -> dict[str, Any]:
        parameters = ", ".join(f"{name}: Tensor" for name in self.shapes)
        lines = "".join(f"    {line}\n" for line in self.body.split("; "))
        return {
            "baseline": self.baseline,
            "device": device,
            "reference": f"def reference({parameters}):\n{lines}",
            "inputs": [
                {"name": name, "dtype": self.dtype, "shape": shape}
                for name, shape in self.shapes.items()
            ],
            "numbers": {},
            "tf32_matmul": False,
            "tf32_cudnn": False,
        }


_GEMV = {"x": [1, 1024], "w": [1024, 2048]}
_LINEAR = {"x": [256, 512], "w": [1024, 512], "b": [1024]}
CASES = {
    "norm_backward": Case(
        {"x": [16384, 768], "g": [16384, 768], "w": [768]},
        "dx = g * w - x * (g * w * x).mean(-1, keepdim=True); return dx, (g * x).sum(0), g.sum(0)",
        dtype="bfloat16",
        expected="RSPLIT_SIZE",
    ),
    "softmax": Case({"x": [512, 4096]}, "return torch.softmax(x * 0.125, -1)"),
    "linear": Case(_LINEAR, "return torch.relu(torch.addmm(b, x, w.t())) + 1", expected="aten.mm"),
    "gemv": Case(_GEMV, "return torch.mm(x, w)", expected="aten.mm"),
    "tuned_gemv": Case(_GEMV, "return torch.mm(x, w)", baseline="max-autotune", expected="tl.sum"),
    "convolution": Case(
        {"x": [8, 64, 32, 32], "w": [64, 64, 3, 3], "m": [64], "v": [64]},
        "y = torch.batch_norm(torch.conv2d(x, w), m, v, m, v, False, 0.1, 1e-5, True); "
        "return torch.max_pool2d(torch.relu(y), [2, 2])",
    ),
    "attention": Case(
        {"q": [2, 4, 128, 64], "k": [2, 4, 128, 64], "v": [2, 4, 128, 64]},
        "s = torch.matmul(q, k.transpose(-2, -1)) / 8.0; return torch.matmul(s.softmax(-1), v)",
        dtype="float16",
    ),
    "in_place": Case(
        {"p": [1 << 20], "m": [1 << 20], "g": [1 << 20]},
        "m.mul_(0.9).add_(g); p.sub_(m * 0.01); return p, m",
    ),
}


def load_compiler() -> Any:
    spec = importlib.util.spec_from_file_location("compile", SCRIPT)
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    module.prepare_inductor()
    return module


class _Generated(BaseException):
    """Ends a compilation. It is no `Exception`, because Dynamo would wrap that."""


def _describe(graph: Any) -> list[str]:
    """Returns the source of each kernel, and each library call with the layouts of its operands."""
    kernels = [
        # Only the package saves its cubins, and each wrapper has its own assertion macro.
        re.sub(r"'store_cubin': \w+|AOTI_(?=TORCH_CHECK)", "", source)
        for source in graph.wrapper_code.src_to_kernel
    ]
    for node in graph.scheduler.nodes:
        if isinstance(call := node.node, ir.ExternKernel) and call.op_overload:
            operands = [(one.get_size(), one.get_stride()) for one in call.inputs]
            kernels.append(f"{call.op_overload}{operands}")
    return kernels


@contextlib.contextmanager
def _stop_after_codegen(kernels: list[str]) -> Iterator[None]:
    codegen = GraphLowering.codegen

    def capture(graph: Any) -> None:
        codegen(graph)
        kernels.extend(_describe(graph))
        raise _Generated

    with (
        mock.patch.object(GraphLowering, "codegen", capture),
        mock.patch.object(PythonWrapperCodegen, "generate", lambda *_: ("", "")),
        mock.patch("torch._inductor.codegen.cpp_wrapper_cpu.CppWrapperCpu.generate"),
        mock.patch("torch._inductor.codegen.cpp_wrapper_gpu.CppWrapperGpu.generate"),
        contextlib.suppress(_Generated),
    ):
        yield


def baseline_kernels(compiler: Any, order: dict[str, Any]) -> list[str]:
    kernels: list[str] = []
    with tempfile.TemporaryDirectory() as scratch, _stop_after_codegen(kernels):
        compiler.build(torch, order, Path(scratch))
    return kernels


def torch_compile_kernels(compiler: Any, order: dict[str, Any]) -> list[str]:
    scope: dict[str, Any] = {"torch": torch, "Tensor": torch.Tensor}
    exec(order["reference"], scope)
    _, tensors = compiler.record(torch, order)
    compiler.set_precision(torch, order)
    mode = "default" if order["baseline"] == "compile" else "max-autotune-no-cudagraphs"
    kernels: list[str] = []
    torch._dynamo.reset()
    # The package's CPU code takes its number of threads at run time, which is a stated limit.
    threads = config.patch({"cpp.dynamic_threads": True, "cpp.vec_isa_ok": True})
    with torch.no_grad(), threads, _stop_after_codegen(kernels):
        torch.compile(scope["reference"], mode=mode, fullgraph=True)(*tensors)
    return kernels


def difference(compiler: Any, case: Case, device: str) -> str:
    """Returns how the baseline's kernels differ from those of `torch.compile`, or nothing."""
    order = case.order(device)
    ours = "\n".join(baseline_kernels(compiler, order))
    theirs = "\n".join(torch_compile_kernels(compiler, order))
    if not theirs or (device == "cuda" and case.expected not in theirs):
        return f"torch.compile wrote no kernel with {case.expected!r}:\n{theirs}"
    lines = theirs.splitlines(), ours.splitlines()
    return "\n".join(difflib.unified_diff(*lines, "torch.compile", "baseline", lineterm=""))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--device", required=True, choices=["host", "cuda", "mock"])
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), metavar="CASE")
    options = parser.parse_args()
    compiler, differ = load_compiler(), []
    with contextlib.ExitStack() as stack:
        cache = stack.enter_context(tempfile.TemporaryDirectory())
        os.environ.update(TORCHINDUCTOR_CACHE_DIR=cache, TRITON_CACHE_DIR=cache)
        stack.enter_context(config.patch(compile_threads=1))
        if options.device == "mock":
            stack.enter_context(mock_gpu.like_an_h200())
        device = "cpu" if options.device == "host" else "cuda"
        for name in options.only:
            if found := difference(compiler, CASES[name], device):
                print(f"{name}:\n{found}")
                differ.append(name)
    same = f"{len(options.only) - len(differ)} of {len(options.only)}"
    print(f"{same} baselines have the kernels of torch.compile", *differ, sep="; differs: ")
    return 1 if differ else 0


if __name__ == "__main__":
    sys.exit(main())
