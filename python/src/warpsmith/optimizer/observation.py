"""Records the outputs and gradients of an example, and compares two such records.

An example is any function of the module, so the record is taken at the module's `forward`.
"""

from __future__ import annotations

import contextlib
import functools
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import torch

from warpsmith.backend import modules
from warpsmith.backend.capture import Call, tensors_in
from warpsmith.backend.user_state import preserved

Tensors = dict[str, Any]

# A long generation is compared on its first steps.
_MAX_CALLS = 8
# Some gradients are only rounding noise, such as that of a bias before a batch norm. A tensor's
# error is therefore relative to at least this share of the largest RMS among its peers.
_MIN_SCALE = 0.01


@dataclass
class Observation:
    """`calls` has the inputs and the outputs of each `forward`. All tensors are on the CPU."""

    calls: list[tuple[Tensors, Tensors]] = field(default_factory=list)
    gradients: Tensors = field(default_factory=dict)
    buffers: Tensors = field(default_factory=dict)
    is_random: bool = False


def _copy(tensor: Any) -> Any:
    copied = tensor.detach().to("cpu", copy=True).to_dense()
    return torch.view_as_real(copied.resolve_conj()) if copied.is_complex() else copied


def _copies(title: str, tensors: Iterable[Any]) -> Tensors:
    return {f"{title} {number}": _copy(tensor) for number, tensor in enumerate(tensors, 1)}


def _random_state() -> Any:
    gpus = torch.cuda.get_rng_state_all() if torch.cuda.is_initialized() else []
    return torch.cat([torch.get_rng_state(), *gpus])


def observe(module: Any, call: Call) -> Observation:
    """Runs an example on a copy of a plain or an optimized module, and restores all state."""
    found, stack = Observation(), contextlib.ExitStack()
    inner = getattr(module, "_warpsmith_replacement", None)

    def add_gradient(name: str, gradient: Any) -> None:
        if gradient is not None:
            found.gradients[name] = found.gradients.get(name, 0) + _copy(gradient)

    def watch(tensors: Iterable[tuple[str, Any]]) -> None:
        for name, tensor in tensors:
            if tensor.requires_grad:
                hook = functools.partial(add_gradient, f"the gradient of `{name}`")
                stack.enter_context(tensor.register_hook(hook))

    def runner(module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        is_recorded = len(found.calls) < _MAX_CALLS
        inputs = _copies("input", tensors_in((args, kwargs))) if is_recorded else {}
        if not found.calls:
            watch(modules.named_tensors(module, args, kwargs).items())
        before = _random_state()
        if inner:
            result = inner(module, args, kwargs)
        else:
            result = modules.original_forward(module, *args, **kwargs)
        found.is_random |= not before.equal(_random_state())
        if is_recorded:
            outputs = _copies("output", tensors_in(result))
            found.calls.append((inputs, outputs | _copies("argument", tensors_in((args, kwargs)))))
        return result

    observed = modules.routed_copy(module, runner)
    with preserved(observed), stack:
        watch(observed.named_parameters())
        call(observed)
        found.buffers = {f"the buffer `{name}`": _copy(t) for name, t in observed.named_buffers()}
    return found


def of_results(outputs: Iterable[Any], gradients: Iterable[Any], is_random: bool) -> Observation:
    """Returns the record of one call that returns its gradients."""
    calls: list[tuple[Tensors, Tensors]] = [({}, _copies("output", outputs))]
    return Observation(calls, _copies("gradient", gradients), is_random=is_random)


def distance(got: Any, want: Any) -> float:
    """Returns the norm of the differences. Only equal infinities and NaNs count as equal."""
    got, want = got.double(), want.double()
    is_same = (got == want) | got.isnan() & want.isnan()
    return float((got - want).masked_fill(is_same, 0).nan_to_num(torch.inf, torch.inf).norm())


def _rms(tensor: Any) -> float:
    finite = tensor.double().nan_to_num(0, 0, 0)
    return float(finite.norm()) / math.sqrt(max(1, tensor.numel()))


def _errors(found: Tensors, expected: Tensors, min_scale: float = 0) -> dict[str, float]:
    """Returns each float tensor's relative RMS error, and the share of differing integers."""
    floats = [tensor for tensor in expected.values() if tensor.is_floating_point()]
    smallest = min_scale * max(map(_rms, floats), default=0) + torch.finfo(torch.float32).tiny
    errors = {}
    for name in expected | found:
        # Compiled code has a gradient of zeros where eager PyTorch has none.
        zeros = torch.zeros(()).expand((expected | found)[name].shape)
        got, want = found.get(name, zeros), expected.get(name, zeros)
        count = max(1, want.numel())
        if got.shape != want.shape:
            errors[name] = math.inf
        elif want.is_floating_point():
            errors[name] = distance(got, want) / math.sqrt(count) / max(_rms(want), smallest)
        else:
            errors[name] = int((got != want).sum()) / count
    return errors


def errors(found: Observation, expected: Observation, tolerance: float) -> dict[str, float]:
    """Returns the relative error of each result by its name.

    The comparison ends at the first call with other inputs. An example may read a data loader,
    and a generation may break a tie differently.
    """
    result: dict[str, float] = {}
    for (given, outputs), (inputs, wanted) in zip(found.calls, expected.calls, strict=False):
        for name, error in _errors(given, inputs).items():
            if error > (tolerance if name in inputs and inputs[name].is_floating_point() else 0):
                return result
        for name, error in _errors(outputs, wanted).items():
            result[name] = max(error, result.get(name, 0))
    result |= _errors(found.buffers, expected.buffers, _MIN_SCALE)
    return result | _errors(found.gradients, expected.gradients, _MIN_SCALE)
