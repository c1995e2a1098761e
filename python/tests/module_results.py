"""Computes and compares the outputs and gradients of a random module."""

import copy

import torch
from torch.utils._pytree import tree_leaves


def infer(x, scalars, module):
    torch.manual_seed(0)
    with torch.no_grad():
        return dict(enumerate(tree_leaves(module(x, *scalars))))


def train(x, scalars, module):
    torch.manual_seed(0)
    leaves = {"x": x.clone().requires_grad_(), **dict(module.named_parameters())}
    outputs = tree_leaves(module(leaves["x"], *scalars))
    weights = [torch.arange(y.numel()).view(y.shape).cos() for y in outputs]
    gradients = torch.autograd.grad(outputs, list(leaves.values()), weights, materialize_grads=True)
    found = dict(zip(leaves, gradients, strict=True))
    return {f"output {n}": y for n, y in enumerate(outputs)} | found | dict(module.named_buffers())


def first_difference(found, expected):
    for name, want in expected.items():
        # A gradient that is zero in theory is rounding noise.
        atol = 1e-4 * max(1.0, float(want.detach().double().abs().max()))
        try:
            torch.testing.assert_close(found[name], want, rtol=1e-3, atol=atol)
        except AssertionError as error:
            return f"{name}: {error}"
    return None


def example_without_near_ties(module):
    """Returns an input on which eager PyTorch has the same gradients in float32 and float64.

    A product can round two equal rows differently, and a later maximum's gradient then depends on
    the last bit. If no input is free of that, the first one is used.
    """
    examples = [module.example() for _ in range(20)]
    for x in examples:
        single, double = copy.deepcopy(module), copy.deepcopy(module).double()
        found = train(x, single.set_scalar(module.values[0]), single)
        exact = train(x.double(), double.set_scalar(module.values[0]), double)
        if not first_difference(found, {name: exact[name].to(found[name]) for name in exact}):
            return x
    return examples[0]
