"""The back end searches during real training steps, and leaves all state as eager PyTorch does."""

import copy
import random

import pytest
import torch
from random_modules import RandomModule
from torch.utils._pytree import tree_leaves

from warpsmith.backend import internals, kernel_calls

GROUP = 5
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
    make_optimizer, x = draw.choice(OPTIMIZERS), start.inner.example()
    options = {"store": store, "evaluations": 1, "keep_slower": True, **draw.choice(OPTIONS)}
    expected = state_after_two_steps(start, x, make_optimizer, lambda same: same)
    # Each seed compiles the optimizer's step again, and Dynamo would give up after eight of them.
    torch.compiler.reset()
    with (
        internals.isolated(),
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


@pytest.mark.parametrize("first", range(0, 100, GROUP))
def test_searched_modules(first, tmp_path):
    before = kernel_calls()
    wrong = [one for seed in range(first, first + GROUP) for one in differences(seed, tmp_path)]
    assert not wrong, "\n".join(wrong)
    assert kernel_calls() > before
