"""The back end only describes its graphs, and survives every failure of the search process.

tests/full/test_backend_search.py runs further real searches.
"""

import copy
import pickle
import warnings

import pytest
import torch
from handwritten_entries import WIDTH, Gate
from torch import nn
from torch.testing import assert_close
from torch.utils.checkpoint import checkpoint

from warpsmith import compile_backend
from warpsmith.backend import description, kernel_calls
from warpsmith.backend.internals import dynamo
from warpsmith.optimizer import search_process
from warpsmith.optimizer.graph_calls import capture_graphs


@pytest.fixture(autouse=True)
def fresh_state():
    search_process.stop()
    compile_backend._warn_of_failed_search.cache_clear()
    with dynamo.isolated():
        yield


def described(function, *inputs, run=lambda compiled, *inputs: compiled(*inputs)):
    """Returns the graphs and the values that a search process would receive."""
    found = []

    def backend(module, given):
        graphs, values = description.describe(module, given, False, {})
        copies = [None if one is None else one.detach().clone() for one in values]
        found.append((pickle.loads(pickle.dumps(graphs)), copies))
        return module.forward

    run(torch.compile(function, backend=backend), *inputs)
    return found[0]


def functions_of(graphs):
    return description.chained(graphs, [graph.build()[0] for graph in graphs])


def test_the_description_of_a_checkpointed_block_gives_its_gradients():
    module, x = Gate(), torch.randn(4, WIDTH)
    upstream = torch.randn_like(x)
    graphs, values = described(
        module, x, run=lambda block, x: checkpoint(block, x, use_reentrant=False)
    )
    assert values[-1] is None
    outputs, gradients = functions_of(graphs)(*values[:-1], upstream)
    assert_close(outputs[0], module(x))
    assert_close(gradients, torch.autograd.grad(module(x), list(module.parameters()), upstream))


def test_a_description_holds_the_casts_of_nested_autocast():
    def function(x, weight):
        hidden = x @ weight
        with torch.autocast("cpu", enabled=False):
            return torch.cos(hidden.float() @ weight) * x

    inputs = torch.randn(4, 8), torch.randn(8, 8)
    with torch.autocast("cpu", torch.bfloat16):
        graphs, values = described(function, *inputs)
        expected = function(*inputs)
    assert_close(functions_of(graphs)(*values)[0][0], expected)


@torch.library.custom_op("search_process_test::doubled", mutates_args=())
def doubled(x: torch.Tensor) -> torch.Tensor:
    return 2 * x


doubled.register_fake(torch.empty_like)


def test_the_result_of_a_users_operator_becomes_an_input():
    x = torch.randn(4, 8)
    [graph], values = described(lambda x: doubled(x.sin() + 1).tanh() * x, x)
    assert_close(values, [x, None])
    arguments = [x, graph.arguments["doubled"].drawn()]
    regions = capture_graphs([graph], arguments).regions
    assert sorted(one.region.operations for one in regions) == [["sin", "add"], ["tanh", "mul"]]


@pytest.mark.filterwarnings("error:.*Warpsmith")
def test_a_search_leaves_the_callers_tensors_untouched(tmp_path):
    def step(x, weight, total):
        total.add_(x)
        return total.sin() * weight

    def state_after(function):
        torch.manual_seed(0)
        x, weight, total = torch.randn(4, 8), nn.Parameter(torch.randn(4, 8)), torch.randn(4, 8)
        weight.grad = torch.ones_like(weight)
        with torch.no_grad():
            result = function(x, weight, total)
        return result, (x, weight, weight.grad, total, x._version, weight._version, torch.rand(4))

    options = {"store": tmp_path, "evaluations": 1, "keep_slower": True, "compile": False}
    before = kernel_calls()
    result, state = state_after(torch.compile(step, backend="warpsmith", options=options))
    assert kernel_calls() > before
    expected_result, expected_state = state_after(step)
    assert_close(result, expected_result)
    assert_close(state, expected_state, atol=0, rtol=0)


def train_in_two_graphs(store):
    """Checks a training step against eager PyTorch, and returns the warnings of the search."""
    plain, x = nn.Sequential(Gate(), nn.BatchNorm1d(WIDTH)), torch.randn(4, WIDTH)
    fast = copy.deepcopy(plain)
    options = {"store": store, "evaluations": 1, "keep_slower": True, "compile": False}
    for layer in fast:
        layer.forward = torch.compile(layer.forward, backend="warpsmith", options=options)
    before, results = kernel_calls(), []
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for module in (plain, fast):
            gradients = torch.autograd.grad(module(x).sin().sum(), list(module.parameters()))
            results.append((gradients, module.state_dict()))
    assert_close(*results, atol=1e-4, rtol=1e-4)
    assert kernel_calls() == before
    return [str(one.message) for one in caught if "Warpsmith" in str(one.message)]


def test_a_killed_search_process_leaves_the_program_running(tmp_path, monkeypatch):
    # The search process starts this program when it has recorded the regions.
    program = tmp_path / "warpsmith"
    program.write_text('#!/bin/sh\nrm "$0"\nkill -KILL "$PPID"\n')
    program.chmod(0o755)
    monkeypatch.setenv("WARPSMITH_BIN", str(tmp_path))
    killed, missing = train_in_two_graphs(tmp_path / "store")
    assert "search failed" in killed and "signal 9" in killed
    assert "command was not found" in missing


def test_one_cause_gives_one_warning(tmp_path, monkeypatch):
    monkeypatch.setenv("WARPSMITH_BIN", str(tmp_path))
    [warning] = train_in_two_graphs(tmp_path / "store")
    assert "command was not found" in warning


def test_a_search_process_that_cannot_start_is_a_warning(tmp_path, monkeypatch):
    (tmp_path / "torch.py").write_text("raise ImportError('planted')\n")
    monkeypatch.syspath_prepend(tmp_path)
    [warning] = train_in_two_graphs(tmp_path / "store")
    assert "status 1: ImportError: planted" in warning
