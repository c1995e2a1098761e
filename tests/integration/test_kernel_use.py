"""What a user gets from a correct kernel: a note about NaN, an export, and a cheap call."""

import copy
import json
import os
import subprocess
from pathlib import Path

import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode

import warpsmith

pytestmark = pytest.mark.filterwarnings("error:.*is not verified for this call")
WARPSMITH = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
SUITE = """suite: own
tasks:
  - id: larger
    propagate_nan: {required}
    inputs:
      x: {{dtype: float32, shape: [n], init: normal}}
      z: {{dtype: float32, shape: [n], init: normal}}
    outputs: {{y: {{dtype: float32, shape: [n], rtol: 1e-4}}}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x + torch.relu(z)
    cases: {{train: [{{n: 4096}}], edge: [{{n: 37}}]}}
"""
KERNEL = """__global__ void larger(const float* x, const float* z, float* y, int n) {{
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) {{ {} }}
}}
"""
PLAN = """/* warpsmith
launches: [{kernel: larger, grid: "ceil_div(n, 128)", block: 128, args: "x, z, y, n"}]
*/
"""
LAUNCHER = """void solve(const float* x, const float* z, float* y, int n) {
  larger<<<(n + 127) / 128, 128>>>(x, z, y, n);
}
"""
HONEST = KERNEL.format("y[i] = x[i] + (z[i] < 0 ? 0 : z[i]);")
FILES = {
    "suite.yaml": SUITE.format(required="false"),
    "strict.yaml": SUITE.format(required="true"),
    "honest.cu": PLAN + HONEST,
    "drops.cu": PLAN + KERNEL.format("y[i] = x[i] + fmaxf(z[i], 0);"),
    "traps.cu": PLAN + KERNEL.format("if (x[i] != x[i]) __trap(); y[i] = x[i] + fmaxf(z[i], 0);"),
    "launcher.cu": HONEST + LAUNCHER,
    "narrow.cu": PLAN + KERNEL.format("y[i] = i < 4096 ? x[i] + (z[i] < 0 ? 0 : z[i]) : 0;"),
}


@pytest.fixture(autouse=True)
def fixed_seed():
    torch.manual_seed(0)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    made = tmp_path_factory.mktemp("kernels")
    for name, text in FILES.items():
        (made / name).write_text(text)
    return made


def command(folder, *words, status=0):
    environment = os.environ | {"XDG_STATE_HOME": str(folder / "state")}
    done = subprocess.run(
        [WARPSMITH, *words], cwd=folder, env=environment, capture_output=True, text=True
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done


def verified(folder, suite, *files, status=0):
    words = ["eval", suite, "larger", *files, "--device=host", "--depth=verify", "--json"]
    lines = command(folder, *words, status=status).stdout.splitlines()
    records = [record for record in map(json.loads, lines) if "label" in record]
    for file, record in zip(files, records, strict=True):
        (folder / file).with_suffix(".json").write_text(json.dumps(record))
    return records


@pytest.fixture(scope="module")
def records(folder):
    return verified(folder, "suite.yaml", "honest.cu", "drops.cu", "traps.cu", "launcher.cu")


def check_call(path, size=4096):
    x, z = torch.randn(2, size)
    torch.testing.assert_close(warpsmith.load_kernel(path)(x, z), x + z.relu())


def test_a_verdict_names_the_input_whose_nan_is_lost(folder, records):
    honest, drops, traps, launcher = records
    assert [record["label"] for record in records] == ["correct"] * 4
    assert "nan_note" not in honest
    assert "nan_note" not in launcher
    assert "with NaNs in z" in drops["outcome"]["correct"]["nan_mismatch"]
    assert "with NaNs in x, it ends as device_fault" in traps["nan_note"]
    assert "does not propagate NaN" in command(folder, "explain", "drops.json").stdout


@pytest.mark.parametrize(
    ("relu", "planted"),
    [
        ("(z[i] + fabsf(z[i])) / 2", "negative infinities"),
        ("(z[i] < 0 ? 0 : z[i] > 1e38f ? 1e38f : z[i])", "infinities"),
    ],
)
def test_a_task_that_requires_nan_also_checks_infinities(folder, relu, planted):
    (folder / "finite.cu").write_text(PLAN + KERNEL.format(f"y[i] = x[i] + {relu};"))
    assert verified(folder, "suite.yaml", "finite.cu")[0]["label"] == "correct"
    [record] = verified(folder, "strict.yaml", "finite.cu", status=1)
    assert f"with {planted} in input z" in record["describe"]


def test_loading_a_kernel_that_loses_nan_warns(folder, records):
    with pytest.warns(UserWarning, match="with NaNs in z"):
        warpsmith.load_kernel(folder / "drops.json")


def test_a_task_can_require_nan_and_a_wrong_kernel_is_not_exported(folder):
    (folder / "strict.cu").write_text(FILES["drops.cu"])
    [record] = verified(folder, "strict.yaml", "strict.cu", status=1)
    report = record["outcome"]["wrong_output"]["report"]
    assert (report["reason"], report["output"]) == ("nan_mismatch", "y")
    assert "NaNs in input z" in record["describe"]
    command(folder, "kernel", "strict.json", "-o", "refused.json", status=1)
    assert not (folder / "refused.json").exists()


@pytest.mark.usefixtures("records")
def test_host_code_is_recorded_at_the_chosen_sizes(folder):
    said = command(folder, "kernel", "launcher.json", "--case", "n=300", "-o", "host.json").stdout
    assert "n=300" in said
    check_call(folder / "host.json", 300)
    with pytest.warns(UserWarning, match="n is 301, and the host code was recorded for 300"):
        check_call(folder / "host.json", 301)
    assert "no --case" in command(folder, "kernel", "honest.json", "--case=n=3", status=2).stderr


def test_an_unverified_size_runs_the_reference_and_warns_once(folder, recwarn):
    [record] = verified(folder, "suite.yaml", "narrow.cu")
    kernel, (x, z) = warpsmith.load_kernel(folder / "narrow.json"), torch.randn(2, 5000)
    traced = torch.compile(lambda a, b: kernel(a, b), backend="eager", fullgraph=True)
    for function, size in ((kernel, 5000), (kernel, 5000), (kernel, 4500), (traced, 5000)):
        torch.testing.assert_close(function(x[:size], z[:size]), (x + z.relu())[:size])
    [warning] = [str(one.message) for one in recwarn if "verified" in str(one.message)]
    assert "n is 5000 and not from 37 to 4096" in warning
    assert not warpsmith.load_kernel(folder / "narrow.json", run_unverified=True)(x, z)[4096:].any()
    with pytest.raises(TypeError, match="no size or scalar `m`"):
        kernel(x, z, m=3)

    task = record["judged"]["task"]
    asserting = task["reference"].replace("    return", "    assert x.numel() < 4500\n    return")
    for changed in ({"python_reference": True}, {"reference": asserting}):
        champion = {**record["judged"], "evaluation": record, "task": task | changed}
        with pytest.raises(ValueError, match="not verified for this call"):
            warpsmith.load_kernel(champion)(x, z)


def test_a_size_between_the_cases_is_compared_with_the_reference_once(folder, records):
    record = json.loads((folder / "honest.json").read_text())
    wrong = PLAN + KERNEL.format("y[i] = n == 1000 ? 0 : x[i] + (z[i] < 0 ? 0 : z[i]) + 1e-6f;")
    kernel = warpsmith.load_kernel({**record["judged"], "evaluation": record, "candidate": wrong})
    (x, z), zeros = torch.randn(2, 1000), torch.zeros(2, 1000)
    assert not kernel(*zeros).any()  # Both results are zero, which proves nothing.
    with pytest.warns(UserWarning, match=r"\[1000\], the kernel of own/larger differs"):
        assert kernel(x, z).equal(x + z.relu())
    assert kernel(z, x).equal(z + x.relu())
    for _ in range(2):
        assert not kernel(x[:999], z[:999]).equal((x + z.relu())[:999]), "the kernel itself runs"


@pytest.mark.usefixtures("records")
def test_a_kernel_has_the_tangents_and_batched_gradients_of_its_reference(folder):
    kernel, (x, z) = warpsmith.load_kernel(folder / "honest.json"), torch.randn(2, 64)
    slope = (z > 0).float()
    assert torch.func.jvp(lambda z: kernel(x, z), (z,), (x,))[1].equal(x * slope)
    jacobian = torch.autograd.functional.jacobian(lambda z: kernel(x, z), z, vectorize=True)
    assert jacobian.equal(slope.diag())


def test_a_workspaces_attempt_is_exported(folder):
    command(folder, "workspace", "suite.yaml", "larger", "work", "--device=host")
    assert "no correct kernel" in command(folder, "kernel", "work", status=2).stderr
    (folder / "work/mine.cu").write_text(FILES["drops.cu"])
    command(folder, "attempt", "verify", "work", "mine.cu")
    assert "NaN" in command(folder, "kernel", "work", "-o", "attempt.json").stdout
    check_call(folder / "attempt.json", 100)
    assert "1 attempts" in command(folder, "kernel", "work", "--attempt=2", status=2).stderr
    assert "needs the number" in command(folder, "kernel", "work", "--round=1", status=2).stderr


class Operators(TorchDispatchMode):
    def __init__(self):
        super().__init__()
        self.seen = []

    def __torch_dispatch__(self, operator, types, args, kwargs=None):
        self.seen.append(operator)
        return operator(*args, **(kwargs or {}))


@pytest.mark.usefixtures("records")
def test_a_repeated_call_skips_the_dispatcher_only_where_it_adds_nothing(folder):
    kernel, (x, z) = warpsmith.load_kernel(folder / "honest.json"), torch.randn(2, 64)
    operator, dispatched = kernel._operator, []
    kernel._operator = lambda *arguments: dispatched.append(1) or operator(*arguments)

    def is_dispatched(x, z):
        dispatched.clear()
        torch.testing.assert_close(kernel(x, z), x + z.relu())
        return bool(dispatched)

    assert [is_dispatched(x, z), is_dispatched(z, x)] == [True, False]
    assert not is_dispatched(torch.randn(65)[1:], z), "a misaligned tensor is copied"
    assert is_dispatched(x[:60], z[:60])
    assert is_dispatched(torch.randn(128)[::2], z)
    assert is_dispatched(torch._neg_view(x), z)
    with Operators() as mode:
        assert is_dispatched(x, z)
    assert operator in mode.seen
    with pytest.raises(TypeError, match="float64"):
        kernel(x.double(), z)

    weight = torch.nn.Parameter(z.clone())
    with torch.no_grad():
        assert [is_dispatched(x, weight), is_dispatched(x, weight)] == [True, False]
    kernel(x, weight).sum().backward()
    assert weight.grad.equal((z > 0).float())

    kernel._operator = operator
    assert copy.deepcopy(kernel)(x, z).equal(kernel(x, z))
    traced = torch.compile(lambda a, b: kernel(a, b), backend="eager", fullgraph=True)
    torch.testing.assert_close(traced(x, z), x + z.relu())
