"""Registers the `torch.library` operators through which every kernel runs.

`torch.compile` keeps an operator in its graph and does not look inside. The backward pass
recomputes the outputs with ordinary PyTorch and differentiates that computation.
"""

from __future__ import annotations

import uuid
import weakref
from collections.abc import Sequence
from typing import Any, Protocol

import torch
from torch.autograd import forward_ad


class Computation(Protocol):
    """A function of tensors. `settings` holds its other arguments, and no method changes inputs."""

    def run(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        """Returns the outputs as new contiguous tensors."""

    def empty_outputs(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        """Returns uninitialized tensors like the outputs. The inputs may be fake tensors."""

    def reference(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        """Returns the outputs, computed by operations that autograd can differentiate."""


_computations: weakref.WeakValueDictionary[str, Computation] = weakref.WeakValueDictionary()


def register(computation: Computation) -> str:
    """Returns the key under which the operator finds `computation` for as long as it lives.

    A key is never reused, so the compiler's disk cache cannot supply another backward pass.
    """
    key = uuid.uuid4().hex
    _computations[key] = computation
    return key


def is_transformed() -> bool:
    """Returns whether a torch.func transform or forward-mode differentiation is active.

    The operators have no rule for either, and PyTorch would drop a tangent without an error.
    """
    return bool(torch._C._are_functorch_transforms_active() or forward_ad._current_level >= 0)


def _find(key: str) -> Computation:
    if (computation := _computations.get(key)) is None:
        raise RuntimeError(
            "this graph calls a Warpsmith kernel that is not loaded in this process; "
            "keep the kernel or module alive, or trace it again"
        )
    return computation


def _run(tensors: Sequence[Any], key: str, settings: str) -> list[Any]:
    return _find(key).run(tensors, settings)


def _empty_outputs(tensors: Sequence[Any], key: str, settings: str) -> list[Any]:
    return _find(key).empty_outputs(tensors, settings)


def _save(ctx: Any, inputs: Sequence[Any], output: Any) -> None:
    tensors, key, ctx.settings = inputs
    ctx.computation = _find(key)
    ctx.save_for_backward(*tensors)
    ctx.set_materialize_grads(False)


def _backward(ctx: Any, output_gradients: Sequence[Any]) -> tuple[Any, None, None]:
    needed = ctx.needs_input_grad[0]
    create_graph = torch.is_grad_enabled()
    saved = ctx.saved_tensors
    with torch.enable_grad(), torch.autocast(saved[0].device.type, enabled=False):
        # Each input gets its own alias, because one tensor may be passed twice or derive from
        # another. A view stays in the caller's graph, which second derivatives need.
        inputs = [
            tensor.view_as(tensor)
            if create_graph and tensor.requires_grad
            else tensor.detach().requires_grad_(wanted)
            for tensor, wanted in zip(saved, needed, strict=True)
        ]
        outputs = ctx.computation.reference(inputs, ctx.settings)
    pairs = [
        (output, gradient)
        for output, gradient in zip(outputs, output_gradients, strict=True)
        if gradient is not None and output.requires_grad
    ]
    if not pairs:
        return [None] * len(inputs), None, None
    gradients = iter(
        torch.autograd.grad(
            [output for output, _ in pairs],
            [tensor for tensor, wanted in zip(inputs, needed, strict=True) if wanted],
            [gradient for _, gradient in pairs],
            create_graph=create_graph,
            allow_unused=True,
        )
    )
    return [next(gradients) if wanted else None for wanted in needed], None, None


_library = torch.library.Library("warpsmith", "DEF")
_library.define("run(Tensor[] tensors, str key, str settings) -> Tensor[]")
_library.impl("run", _run, "CompositeExplicitAutograd")
torch.library.register_fake("warpsmith::run", _empty_outputs, lib=_library)
torch.library.register_autograd("warpsmith::run", _backward, setup_context=_save, lib=_library)

# Inductor's C++ wrapper crashes on an operator that returns a list of one tensor.
_library.define("run_single_output(Tensor[] tensors, str key, str settings) -> Tensor")
_library.impl("run_single_output", lambda *a: _run(*a)[0], "CompositeExplicitAutograd")
torch.library.register_fake(
    "warpsmith::run_single_output", lambda *a: _empty_outputs(*a)[0], lib=_library
)
torch.library.register_autograd(
    "warpsmith::run_single_output",
    lambda ctx, gradient: _backward(ctx, [gradient]),
    setup_context=_save,
    lib=_library,
)

run = torch.ops.warpsmith.run.default
run_single_output = torch.ops.warpsmith.run_single_output.default
