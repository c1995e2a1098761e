"""What `load_kernel` does before it needs a GPU; tests/gpu/load_kernels.py shows the rest."""
import pathlib
import subprocess
import sys

import pytest

from warpsmith.execution.nvrtc import compile_kernels
from warpsmith.plans.arithmetic import values
from warpsmith.plans.comment import plan_of
from warpsmith.plans.inputs import dims_of

SUITES = pathlib.Path(__file__).resolve().parents[2] / "suites"
TASK = {"inputs": [{"name": "x", "shape": ["groups * size", "cols"]}, {"name": "w", "shape": ["cols"]}]}


@pytest.mark.parametrize(("text", "expected"), [
    ("n > 4 ? 2 : 1, n > 9 ? 2 : 1", [2, 1]), ("n < 2 ? 1 : n < 9 ? n == 5 ? 7 : 8 : 3", [7]), ("3 > 2 > 1", [0]),
    ("1 == 2 < 3", [1]), ("z ? n / z : -1, z && n / z, n || n / z", [-1, 0, 1]), ("!z + 1, !!n, -!-z", [2, 1, -1]),
    ("!min (n, z) * 3, max(n > 4 ? 8 : 1, 2)", [3, 8]), ("1 << n + 1 >> 2, 1e-5", [16, 1e-5]), ("1 || 0 && 0", [1])])
def test_conditionals_and_comparisons_evaluate_as_in_c(text, expected):
    assert values(text, {"n": 5, "z": 0}) == expected


def test_a_plan_may_follow_a_licence_and_hold_unquoted_expressions():
    plan = plan_of("""/* Don't remove this licence. */
// /* warpsmith launches: [] */
/** warpsmith
 * let:
 *   small: !(n > 4)
 * launches:
 *   - {kernel: a::k, grid: ceil_div(n, 4), block: small ? 32 : 64, args: "x, n ? 1 : 2"}
 */""")
    assert plan == {"let": {"small": "!(n > 4)"}, "launches": [
        {"kernel": "a::k", "grid": "ceil_div(n, 4)", "block": "small ? 32 : 64", "args": "x, n ? 1 : 2"}]}


def test_a_plan_reckons_as_the_programs_do():
    names = {"rows": 65, "x": "the tensor"}
    assert values("ceil_div(rows, 32), min(rows, 8) * 2, -7 / 2, -7 % 2", names) == [3, 16, -3, -1]
    assert values(["x", "rows + 1", "1e-5"], names) == ["the tensor", 66, 1e-5]
    for hostile in ("__import__('os')", "x.data", "rows ** 9", "cols"):
        with pytest.raises(ValueError, match="unexpected|is undefined"):
            values(hostile, names)


def test_sizes_come_from_shapes_and_from_the_caller():
    assert dims_of(TASK, {"x": (6, 5), "w": (5,)}, groups=2, size=3)["cols"] == 5
    with pytest.raises(ValueError, match=r"w is \[4\]"):
        dims_of(TASK, {"x": (6, 5), "w": (4,)}, groups=2, size=3)
    with pytest.raises(ValueError, match="w is .* the task has"):
        dims_of(TASK, {"x": (6, 5), "w": (5, 1)}, groups=2, size=3)


def test_what_ships_compiles_for_a_gpu(monkeypatch):
    for starter in sorted((SUITES / "starter").glob("*.cu")):
        text = starter.read_text()
        names = [launch["kernel"] for launch in plan_of(text)["launches"]]
        code, symbols = compile_kernels(text, names, "sm_90a")
        assert code.startswith(b"\x7fELF") and all(symbol in code for symbol in symbols), starter
    with pytest.raises(RuntimeError, match=r"candidate.cu\(1\): error"):
        compile_kernels("__global__ void k() { nothing }", ["k"], "sm_90a")


def test_library_steps_are_pytorchs_own():
    subprocess.run([sys.executable, "-c", """
import torch
from warpsmith.kernels import Kernel
plan = "/* warpsmith\\nlaunches: [{op: conv2d, args: 'x, w, b', out: y, padding: p, stride: '2, 1 + 1', groups: 2}]\\n*/"
def specs(**shapes):
    return [{"name": name, "dtype": "float32", "shape": shape.split()} for name, shape in shapes.items()]
task = {"precision": "full", "inputs": specs(x="2 4 8 8", w="6 2 3 3", b="6"), "scalars": [], "outputs": specs(y="2 6 4 4"),
        "cuda_cases": [], "host_cases": [{"dims": {"p": 1}}]}
kernel = Kernel({"task": task, "candidate": plan, "evaluation": {"kernels": []}}, run_unverified=True)
x, w, b = torch.randn(2, 4, 8, 8), torch.randn(6, 2, 3, 3), torch.randn(6)
torch.testing.assert_close(kernel(x, w, b, p=1), torch.conv2d(x, w, b, stride=2, padding=1, groups=2))
"""], check=True)
