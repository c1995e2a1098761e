"""The back end returns eager's gradients for graphs that PyTorch's own compiler gets wrong."""

import pytest
import torch
from torch.nn import functional
from torch.testing import assert_close
from torch.utils.checkpoint import checkpoint

from warpsmith.backend import capture, compilation
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.internals import dynamo, inductor
from warpsmith.dropin import module as dropin

# The trace of each of these omits a copy of its gradient, if the fake gradient is contiguous.
READING_STRIDES = {
    "group_norm": lambda x: functional.group_norm(x, 2),
    "view_as_real": lambda x: torch.view_as_real(torch.complex(x, x.cos())),
    "weight_norm": lambda x: torch._weight_norm(x, x[:, :1, :1].exp(), 0),
    "as_strided_scatter": lambda x: x.as_strided_scatter(x[0].cos(), (4, 4), (4, 1), 5),
}


@pytest.fixture(autouse=True)
def fresh_state():
    with dynamo.isolated():
        yield


def gradient(function, x):
    result = function(x)
    return torch.autograd.grad(result, x, torch.arange(result.numel()).view(result.shape).cos())


def behind_an_elu(name):
    """The real gradient of `elu` has the strides of its argument, and the fake one its input's."""
    return lambda x: functional.elu(READING_STRIDES[name](x)).transpose(1, -1).contiguous()


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("name", READING_STRIDES)
def test_an_operator_gets_its_traced_layout(name, dynamic):
    def backend(graph, inputs):
        dynamo.note_frame()
        return compilation.run_eagerly(graph, inputs, Compiler([], compile=False)._eager_function)

    torch.manual_seed(0)
    function, x = behind_an_elu(name), torch.randn(3, 4, 4, requires_grad=True)
    fast = torch.compile(function, backend=backend, dynamic=dynamic, fullgraph=True)
    assert_close(gradient(fast, x), gradient(function, x))


def test_a_recorded_call_has_eagers_gradient():
    torch.manual_seed(0)
    function, x, found = behind_an_elu("weight_norm"), torch.randn(3, 4, 4, requires_grad=True), []
    calls = [lambda recorded: found.append(gradient(recorded, x))]
    capture.capture(function, calls, compile=False, dynamic=False)
    assert_close(found[-1], gradient(function, x))


def test_a_scatter_runs_after_its_target_is_filled_whatever_plain_inductor_has_cached():
    def function(x):
        y = x - x.max(-1, keepdim=True).values / 2
        return y.sum(-1).flatten()[:, None] + y.transpose(0, 1).tanh().flatten(0, 1)

    torch.manual_seed(0)
    x = torch.randn(2, 16, 7, requires_grad=True)
    gradient(torch.compile(function), x)
    found = gradient(torch.compile(function, backend=Compiler([], compile=True)), x)
    assert_close(found, gradient(function, x))


def shifted(x):
    """Inductor keeps this sum in float32, and recomputes it in the backward pass."""
    return x + x[:, :1] / 4


EXTREMES = [
    lambda x: shifted(x).masked_fill(torch.arange(33) % 3 == 0, -torch.inf).amax(-1),
    lambda x: shifted(x).t().amin(0),
    lambda x: shifted(x).max().expand(16),
    lambda x: shifted(x).norm(torch.inf, -1),
    lambda x: checkpoint(lambda x: shifted(x).amax(-1), x, use_reentrant=False),
]


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float16])
def test_a_16_bit_maximum_finds_its_elements(dtype):
    def function(x):
        return torch.stack([extreme(part) for extreme, part in zip(EXTREMES, x, strict=True)])

    backend = Compiler([], compile=True)
    torch.manual_seed(0)
    x = torch.randn(len(EXTREMES), 16, 33, dtype=dtype, requires_grad=True)
    with inductor.without_autograd_cache():
        found = gradient(torch.compile(function, backend=backend, fullgraph=True), x)
    assert_close(found, gradient(function, x), atol=0.02, rtol=0.02)


ROUND_TRIPS = [
    lambda x: x - x.bfloat16().float(),
    lambda x: x - x.half(),
    lambda x: x - x.half().t().to(torch.float32).t(),
    lambda x: x - x.to(torch.float8_e4m3fn).type_as(x),
    lambda x: x - checkpoint(lambda x: x.bfloat16().float(), x, use_reentrant=False),
]


def test_a_conversion_to_a_narrower_float_and_back_rounds():
    def function(x):
        return torch.stack([trip(part) for trip, part in zip(ROUND_TRIPS, x, strict=True)])

    torch.manual_seed(0)
    x = torch.randn(len(ROUND_TRIPS), 8, 16, requires_grad=True)
    fast = torch.compile(function, backend=Compiler([], compile=True), fullgraph=True)
    assert fast(x).equal(function(x))
    assert_close(*(torch.autograd.grad(each(x).sum(), x) for each in (fast, function)))


def test_an_optimized_module_takes_batched_gradients():
    class Gate(torch.nn.Module):
        def forward(self, x):
            return (x.tanh() * (2 * x).sigmoid()).sum(1)

    def derivatives(module):
        y, rows = module(x), torch.eye(3)
        return (
            torch.autograd.grad(y, x, rows, is_grads_batched=True, retain_graph=True),
            torch.autograd.grad(y, x, rows[0]),
            torch.autograd.functional.jacobian(module, x, vectorize=True),
            torch.autograd.functional.hessian(lambda x: module(x).prod(), x, vectorize=True),
        )

    torch.manual_seed(0)
    x = torch.randn(3, 8, requires_grad=True)
    fast = dropin.apply(Gate(), dropin.describe([], compile=True))
    assert "Compiled" in fast(x).grad_fn.name()
    assert_close(derivatives(fast), derivatives(Gate()))
