"""Undoes what example calls do to the user's tensors, optimizers and random generators.

An example is any function, and may reach state that its module does not own, such as a global
cache. `find_outside_state` locates that state, and `preserved` restores it with the module's.
"""

from __future__ import annotations

import contextlib
import random
import sys
import weakref
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import torch
from torch.optim.optimizer import (
    register_optimizer_step_post_hook,
    register_optimizer_step_pre_hook,
)
from torch.utils.weak import WeakIdKeyDictionary

from warpsmith.backend import modules
from warpsmith.backend.internals import effects
from warpsmith.importer.instance import state_of

_OUTSIDE = "_warpsmith_outside_state"


class _SavedTensors:
    """Restores the values and gradients of tensors, for as long as something else holds them."""

    def __init__(self) -> None:
        self._saved = WeakIdKeyDictionary()

    def watch(self, tensor: Any) -> None:
        if isinstance(tensor, torch.Tensor) and tensor.is_leaf and tensor not in self._saved:
            gradient = tensor.grad
            self._saved[tensor] = tensor.detach().to("cpu", copy=True), gradient
            if gradient is not None:
                tensor.grad = gradient.clone()

    def watched(self) -> list[Any]:
        return list(self._saved)

    def restore(self) -> None:
        for tensor, (values, gradient) in list(self._saved.items()):
            if tensor.layout == torch.strided and not tensor.cpu().equal(values):
                with torch.inference_mode(tensor.is_inference()):
                    # A write through `data` does not invalidate the caller's autograd graphs.
                    tensor.data.copy_(values)
            tensor.grad = gradient


@contextlib.contextmanager
def _without_optimizer_steps() -> Iterator[None]:
    """Hides the gradients from every optimizer, which then changes neither weights nor state."""
    hidden: list[tuple[Any, Any]] = []

    def hide(optimizer: Any, *_: Any) -> None:
        for group in optimizer.param_groups:
            for parameter in group["params"]:
                hidden.append((parameter, parameter.grad))
                parameter.grad = None

    def show(*_: Any) -> None:
        while hidden:
            parameter, gradient = hidden.pop()
            parameter.grad = gradient

    with register_optimizer_step_pre_hook(hide), register_optimizer_step_post_hook(show):
        yield


class _Snapshot:
    """Restores tensors, storages and generators. It keeps no tensor or storage alive."""

    def __init__(self) -> None:
        self.tensors = _SavedTensors()
        self._storages = WeakIdKeyDictionary()
        self._generators: dict[Any, Any] = {}

    def watch(self, state: Any) -> None:
        if isinstance(state, torch.Generator):
            self._generators.setdefault(state, state.get_state())
        elif not isinstance(state, torch.UntypedStorage):
            self.tensors.watch(state)
        elif state not in self._storages:
            self._storages[state] = torch.UntypedStorage(state.nbytes()).copy_(state)

    def watched(self) -> list[Any]:
        return [*self.tensors.watched(), *self._storages, *self._generators]

    def restore(self) -> None:
        for storage, values in list(self._storages.items()):
            storage[: values.nbytes()].copy_(values[: storage.nbytes()])
        for generator, state in self._generators.items():
            generator.set_state(state)
        self.tensors.restore()


class _OutsideState:
    """Names state without holding its values. All copies of a module share one instance."""

    def __init__(self, found: list[Any]) -> None:
        self._generators = [state for state in found if isinstance(state, torch.Generator)]
        self._others = [weakref.ref(one) for one in found if not isinstance(one, torch.Generator)]

    def __deepcopy__(self, memo: Any) -> _OutsideState:
        return self

    def __iter__(self) -> Iterator[Any]:
        yield from self._generators
        yield from (state for find in self._others if (state := find()) is not None)


@contextlib.contextmanager
def _forked_generators() -> Iterator[None]:
    """Restores the global generators of PyTorch, Python and NumPy."""
    gpus = range(torch.cuda.device_count()) if torch.cuda.is_initialized() else []
    with torch.random.fork_rng(devices=gpus), contextlib.ExitStack() as stack:
        stack.callback(random.setstate, random.getstate())
        if numpy_random := sys.modules.get("numpy.random"):
            stack.callback(numpy_random.set_state, numpy_random.get_state())
        yield


@contextlib.contextmanager
def _restoring(snapshot: _Snapshot, module: Any) -> Iterator[None]:
    for tensor in state_of(modules.as_module(module)).values():
        snapshot.watch(tensor)
    try:
        with _forked_generators(), _without_optimizer_steps():
            yield
    finally:
        snapshot.restore()


@contextlib.contextmanager
def preserved(module: Any) -> Iterator[Callable[[Any], None]]:
    """Restores a module's tensors, gradients and outside state, and the global generators.

    It yields a function that adds a tensor to those that are restored.
    """
    snapshot = _Snapshot()
    for state in getattr(module, _OUTSIDE, ()):
        snapshot.watch(state)
    with _restoring(snapshot, module):
        yield snapshot.watch


def find_outside_state(module: Any, calls: Iterable[Callable[[Any], Any]]) -> None:
    """Runs the calls eagerly, and makes `preserved` cover all that they write, for all copies.

    `module` must be a private copy, because it gets an attribute.
    """
    snapshot = _Snapshot()
    with _restoring(snapshot, module), effects.observing_state(snapshot.watch):
        for call in calls:
            with contextlib.suppress(Exception):  # The capture reports an example's failure.
                call(modules.plain_copy(module))
    setattr(module, _OUTSIDE, _OutsideState(snapshot.watched()))
