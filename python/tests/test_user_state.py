"""A search leaves the user's tensors, optimizers and generators alone."""

import contextlib
import copy

import numpy as np
import pytest
import torch
from torch import nn

from warpsmith.backend import modules
from warpsmith.backend.capture import call_with
from warpsmith.backend.user_state import find_outside_state, preserved


@pytest.mark.parametrize("fails", [False, True])
def test_state_that_only_a_closure_reaches_is_restored(fails):
    cache, generator = torch.zeros(4, 8), torch.Generator().manual_seed(1)
    norm, weight = nn.BatchNorm1d(8), torch.ones(8, requires_grad=True)

    def function(x):
        cache.data[1:3].add_(torch.rand(8, generator=generator) + np.random.rand())
        norm(x * weight).square().sum().backward()
        if fails:
            raise ValueError

    def state():
        numpy_position = np.random.get_state()[2]
        return cache, generator.get_state(), norm.state_dict(), numpy_position, weight.grad is None

    before, call = copy.deepcopy(state()), call_with([torch.randn(4, 8)], {})
    module = modules.plain_copy(function)
    find_outside_state(module, [call])
    torch.testing.assert_close(state(), before, rtol=0, atol=0)
    trial = modules.plain_copy(module)
    with contextlib.suppress(ValueError), preserved(trial):
        call(trial)
    torch.testing.assert_close(state(), before, rtol=0, atol=0)


def test_a_function_that_the_user_has_compiled_still_compiles():
    graphs, x = [], torch.randn(4)
    compiled = torch.compile(lambda y: y.sin(), backend=lambda graph, _: graphs.append(1) or graph)
    find_outside_state(modules.plain_copy(lambda y: compiled(y)), [call_with([x], {})])
    compiled(x)
    assert graphs == [1]
