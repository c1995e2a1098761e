"""The descriptions that version 0.3 wrote for handwritten kernels, and `load_kernel`."""

import copy
import dataclasses
import inspect
import json
import os
import pathlib
import pickle
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
import torch
from torch import nn
from torch.nn import functional
from torch.testing import assert_close

import warpsmith
from warpsmith import dropin
from warpsmith.backend import counter
from warpsmith.execution.plan import ResolvedPlan, float32_precision

WARPSMITH = f"{os.environ['WARPSMITH_BIN']}/warpsmith"
RELEASE = pathlib.Path(__file__).resolve().parents[3] / "tests/compatibility/0.3"
DESCRIPTIONS = json.loads((RELEASE / "dropin-descriptions.json").read_text())
ROWS, WIDTH = 16, 64
CLOSE = {"rtol": 1e-4, "atol": 1e-4}


def evaluate(folder, suite, name, source):
    (folder / "suite.yaml").write_text(suite)
    (folder / "kernel.cu").write_text(source)
    words = ["eval", "suite.yaml", name, "kernel.cu", "--device=host", "--depth=verify", "--json"]
    done = subprocess.run([WARPSMITH, *words], cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, f"{suite}\n{done.stderr}{done.stdout[:2000]}"
    return json.loads(done.stdout)


def train(module):
    """Moves every weight far from its initial value, without telling autograd."""
    for parameter in module.parameters():
        parameter.data += 0.3 * torch.randn_like(parameter)
    return module


def gradients(module, x):
    x = x.clone().requires_grad_()
    loss = (module(x) * torch.linspace(-1, 2, WIDTH)).square().sum()
    return torch.autograd.grad(loss, [x, *module.parameters()])


@pytest.fixture
def launches(monkeypatch):
    """Holds one entry for each run of a kernel's plan."""
    counted, count = [], counter.count_call
    monkeypatch.setattr(counter, "count_call", lambda: counted.append(1) or count())
    return counted


@pytest.fixture(autouse=True)
def seed():
    torch.manual_seed(0)


class Block(nn.Module):
    def __init__(self, activation=functional.gelu):
        super().__init__()
        self.up, self.down = nn.Linear(WIDTH, WIDTH), nn.Linear(WIDTH, WIDTH, bias=False)
        self.norm, self.activation = nn.LayerNorm(WIDTH), activation

    def forward(self, x, scale: float = 2.0):
        return self.norm(x + scale * self.down(self.activation(self.up(x))))


@pytest.fixture
def description():
    """The plan has library steps, a reused temp, an empty grid, barriers and shared memory."""
    return DESCRIPTIONS["block"]


@pytest.fixture
def block():
    return train(Block())


@pytest.fixture
def fast(block, description):
    return dropin.apply(block, description)


def test_keeps_the_signature_and_the_state_dict(block, fast, launches):
    assert isinstance(fast, Block)
    assert inspect.signature(fast.forward) == inspect.signature(block.forward)
    other, x = train(Block()), torch.randn(ROWS, WIDTH)
    fast.load_state_dict(other.state_dict())
    assert list(fast.state_dict()) == list(block.state_dict())
    for result in (fast(x), fast(x=x), fast(x, 2.0), fast.eval()(x), fast(x.t().contiguous().t())):
        assert_close(result, other(x), **CLOSE)
    assert len(launches) == 5


def test_first_and_second_derivatives_are_the_originals(block, fast, launches):
    x = torch.randn(ROWS, WIDTH, requires_grad=True)
    assert_close(gradients(fast, x), gradients(block, x), rtol=1e-3, atol=1e-3)

    def second(module):
        [first] = torch.autograd.grad(module(x).square().sum(), x, create_graph=True)
        return torch.autograd.grad(first.square().sum(), [x, module.up.weight])

    assert_close(second(fast), second(block), rtol=1e-2, atol=1e-2)
    assert len(launches) == 2
    fast.recompute_gradients = False
    assert_close(gradients(fast, x), gradients(block, x), rtol=0, atol=0)
    assert len(launches) == 2


@pytest.mark.parametrize("tf32", [False, True])
def test_library_steps_run_under_the_users_tf32_setting(block, description, tf32, monkeypatch):
    seen, call = [], ResolvedPlan._call

    def recording(plan, step, *given):
        def routine(*operands, **settings):
            seen.append(torch.backends.cuda.matmul.allow_tf32)
            return step.routine(*operands, **settings)

        return call(plan, dataclasses.replace(step, routine=routine), *given)

    monkeypatch.setattr(ResolvedPlan, "_call", recording)
    with float32_precision(tf32):
        dropin.apply(block, description)(torch.randn(ROWS, WIDTH))
        assert set(seen) == {tf32} and torch.backends.cuda.matmul.allow_tf32 == tf32


def test_falls_back_outside_what_was_verified(block, fast, launches):
    x = torch.randn(ROWS, WIDTH)
    assert dropin.fallback_reason(fast, x) is None
    launches.clear()
    assert "shape" in dropin.fallback_reason(fast, x[:3])
    assert fast(x[:3]).equal(block(x[:3])) and fast(x, 3.0).equal(block(x, 3.0))
    assert copy.deepcopy(fast).double()(x.double()).equal(copy.deepcopy(block).double()(x.double()))
    with torch.autocast("cpu"):
        assert fast(x).equal(block(x))
    assert torch.vmap(fast)(x[None]).equal(torch.vmap(block)(x[None]))
    assert torch.export.export(fast, (x,)).module()(x).equal(block(x))
    hooks = [one.up.register_forward_hook(lambda *given: -given[2]) for one in (block, fast)]
    with hooks[0], hooks[1]:
        assert fast(x).equal(block(x))
    for owner, name, value in (("norm", "eps", 0.5), ("", "activation", torch.relu)):
        changed, plain = copy.deepcopy(fast), copy.deepcopy(block)
        for module in (changed, plain):
            setattr(module.get_submodule(owner), name, value)
        assert changed(x).equal(plain(x))
    assert not launches


def test_a_module_with_other_operations_never_gets_the_kernel(description, launches):
    other, x = Block(functional.silu), torch.randn(ROWS, WIDTH)
    for module in (other, nn.Linear(WIDTH, WIDTH)):
        with pytest.warns(UserWarning, match="runs no Warpsmith kernel"):
            assert dropin.apply(module, description)(x).equal(module(x))
    assert not launches


@pytest.mark.parametrize("backend", ["aot_eager", "inductor"])
def test_compiles_without_a_graph_break(block, fast, launches, backend):
    compiled = torch.compile(fast, backend=backend, fullgraph=True)
    x = torch.randn(ROWS, WIDTH)
    with torch.no_grad():
        assert_close(compiled(x), block(x), **CLOSE)
    assert len(launches) == 1
    if backend == "aot_eager":
        assert_close(gradients(compiled, x), gradients(block, x), rtol=1e-3, atol=1e-3)
        assert len(launches) == 2
        assert_close(compiled(x[:3]), block(x[:3]))
        assert_close(compiled.eval()(x), block(x), **CLOSE)
        assert len(launches) == 3


def test_survives_copies_pickling_and_threads(block, fast, launches):
    x = torch.randn(ROWS, WIDTH)
    independent = train(copy.deepcopy(fast))
    assert not independent(x).allclose(block(x))
    with torch.inference_mode():
        assert_close(pickle.loads(pickle.dumps(fast))(x), block(x), **CLOSE)
    with ThreadPoolExecutor(4) as pool:
        for result in pool.map(fast, [x] * 8):
            assert_close(result, block(x), **CLOSE)
    assert len(launches) == 10


def test_a_missing_compiler_is_a_warning(block, fast, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setenv("PATH", "")
    x = torch.randn(ROWS, WIDTH)
    with pytest.warns(UserWarning, match=r"needs g\+\+"):
        assert fast(x).equal(block(x))


def test_a_damaged_description_names_its_file(tmp_path):
    for text, message in (("{", "not valid JSON"), ("[]", "format 1"), ('{"format": 1}', "has no")):
        (tmp_path / "dropin.json").write_text(text)
        with pytest.raises(ValueError, match=f"dropin.json.*{message}"):
            dropin.apply(Block(), tmp_path / "dropin.json")


class Masked(nn.Module):
    def __init__(self):
        super().__init__()
        self.register_buffer("table", torch.linspace(0, 1, WIDTH))

    def forward(self, x, masks):
        return {"y": (x + self.table + masks[0]).exp() * masks[1], "weights": None}


def test_masks_and_tables_are_read_instead_of_recomputed(launches):
    module, x = Masked(), torch.randn(ROWS, WIDTH)
    causal = torch.ones(ROWS, WIDTH, dtype=torch.bool).tril()
    masks = (torch.zeros(ROWS, WIDTH).masked_fill(~causal, -torch.inf), causal)
    fast = dropin.apply(module, DESCRIPTIONS["masked"])
    module.table.mul_(-2)
    others = (masks[0].flip(0), torch.rand(ROWS, WIDTH) < 0.5)
    assert_close(fast(x, others), module(x, others))
    assert launches == [1]


def pick(x, index):
    return x * functional.nll_loss(x, index, reduction="none")[:, None]


def test_integers_outside_the_verified_range_reach_the_original(launches):
    x, index = torch.randn(ROWS, WIDTH), torch.randint(40, 60, (ROWS,))
    fast = dropin.apply(pick, DESCRIPTIONS["pick"])
    index[:2] = torch.tensor([0, WIDTH - 1])
    assert_close(fast(x, index), pick(x, index))
    assert launches == [1]
    index[0] = -100
    assert_close(fast(x, index), pick(x, index))
    with pytest.raises(IndexError):
        fast(x, index.abs())
    assert launches == [1]

    # An example with the marker has the kernel verified on it.
    fast = dropin.apply(pick, DESCRIPTIONS["pick_ignoring"])
    assert dropin.fallback_reason(fast, x, index) is None
    assert_close(fast(x, index), pick(x, index))


def test_training_mode_keeps_dropout_and_running_statistics(launches):
    module, x = nn.Sequential(nn.BatchNorm1d(WIDTH)), torch.randn(ROWS, WIDTH)
    fast = dropin.apply(copy.deepcopy(module), DESCRIPTIONS["batch_norm"])
    assert fast(x).equal(module(x)) and not launches
    assert_close(fast.state_dict(), module.state_dict())
    assert_close(fast.eval()(x), module.eval()(x))
    assert launches == [1]


def test_a_pickled_module_still_runs_its_kernel(launches):
    fast, x = (
        torch.load(RELEASE / "optimized-module.pt", weights_only=False),
        torch.randn(ROWS, WIDTH),
    )
    assert_close(fast(x), x, **CLOSE)
    assert_close(pickle.loads(pickle.dumps(fast))(x), x, **CLOSE)
    assert launches == [1, 1]


class Deep(nn.Module):
    def __init__(self):
        super().__init__()
        self.shifts = nn.ParameterList(torch.randn(1) for _ in range(33))

    def forward(self, x):
        return x + sum(shift * (index + 1) for index, shift in enumerate(self.shifts))


def test_packed_weights_are_never_stale(launches):
    module, x = Deep(), 100 * torch.randn(ROWS, WIDTH)
    for shift in module.shifts:
        shift.data.fill_(1)
    fast = dropin.apply(module, DESCRIPTIONS["deep"])
    for _ in range(2):
        train(module)
        assert_close(fast(x), module(x), rtol=1e-4, atol=1e-3)
    assert_close(gradients(fast, x), gradients(module, x), rtol=1e-3, atol=1e-1)
    assert len(launches) == 3


class Idle(nn.Module):
    """`shift` cancels, and `floor` has no effect until it grows beyond 1."""

    def __init__(self):
        super().__init__()
        self.shift, self.floor = nn.Parameter(torch.zeros(WIDTH)), nn.Parameter(torch.zeros(WIDTH))

    def forward(self, x):
        return torch.sigmoid(x + self.shift - self.shift) + torch.relu(self.floor - 1)


def test_an_ignored_weight_may_change_only_if_it_has_no_effect(launches):
    module, x = Idle(), torch.randn(ROWS, WIDTH)
    fast = dropin.apply(module, DESCRIPTIONS["idle"])
    module.shift.data.normal_()
    assert_close(fast(x), module(x))
    module.floor.data += 2
    assert_close(fast(x), module(x))
    assert launches == [1]


def scale_in_place(x, factor):
    return x.mul_(factor)


def test_an_argument_is_still_updated_in_place(launches):
    x, factor = torch.randn(ROWS, WIDTH), torch.randn(WIDTH)
    fast = dropin.apply(scale_in_place, DESCRIPTIONS["in_place"])
    updated = x.clone()
    assert fast(updated, factor.requires_grad_()) is updated and launches == [1]
    assert_close(updated, x * factor)
    assert_close(torch.autograd.grad(updated.sum(), factor)[0], x.sum(0))


def test_the_result_of_a_library_step_may_be_updated_in_place(launches):
    module, x = nn.Linear(WIDTH, WIDTH), torch.randn(2, ROWS, WIDTH)
    fast = dropin.apply(module, DESCRIPTIONS["linear"])
    found, expected = (gradients(nn.Sequential(m, nn.ReLU(True)), x) for m in (fast, module))
    assert_close(found, expected)
    assert launches == [1]


class Counting(Block):
    calls = 0

    def forward(self, x):
        self.calls += 1
        return super().forward(x)


def test_side_effects_happen_beside_the_kernel(description, launches):
    fast, x = dropin.apply(Counting(), description), torch.randn(ROWS, WIDTH)
    fast(x), fast(x)
    assert fast.calls == 2 and launches == [1, 1]


SCALE_SUITE = """suite: mine
tasks:
  - id: scale
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    scalars: {s: {dtype: float32, value: 1.5}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, s: float) -> Tensor:
          return torch.tanh(x) * s
    cases: {train: [{n: 1000}]}
"""
SCALE = """/* warpsmith
launches: [{kernel: scale, grid: "ceil_div(n, 64)", block: 64, args: "x, y, s, n"}]
*/
__global__ void scale(const float* x, float* y, float s, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  __syncthreads();
  if (s == -7) __trap();
  if (i < n) y[i] = tanhf(x[i]) * s;
}
"""


@pytest.fixture(scope="module")
def record(tmp_path_factory):
    folder = tmp_path_factory.mktemp("scale")
    (folder / "record.json").write_text(json.dumps(evaluate(folder, SCALE_SUITE, "scale", SCALE)))
    return folder / "record.json"


def test_load_kernel_has_the_gradients_of_the_reference(record):
    kernel = warpsmith.load_kernel(record, run_unverified=True)
    x = torch.randn(333, requires_grad=True)
    compiled = torch.compile(lambda x: kernel(x, s=3.0), backend="aot_eager", fullgraph=True)
    for result in (kernel(x, s=3.0), compiled(x)):
        assert_close(result, 3 * x.tanh())
        assert_close(torch.autograd.grad(result.sum(), x)[0], 3 * (1 - x.tanh().square()))
    assert_close(kernel(x.detach()[1:]), 1.5 * x[1:].tanh())
    assert kernel(torch.empty(0)).shape == (0,)
    with pytest.raises(TypeError, match="x is torch.float64"):
        kernel(x.double())


def test_load_kernel_runs_inside_inductors_cpp_wrapper(record):
    kernel, x = warpsmith.load_kernel(record), torch.randn(1000)
    compiled = torch.compile(lambda x: kernel(x).exp(), options={"cpp_wrapper": True})
    assert_close(compiled(x), (1.5 * x.tanh()).exp())


def test_a_trap_on_the_cpu_is_an_exception(record):
    with pytest.raises(RuntimeError, match="scale faulted: __trap"):
        warpsmith.load_kernel(record, run_unverified=True)(torch.randn(500), s=-7)


OPTIONAL = """/* warpsmith
launches: [{kernel: add, grid: 1, block: n, args: "x, bias, y, x_stride0"}]
*/
__global__ void add(const float* x, const float* bias, float* y, int stride) {
  y[threadIdx.x] = x[threadIdx.x * stride] + (bias ? bias[threadIdx.x] : 0);
}
"""


def test_load_kernel_passes_strides_and_omitted_inputs():
    x, bias, y = ({"name": name, "dtype": "float32", "shape": ["n"]} for name in ("x", "bias", "y"))
    inputs = [x | {"strides": ["step"]}, bias | {"present": "has_bias"}]
    task = {"inputs": inputs, "scalars": [], "outputs": [y], "precision": "full"}
    task |= {"cuda_cases": [], "host_cases": []}
    kernels = [{"name": "add", "parameters": ["pointer"] * 3 + ["int32"]}]
    kernel = warpsmith.load_kernel(
        {"task": task, "candidate": OPTIONAL, "evaluation": {"kernels": kernels}},
        run_unverified=True,
    )
    data = torch.randn(24)
    for given in (data[::3], data[:8], data[1::3], data[::3]):
        assert_close(kernel(given, None), given)
        assert_close(kernel(given, data[16:]), given + data[16:])
