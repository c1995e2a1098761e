"""Outputs and gradients follow a changing Python number, whatever its use, source and type."""

import itertools

import pytest
import torch
from handwritten_entries import GATE, WIDTH, Gate, entry_for, gate_region
from random_modules import SCALAR_SOURCES, SCALAR_USES, SCALAR_VALUES, ScalarUser
from torch.testing import assert_close

from warpsmith import dropin
from warpsmith.backend import kernel_calls
from warpsmith.backend.internals import dynamo

CASES = [
    (use, kind, SCALAR_SOURCES[(index + shift) % len(SCALAR_SOURCES)])
    for index, use in enumerate(SCALAR_USES)
    for shift, kind in enumerate(SCALAR_VALUES)
]


@pytest.fixture(scope="module", params=["eager", "inductor"])
def description(request):
    compile = request.param == "inductor"
    return dropin.describe([entry_for(gate_region(compile), GATE)], compile=compile)


@pytest.mark.parametrize(("use", "kind", "source"), CASES)
def test_a_module_keeps_its_kernel_and_follows_the_number(description, use, kind, source):
    plain, x = ScalarUser(Gate(), use, source), torch.randn(4, WIDTH)
    fast, before = dropin.apply(plain, description), kernel_calls()
    with dynamo.isolated(), torch.no_grad():
        for value in SCALAR_VALUES[kind]:
            found, expected = (one(x, *one.set_scalar(value)) for one in (fast, plain))
            assert_close(found, expected, rtol=1e-4, atol=1e-4)
    assert kernel_calls() == before + len(SCALAR_VALUES[kind])


@pytest.mark.parametrize(
    ("use", "source"), list(itertools.product(["epsilon", "checkpoint"], SCALAR_SOURCES))
)
def test_gradients_follow_a_float(use, source):
    def step(module, value):
        result = module(x, *module.set_scalar(value))
        return result, torch.autograd.grad(result.square().sum(), x)

    plain, x = ScalarUser(torch.nn.Identity(), use, source), torch.randn(4, 8, requires_grad=True)
    fast = dropin.apply(plain, dropin.describe([], compile=True))
    with dynamo.isolated():
        for value in SCALAR_VALUES["float"]:
            assert_close(step(fast, value), step(plain, value), rtol=1e-4, atol=1e-4)
