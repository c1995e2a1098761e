"""What keeps an optimized module right, and what keeps the search from wasting time."""

import copy
import itertools
import threading
import types

import pytest
import torch
from handwritten_entries import entry_for
from torch import nn
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

import warpsmith
from warpsmith.backend.capture import capture
from warpsmith.optimizer import observation, progress, screening, selection
from warpsmith.optimizer.ranges import ranges_of
from warpsmith.optimizer.region_task import RegionTask


def regions_of(function, trains=True, compile=True):
    torch.manual_seed(0)
    x, weight = torch.randn(4, 8, 16), torch.randn(16, 16, requires_grad=trains)

    def step(module):
        result = module(x, weight)
        if trains:
            result.square().sum().backward()

    return capture(function, [step], compile=compile, dynamic=False).regions


def operations_of(*args, **kwargs):
    return {name for found in regions_of(*args, **kwargs) for name in found.region.operations}


def pooled(x, weight):
    return torch.tanh(x @ weight).amax(1)


def checkpointed(x, weight):
    return checkpoint(lambda y: y.tanh().amax(1), x @ weight, use_reentrant=False).sin()


@pytest.mark.parametrize("compile", [False, True])
@pytest.mark.parametrize("function", [pooled, checkpointed])
def test_no_region_computes_a_value_that_the_backward_pass_compares(function, compile):
    assert not {"tanh", "amax"} & operations_of(function, compile=compile)


def test_inference_and_comparisons_with_constants_keep_their_regions():
    assert {"tanh", "amax"} <= operations_of(pooled, trains=False)
    assert {"tanh", "relu"} <= operations_of(lambda x, weight: (x @ weight).tanh().relu())


@pytest.mark.parametrize(
    ("relu", "drops"), [("fmaxf(x0[i], 0)", True), ("x0[i] < 0 ? 0 : x0[i]", False)]
)
def test_a_stored_kernel_that_drops_nan_is_found(relu, drops):
    [found] = regions_of(lambda x, _: x.relu() * 2, trains=False, compile=False)
    [sizes] = ranges_of(found.region, found.samples, "host")
    target = types.SimpleNamespace(region=found.region, sizes=sizes)
    kernel = types.SimpleNamespace(entry=entry_for(found.region, f"({relu}) * 2"))
    assert screening._drops_nan(target, kernel, torch.device("cpu")) == drops


def test_the_backward_pass_of_a_dropout_becomes_a_task():
    regions = regions_of(lambda x, w: functional.dropout(functional.silu(x @ w)), compile=False)
    masking = [one for one in regions if "native_dropout_backward" in one.region.operations]
    assert masking
    for one in masking:
        [sizes] = ranges_of(one.region, one.samples, "host")
        assert "native_dropout_backward" in RegionTask("t", one.region, sizes, "host").suite()


class Planted(nn.Module):
    """`change` alters the first layer's result. The bias before the norm has a zero gradient."""

    def __init__(self):
        super().__init__()
        self.linear, self.norm, self.change = nn.Linear(8, 8), nn.BatchNorm1d(8), torch.clone

    def forward(self, x):
        return self.norm(self.change(self.linear(x))).tanh()


def wrong_results(change, example):
    torch.manual_seed(0)
    plain = Planted()
    changed, before = copy.deepcopy(plain), copy.deepcopy(plain.state_dict())
    changed.change = change
    found, expected = (observation.observe(module, example) for module in (changed, plain))
    torch.testing.assert_close(plain.state_dict(), before, rtol=0, atol=0)
    assert plain.linear.weight.grad is None
    return {
        name for name, error in observation.errors(found, expected, 0.01).items() if error > 0.01
    }


def training_step(module):
    module(torch.randn(16, 8, requires_grad=True)).square().sum().backward()
    module.zero_grad()


def test_a_whole_call_is_compared_by_outputs_gradients_and_buffers():
    def with_nan_gradient(y):
        return y + (y - y).sqrt()

    assert not wrong_results(lambda y: y * 3 / 3, training_step)
    gradients = {f"the gradient of `{name}`" for name in ("x", "linear.weight", "linear.bias")}
    assert wrong_results(with_nan_gradient, training_step) == gradients
    assert wrong_results(lambda y: y + 1, training_step) == {"the buffer `norm.running_mean`"}
    assert "output 1" in wrong_results(torch.relu, training_step)


def test_a_call_with_other_inputs_is_not_compared():
    batches = itertools.count(1)
    assert not wrong_results(torch.clone, lambda m: m(torch.randn(16, 8) * next(batches)))


def test_a_wrong_kernel_is_dropped_from_its_group():
    verdicts = selection.select("abcd", [], lambda _, added: "wrong" if "b" in added else "faster")
    assert verdicts == {"a": "faster", "b": "wrong", "c": "faster", "d": "faster"}


def test_small_regions_cost_no_evaluation_and_a_failed_inductor_is_not_timed(tmp_path, capsys):
    def fail(graph):
        raise RuntimeError("planted")

    def rank(scores):
        return functional.silu(scores + 1).sort(-1).values

    x = torch.randn(4, 64)
    with torch._inductor.config.patch(post_grad_custom_post_pass=fail):
        fast = warpsmith.optimize(rank, x, store=tmp_path)
    report, shown = fast.warpsmith_report, capsys.readouterr().err.splitlines()
    assert shown[1].startswith("No kernel can help") and "runs eagerly" in shown[-1]
    assert (report["regions"], report["skipped"], report["evaluations"]) == (1, 1, 0)
    assert (report["result"], report["speedup_compile"]) == ("eager", None)
    assert "planted" in report["notes"][0] and fast(x).equal(rank(x))


def test_progress_shows_the_time_left_and_repeats_a_silent_step(monkeypatch, capsys):
    now, printed = [0.0], threading.Event()
    monkeypatch.setattr(progress, "time", types.SimpleNamespace(monotonic=lambda: now[0]))
    monkeypatch.setattr(progress, "_HEARTBEAT_S", 0.01)
    shown = progress.Progress()
    shown.say("verifying")
    now[0] = 20
    shown.update("1 of 4", 1, 4)
    shown.say("searching", 600)
    now[0] = 80
    shown.update("9 evaluations")
    lines = capsys.readouterr().err.splitlines()
    assert lines[1::2] == ["1 of 4, about 60 s left", "9 evaluations, 9 min left"]
    monkeypatch.setattr(shown, "_print", lambda text, _: (lines.append(text), printed.set()))
    with shown.heartbeat():
        now[0] = 92
        assert printed.wait(60)
    assert lines[-1] == "9 evaluations (72 s so far)"
