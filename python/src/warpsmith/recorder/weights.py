"""Binds the tensors of a ModelNew to the inputs that stand for the weights of Model.

KernelBench builds both modules under one seed, so equal initializations give equal weights whatever
their names. CUDA Agent loads a state dictionary instead. A tensor is bound by the first rule that
finds an unused weight:

1. It has the weight's name, size and initialization.
2. It is drawn as the weight is, at the same position in the random stream. This rule also binds
   temporaries, so a transposed or scaled copy of a weight is computed from the input.
3. It has the weight's name and size.
4. It has the weight's size and initialization, and is the first such tensor to be created.
5. It is random, has the weight's size, and is the first such tensor to be created.

A one-element parameter is bound as soon as it is assigned, if only one weight has its attribute's
name and its initialization. `__init__` can then read it with `item`.

A ModelNew that customizes `load_state_dict` then also gets the reference's state dictionary.

Another project's protocol allows only what its harness does. KernelBench's binds a tensor only if
its values equal the weight's. CUDA Agent's binds only constants, and loads the rest by name.

An unbound constant stays a constant. An unbound random tensor is rejected when it is used.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

import torch
from torch.nn.modules.module import register_module_parameter_registration_hook

from warpsmith.importer.instance import state_of
from warpsmith.importer.protocols import Protocol
from warpsmith.importer.weight_delivery import mapped_state_dict
from warpsmith.recorder import history
from warpsmith.recorder.history import View, Write, aten
from warpsmith.recorder.tracer import Tracer, untraced

_MAX_COMPARED = 1 << 20  # Larger constants are equal only if they are made in the same way.


@dataclass(eq=False)
class _Tensor:
    name: str
    view: View
    is_parameter: bool
    content: int
    recipe: int

    @property
    def elements(self) -> int:
        return self.view.size // int(self.view.dtype.itemsize)


def _tensors_of(module: Any, tracer: Tracer) -> list[_Tensor]:
    """Returns a module's tensors in the order of their creation."""
    tensors = []
    for name, tensor in state_of(module).items():
        view = tracer.view(tensor)
        last = view.last_write()
        digests = (last.content, last.recipe) if last else (0, 0)
        tensors.append(_Tensor(name, view, isinstance(tensor, torch.nn.Parameter), *digests))

    def creation(tensor: _Tensor) -> int:
        writes = history.needed_writes([tensor.view])
        return writes[0].serial if writes else 0

    return sorted(tensors, key=creation)


def _is_random(view: View) -> bool:
    return history.first_draw(history.needed_writes([view])) is not None


def _is_equal(one: _Tensor, other: _Tensor) -> bool:
    """Returns whether two tensors of one size start with the same values under one seed."""
    if one.content == other.content:
        return True
    views = [one.view, other.view]
    writes = history.needed_writes(views)
    if history.first_draw(writes) or history.reads_input(writes) or one.elements > _MAX_COMPARED:
        return False
    with untraced():
        ours, theirs = (value.double().flatten() for value in history.evaluate(views))
        return bool(torch.allclose(ours, theirs, rtol=1e-6, atol=0))


class Weights:
    """Create it after Model and before ModelNew. `inputs` holds the task's tensors by path."""

    def __init__(
        self, tracer: Tracer, model: Any, inputs: Mapping[str, Any], protocol: Protocol
    ) -> None:
        self._tracer, self._model, self._protocol = tracer, model, protocol
        self._is_lenient = not (protocol.seeds_weights or protocol.loads_weights)
        self._replaced: list[str] = []  # Under one seed, these tensors have values of their own.
        self._inputs = {name: tracer.view(tensor) for name, tensor in inputs.items()}
        tensors = _tensors_of(model, tracer)
        drawn = [tensor for tensor in tensors if _is_random(tensor.view)]
        self._weights = [t for t in tensors if t.name in inputs or t in drawn]
        # Deep copies of a layer start equal, but the task draws each of them on its own.
        count = collections.Counter(tensor.content for tensor in drawn)
        self._by_content = {
            t.content: t for t in drawn if count[t.content] == 1 and t.view.is_whole()
        }
        self._bindable = [w for w in self._weights if not (protocol.loads_weights and w in drawn)]
        if not protocol.loads_weights:
            tracer.on_write = self._bind_by_seed
        self._hook = register_module_parameter_registration_hook(self._bind_scalar)

    def bind(self, module: Any) -> None:
        """Applies the other rules once ModelNew has been constructed."""
        self._tracer.on_write = lambda write: None
        self._hook.remove()
        unique = {t.view.memory: t for t in _tensors_of(module, self._tracer) if t.view.is_whole()}
        tensors = [t for t in unique.values() if t.view.memory.address is None]
        weights = list(self._bindable)

        def match(key: Callable[[_Tensor], Any]) -> None:
            for tensor in list(tensors):
                wanted = tensor.elements, key(tensor)
                alike = (w for w in weights if (w.elements, key(w)) == wanted)
                if weight := next((w for w in alike if self._may_bind(tensor, w)), None):
                    if weight.name in self._inputs and not _is_equal(tensor, weight):
                        self._replaced.append(tensor.name)
                    self._redefine(tensor.view, weight)
                    tensors.remove(tensor)
                    weights.remove(weight)

        match(lambda t: (t.name, t.recipe))
        tensors[:] = [
            t for t in tensors if not history.reads_input(history.needed_writes([t.view]))
        ]
        used = history.needed_writes([t.view.memory.whole() for t in unique.values()])
        read = {view.memory for write in used for view in write.reads()}
        taken = {name for name, view in self._inputs.items() if view.memory in read}
        weights[:] = [weight for weight in weights if weight.name not in taken]
        match(lambda t: t.name)
        match(lambda t: (t.recipe, t.name.rpartition(".")[2]))
        match(lambda t: (t.recipe, t.is_parameter))
        match(lambda t: t.recipe)
        tensors[:] = [tensor for tensor in tensors if _is_random(tensor.view)]
        weights[:] = [weight for weight in weights if _is_random(weight.view)]
        match(lambda t: t.view.shape)
        match(lambda t: None)

    def notes(self, module: Any) -> list[str]:
        """Returns why another project's harness would not give the module these weights."""
        notes = []
        if self._replaced:
            notes.append(
                f"KernelBench copies no weights, so `{self._replaced[0]}` would keep other values "
                "than the reference's there; initialize it as Model does"
            )
        names = set(module.state_dict(keep_vars=True)) ^ set(self._model.state_dict(keep_vars=True))
        if names and self._is_lenient:
            notes.append(
                f"CUDA Agent's `load_state_dict` would fail, because only one of Model and "
                f"ModelNew has `{min(names)}`"
            )
        return notes

    def _may_bind(self, tensor: _Tensor, weight: _Tensor) -> bool:
        # The reference never reads a weight that is not an input, so any value serves.
        return self._is_lenient or weight.name not in self._inputs or _is_equal(tensor, weight)

    def state_dict(self) -> dict[str, Any]:
        """Returns the state dictionary of Model on the device, with the task's weights."""
        weights = {weight.name: weight for weight in self._weights}

        def stand_in(path: str, tensor: Any) -> Any:
            if path not in weights:
                return tensor.to("cuda", copy=True)
            copy = torch.empty_like(tensor, device="cuda")
            self._redefine(self._tracer.view(copy), weights[path])
            return copy

        return mapped_state_dict(self._model, stand_in)

    def _bind_by_seed(self, write: Write) -> None:
        weight, target = self._by_content.get(write.content), write.results[0]
        if weight and len(write.results) == 1 and target.is_whole():
            # Equal digests mean equal bytes, so the weight's own layout applies.
            view = dataclasses.replace(weight.view, memory=target.memory)
            self._redefine(view, weight)

    def _bind_scalar(self, module: Any, name: str, parameter: Any) -> None:
        if parameter.numel() != 1:
            return
        view = self._tracer.view(parameter)
        last = view.last_write()
        wanted = 1, name, last and last.recipe
        matching = [
            w for w in self._bindable if (w.elements, w.name.rpartition(".")[2], w.recipe) == wanted
        ]
        if len(matching) != 1 or not view.is_whole():
            return
        if self._is_lenient or (last and last.content == matching[0].content):
            self._redefine(view, matching[0])

    def _redefine(self, view: View, weight: _Tensor) -> None:
        """Replaces the last write, so that tensors computed from this one also see the input."""
        writes = view.memory.writes
        source = self._inputs.get(weight.name)
        if source is None:  # The reference never reads this weight, so any value serves.
            write = Write(aten.fill_.Scalar, {"self": view, "value": 0}, [view])
        else:
            if source.shape != view.shape:
                with untraced():
                    strides = torch.empty(view.shape, device="meta").stride()
                source = dataclasses.replace(source, shape=view.shape, strides=strides)
            arguments = {"self": view, "src": source, "non_blocking": False}
            write = Write(aten.copy_.default, arguments, [view])
        if writes:
            last = writes.pop()
            write.serial, write.content, write.recipe = last.serial, last.content, last.recipe
        writes.append(write)
