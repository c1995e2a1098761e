"""A search leaves the user's tensors, optimizers and generators alone."""

import contextlib
import copy

import numpy as np
import pytest
import torch
from torch import nn

from warpsmith.backend import graph_copy, internals, modules
from warpsmith.backend.capture import call_with
from warpsmith.backend.user_state import find_outside_state, preserved
from warpsmith.compile_backend import _training_step


def with_trials(graph, inputs):
    """A back end that runs a graph as a search does, and then leaves it to eager PyTorch."""
    function, tensors = graph_copy.function_of_tensors(graph, inputs)
    with torch.random.fork_rng(), torch.set_grad_enabled(torch.is_grad_enabled()):
        for _ in range(2):
            _training_step(tensors)(function)
    return graph.forward


@pytest.mark.parametrize("inlines", [True, False])
def test_trials_of_a_training_step_write_only_to_copies(inlines):
    torch.manual_seed(0)
    start, x = nn.Sequential(nn.Linear(8, 8), nn.BatchNorm1d(8)), torch.randn(4, 8)
    states = []
    for compile in (lambda same: same, lambda f: torch.compile(f, backend=with_trials)):
        module = copy.deepcopy(start)
        optimizer = torch.optim.AdamW(module.parameters(), lr=0.1)
        with internals.isolated(), torch._dynamo.config.patch(inline_inbuilt_nn_modules=inlines):
            compile(module)(x).tanh().sum().backward()
            compile(optimizer.step)()
        gradients = [parameter.grad for parameter in module.parameters()]
        states.append((module.state_dict(), optimizer.state_dict()["state"], gradients))
    torch.testing.assert_close(*states)


def test_a_graph_with_a_collective_is_not_searched():
    graph = torch.fx.Graph()
    reduce = torch.ops._c10d_functional.all_reduce.default
    graph.output(graph.call_function(reduce, (graph.placeholder("x"), "sum", "0")))
    module = torch.fx.GraphModule(nn.Module(), graph)
    assert "other ranks" in graph_copy.uncopyable_state(module, [torch.ones(1)])
    plain = torch.fx.symbolic_trace(nn.ReLU())
    assert graph_copy.uncopyable_state(plain, [torch.ones(1), 3]) is None
    assert "cannot be copied" in graph_copy.uncopyable_state(plain, [object()])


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
