"""Finds tensors that are computed without random numbers, such as causal masks and rotary tables.

The reference repeats their computation, so they need not be inputs of the task.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch._subclasses.fake_tensor import FakeTensor
from torch.utils._python_dispatch import TorchDispatchMode, _disable_current_modes
from torch.utils._pytree import tree_leaves, tree_map_only

# These operations leave all elements equal if all elements of their operands were equal.
_UNIFORM = {"ones", "zeros", "full", "ones_like", "zeros_like", "full_like", "fill_", "zero_"}
_UNIFORM |= {"empty", "detach", "alias", "clone", "_to_copy", "lift_fresh", "view", "unsqueeze"}
_UNIFORM |= {"mul", "div", "add", "sub", "mul_", "div_", "add_", "sub_"}


@dataclass(frozen=True)
class _View:
    """Identifies a tensor by its memory, because PyTorch wraps one tensor in several objects."""

    storage: int
    layout: tuple[Any, ...]


def _view(tensor: Any) -> _View:
    layout = (tuple(tensor.shape), tensor.stride(), tensor.storage_offset(), tensor.dtype)
    return _View(tensor.untyped_storage()._cdata, layout)


@dataclass(frozen=True)
class _Step:
    function: Any
    arguments: Any
    results: list[_View]

    @property
    def name(self) -> str:
        return str(self.function.overloadpacket.__name__)


@dataclass(frozen=True)
class Constant:
    """The operations that compute one tensor."""

    steps: list[_Step]
    result: _View

    def is_uniform(self) -> bool:
        """Returns whether the operations can only give one value in all elements."""
        literals = [a for step in self.steps for a in tree_leaves(step.arguments)]
        return all(step.name in _UNIFORM for step in self.steps) and all(
            a.numel() == 1 for a in literals if isinstance(a, torch.Tensor)
        )

    def compute(self) -> Any:
        """Repeats the operations, which a trace in progress records."""
        made: dict[_View, Any] = {}
        for step in self.steps:
            args, kwargs = tree_map_only(_View, made.__getitem__, step.arguments)
            results = tree_leaves(step.function(*args, **kwargs))
            tensors = [result for result in results if isinstance(result, torch.Tensor)]
            made.update(zip(step.results, tensors, strict=True))
        return made[self.result]


class History(TorchDispatchMode):  # type: ignore[misc]
    """Records the operations on fake tensors while it is entered."""

    def __init__(self) -> None:
        super().__init__()
        self._steps: list[_Step] = []
        self._by_storage: dict[int, list[int]] = {}
        # A live tensor keeps its storage's address from being reused.
        self._alive: list[Any] = []

    def __torch_dispatch__(
        self, function: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        if function.namespace != "aten":
            return function(*args, **(kwargs or {}))
        # A constructor may read a constant's value, as in a schedule made by `linspace`.
        if function is torch.ops.aten._local_scalar_dense.default:
            if constant := self.constant(args[0]):
                with _disable_current_modes():
                    return constant.compute().item()
        arguments = tree_map_only(FakeTensor, _view, (args, kwargs or {}))
        result = function(*args, **(kwargs or {}))
        tensors = [leaf for leaf in tree_leaves(result) if isinstance(leaf, torch.Tensor)]
        self._alive += tensors
        step = _Step(function, arguments, [_view(tensor) for tensor in tensors])
        for view in step.results:
            self._by_storage.setdefault(view.storage, []).append(len(self._steps))
        self._steps.append(step)
        return result

    def constant(self, tensor: Any) -> Constant | None:
        """Returns how `tensor` was computed, or None if it is random or was never initialized."""
        result = _view(tensor)
        needed: set[int] = set()
        pending, visited = [result], set()
        while pending:
            storage = pending.pop().storage
            if storage in visited:
                continue
            visited.add(storage)
            for index in self._by_storage.get(storage, []):
                step = self._steps[index]
                if torch.Tag.nondeterministic_seeded in step.function.tags:
                    return None
                needed.add(index)
                pending += [a for a in tree_leaves(step.arguments) if isinstance(a, _View)]
        steps = [self._steps[index] for index in sorted(needed)]
        if all("empty" in step.name or step.name == "detach" for step in steps):
            return None
        return Constant(steps, result) if any(result in s.results for s in steps) else None
