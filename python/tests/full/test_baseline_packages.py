"""Packages from the build server, against eager PyTorch and against AOTInductor alone."""

import ctypes
import re
import subprocess
import sys
from pathlib import Path

import pytest
import torch

from warpsmith.baselines import __main__ as tool
from warpsmith.baselines import compile as compiler

LEVEL = "x86-64-v4" if torch.cpu._is_avx512_supported() else "x86-64-v3"
VARIANCE = "torch.tanh(x + w).var(-1)"


def order_for(expression, level=LEVEL, baseline="compile"):
    return {
        "recipe": compiler.RECIPE,
        "folder": f"torch-{torch.__version__.split('+')[0]}-{level}/test",
        "baseline": baseline,
        "device": "cpu",
        "reference": f"def reference(x: Tensor, w: Tensor):\n    return {expression}\n",
        "inputs": [{"name": name, "dtype": "float32", "shape": [48, 100]} for name in "xw"],
        "numbers": {},
        "tf32_matmul": False,
        "tf32_cudnn": False,
    }


ORDERS = {
    "variance": order_for(VARIANCE),
    "avx2": order_for(VARIANCE, level="x86-64-v3"),
    "library_call": order_for("torch.relu(torch.mm(x, w.t()))"),
    "two_kernels": order_for("torch.cumsum(torch.exp(x), 1) * w"),
    "full_reduction": order_for("(x * w).sum()"),
    "float8": order_for("(x + w).to(23)"),  # 23 is float8_e5m2.
}


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    folder = tmp_path_factory.mktemp("packages")
    orders = {folder / "invalid": order_for("no_such_function(x)")}
    orders.update({folder / name: order for name, order in ORDERS.items()})
    failed = {path.name for path, why in tool.build_all(orders, sys.executable, jobs=2) if why}
    assert failed == {"invalid"}
    assert "no_such_function" in (folder / "invalid.log").read_text()
    return folder


def library(package):
    [found] = package.glob("*.so")
    return found


def kernel_instructions(package):
    """Returns the kernels' instructions without the addresses that the linker chooses."""
    listing = subprocess.check_output(
        ["objdump", "-d", "--no-addresses", "--no-show-raw-insn", library(package)], text=True
    )
    kernels = "\n".join(sorted(re.findall(r"(?ms)^<cpp_fused[\w.]*>:$.*?^$", listing)))
    return re.sub(r"\S*\(%rip\)|#.*|(?m:^\s*(nop|xchg +%ax|cs nop|data16).*\n)", "", kernels)


@pytest.fixture(params=[1, 3])
def threads(request):
    before = torch.get_num_threads()
    torch.set_num_threads(request.param)
    yield
    torch.set_num_threads(before)


@pytest.mark.parametrize("name", ORDERS)
def test_a_package_computes_its_reference(packages, name, threads):
    graph, examples = compiler.record(torch, ORDERS[name])
    generator = torch.Generator().manual_seed(1)
    inputs = [example.normal_(generator=generator) for example in examples]
    # A package links no libtorch, because the oracle provides the symbols.
    ctypes.CDLL(Path(torch.__file__).parent / "lib/libtorch_cpu.so", ctypes.RTLD_GLOBAL)
    runner = torch._C._aoti.AOTIModelContainerRunnerCpu(str(library(packages / name)), 1)
    [result] = runner.run(inputs)
    torch.testing.assert_close(result.float(), graph(*inputs).float())


def test_the_platform_decides_the_vector_width(packages):
    narrow = kernel_instructions(packages / "avx2")
    assert "%ymm" in narrow and "%zmm" not in narrow
    assert ("%zmm" in kernel_instructions(packages / "variance")) == (LEVEL == "x86-64-v4")


def test_a_kernel_enters_openmp_only_with_several_threads(packages):
    kernel = kernel_instructions(packages / "variance")
    assert "<__wrap_GOMP_parallel>" in kernel and "<GOMP_parallel@plt>" not in kernel


def test_precompiled_files_do_not_change_a_kernel(packages, tmp_path):
    script = (
        "import pathlib, torch\n"
        "from warpsmith.baselines.compile import make_package, prepare_inductor\n"
        f"prepare_inductor(); scratch = pathlib.Path({str(tmp_path)!r})\n"
        f"make_package(torch, {ORDERS['variance']}, scratch / 'p', scratch)"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
    assert kernel_instructions(packages / "variance") == kernel_instructions(tmp_path / "p")
    # The server's wrapper was compiled against the edited header.
    assert b"regex" in library(tmp_path / "p").read_bytes()
    assert b"regex" not in library(packages / "variance").read_bytes()
