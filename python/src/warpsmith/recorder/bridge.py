"""Calls the functions of a compiled extension library, and serves its requests for tensors.

evaluator/recorder/torch/bridge.h describes the messages.
"""

from __future__ import annotations

import ctypes
import enum
import functools
import json
import math
import numbers
import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch

from warpsmith.recorder import math_mode, overloads
from warpsmith.recorder.cuda_module import CUDA
from warpsmith.recorder.devices import CPU
from warpsmith.recorder.steps import DTYPES, MEMORY_FORMATS, NUMBERS
from warpsmith.recorder.tracer import Tracer, untraced

# These are the members of warpsmith_torch::Value::Kind, in order.
Kind = enum.IntEnum(
    "Kind",
    "OMITTED BRACES NONE BOOLEAN INTEGER REAL TEXT LIST TUPLE TENSOR OBJECT DTYPE DEVICE "
    "MEMORY_FORMAT OPTIONS SLICE ELLIPSIS",
    start=0,
)
_Callback = ctypes.CFUNCTYPE(ctypes.c_void_p, ctypes.c_char_p, ctypes.c_char_p)


def load_support(path: Path) -> ctypes.CDLL:
    """Loads the library that defines what the stand-in for torch/extension.h declares."""
    library = ctypes.CDLL(str(path), ctypes.RTLD_GLOBAL)
    library.warpsmith_bind_extensions.restype = ctypes.c_char_p
    library.warpsmith_call_extension.restype = ctypes.c_char_p
    library.warpsmith_next_unreferenced_tensor.restype = ctypes.c_int64
    return library


@dataclass(frozen=True)
class _Overload:
    index: int
    arity: int
    parameters: list[list[Any]]  # Each holds a keyword, and its default if it has one.

    def bind(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> list[Any] | None:
        values, unused = list(args), dict(kwargs)
        for keyword, *default in self.parameters[len(args) :]:
            if keyword not in unused and not default:
                return None
            values.append(unused.pop(keyword, *default))
        return values if len(values) == self.arity and not unused else None


class Bridge:
    """Loads an extension library. Raises OSError if it has an undefined symbol."""

    def __init__(self, support: ctypes.CDLL, extension: Path, tracer: Tracer) -> None:
        self._support, self._tracer = support, tracer
        self._objects: dict[int, Any] = {}
        self._reply = ctypes.create_string_buffer(0)
        self._callback = _Callback(self._serve)
        self._requests: dict[str, Callable[..., Any]] = {
            "operator": overloads.call,
            "data_ptr": tracer.pointer,
            "item": lambda tensor: tensor.item(),
            "is_contiguous": lambda tensor, layout: tensor.is_contiguous(memory_format=layout),
            "index": lambda tensor, indices: tensor[tuple(indices)],
            "index_put": lambda tensor, indices, value: tensor.__setitem__(tuple(indices), value),
            "from_blob": self._from_blob,
            "attribute": getattr,
            "element": lambda container, key: container[key],
            "length": len,
            "set_backend": math_mode.set_backend,
            "uses_tf32": math_mode.uses_tf32,
            "has_changed_tf32": math_mode.has_changed_tf32,
            "call": lambda function, arguments: function(*arguments),
        }
        ctypes.CDLL(str(extension), os.RTLD_NOW)
        self._modules: dict[str, dict[str, list[_Overload]]] = {}
        listed = self._result(support.warpsmith_bind_extensions(self._callback))
        for index, (module, name, arity, parameters) in enumerate(listed):
            # TORCH_LIBRARY_IMPL appends its dispatch key, and `def` may give a whole schema.
            module, _, key = module.partition("/")
            functions = self._modules.setdefault(module, {})
            if key not in ("CPU", "Meta"):
                name = name.partition("(")[0].rpartition("::")[2]
                functions.setdefault(name, []).append(_Overload(index, arity, parameters))

    def resolve(self, module: str, name: str) -> Callable[..., Any]:
        """Returns a function of the library. Raises AttributeError if there is none."""
        if module not in self._modules:
            self._tracer.runtime.reject(
                "the extension exports no function, or its source differs from the one that was "
                "compiled. Its source must be the same for all sizes",
            )
        if name not in self._modules[module]:
            raise AttributeError(f"the extension has no function '{name}'")
        return functools.partial(self._call, name, self._modules[module][name])

    def _call(self, name: str, candidates: list[_Overload], /, *args: Any, **kwargs: Any) -> Any:
        for overload in candidates:
            if (values := overload.bind(args, kwargs)) is not None:
                message = json.dumps(self._encode(values)).encode()
                return self._result(self._support.warpsmith_call_extension(overload.index, message))
        raise TypeError(
            f"{name}(): incompatible function arguments: it takes {candidates[0].arity} and got "
            f"{len(args)} by position and {sorted(kwargs)} by keyword"
        )

    def _result(self, reply: bytes) -> Any:
        error, result = self._decode(json.loads(reply))
        self._drop_unreferenced()
        if error is not None:
            raise RuntimeError(error)
        return result

    def _drop_unreferenced(self) -> None:
        """Lets each tensor end when it would in PyTorch, so that the allocator sees it."""
        while handle := self._support.warpsmith_next_unreferenced_tensor():
            self._objects.pop(handle, None)

    def _serve(self, request: bytes, arguments: bytes) -> int:
        self._drop_unreferenced()
        try:
            result = self._requests[request.decode()](*self._decode(json.loads(arguments)))
            reply = self._encode([None, result])
        except BaseException as error:  # No exception may cross the C frames.
            reply = self._encode([str(error) or type(error).__name__, None])
        self._reply = ctypes.create_string_buffer(json.dumps(reply).encode())
        return ctypes.addressof(self._reply)

    def _from_blob(self, address: int, sizes: Any, dtype: Any, device: Any) -> Any:
        if device != CPU:
            self._tracer.runtime.reject("from_blob is not supported for device memory")
        shape = sizes if isinstance(sizes, list) else [sizes]
        data = bytearray(ctypes.string_at(address, math.prod(shape) * dtype.itemsize))
        with untraced():
            literal = torch.frombuffer(data, dtype=dtype).view(shape)
        return literal.clone()

    def _encode(self, value: Any) -> list[Any]:
        if value is None:
            return [Kind.NONE, 0]
        if isinstance(value, bool):
            return [Kind.BOOLEAN, int(value)]
        if isinstance(value, numbers.Integral):
            return [Kind.INTEGER, int(value)]
        if isinstance(value, numbers.Real):
            return [Kind.REAL, repr(float(value))]
        if isinstance(value, str):
            return [Kind.TEXT, value]
        if isinstance(value, (list, tuple, torch.nn.ParameterList)):
            return [Kind.LIST, [self._encode(item) for item in value]]
        if isinstance(value, torch.dtype):
            return [Kind.DTYPE, NUMBERS[value]]
        if isinstance(value, torch.device):
            return [Kind.DEVICE, int(value.type != "cpu")]
        self._objects[id(value)] = value
        if not isinstance(value, torch.Tensor):
            return [Kind.OBJECT, id(value)]
        view = self._tracer.view(value)
        facts: dict[str, Any] = {"dtype": NUMBERS[view.dtype], "is_cuda": view.memory.on_device}
        facts |= {"offset": view.offset, "sizes": view.shape, "strides": view.strides}
        return [Kind.TENSOR, id(value), facts]

    def _decode(self, message: list[Any]) -> Any:
        kind, content = message
        items = [self._decode(item) for item in content] if isinstance(content, list) else []
        decoders: dict[int, Callable[[], Any]] = {
            Kind.BRACES: lambda: overloads.BRACES,
            Kind.NONE: lambda: None,
            Kind.BOOLEAN: lambda: bool(content),
            Kind.INTEGER: lambda: content,
            Kind.REAL: lambda: float(content),
            Kind.TEXT: lambda: content,
            Kind.LIST: lambda: items,
            Kind.TUPLE: lambda: tuple(items),
            Kind.TENSOR: lambda: self._objects[content],
            Kind.OBJECT: lambda: self._objects[content],
            Kind.DTYPE: lambda: DTYPES[content],
            Kind.DEVICE: lambda: CUDA if content else CPU,
            Kind.MEMORY_FORMAT: lambda: MEMORY_FORMATS[content],
            Kind.OPTIONS: lambda: overloads.Options(*items),
            Kind.SLICE: lambda: slice(*items),
            Kind.ELLIPSIS: lambda: ...,
        }
        return decoders[kind]()
