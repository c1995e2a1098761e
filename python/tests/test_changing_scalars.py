"""An optimized module follows Python numbers that change between calls.

tests/full/test_backend_scalars.py covers every use, source and type of a number.
"""

import pytest
import torch
from random_modules import SCALAR_VALUES, ScalarUser
from torch.testing import assert_close

from warpsmith import dropin
from warpsmith.backend import compilation
from warpsmith.backend.internals import dynamo


@pytest.fixture(autouse=True)
def fresh_state():
    with dynamo.isolated():
        yield


def test_the_compilers_cache_supplies_no_graph_with_an_earlier_float():
    def product(x, scale):
        return torch.addmm(x, x * scale, x, alpha=scale)

    fast, x = dropin.apply(product, dropin.describe([], compile=True)), torch.randn(4, 4)
    for scale in SCALAR_VALUES["float"]:
        assert_close(fast(x, scale), product(x, scale))


@pytest.mark.parametrize("use", ["remainder", "power"])
def test_gradients_follow_an_integer_that_pytorch_cannot_keep_symbolic(use):
    def step(module, value):
        result = module(x, value)
        return result, torch.autograd.grad(result.sum(), x)

    def backend(graph, inputs):
        dynamo.note_frame()
        return compilation.run_eagerly(
            graph, inputs, lambda one, _: compilation.eager_function(one)
        )

    plain = ScalarUser(torch.nn.Identity(), use, "argument")
    fast, x = torch.compile(plain, backend=backend), torch.randn(4, 4, requires_grad=True)
    for value in SCALAR_VALUES["int"]:
        assert_close(step(fast, value), step(plain, value))


@pytest.mark.parametrize(
    ("use", "graphs"), [("beside_alpha", 4), ("remainder", 4), ("quotient", 2)]
)
def test_a_float_becomes_a_constant_only_where_a_tensor_cannot_replace_it(use, graphs):
    compiled = []

    def build(graph, is_backward):
        compiled.append(graph)
        return compilation.eager_function(graph)

    def backend(graph, inputs):
        dynamo.note_frame()
        return compilation.run_eagerly(graph, inputs, build)

    module, x = ScalarUser(torch.nn.Identity(), use, "argument"), torch.randn(4, 4)
    fast = torch.compile(module, backend=backend)
    for scale in SCALAR_VALUES["float"]:
        assert_close(fast(x, scale), module(x, scale))
    assert len(compiled) == graphs
