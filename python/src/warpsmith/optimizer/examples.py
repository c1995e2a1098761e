"""Turns the user's examples into functions that call a module."""

from __future__ import annotations

import copy
import dataclasses
import functools
import itertools
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.backend.capture import Call, call_with
from warpsmith.backend.modules import plain_copy
from warpsmith.backend.user_state import preserved
from warpsmith.optimizer.workspace import MISSING, ProgramFailed

Arguments = tuple[Sequence[Any], Mapping[str, Any]]

_IMMUTABLE = (bool, int, float, str, type(None), torch.dtype, torch.device)


@dataclass(frozen=True)
class Example:
    """`call` leaves the example's arguments unchanged. `prepare` returns a faster form for timing.

    An example `is_implied` if the user did not list it. The report's speed-ups leave it out.
    """

    name: str
    call: Call
    prepare: Callable[[Any], Call]
    is_implied: bool = False
    sets_eval_mode: bool = False


@dataclass(frozen=True)
class TrainingStep:
    """Stands for a forward and a backward pass on these arguments."""

    inputs: Any


def _arguments(inputs: Any) -> Arguments:
    if isinstance(inputs, Mapping):
        return (), dict(inputs)
    if isinstance(inputs, (tuple, list, torch.Tensor)):
        return ((inputs,) if torch.is_tensor(inputs) else tuple(inputs)), {}
    raise ValueError(
        "the example inputs must be a tuple of arguments, a dict of them, or a function that "
        "takes the module"
    )


def _tensors(value: Any) -> list[Any]:
    return [leaf for leaf in pytree.tree_leaves(value) if isinstance(leaf, torch.Tensor)]


def _without_autograd(call: Call, module: Any) -> Any:
    with torch.no_grad():
        return call(module)


def _with_autograd(call: Call, module: Any) -> Any:
    with torch.enable_grad():
        return call(module)


def _with_backward(call: Call, module: Any) -> None:
    with torch.enable_grad():
        result = call(module)
        loss = getattr(result, "loss", None)
        outputs = [t for t in _tensors(result if loss is None else loss) if t.requires_grad]
        if not outputs:
            raise ValueError("no output has a gradient, so there is no backward pass")
        torch.autograd.backward(outputs, [output.detach() for output in outputs])


def _example(
    name: str, arguments: Arguments, mode: Callable[[Call, Any], Any], is_implied: bool = False
) -> Example:
    copying = call_with(*arguments)

    def prepare(module: Any) -> Call:
        """Copies the arguments only once, unless a call of `module` may change them."""
        args, kwargs = copying(lambda *args, **kwargs: (args, kwargs))
        leaves = pytree.tree_leaves((args, kwargs))
        before = [tensor.clone() for tensor in _tensors(leaves)]

        def reusing(module: Any) -> Any:
            return module(*args, **kwargs)

        mode(reusing, module)
        is_unchanged = all(isinstance(leaf, (torch.Tensor, *_IMMUTABLE)) for leaf in leaves)
        is_unchanged &= all(map(torch.equal, before, _tensors(leaves)))
        return lambda module: mode(reusing if is_unchanged else copying, module)

    return Example(name, lambda module: mode(copying, module), prepare, is_implied)


def _function_example(name: str, call: Call) -> Example:
    return Example(name, call, lambda module: call)


def _in_eval_mode(call: Call, module: Any) -> Any:
    """Sets only the flags, because a module's own `eval` may change weights, as LoRA's does."""
    training = [owner for owner in module.modules() if owner.training]
    for owner in training:
        owner.training = False
    try:
        return call(module)
    finally:
        for owner in training:
            owner.training = True


def _eval_example(example: Example) -> Example:
    return dataclasses.replace(
        example,
        name=f"{example.name} in eval mode",
        call=functools.partial(_in_eval_mode, example.call),
        prepare=lambda module: functools.partial(_in_eval_mode, example.prepare(module)),
        sets_eval_mode=True,
    )


def _differs_in_eval_mode(module: Any, call: Call) -> bool:
    try:
        with preserved(module):
            results = [call(plain_copy(module)), _in_eval_mode(call, plain_copy(module))]
    except Exception:  # The module's own code may raise anything, and the capture reports it.
        return False
    first, second = map(_tensors, results)
    return len(first) != len(second) or not all(map(torch.equal, first, second))


def _examples_from(name: str, arguments: Arguments, module: Any, implies: bool) -> list[Example]:
    found = [_example(name, arguments, _without_autograd)]
    if not implies:
        return found
    tensors = itertools.chain(module.parameters(), _tensors(arguments))
    if torch.is_grad_enabled() and any(tensor.requires_grad for tensor in tensors):
        found.append(_example(f"{name} with autograd", arguments, _with_autograd, True))
    if module.training and _differs_in_eval_mode(module, found[0].call):
        # A new module is in training mode, so the report describes inference in eval mode.
        implied = [dataclasses.replace(example, is_implied=True) for example in found]
        return [*map(_eval_example, found), *implied]
    return found


def examples_of(module: Any, given: Sequence[Any], implies: bool) -> list[Example]:
    """Returns the examples in order. Arguments stand for a call without autograd.

    With `implies`, they also stand for the calls that have other graphs: those that autograd
    records, and those in eval mode.
    """
    examples = []
    for number, inputs in enumerate(given, 1):
        name = f"example {number}"
        if isinstance(inputs, TrainingStep):
            arguments = pytree.tree_map_only(
                torch.Tensor,
                lambda tensor: tensor.detach().requires_grad_(tensor.is_floating_point()),
                _arguments(inputs.inputs),
            )
            examples.append(_example(name, arguments, _with_backward))
        elif callable(inputs):
            examples.append(_function_example(name, inputs))
        else:
            examples += _examples_from(name, _arguments(inputs), module, implies)
    return examples


def on_device(module: Any, given: Sequence[Any], device: str) -> tuple[Any, list[Any]]:
    """Returns the module and the examples, or copies of them if they are on another device."""
    if device == "cuda" and not torch.cuda.is_available():
        raise ProgramFailed("PyTorch finds no GPU; the device `host` needs none", MISSING)
    tensors = list(itertools.chain(module.parameters(), module.buffers(), _tensors(list(given))))
    if device == "auto" or not tensors or any(t.is_cuda for t in tensors) == (device == "cuda"):
        return module, list(given)
    kind = "cuda" if device == "cuda" else "cpu"
    moved = pytree.tree_map_only(torch.Tensor, lambda tensor: tensor.to(kind), list(given))
    return copy.deepcopy(module).to(kind), moved
