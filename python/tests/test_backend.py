"""Regions, capture, the store and the returned module, with the rest of each graph run eagerly.

tests/full/test_backend_inductor.py covers Inductor, and tests/full/test_backend_models.py models.
"""

import copy
import dataclasses
import functools
import inspect
import json
import pickle
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest
import torch
from handwritten_entries import GATE, WIDTH, Gate, entry_for, gate_region, regions_of
from torch import nn
from torch.testing import assert_close

from warpsmith import dropin
from warpsmith.backend import dispatch, kernel_calls, modules
from warpsmith.backend.capture import call_with, capture
from warpsmith.backend.internals import dynamo, effects, inductor
from warpsmith.backend.store import Entry, Store
from warpsmith.execution.plan import float32_precision
from warpsmith.optimizer.ranges import SizeRange
from warpsmith.optimizer.region_task import RegionTask

pytestmark = pytest.mark.filterwarnings("error:.*Warpsmith")


@pytest.fixture(autouse=True)
def fresh_state():
    torch.manual_seed(0)
    with dynamo.isolated():
        yield


@pytest.fixture(scope="module")
def region():
    return gate_region()


@pytest.fixture(scope="module")
def description(region):
    with torch.no_grad():
        found = capture(
            Gate(), [call_with([torch.randn(4, WIDTH)], {})], compile=False, dynamic=False
        )
    return dropin.describe([entry_for(region, GATE)], compile=False, guards=found.guards)


def kernels_run(fast, plain, *args, **kwargs):
    """Compares two modules without gradients, and returns the number of kernel calls."""
    before = kernel_calls()
    with torch.no_grad():
        assert_close(fast(*args, **kwargs), plain(*args, **kwargs))
    return kernel_calls() - before


def compiled(module, store, dynamic=None, **options):
    options = {"store": store.path, "compile": False} | options
    return torch.compile(module, backend="warpsmith", dynamic=dynamic, options=options)


def test_a_key_holds_operations_dtypes_and_layouts_but_no_size():
    def activate(x):
        return torch.relu(x * 0.5) + 1

    x = torch.randn(2, 3, 4, 5)
    [symbolic] = regions_of(activate, x)
    assert symbolic.inputs[0].shape == ("n0", "3", "4", "5")
    static = functools.partial(regions_of, dynamic=False)
    [larger] = static(activate, torch.randn(7, 3, 4, 6))
    assert larger.key == symbolic.key and larger.id != symbolic.id
    assert symbolic.solve(larger.slots({})) is None
    others = [x.half(), x.contiguous(memory_format=torch.channels_last)]
    assert len({symbolic.key, *(static(activate, other)[0].key for other in others)}) == 3
    # A changed key leaves every stored kernel unused.
    assert symbolic.key == "eaac16bd8ed543bea582"


def test_no_region_forces_random_operations_out_of_order():
    def draw(x):
        early = (x @ x).tanh()
        return torch.bernoulli(early.sigmoid()), early.exp() * torch.rand(x.shape)

    regions = regions_of(draw, torch.randn(4, 4), dynamic=False)
    [first] = [region for region in regions if "sigmoid" in region.operations]
    assert "mul" not in first.operations


def test_sorting_keeps_the_order_of_random_operations():
    graph = torch.fx.Graph()
    x = graph.placeholder("x")
    first, second = (graph.call_function(torch.rand_like, (x,)) for _ in range(2))
    first.args = (region := graph.call_function(torch.tanh, (x,)),)
    output = graph.output((first, second))
    inductor.sort_topologically(graph, [first, second])
    assert list(graph.nodes) == [x, region, first, second, output]


@torch._inductor.config.patch(fallback_random=True)
def test_a_backward_pass_repeats_no_dropout(region, tmp_path):
    def drop(x, scale):
        return nn.functional.dropout(x * scale, 0.25) * 2

    (store := Store(tmp_path)).add(entry_for(region, GATE))
    states = []
    for function in (drop, compiled(drop, store)):
        torch.manual_seed(0)
        function(*(torch.ones(8, requires_grad=True) for _ in range(2))).sum().backward()
        states.append(torch.get_rng_state())
    assert states[0].equal(states[1])


def test_attention_leaves_the_regions_around_it():
    def attend(x):
        return nn.functional.scaled_dot_product_attention(x, x, x).tanh() * 2

    regions = regions_of(attend, torch.randn(2, 3, 4, 8), dynamic=False)
    assert any("tanh" in region.operations for region in regions)


class Counting(nn.Module):
    def __init__(self):
        super().__init__()
        self.calls, self.norm = 0, nn.BatchNorm1d(WIDTH)
        self.layers = nn.Sequential(
            *(m for _ in "ab" for m in (nn.Linear(WIDTH, WIDTH), nn.GELU()))
        )

    def forward(self, x):
        self.calls += 1
        return nn.functional.dropout(self.layers(self.norm(x.mul_(2))))


def test_capturing_a_training_step_merges_regions_and_changes_nothing():
    module, x = Counting(), torch.randn(4, WIDTH)
    module.norm.weight.grad = gradient = torch.ones(WIDTH)
    optimizer = torch.optim.Adam(module.parameters())
    before, rng = copy.deepcopy((module.state_dict(), x)), torch.get_rng_state()

    def step(model):
        call_with([x], {})(model).sum().backward()
        optimizer.step()

    found = capture(module, [step], compile=False, dynamic=False)
    assert_close((module.state_dict(), x), before, rtol=0, atol=0)
    assert module.norm.weight.grad is gradient and gradient.eq(1).all()
    assert module.norm.bias.grad is None and not optimizer.state and module.calls == 0
    assert torch.get_rng_state().equal(rng)
    [gelu] = [one for one in found.regions if one.region.operations == ["gelu"]]
    assert (gelu.uses, gelu.origin, gelu.backward) == (2, "layers.1", False)
    assert_close(gelu.samples[0].inputs[0], module.layers[0](module.norm(2 * x)))
    assert any(one.backward for one in found.regions) and 0 < gelu.seconds < found.seconds


def test_each_size_runs_the_narrowest_verified_kernel_or_none(region, tmp_path):
    store, module = Store(tmp_path), Gate()
    store.add(entry_for(region, GATE, 1, 16))
    store.add(entry_for(region, "0", 6, 7))  # Its wrong result shows where it runs.
    fast = compiled(module, store)
    sizes = (4, 9, 17, 16, 1, 40)
    assert [kernels_run(fast, module, torch.randn(n, WIDTH)) for n in sizes] == [1, 1, 0, 1, 1, 0]
    with torch.no_grad():
        assert_close(fast(torch.randn(6, WIDTH)), module.down.bias.expand(6, WIDTH))


def test_a_kernel_that_is_wrong_between_its_cases_leaves_that_size_to_pytorch(region, tmp_path):
    store, module, x = Store(tmp_path), Gate(), torch.randn(6, WIDTH)
    store.add(entry_for(region, "0"))
    fast = compiled(module, store)
    with pytest.warns(UserWarning, match="differs from PyTorch"):
        assert [kernels_run(fast, module, x) for _ in range(2)] == [1, 0]


def test_a_declared_range_falls_back_without_a_guard(region, tmp_path):
    store, module, x = Store(tmp_path), Gate(), torch.randn(4, WIDTH)
    store.add(entry_for(region, GATE, 1, 16))
    torch._dynamo.mark_dynamic(x, 0, min=2, max=100)
    fast = compiled(module, store)
    assert [kernels_run(fast, module, given) for given in (x, torch.randn(50, WIDTH))] == [1, 0]


def test_dynamic_true_keeps_floats_constant_until_they_change(region, tmp_path):
    store, module, x = Store(tmp_path), Gate(), torch.randn(4, WIDTH)
    store.add(entry_for(region, GATE))
    fast = compiled(module, store, dynamic=True)
    assert [kernels_run(fast, module, *given) for given in ([x], [x[:3]])] == [1, 1]
    module.temperature = 0.5
    assert kernels_run(fast, module, x) == 0


def test_a_slower_kernel_runs_only_on_request(region, tmp_path):
    store, module, x = Store(tmp_path), Gate(), torch.randn(4, WIDTH)
    store.add(entry_for(region, GATE, faster_than=("compile",)))
    assert kernels_run(compiled(module, store), module, x) == 0
    assert kernels_run(compiled(module, store, keep_slower=True), module, x) == 1
    with pytest.raises(Exception, match="option `evaluations`.*cannot be -1"):
        compiled(module, store, evaluations=-1)(x)


def test_damaged_and_foreign_entries_warn_once_each(region, tmp_path):
    store, entry = Store(tmp_path), entry_for(region, GATE, device="NVIDIA H100")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(store.add, [entry] * 8))
    [path] = tmp_path.glob("*/*")
    text = path.read_text()
    damaged = [text[:99], text.replace("tanhf", "sinhf"), text.replace(": 1,", ": 9,", 1), "[]"]
    for index, content in enumerate(damaged):
        path.with_name(f"{index}.json").write_text(content)
    module = Gate()
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        fast = compiled(module, store)
        assert [kernels_run(fast, module, torch.randn(n, WIDTH)) for n in (4, 5)] == [0, 0]
    messages = [str(one.message) for one in caught if "Warpsmith" in str(one.message)]
    causes = ["0.json", "checksum", "format 1", "format 1", "NVIDIA H100"]
    assert all(cause in message for cause, message in zip(causes, messages, strict=True))
    assert Entry.from_json(json.loads(text)).name == store.entries()[0].name == entry.name


def test_the_module_keeps_its_class_and_survives_copies(description):
    module, x = Gate(), torch.randn(4, WIDTH)
    fast = dropin.apply(module, description)
    assert isinstance(fast, Gate) and repr(fast) == repr(module)
    assert inspect.signature(fast.forward) == inspect.signature(module.forward)
    fast.load_state_dict(Gate().state_dict())
    for other in (fast, copy.deepcopy(fast), pickle.loads(pickle.dumps(fast))):
        assert kernels_run(other, module, x) == 1
    with ThreadPoolExecutor(4) as pool, torch.no_grad():
        assert_close(list(pool.map(torch.no_grad()(fast), [x] * 8)), [module(x)] * 8)
        assert dropin.fallback_reason(fast, x) is None
    seen = []
    fast.up.register_forward_hook(lambda *_: seen.append(1))
    assert kernels_run(fast, module, x) == 1 and seen == [1]


@pytest.mark.parametrize(
    ("rows", "arguments", "attributes", "cause"),
    [
        (4, {"scale": 5.0}, {}, "`scale` was not passed"),
        (4, {}, {"temperature": 0.5}, "`self.temperature` is not 2.0"),
        (99, {}, {}, r"the shape of `x` is not \[4, 32\]"),
    ],
)
def test_the_first_call_without_a_kernel_names_its_cause(
    description, rows, arguments, attributes, cause
):
    module, x = Gate(), torch.randn(rows, WIDTH)
    vars(module).update(attributes)
    fast = dropin.apply(module, description)
    with pytest.warns(UserWarning, match=f"Gate runs no Warpsmith kernel: {cause}") as caught:
        assert kernels_run(fast, module, x, **arguments) == 0
    # Other code may warn during the call too.
    assert [one.filename for one in caught if "Warpsmith" in str(one.message)] == [__file__]
    assert kernels_run(fast, module, x, **arguments) == 0


@pytest.mark.parametrize("kind", ["module", "function"])
def test_different_optimized_targets_share_no_recompilation_limit(kind):
    def target(factor):
        if kind == "module":
            return type("Scale", (nn.Module,), {"forward": lambda _, x: x * factor})()

        def scale(x):
            return x * factor

        scale.__name__ = f"scale_{factor}"
        return scale

    with torch._dynamo.config.patch(recompile_limit=2):
        for rank in range(1, 5):
            routed, x = modules.routed_copy(target(rank), None), torch.ones([2] * rank)
            assert_close(torch.compile(routed, backend="eager", fullgraph=True)(x), x * rank)


def test_transforms_run_the_original(description):
    module, x = Gate(), torch.randn(4, WIDTH)
    fast = dropin.apply(module, description)
    with pytest.warns(UserWarning, match="torch.func"):
        assert torch.vmap(fast)(x[None]).equal(torch.vmap(module)(x[None]))
    assert torch.export.export(fast, (x,)).module()(x).equal(module(x))
    if hasattr(torch.jit, "trace"):  # The newest PyTorch has removed it.
        assert torch.jit.trace(fast, x)(x).equal(module(x))


@dataclasses.dataclass
class Extras:
    gate: torch.Tensor


class Echo(nn.Module):
    def __init__(self):
        super().__init__()
        self.register_buffer("previous", torch.zeros(2, 4, 3, 3))

    def forward(self, x):
        y = torch.tanh(x + self.previous)
        self.previous.copy_(x)
        return Extras(y)


def test_side_effects_layouts_and_objects_are_the_originals():
    def images():
        return torch.randn(2, 4, 3, 3).contiguous(memory_format=torch.channels_last)

    module = Echo().to(memory_format=torch.channels_last)
    [region] = regions_of(module, images(), dynamic=False)
    entry = entry_for(region, "tanhf(x0[i] + x1[i])")
    fast = dropin.apply(copy.deepcopy(module), dropin.describe([entry], compile=False))
    before = kernel_calls()
    for x in (images(), images()):
        assert_close(fast(x).gate, module(x).gate, check_stride=True)
    assert kernel_calls() == before + 2


def affine(x):
    return x * 2.0 + 1.0


def test_a_channels_last_output_may_be_updated_in_place():
    x = torch.randn(2, 4, 3, 3).contiguous(memory_format=torch.channels_last).requires_grad_()
    [region] = regions_of(affine, x, dynamic=False)
    description = dropin.describe([entry_for(region, "x0[i] * 2 + 1")], compile=False)
    fast, before = dropin.apply(affine, description), kernel_calls()
    assert_close(*(torch.autograd.grad(f(x).relu_().sum(), x) for f in (fast, affine)))
    assert kernel_calls() == before + 1


class Critic(nn.Module):
    """It updates buffers, and its results are views of one intermediate tensor."""

    def __init__(self):
        super().__init__()
        self.gate, self.norm = Gate(), nn.BatchNorm1d(WIDTH)

    def forward(self, x, noisy=False):
        return nn.functional.dropout(self.norm(self.gate(x)).tanh(), training=noisy).chunk(2, 1)


def test_second_derivatives_are_the_originals(description):
    module, x = Critic().double(), torch.randn(4, WIDTH, dtype=torch.double, requires_grad=True)
    fast = dropin.apply(copy.deepcopy(module), description)

    def penalty(critic, **arguments):
        torch.manual_seed(1)
        loss = (critic(x, **arguments)[0] * critic(x * 2, **arguments)[1]).sum()
        [first] = torch.autograd.grad(loss, x, create_graph=True)
        second = torch.autograd.grad(first.square().sum(), [x, *critic.parameters()])
        return first, second, critic.state_dict()

    with pytest.warns(UserWarning, match="`x` is not a tensor without gradients"):
        assert_close(penalty(fast), penalty(module))
    assert_close(penalty(fast, noisy=True), penalty(module, noisy=True))
    assert "draws random numbers" in dropin.fallback_reason(fast, x, noisy=True)

    fast = dropin.apply(module, description | {"trains": True, "guards": {}})
    with pytest.raises(RuntimeError, match="random numbers.*recompute_gradients = False"):
        penalty(fast, noisy=True)
    fast.recompute_gradients = False
    with pytest.warns(UserWarning, match="`recompute_gradients` is False"):
        assert penalty(fast, noisy=True)[0].requires_grad


def test_an_overwritten_argument_has_second_derivatives(description):
    def second(function):
        argument = x * 2
        loss = (function(argument) * argument).sum()
        [first] = torch.autograd.grad(loss, x, create_graph=True)
        return first, torch.autograd.grad(first.square().sum(), x)

    def overwrite(x):
        return x.tanh_().exp()

    x = torch.randn(4, WIDTH, requires_grad=True)
    with pytest.warns(UserWarning, match="overwrites an argument"):
        assert_close(second(dropin.apply(overwrite, description)), second(overwrite))


@pytest.mark.parametrize("dropout", [0.0, 0.5])
def test_attention_is_random_only_with_dropout(dropout):
    def attend(x):
        return nn.functional.scaled_dot_product_attention(x, x, x, dropout_p=dropout)

    def backend(graph, inputs):
        found.append(effects.side_effects(graph, inputs))
        return graph.forward

    found = []
    torch.compile(attend, backend=backend, dynamic=True)(torch.randn(2, 3, 4, 8))
    assert found == [(dropout > 0, [])]


@pytest.mark.parametrize("tf32", [False, True])
def test_only_results_of_tf32_products_get_a_wider_tolerance(tf32):
    x = torch.randn(4, 4)
    call = call_with([x, x.cos()], {})
    found = capture(lambda a, b: (a @ b, a.exp() + 1), [call], compile=False, dynamic=False)
    tasks = {}
    for one in found.regions:
        with float32_precision(tf32):
            task = RegionTask("t", one.region, SizeRange.static(one.samples[0]), "cuda")
        tasks[one.is_whole_graph] = "tf32" in task.suite(), [out["rtol"] for out in task.outputs]
    assert tasks == {True: (tf32, [1e-2 if tf32 else 1e-4, 1e-4]), False: (False, [1e-4])}


@pytest.mark.parametrize("tf32", [False, True])
def test_a_convolutions_task_and_kernel_follow_the_setting_for_tf32(tf32):
    x, weight = torch.randn(1, 2, 4, 4), torch.randn(2, 2, 1, 1)
    call = call_with([x, weight], {})
    found = capture(lambda a, b: torch.conv2d(a, b).relu(), [call], compile=False, dynamic=False)
    [whole] = [one for one in found.regions if one.is_whole_graph]
    entry = entry_for(whole.region, "0", policy="model", device="NVIDIA H200")
    with float32_precision(tf32):
        task = RegionTask("t", whole.region, SizeRange.static(whole.samples[0]), "cuda")
        assert ("precision: full" in task.suite()) == dispatch._forbids_tf32_of(entry) == (not tf32)


def test_a_models_kernel_for_tf32_runs_only_while_tf32_is_allowed():
    x = torch.randn(4, 4)
    [region] = regions_of(torch.mm, x, x.clone(), dynamic=False)
    entry = entry_for(region, "0", policy="model")  # Its wrong result shows where it runs.
    entry.record["judged"]["task"]["precision"] = "tf32"
    fast = dropin.apply(torch.mm, dropin.describe([entry], compile=False))
    with float32_precision(tf32=True):
        assert not fast(x, x.cos()).any()
    with float32_precision(tf32=False), pytest.warns(UserWarning, match="no Warpsmith kernel"):
        assert fast(x, x.cos()).equal(x @ x.cos())


@pytest.mark.parametrize(
    "choose",
    [
        lambda: torch.set_float32_matmul_precision("medium"),
        lambda: setattr(torch.backends.cuda.matmul, "fp32_precision", "tf32"),
        lambda: setattr(torch.backends.cudnn.rnn, "fp32_precision", "ieee"),
        lambda: setattr(torch.backends.cudnn, "allow_tf32", False),
    ],
)
def test_every_tf32_setting_is_left_as_it_was_found(choose):
    def settings():
        backends, cudnn = torch.backends, torch.backends.cudnn
        owners = (backends.cuda.matmul, backends.mkldnn.matmul, cudnn.conv, cudnn.rnn)
        found = [owner.fp32_precision for owner in owners]
        for getter in (torch.get_float32_matmul_precision, lambda: cudnn.allow_tf32):
            try:
                found.append(getter())
            except RuntimeError:
                found.append("mixed")
        return found

    defaults = settings()
    with float32_precision(tf32=False):
        choose()
        chosen = settings()
        for tf32 in (False, True):
            with float32_precision(tf32):
                assert torch.backends.cuda.matmul.allow_tf32 == tf32
            assert settings() == chosen
    assert settings() == defaults
