"""Detects the state that operators change, and the random numbers that they draw."""

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils import _pytree as pytree
from torch.utils._python_dispatch import TorchDispatchMode

from warpsmith.backend.internals.fake_values import hint
from warpsmith.backend.internals.schemas import arguments_by_name, is_operator


class _RandomnessDetector(TorchDispatchMode):  # type: ignore[misc]
    supports_higher_order_operators = True
    is_random = False

    def __torch_dispatch__(self, target: Any, types: Any, args: Any, kwargs: Any = None) -> Any:
        if is_operator(target) and torch.Tag.nondeterministic_seeded in target.tags:
            # Attention has this tag even without dropout.
            self.is_random |= arguments_by_name(target, args, kwargs or {}).get("dropout_p") != 0
        return target(*args, **(kwargs or {}))


class _StateObserver(TorchDispatchMode):  # type: ignore[misc]
    supports_higher_order_operators = True

    def __init__(self, watch: Callable[[Any], None]) -> None:
        super().__init__()
        self._watch = watch

    def __torch_dispatch__(self, target: Any, types: Any, args: Any, kwargs: Any = None) -> Any:
        if is_operator(target):
            given = arguments_by_name(target, args, kwargs or {})
            for parameter in target._schema.arguments:
                # A batch norm's schema does not declare that it updates its statistics.
                is_written = parameter.is_write or parameter.name.startswith("running_")
                for value in pytree.tree_leaves(given[parameter.name]):
                    self._observe(value, is_written)
        return target(*args, **(kwargs or {}))

    def _observe(self, value: Any, is_written: bool) -> None:
        if isinstance(value, torch.Generator):
            self._watch(value)
        elif type(value) in (torch.Tensor, torch.nn.Parameter) and not value.is_meta:
            if value.requires_grad:
                self._watch(value)
            if is_written and value.layout == torch.strided:
                self._watch(value.untyped_storage())


@contextlib.contextmanager
def observing_state(watch: Callable[[Any], None]) -> Iterator[None]:
    """Passes state to `watch` before an eager operator can change it.

    The state is a storage, a generator, or a tensor that may get a gradient.
    """
    # Dynamo would skip forever each compiled function that it meets under a dispatch mode.
    with torch.compiler.set_stance("force_eager"), _StateObserver(watch):
        yield


def side_effects(module: Any, inputs: Sequence[Any]) -> tuple[bool, list[Any]]:
    """Returns whether a Dynamo graph draws random numbers, and the inputs that it overwrites.

    The graph runs on fake tensors. If it cannot finish there, the result covers the part that ran.
    """
    mode, detector = FakeTensorMode(allow_non_fake_inputs=True), _RandomnessDetector()
    versions: dict[int, int] = {}

    def fake_of(given: Any) -> Any:
        if not torch.is_tensor(given):
            return hint(given)
        # Dynamo passes a float that varies as a tensor, and the graph needs its value.
        is_number = given.dim() == 0 and given.is_cpu
        real = given.detach().clone() if is_number else given.detach()
        return mode.fake_tensor_converter.from_real_tensor(mode, real, make_constant=is_number)

    with torch._guards.tracing(None), torch.no_grad(), contextlib.suppress(Exception):
        fakes = list(map(fake_of, inputs))
        versions = {i: version_of(fake) for i, fake in enumerate(fakes) if torch.is_tensor(fake)}
        with mode, detector:
            module.forward(*fakes)
    return detector.is_random, [inputs[i] for i in versions if versions[i] != version_of(fakes[i])]


def version_of(tensor: Any) -> int:
    """Returns a number that every in-place update changes. An inference tensor has none."""
    return 0 if tensor.is_inference() else int(tensor._version)
