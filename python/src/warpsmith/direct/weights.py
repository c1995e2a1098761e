"""Gives a solution's module the task's weights in place of its own initial ones.

Both modules are built under one seed. A tensor gets a weight by the first rule that applies:

1. An operator in the constructor gives it the weight's random values. A transposed or packed copy
   is then made of the task's weight too.
2. It has the weight's name and initial values.
3. It has the initial values of a weight that is still unused.
4. It has the name and the shape of a weight that is still unused.

KernelBench's protocol lacks the last rule. CUDA Agent's has none, and loads the weights by name.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch

from warpsmith.importer.instance import state_of
from warpsmith.importer.protocols import Protocol
from warpsmith.recorder.tracer import EagerMode

_SAMPLE_BYTES = 64


def _bytes(tensor: Any) -> Any:
    return tensor.detach().contiguous().reshape(-1).view(torch.uint8)


def same_bits(one: Any, other: Any) -> bool:
    if one.dtype != other.dtype or one.numel() != other.numel():
        return False
    ours, theirs = _bytes(one), _bytes(other)
    return all(
        torch.equal(ours[:end], theirs[:end].to(ours.device)) for end in (_SAMPLE_BYTES, None)
    )


class _Substitution(EagerMode):
    """Applies the first rule. `initial` has the random weights of Model by path."""

    def __init__(self, initial: Mapping[str, Any], weights: Mapping[str, Any]) -> None:
        super().__init__()
        self._initial, self._weights = initial, weights
        self.used: set[str] = set()

    def __torch_dispatch__(
        self, operator: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        result = operator(*args, **(kwargs or {}))
        is_new = not operator.is_view and "empty" not in operator.__name__
        if is_new and isinstance(result, torch.Tensor) and not result.is_meta:
            for path, initial in self._initial.items():
                if same_bits(result, initial):
                    result.copy_(self._weights[path].reshape(result.shape))
                    self.used.add(path)
                    break
        return result


def build_with_weights(
    build: Callable[[], Any],
    initial: Mapping[str, Any],
    weights: Mapping[str, Any],
    protocol: Protocol,
) -> Any:
    """Returns `build()` with the task's `weights`. `initial` has Model's own by the same paths."""
    if protocol.loads_weights:
        return build()

    def is_distinctive(path: str) -> bool:
        # Constants and the copies of a layer start equal, but the task draws each on its own.
        elements = _bytes(initial[path]).view(-1, initial[path].element_size())
        varies = not torch.equal(elements, elements[:1].expand_as(elements))
        return varies and sum(same_bits(initial[path], other) for other in initial.values()) == 1

    distinctive = {path: initial[path] for path in weights if is_distinctive(path)}
    with _Substitution(distinctive, weights) as substitution:
        module = build()
    tensors = state_of(module)
    unused = [path for path in weights if path not in substitution.used]
    rules: list[Callable[[str, str], bool]] = [
        lambda name, path: name == path and same_bits(tensors[name], initial[path]),
        lambda name, path: same_bits(tensors[name], initial[path]),
        lambda name, path: name == path and tensors[name].shape == initial[path].shape,
    ]
    for applies in rules[:-1] if protocol.seeds_weights else rules:
        for name in list(tensors):
            if found := next((path for path in unused if applies(name, path)), None):
                unused.remove(found)
                tensor = tensors.pop(name)
                tensor.copy_(weights[found].reshape(tensor.shape))
    return module
