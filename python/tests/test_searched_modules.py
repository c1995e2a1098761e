"""The back end searches during real training steps, and leaves all state as eager PyTorch does."""

import contextlib
import copy
import json
import os
import random
import subprocess
import sys

import pytest
import random_settings
import torch
from module_results import example_without_near_ties
from random_modules import RandomModule
from torch.utils._pytree import tree_leaves

from warpsmith.backend import kernel_calls
from warpsmith.backend.internals import dynamo

pytestmark = pytest.mark.filterwarnings("error:Warpsmith's search failed")
GROUP = 5
# Module 90 compares the products of equal rows for equality. A change in the last bit of its
# weights moves eager PyTorch's own output by up to 0.1, so it has no result to compare with.
SEEDS = [seed for seed in range(101) if seed != 90]
SETTINGS = {seed: random_settings.Setting.drawn(seed) for seed in range(40)}
OPTIMIZERS = [
    lambda parameters: torch.optim.AdamW(parameters, lr=0.01, eps=1e-2),
    lambda parameters: torch.optim.SGD(parameters, lr=0.01, momentum=0.9),
    lambda parameters: torch.optim.RMSprop(parameters, lr=0.01, eps=1e-2, foreach=True),
]
OPTIONS = [
    {"compile": False},
    {"compile": False},
    {},
    {"cpp_wrapper": True},
    {"max_autotune_pointwise": True, "epilogue_fusion": False},
    {"inplace_buffers": False, "size_asserts": False},
]


class Caching(torch.nn.Module):
    """Updates an argument, a buffer and a plain attribute in place."""

    def __init__(self, seed):
        super().__init__()
        self.inner, self.recent = RandomModule(seed), torch.zeros(2)
        self.register_buffer("calls", torch.zeros(()))

    def forward(self, x, total):
        self.calls += 1
        self.recent[1:].add_(x.detach().mean())
        total.add_(x.detach().sigmoid())
        return self.inner(x)


def state_after_two_steps(start, x, make_optimizer, compile):
    module, x, total = copy.deepcopy(start), x.clone().requires_grad_(), torch.zeros_like(x)
    optimizer = make_optimizer(module.parameters())
    forward, step = compile(module.forward), compile(optimizer.step)
    torch.manual_seed(0)
    random.seed(0)
    for _ in range(2):
        optimizer.zero_grad()
        outputs = tree_leaves(forward(x, total))
        weights = [torch.arange(y.numel()).view(y.shape).cos() for y in outputs]
        torch.autograd.backward(outputs, weights)
        step()
    return {
        "outputs": outputs,
        "arguments": (x, x.grad, total),
        "module": (module.state_dict(), module.recent),
        "gradients": {name: p.grad for name, p in module.named_parameters() if p.grad is not None},
        "optimizer": optimizer.state_dict()["state"],
        "generators": (torch.rand(4), random.random()),
    }


def differences(seed, store):
    draw, start = random.Random(seed), Caching(seed)
    make_optimizer, x = draw.choice(OPTIMIZERS), example_without_near_ties(start.inner)
    options = {"store": store, "evaluations": 1, "keep_slower": True, **draw.choice(OPTIONS)}
    expected = state_after_two_steps(start, x, make_optimizer, lambda same: same)
    # Each seed compiles the optimizer's step again, and Dynamo would give up after eight of them.
    torch.compiler.reset()
    with (
        dynamo.isolated(),
        torch._inductor.config.patch(fallback_random=True),
        torch._dynamo.config.patch(fail_on_recompile_limit_hit=True),
    ):
        found = state_after_two_steps(
            start,
            x,
            make_optimizer,
            lambda f: torch.compile(f, backend="warpsmith", options=options),
        )
    for name, want in expected.items():
        try:
            torch.testing.assert_close(found[name], want, rtol=2e-3, atol=2e-3)
        except AssertionError as error:
            yield f"seed {seed}, {start.inner.names}, {options}, {name}: {error}"


@pytest.mark.parametrize("first", range(0, len(SEEDS), GROUP))
def test_searched_modules(first, tmp_path):
    before = kernel_calls()
    wrong = [one for seed in SEEDS[first : first + GROUP] for one in differences(seed, tmp_path)]
    assert not wrong, "\n".join(wrong)
    assert kernel_calls() > before


def test_the_seeds_draw_every_setting_with_and_without_ddp():
    for ddp in (False, True):
        drawn = [one for one in SETTINGS.values() if one.ddp == ddp]
        assert len({(one.checkpoint, one.compiles_block) for one in drawn}) == 6
        assert len({one.autocast for one in drawn}) == 3
        assert len({(one.changing_scalar, one.inductor) for one in drawn}) == 4


@pytest.mark.parametrize("seed", [seed for seed, one in SETTINGS.items() if not one.ddp])
def test_searched_settings(seed, tmp_path):
    wrong = list(random_settings.differences(seed, tmp_path))
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("seed", [seed for seed, one in SETTINGS.items() if one.ddp])
def test_searched_settings_on_two_ranks(seed, tmp_path):
    ranks, environment = [], os.environ | {"GLOO_SOCKET_IFNAME": "lo"}
    with contextlib.ExitStack() as stack:
        for rank in range(random_settings.RANKS):
            command = [sys.executable, random_settings.__file__, str(rank), tmp_path, str(seed)]
            ranks.append(stack.enter_context(subprocess.Popen(command, env=environment)))
            stack.callback(ranks[-1].kill)
        assert [rank.wait() for rank in ranks] == [0, 0]
    first, second = (json.loads((tmp_path / f"{rank}.json").read_text()) for rank in (0, 1))
    assert not first["wrong"] + second["wrong"]
    searched = first["searched"] + second["searched"]
    assert len(searched) == len(set(searched)) > 0
