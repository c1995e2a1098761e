"""Makes traced tensors and `torch.cuda` behave as they do on a machine with one GPU."""

from __future__ import annotations

import contextlib
import functools
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch

from warpsmith.recorder.history import mapped
from warpsmith.recorder.tracer import Tracer, untraced

CUDA, CPU = torch.device("cuda", 0), torch.device("cpu")
_HOST_CAPABILITY = (8, 0)  # The host device runs the portable code of this generation.
_Tensor = torch.Tensor


class Devices(torch.overrides.TorchFunctionMode):  # type: ignore[misc]
    """Answers the calls that PyTorch would answer from a meta tensor without dispatching them."""

    def __init__(self, tracer: Tracer) -> None:
        super().__init__()
        self._tracer = tracer
        self._handlers: dict[Any, Callable[..., Any]] = {
            _Tensor.device.__get__: self._device,
            _Tensor.is_cuda.__get__: tracer.on_device,
            _Tensor.is_cpu.__get__: lambda t: not tracer.on_device(t),
            _Tensor.get_device: lambda t: 0 if tracer.on_device(t) else -1,
            _Tensor.data_ptr: tracer.pointer,
            _Tensor._version.__get__: lambda t: tracer.view(t).memory.refills,
            _Tensor.to: self._to,
            _Tensor.pin_memory: lambda t: t,
            _Tensor.record_stream: lambda t, stream: None,
            _Tensor.tolist: self._on_value("`tolist`", _Tensor.tolist),
            _Tensor.numpy: self._on_value("`numpy`", _Tensor.numpy),
            _Tensor.__array__: self._on_value("a conversion to NumPy", _Tensor.__array__),
            _Tensor.__repr__: lambda t, **_: f"tensor(size={tuple(t.shape)}, dtype={t.dtype})",
            _Tensor.__format__: self._format,
            _Tensor.__getitem__: lambda t, index: t[self._index(index)],
            _Tensor.__setitem__: lambda t, index, value: t.__setitem__(self._index(index), value),
            _Tensor.new_tensor: lambda t, data, **options: self._literal(
                data, **{"dtype": t.dtype, "device": self._device(t), **options}
            ),
            torch.tensor: self._literal,
            torch.as_tensor: functools.partial(self._literal, copy=False),
        }

    def __torch_function__(
        self, function: Any, types: Any, args: Sequence[Any] = (), kwargs: Any = None
    ) -> Any:
        return self._handlers.get(function, function)(*args, **(kwargs or {}))

    def _device(self, tensor: Any) -> Any:
        return CUDA if self._tracer.on_device(tensor) else CPU

    def _to(self, tensor: Any, *args: Any, **kwargs: Any) -> Any:
        if args and isinstance(args[0], _Tensor):
            args = (self._device(args[0]), args[0].dtype, *args[1:])
        return tensor.to(*args, **kwargs)

    def _on_value(self, use: str, function: Callable[..., Any]) -> Callable[..., Any]:
        def call(tensor: Any, *args: Any, **kwargs: Any) -> Any:
            with untraced():
                return function(self._tracer.value(tensor, use), *args, **kwargs)

        return call

    def _format(self, tensor: Any, specification: str) -> str:
        return format(tensor.item(), specification) if specification else "tensor(...)"

    def _literal(
        self, data: Any, dtype: Any = None, device: Any = None, copy: bool = True, **_: Any
    ) -> Any:
        """Builds a tensor on the CPU first, because a meta tensor would drop the data."""
        if isinstance(data, _Tensor):
            return data.to(device=device, dtype=dtype, copy=copy)
        if isinstance(data, (list, tuple)):
            data = mapped(data, _Tensor, _Tensor.item)
        return torch.tensor(data, dtype=dtype).to(device=device)

    def _index(self, index: Any) -> Any:
        if isinstance(index, tuple):
            return tuple(map(self._index, index))
        is_numbers = isinstance(index, list) and index and all(isinstance(i, int) for i in index)
        return self._literal(index) if is_numbers else index


class _Ordering(contextlib.nullcontext[None]):
    """Stands for a stream, an event or a device guard. All steps run in program order."""

    cuda_stream = 0
    device = CUDA

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__()

    def _ignore(self, *args: Any, **kwargs: Any) -> None:
        pass

    synchronize = wait_stream = wait_event = record = wait = _ignore

    def record_event(self, event: Any = None) -> _Ordering:
        return self

    def query(self) -> bool:
        return True

    def elapsed_time(self, end: Any) -> float:
        return 1.0


def _uncompiled(function: Any = None, *args: Any, **kwargs: Any) -> Any:
    return _uncompiled if function is None else function


def install(tracer: Tracer, device: Mapping[str, Any]) -> None:
    """Replaces the functions that would need a driver. `device` is a DeviceFacts record."""

    def returning(value: Any) -> Callable[..., Any]:
        return lambda *args, **kwargs: value

    def graph(*args: Any, **kwargs: Any) -> None:
        tracer.runtime.reject("CUDA graphs are not supported")

    def autocast(
        self: Any, device_type: str, dtype: Any = None, enabled: bool = True, *_: Any, **__: Any
    ) -> None:
        if enabled and device_type == "cuda":
            tracer.runtime.reject("autocast is not supported; convert the tensors explicitly")

    digits = "".join(filter(str.isdigit, device["architecture"]))
    major, minor = divmod(int(digits), 10) if device["kind"] == "cuda" else _HOST_CAPABILITY
    properties = types.SimpleNamespace(
        name=device["name"],
        major=major,
        minor=minor,
        total_memory=device["memory_bytes"],
        multi_processor_count=device["sm_count"],
        warp_size=device["warp_size"],
        L2_cache_size=device["l2_bytes"],
        max_threads_per_block=device["max_threads_per_block"],
        max_threads_per_multi_processor=2048,
        shared_memory_per_block=48 << 10,
        shared_memory_per_block_optin=device["max_shared_bytes"],
    )
    constants = {
        "is_available": True,
        "is_initialized": True,
        "is_bf16_supported": True,
        "is_current_stream_capturing": False,
        "device_count": 1,
        "current_device": 0,
        "get_device_name": properties.name,
        "get_device_capability": (major, minor),
        "get_device_properties": properties,
    }
    ignored = (
        "_lazy_init init set_device set_stream synchronize empty_cache manual_seed manual_seed_all"
    )
    for name, value in {**constants, **dict.fromkeys(ignored.split())}.items():
        setattr(torch.cuda, name, returning(value))
    for name in ("Stream", "Event", "stream", "device", "current_stream", "default_stream"):
        setattr(torch.cuda, name, _Ordering)
    torch.cuda.CUDAGraph.__new__ = torch.cuda.make_graphed_callables = graph
    torch.autocast.__init__ = autocast
    torch.autocast.__enter__ = torch.autocast.__exit__ = returning(None)
    torch.compile = torch.jit.script = _uncompiled
    torch.manual_seed = tracer.seed
    torch.nn.RNNBase.flatten_parameters = returning(None)
    torch.backends.mha.set_fastpath_enabled(False)
