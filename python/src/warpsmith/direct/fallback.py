"""Finds a result that PyTorch's operators compute without the solution's kernels.

A solution's kernels are invisible here, because any library may launch them. The operators of its
warm-up calls are therefore logged, and repeated alone on other memory. The solution falls back to
PyTorch if that gives the same result, also with a copy in place of each kernel, or if one of the
operators gives it before a kernel that only undoes a later change.
"""

from __future__ import annotations

import gc
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch.multiprocessing.reductions import StorageWeakRef
from torch.utils._pytree import tree_leaves, tree_map_only

from warpsmith.direct.weight_operators import WeightMemory
from warpsmith.importer.weights import close
from warpsmith.recorder.steps import MOVEMENT, name_of
from warpsmith.recorder.tracer import EagerMode

_TOLERANCE = 1e-5
_BOOKKEEPING = ("empty", "set_", "resize", "record_stream", "_local_scalar", "_unsafe_view")


@dataclass(frozen=True)
class _View:
    storage: Any  # A weak reference identifies the memory without keeping it.
    size: int
    device: Any
    dtype: Any
    layout: tuple[Any, ...]

    @staticmethod
    def of(tensor: Any) -> _View:
        storage = tensor.untyped_storage()
        layout = tensor.storage_offset(), tuple(tensor.shape), tensor.stride()
        return _View(StorageWeakRef(storage), storage.nbytes(), tensor.device, tensor.dtype, layout)

    def on(self, data: Any) -> Any:
        empty = torch.empty(0, dtype=self.dtype, device=self.device)
        return empty.set_(data.untyped_storage(), *self.layout)


def _whole(tensor: Any) -> Any:
    return torch.empty(0, dtype=torch.uint8, device=tensor.device).set_(tensor.untyped_storage())


def _checksum(data: Any) -> int:
    words = data[: len(data) // 4 * 4].view(torch.int32)
    return int(words.sum(dtype=torch.int32)) + int(data[len(words) * 4 :].sum())


def _is_plain(value: Any) -> bool:
    is_tensor = type(value) in (torch.Tensor, torch.nn.Parameter)
    return is_tensor and value.layout == torch.strided and not value.is_meta


def _holds(tensor: Any, result: Any) -> bool:
    alike = [(one.dtype, one.device, one.numel()) for one in (tensor, result)]
    return alike[0] == alike[1] and bool(close(result, tensor.reshape(result.shape), _TOLERANCE))


class OperatorLog(EagerMode):
    """Create it before a module's first call, and keep it entered until its last one."""

    def __init__(self) -> None:
        super().__init__()
        existing = {_View.of(t).storage: _whole(t) for t in gc.get_objects() if _is_plain(t)}
        self._existing = {key: (data, _checksum(data)) for key, data in existing.items()}
        self._steps: list[tuple[Any, Any, list[_View]]] = []
        self._last_call: int | None = None
        self._real: dict[Any, Any] = {}  # This is the memory that the last call has used.
        self._repeated: dict[Any, Any] = {}
        self._copyable: list[Any] = []
        self._weights: WeightMemory | None = None
        self.operators_on_activations: list[str] = []

    def watch_activations(self, arguments: Sequence[Any]) -> None:
        """From now on, the log notes the operators that compute on more than weights."""
        given = {_View.of(argument).storage for argument in arguments}
        checksums = {key: value for key, (_, value) in self._existing.items() if key not in given}
        self._weights = WeightMemory(
            checksums, lambda tensor: (_View.of(tensor).storage, _checksum(_whole(tensor)))
        )

    def begin_last_call(self) -> None:
        self._last_call = len(self._steps)

    def computing_operators(self) -> list[str]:
        """Returns the operators of the last call that do more than fill or copy memory."""
        names = (name_of(operator) for operator, _, _ in self._steps[self._last_call :])
        return [name for name in names if name not in MOVEMENT]

    def __torch_dispatch__(
        self, operator: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        kwargs = kwargs or {}
        tensors = [leaf for leaf in tree_leaves((args, kwargs)) if isinstance(leaf, torch.Tensor)]
        if operator.namespace != "aten" and tensors:  # A custom operator may call PyTorch's.
            key = getattr(
                torch._C.DispatchKey, "CUDA" if any(t.is_cuda for t in tensors) else "CPU"
            )
            with self:
                return operator.redispatch(torch._C.DispatchKeySet(key), *args, **kwargs)
        weights = self._weights if all(map(_is_plain, tensors)) else None
        # A constant from the host, as `torch.tensor` makes it, is known from here on.
        is_literal = operator is torch.ops.aten.lift_fresh.default
        on_weights = weights is not None and (is_literal or weights.holds(tensors))
        result = operator(*args, **kwargs)
        results = [leaf for leaf in tree_leaves(result) if isinstance(leaf, torch.Tensor)]
        if not results or not all(map(_is_plain, tensors + results)):
            return result
        # `set_` makes a tensor without data into a view of any memory.
        if weights is not None and on_weights and "set_" not in operator.__name__:
            weights.add(results)
        if self._last_call is not None:
            self._real |= {_View.of(tensor).storage: tensor for tensor in tensors + results}
        is_layout = operator.is_view or torch.Tag.inplace_view in operator.tags
        if not is_layout and not any(word in operator.__name__ for word in _BOOKKEEPING):
            arguments = tree_map_only(torch.Tensor, _View.of, (args, kwargs))
            self._steps.append((operator, arguments, list(map(_View.of, results))))
            if weights is not None and not on_weights and name_of(operator) not in MOVEMENT:
                self.operators_on_activations.append(name_of(operator))
        elif operator is torch.ops.aten.lift_fresh.default and not result.is_cuda:
            self._repeated[_View.of(result).storage] = _whole(result).clone()
        return result

    def explains(self, arguments: list[tuple[Any, Any]], results: list[Any]) -> bool:
        """Returns whether the operators alone give the last call's `results`.

        Each pair holds an argument of any call and its values before that call.
        """
        self._real |= {_View.of(result).storage: result for result in results}
        for argument, values in arguments:
            view = _View.of(argument)
            view.on(self._repeated.setdefault(view.storage, self._zeros(view))).copy_(values)
        is_trivial = not any(result.double().any() for result in results)
        pending = list(results)  # No operator of the last call has given these results yet.
        try:
            for number, (operator, operands, written) in enumerate(self._steps):
                if number == self._last_call and self.computing_operators():
                    self._copyable = [self._repeated[_View.of(one).storage] for one, _ in arguments]
                args, kwargs = tree_map_only(_View, self._tensor, operands)
                made = [t for t in tree_leaves(operator(*args, **kwargs)) if _is_plain(t)]
                for view, tensor in zip(written, made, strict=True):
                    data = self._repeated.setdefault(view.storage, self._zeros(view))
                    view.on(data).copy_(tensor)
                    self._copyable += [data] if self._copyable else []
                    if self._copyable:
                        pending = [one for one in pending if not _holds(tensor, one)]
        except (RuntimeError, IndexError, ValueError):  # An operator needs a kernel's result.
            return False
        pairs = [(result, self._tensor(_View.of(result))) for result in results]
        is_same = not pending or all(close(one, other, _TOLERANCE) for one, other in pairs)
        return is_same and not is_trivial

    @staticmethod
    def _zeros(view: _View) -> Any:
        return torch.zeros(view.size, dtype=torch.uint8, device=view.device)

    def _tensor(self, view: _View) -> Any:
        if view.storage not in self._repeated:
            self._repeated[view.storage] = self._without_kernels(view)
        return view.on(self._repeated[view.storage])

    def _without_kernels(self, view: _View) -> Any:
        """Returns the bytes of memory that no operator has written."""
        data, checksum = self._existing.get(view.storage, (None, None))
        if data is not None and _checksum(data) == checksum:
            return data.clone()
        if view.storage in self._real:
            real = _whole(self._real[view.storage])
            if any(d.device == real.device and torch.equal(d, real) for d in self._copyable):
                return real.clone()
        return self._zeros(view)
