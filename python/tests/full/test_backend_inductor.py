"""The back end with Inductor. test_declared_releases.py runs this file on other releases too."""

import os
import pathlib
import subprocess
import sys
import uuid

import pytest
import torch
from handwritten_entries import GATE, WIDTH, Gate, entry_for, gate_region
from torch.testing import assert_close

from warpsmith import dropin
from warpsmith.backend import dispatch, kernel_calls
from warpsmith.backend.capture import capture
from warpsmith.backend.internals import dynamo
from warpsmith.backend.store import Store
from warpsmith.execution.executor import Executor

# A new process has only the package's directory on its path, and it does not import the package.
CALL = """import sys, torch
from torch._dynamo.utils import counters

torch.manual_seed(0)
weight, x = torch.randn(32, 32), torch.randn(4, 32)
gate = lambda x: (torch.tanh(x @ weight / 2.0) * 3.0) @ weight
result = torch.compile(gate, backend="warpsmith", options={"store": sys.argv[1]})(x)
calls = sys.modules["warpsmith.backend"].kernel_calls()
print(calls, result.allclose(gate(x), atol=1e-3), counters["aot_autograd"]["autograd_cache_hit"])
"""


@pytest.fixture(autouse=True)
def fresh_state():
    torch.manual_seed(0)
    with dynamo.isolated():
        yield


@pytest.fixture(scope="module")
def region():
    return gate_region(compile=True)


def kernels_run(fast, plain, x):
    before = kernel_calls()
    with torch.no_grad():
        assert_close(fast(x), plain(x))
    return kernel_calls() - before


def test_one_example_serves_other_sizes_and_inductor_the_rest(region, tmp_path, monkeypatch):
    Store(tmp_path).add(entry_for(region, GATE))
    module = Gate()
    fast = torch.compile(module, backend="warpsmith", options={"store": tmp_path})
    sizes = (4, 9, 40, 16)
    assert [kernels_run(fast, module, torch.randn(n, WIDTH)) for n in sizes] == [1, 1, 0, 1]
    # Outside the range, the compiled code must not even enter the region's fallback.
    entered, site = [], dispatch._site
    monkeypatch.setattr(dispatch, "_site", lambda name: entered.append(name) or site(name))
    kernels_run(fast, module, torch.randn(50, WIDTH))
    assert not entered
    kernels_run(fast, module, torch.randn(9, WIDTH))
    assert len(entered) == 1


def test_a_training_step_runs_kernels_in_both_passes(tmp_path):
    def product(x, y):
        return x * y * 0.5

    def step(function, rows=4):
        x = torch.linspace(-1, 1, rows * WIDTH).view(rows, WIDTH).requires_grad_()
        result = function(x, x.detach().cos())
        return result, torch.autograd.grad(result, x, x.detach().exp())

    found = capture(product, [step])
    assert sorted(one.backward for one in found.regions) == [False, True]
    for one in found.regions:
        Store(tmp_path).add(entry_for(one.region, "x0[i] * x1[i] * 0.5f"))
    fast = torch.compile(product, backend="warpsmith", options={"store": tmp_path})
    for rows in (4, 7):
        before = kernel_calls()
        assert_close(step(fast, rows), step(product, rows))
        assert kernel_calls() == before + 2


def test_a_module_allows_retained_graphs_and_second_derivatives():
    def function(x, weight):
        return ((x @ weight) * x * 0.5).softmax(1) @ weight.cos()

    def derivatives(function, rows):
        x = torch.linspace(-1, 1, rows * WIDTH).view(rows, WIDTH).requires_grad_()
        torch.autograd.grad(function(x, weight).sum(), x)
        loss = function(x, weight).square().sum()
        retained = torch.autograd.grad(loss, weight, retain_graph=True)
        [first] = torch.autograd.grad(loss, x, create_graph=True)
        return retained, first, torch.autograd.grad(first.square().sum(), [x, weight])

    weight = (torch.randn(WIDTH, WIDTH) / 4).requires_grad_()
    fast = dropin.apply(function, dropin.describe([], compile=True))
    assert_close(derivatives(fast, 4), derivatives(function, 4), rtol=1e-3, atol=1e-4)


def test_a_failed_build_does_not_stay_in_the_disk_cache(region, tmp_path, monkeypatch):
    def fail(*_):
        raise RuntimeError("planted")

    def calls():
        with dynamo.isolated():
            fast = torch.compile(module, backend="warpsmith", options={"store": tmp_path})
            return kernels_run(fast, module, torch.randn(4, WIDTH))

    module = Gate()
    Store(tmp_path).add(entry_for(region, f"{GATE} /* {uuid.uuid4()} */"))
    with monkeypatch.context() as patch, pytest.warns(UserWarning, match="planted"):
        patch.setattr(Executor, "compiled", fail)
        assert calls() == 0
    dispatch._unbuildable.clear()  # A new process would have neither of these.
    dispatch._site.cache_clear()
    assert calls() == 1


def test_the_disk_cache_hits_until_the_store_changes(region, tmp_path):
    def call():
        path = str(pathlib.Path(dropin.__file__).parents[2])
        command = [sys.executable, "-c", CALL, tmp_path]
        environment = os.environ | {"PYTHONPATH": path}
        return subprocess.check_output(command, env=environment, text=True).split()

    Store(tmp_path).add(entry_for(region, GATE))
    assert call()[:2] == ["1", "True"]
    assert call() == ["1", "True", "1"]
    Store(tmp_path).add(entry_for(region, "0", 4, 4))
    assert call()[:2] == ["1", "False"]


def test_a_module_keeps_its_kernels_inside_torch_compile(region):
    module = Gate()
    fast = dropin.apply(module, dropin.describe([entry_for(region, GATE)], compile=True))
    x = torch.randn(4, WIDTH)
    assert kernels_run(fast, module, x) == 1
    assert kernels_run(torch.compile(fast, fullgraph=True), module, x) == 1


def test_a_graph_on_which_inductor_fails_keeps_its_kernels(region, tmp_path):
    def fail(graph):
        raise RuntimeError("planted")

    Store(tmp_path).add(entry_for(region, GATE))
    module, options = Gate(), {"store": tmp_path, "post_grad_custom_post_pass": fail}
    fast = torch.compile(module, backend="warpsmith", options=options)
    with pytest.warns(UserWarning, match="Inductor failed.*planted"):
        assert kernels_run(fast, module, torch.randn(4, WIDTH)) == 1


def test_the_option_evaluations_searches_both_passes_first(tmp_path):
    module, x = Gate(), torch.randn(4, WIDTH)
    options = {"store": tmp_path, "evaluations": 1, "keep_slower": True}
    fast = torch.compile(module, backend="warpsmith", dynamic=True, options=options)
    result = fast(x)
    assert all(parameter.grad is None for parameter in module.parameters())
    stored = len(Store(tmp_path).entries())
    for given, found in ((x, result), (x[:3], fast(x[:3]))):
        before, parameters = kernel_calls(), list(module.parameters())
        gradients = [torch.autograd.grad(y.sum(), parameters) for y in (found, module(given))]
        assert_close(*gradients)
        assert kernel_calls() > before
    assert len(Store(tmp_path).entries()) == stored >= 2
