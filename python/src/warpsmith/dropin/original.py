"""The original module as a function of its tensors, without any weights of its own."""

from __future__ import annotations

import copy
import hashlib
import inspect
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.utils import _pytree as pytree

from warpsmith.backend.modules import FunctionModule
from warpsmith.dropin import arguments
from warpsmith.dropin.arguments import Description, Signature
from warpsmith.importer.instance import state_of, without_gpu

# `functional_call` swaps tensors into a module, so two threads must not use it at once.
_swapping = threading.RLock()


def signature_of(module: Any) -> Signature:
    return Signature(module.function if isinstance(module, FunctionModule) else module.forward)


def copy_with(module: Any, replace: Callable[[str, Any], Any]) -> Any:
    """Returns a deep copy in which `replace(label, tensor)` supplies each tensor."""
    replaced = {id(tensor): replace(label, tensor) for label, tensor in state_of(module).items()}
    # The copy must not own the objects behind hooks, such as a logger or a trainer.
    for owner in module.modules():
        for name, hooks in vars(owner).items():
            if name.endswith("_hooks"):
                replaced |= {id(hook): hook for hook in hooks.values() if inspect.ismethod(hook)}
    return copy.deepcopy(module, replaced)


def _on_meta(label: str, tensor: Any) -> Any:
    empty = torch.empty(tensor.shape, dtype=tensor.dtype, device="meta")
    return torch.nn.Parameter(empty, False) if isinstance(tensor, torch.nn.Parameter) else empty


class _Recorder(torch.overrides.TorchFunctionMode):  # type: ignore[misc]
    """Hashes the PyTorch calls of a forward pass, with their data flow and constant arguments."""

    def __init__(self, inputs: Sequence[Any]) -> None:
        super().__init__()
        self.hash = hashlib.sha256()
        self._tensors = list(inputs)  # A live tensor keeps its id.
        self._numbers = {id(tensor): number for number, tensor in enumerate(inputs)}

    def add(self, name: str, operands: Any) -> None:
        self.hash.update(repr([name, *map(self._text, pytree.tree_leaves(operands))]).encode())

    def _text(self, value: Any) -> str:
        if isinstance(value, torch.Tensor):
            return f"tensor {self._numbers.get(id(value))}"
        if isinstance(value, (*arguments.CONSTANTS, torch.dtype, torch.Size, slice)):
            return repr(value)
        return type(value).__name__

    def __torch_function__(
        self, function: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        result = function(*args, **(kwargs or {}))
        made = [leaf for leaf in pytree.tree_leaves(result) if isinstance(leaf, torch.Tensor)]
        name = getattr(function, "__name__", "")
        if made or name == "__setitem__":
            self.add(name, (args, sorted((kwargs or {}).items())))
        for tensor in made:
            self._numbers[id(tensor)] = len(self._tensors)
            self._tensors.append(tensor)
        return result


@dataclass(frozen=True)
class Trace:
    """What a forward pass does. Two modules with the same `digest` run the same operations."""

    digest: str
    outputs: Any  # The pytree structure of the result.
    constants: dict[int, Any]  # The leaves of the result that are not tensors, by position.


class Original:
    """Calls a module in one mode. Its tensors are those of the arguments, then the state."""

    def __init__(self, module: Any, call: Description, state: Sequence[Description]) -> None:
        self._call, self._signature = call, signature_of(module)
        self._labels = [tensor["tensor"] for tensor in state]
        self.tensors = [*arguments.tensors_of(call), *state]
        self.module = copy_with(module, _on_meta)
        for owner in self.module.modules():
            for name, hooks in vars(owner).items():
                if name.endswith("_hooks"):
                    hooks.clear()

    def set_training(self, flags: Sequence[bool]) -> None:
        for owner, training in zip(self.module.modules(), flags, strict=True):
            owner.training = training

    def __call__(self, tensors: Sequence[Any]) -> Any:
        remaining = iter(tensors)
        args, kwargs = self._signature.unbind(arguments.build(self._call, remaining))
        state = dict(zip(self._labels, remaining, strict=True))
        with _swapping:
            return torch.func.functional_call(self.module, state, tuple(args), kwargs)

    def outputs(self, tensors: Sequence[Any]) -> list[Any]:
        """Returns the tensors among the leaves of the result."""
        leaves = pytree.tree_leaves(self(tensors))
        return [leaf for leaf in leaves if isinstance(leaf, torch.Tensor)]

    def trace(self) -> Trace:
        """Runs the module on fake tensors, which needs no memory and no GPU."""
        with FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad(), without_gpu():
            inputs = [
                torch.empty(tensor["shape"], dtype=getattr(torch, tensor["dtype"]), device="cpu")
                for tensor in self.tensors
            ]
            with _Recorder(inputs) as recorder:
                result = self(inputs)
            recorder.add("return", result)
        leaves, structure = pytree.tree_flatten(result)
        constants = {i: leaf for i, leaf in enumerate(leaves) if not isinstance(leaf, torch.Tensor)}
        return Trace(recorder.hash.hexdigest(), structure, constants)
