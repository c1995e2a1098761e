"""Replaces Triton's launcher and autotuner, so that they record steps instead of using a GPU."""

from __future__ import annotations

import ctypes
import dataclasses
import functools
import operator
import types
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import torch
import triton
import triton.language as tl
from triton.compiler.errors import CompileTimeAssertionFailure
from triton.runtime import _allocation
from triton.runtime.autotuner import Autotuner
from triton.runtime.jit import JITFunction, MockTensor, TensorWrapper
from triton.tools.tensor_descriptor import TensorDescriptor

from warpsmith.recorder.history import found
from warpsmith.recorder.runtime import Recording, current_line
from warpsmith.recorder.tracer import Tracer, untraced
from warpsmith.recorder.triton_ir import Emitted, Frontend, FrontendError, printable

_MAX_CONFIGS = 8  # This is kMaxTunedConfigs of evaluator/recorder/core/tunings.h.
_MAX_KERNELS = 64  # This is kMaxTritonKernels of evaluator/recorder/core/triton_launches.h.
_MAX_GRID = 2**31 - 1
_UNSUPPORTED_OPTIONS = ("extern_libs", "ir_override", "ptx_options", "ptx_version", "arch")


def _scalar_bytes(kind: str, value: Any) -> bytes:
    if kind in ("float16", "bfloat16"):
        with untraced():
            bits = torch.tensor(float(value), dtype=getattr(torch, kind)).view(torch.int16).item()
        return bytes(ctypes.c_int16(bits))
    name = {"float32": "float", "float64": "double"}.get(kind, kind)
    return bytes(getattr(ctypes, f"c_{name}")(value))


def _grid(sizes: Any) -> list[int]:
    grid = [max(operator.index(size), 0) for size in (sizes[0], *sizes[1:], 1, 1)[:3]]
    if max(grid) > _MAX_GRID:
        raise OverflowError(f"the grid {tuple(grid)} exceeds 32-bit integers")
    return grid


def _tensors(value: Any) -> Iterator[torch.Tensor]:
    """Yields the tensors among a launch's arguments, including those that Triton's types wrap."""
    yield from found(value, torch.Tensor)
    for wrapper in (*found(value, TensorWrapper), *found(value, TensorDescriptor)):
        yield from _tensors(wrapper.base)


def _require_allocator() -> None:
    """Raises Triton's own error if none is set. The worker allocates the scratch memory itself."""
    allocator = _allocation._allocator.get()
    if isinstance(allocator, _allocation.NullAllocator):
        allocator(0, 0, None)


def _check_globals(function: Any) -> None:
    """Raises Triton's error if a global of the kernel has changed since its first launch."""
    _ = function.cache_key  # This property collects the globals.
    for (name, _), (value, names) in function.used_global_vals.items():
        if (now := names.get(name)) != value:
            raise RuntimeError(
                f"Global variable {name} has changed since we compiled this kernel, "
                f"from {value} to {now}"
            )


class _KernelLimitError(Exception):
    """The case has too many kernels to record another alternative configuration."""


class _CompiledKernel:
    """Stands for what a launch or `warmup` returns. Its resource usage is not known yet."""

    n_regs, n_spills = 64, 0

    def __init__(self, function: Any, kwargs: Mapping[str, Any]) -> None:
        self._function = function
        self._options = {k: v for k, v in kwargs.items() if k not in function.arg_names}
        self.metadata = types.SimpleNamespace(shared=1024, num_warps=kwargs.get("num_warps", 4))

    def _init_handles(self) -> None:
        pass

    def __getitem__(self, grid: Any) -> Any:
        return functools.partial(self._function[grid], **self._options)


@dataclasses.dataclass
class _Tuning:
    index: int
    kernel: str
    configs: list[Any]  # A configuration that is skipped becomes None.
    total: int  # This and `next` are described in schema/recording.capnp.
    next: int
    first: int | None  # `configs` starts at this index. None: an earlier recording has them.
    earliest: list[Any]  # These run if no other configuration is usable.

    def omit(self, index: int) -> None:
        """Leaves a configuration that Triton may pick to a later recording."""
        if self.configs[index] is not None and self.first is not None:
            self.next = min(self.next, self.first + index)
        self.configs[index] = None

    def record(self) -> dict[str, Any]:
        def label(config: Any) -> str:
            return printable(", ".join(f"{k}={v}" for k, v in config.all_kwargs().items()))

        labels = [label(config) if config else "" for config in self.configs]
        return {"kernel": self.kernel, "configs": labels, "total": self.total, "next": self.next}


class _Launcher:
    def __init__(
        self, tracer: Tracer, runtime: Recording, device: Mapping[str, Any], calls: int, first: int
    ) -> None:
        self._tracer, self._runtime, self._calls, self._first = tracer, runtime, calls, first
        self._frontend = Frontend(device)
        # Times on a CPU would not rank the configurations of a GPU, so only one is timed there.
        self._max_configs = _MAX_CONFIGS if device["kind"] == "cuda" or first else 1
        self._kernels: dict[str, int] = {}
        self._tunings: dict[tuple[Any, ...], _Tuning] = {}
        self._latest: dict[Any, _Tuning] = {}  # This is each autotuner's last tuning.
        self._is_alternative = False  # An earlier configuration of this launch was recorded.

    def launch(self, function: Any, *args: Any, grid: Any, warmup: bool, **kwargs: Any) -> Any:
        if function.is_gluon():
            self._runtime.reject("Gluon kernels are not supported")
        for name in _UNSUPPORTED_OPTIONS:
            if kwargs.get(name) and name not in function.arg_names:
                self._runtime.reject(f"the launch option `{name}` is not supported")
        for hook in function.pre_run_hooks:
            hook(*args, **kwargs)
        try:
            emitted = self._frontend.emit(function, args, kwargs)
        except FrontendError as error:
            if self._runtime.config and isinstance(error.__cause__, CompileTimeAssertionFailure):
                raise
            self._runtime.fail_compilation(str(error))
        _check_globals(function)
        if not warmup:
            if emitted.needs_allocator:
                _require_allocator()
            self._append(emitted, _grid(grid(emitted.bound) if callable(grid) else grid))
        return _CompiledKernel(function, kwargs)

    def autotune(self, tuner: Any, *args: Any, **kwargs: Any) -> Any:
        """Records the steps of each configuration. The oracle keeps those of the fastest."""
        if self._runtime.config:
            self._runtime.reject("an autotuner inside another one is not supported")
        # Deferred writes, such as the zeros of `torch.zeros`, belong to every configuration.
        for tensor in _tensors([args, kwargs]):
            if self._tracer.on_device(tensor):
                tensor.data_ptr()
        known = len(self._tunings)
        tuning = self._latest[tuner] = self._tuning(tuner, args, kwargs)
        benchmarks = len(self._tunings) > known and len(tuner.configs) > 1
        before = list(tuning.configs)
        results = self._run_configs(tuner, tuning, benchmarks, args, kwargs)
        if any(map(operator.is_not, tuning.configs, before)):
            self._publish()
        return results[0]

    def _run_configs(
        self, tuner: Any, tuning: _Tuning, benchmarks: bool, args: Any, kwargs: dict[str, Any]
    ) -> list[Any]:
        """Returns the result of each usable configuration, and at least one."""
        results: list[Any] = []
        wanted, failure = self._max_configs, None
        for index, config in enumerate(tuning.configs):
            if config is None or len(results) == wanted:
                tuning.omit(index)
                continue
            self._runtime.config = {"tuning": tuning.index, "config": index}
            self._is_alternative = bool(results)
            try:
                if benchmarks:
                    self._benchmark(tuner, config, args, kwargs)
                results.append(self._run_config(tuner, config, args, kwargs))
            except FrontendError as error:
                tuning.configs[index], failure = None, error
            except _KernelLimitError:
                tuning.omit(index)
                wanted = len(results)
            finally:
                self._runtime.config, self._is_alternative = {}, False
        if not results and tuning.first:
            tuning.configs, tuning.first = tuning.earliest, None
            self._publish()
            return self._run_configs(tuner, tuning, benchmarks, args, kwargs)
        if not results:
            self._runtime.fail_compilation(str(failure))
        return results

    def best_config(self, tuner: Any) -> Any:
        """Host code that depends on the choice makes the first configuration the only one."""
        if tuner not in self._latest:
            raise AttributeError("best_config")
        tuning = self._latest[tuner]
        first = next(filter(None, tuning.configs))
        for index, config in enumerate(tuning.configs):
            if config is not first:
                tuning.omit(index)
        self._publish()
        return first

    def _tuning(self, tuner: Any, args: Any, kwargs: dict[str, Any]) -> _Tuning:
        tuner.nargs = dict(zip(tuner.arg_names, args, strict=False))
        named = {k: v for k, v in {**tuner.nargs, **kwargs}.items() if k in tuner.arg_names}
        values = [named[name] for name in tuner.keys if name in named]
        dtypes = [value.dtype for value in named.values() if hasattr(value, "dtype")]
        key = (tuner, repr([*values, *dtypes]) if len(tuner.configs) > 1 else "")
        if key not in self._tunings:
            configs = list(tuner.prune_configs(kwargs) if len(tuner.configs) > 1 else tuner.configs)
            end = self._first + _MAX_CONFIGS
            self._tunings[key] = _Tuning(
                index=len(self._tunings),
                kernel=printable(tuner.base_fn.__name__),
                configs=configs[self._first : end] or configs[:_MAX_CONFIGS],
                total=len(configs),
                next=min(end, len(configs)),
                first=self._first if self._first < len(configs) else None,
                earliest=configs[:_MAX_CONFIGS],
            )
            self._publish()
        return self._tunings[key]

    def _benchmark(self, tuner: Any, config: Any, args: Any, kwargs: dict[str, Any]) -> None:
        """Runs Triton's own benchmark of a configuration once, with its hooks.

        It works on the caller's tensors, so an in-place kernel needs `restore_value`, and an
        accumulating one needs `reset_to_zero`.
        """
        selected = self._runtime.config
        # The last call is timed, so the worker must tell a single call's benchmark from the rest.
        self._runtime.config = {**selected, "benchmark": self._calls == 1}
        tuner.do_bench = lambda kernel_call, quantiles: kernel_call()
        tuner._bench(*args, config=config, **kwargs)
        tuner.pre_hook({**tuner.nargs, **kwargs, **config.all_kwargs()}, reset_only=True)
        self._runtime.config = selected

    @staticmethod
    def _run_config(tuner: Any, config: Any, args: Any, kwargs: dict[str, Any]) -> Any:
        if config.pre_hook is not None:
            config.pre_hook({**tuner.nargs, **kwargs, **config.all_kwargs()})
        return tuner.fn.run(*args, **kwargs, **config.all_kwargs())

    def _publish(self) -> None:
        self._runtime.set_tunings([tuning.record() for tuning in self._tunings.values()])

    def _append(self, emitted: Emitted, grid: list[int]) -> None:
        if 0 in grid:
            return
        arguments, descriptors = [], []
        for index, (kind, value) in enumerate(emitted.arguments):
            if kind == "aggregate":
                descriptors.append(self._tensor_map(index, value))
                arguments.append("")
            elif kind == "pointer":
                arguments.append(_scalar_bytes("uint64", self._address(index, value)).hex())
            else:
                arguments.append(_scalar_bytes(kind, value).hex())
        key = repr(emitted.kernel)
        if key not in self._kernels:
            if self._is_alternative and len(self._kernels) >= _MAX_KERNELS:
                raise _KernelLimitError
            self._kernels[key] = len(self._kernels)
            self._runtime.append_triton_kernel(emitted.kernel)
        step = {"kind": "launch", "line": current_line(), "triton": True, "grid": grid}
        step |= {"kernel": self._kernels[key], "arguments": arguments, "descriptors": descriptors}
        self._runtime.append({**step, "cooperative": emitted.cooperative})

    def _address(self, index: int, value: Any) -> int:
        if value is None or isinstance(value, int):
            return value or 0
        if isinstance(value, MockTensor) or (
            isinstance(value, torch.Tensor) and value.numel() and not self._tracer.on_device(value)
        ):
            raise ValueError(
                f"Pointer argument (at {index}) cannot be accessed from Triton (cpu tensor?)"
            )
        return int(value.data_ptr())

    def _tensor_map(self, index: int, descriptor: Any) -> dict[str, Any]:
        """Returns a RecordedTensorMap. The worker adds the parts that the compiler chooses."""
        size = descriptor.base.dtype.itemsize
        return {
            "address": self._address(index, descriptor.base),
            "shape": list(descriptor.shape)[::-1],
            "stride_bytes": [stride * size for stride in list(descriptor.strides)[-2::-1]],
            "out_of_bounds_fill": int(descriptor.padding == "nan"),
        }


def install_driver(device: Mapping[str, Any]) -> None:
    """Answers the queries that host code makes of Triton's driver."""
    target = Frontend(device).target
    properties = {
        "max_shared_mem": device["max_shared_bytes"],
        "multiprocessor_count": device["sm_count"],
        "max_num_regs": 65536,
        "warpSize": device["warp_size"],
    }
    driver = types.SimpleNamespace(
        get_current_target=lambda: target,
        get_current_device=lambda: 0,
        get_current_stream=lambda device=0: torch.cuda.current_stream().cuda_stream,
        get_device_capability=lambda device=0: divmod(target.arch, 10),
        get_active_torch_device=lambda: torch.device("cuda", 0),
        utils=types.SimpleNamespace(get_device_properties=lambda device: properties),
    )
    triton.runtime.driver.set_active(driver)


def record_launches(
    tracer: Tracer, runtime: Recording, device: Mapping[str, Any], calls: int, first_config: int = 0
) -> None:
    """Makes every launch of this process a step.

    `device` is a DeviceFacts record, and `calls` is the most calls of the candidate that follow.
    Each autotuner records its configurations from the index `first_config` on.
    """
    install_driver(device)
    launcher = _Launcher(tracer, runtime, device, calls, first_config)
    JITFunction.run = lambda *args, **kwargs: launcher.launch(*args, **kwargs)
    Autotuner.run = lambda *args, **kwargs: launcher.autotune(*args, **kwargs)
    Autotuner.best_config = property(launcher.best_config)


def skip_launches(instead: Callable[[], Any], device: Mapping[str, Any]) -> None:
    """Makes every launch of this process a call of `instead`, which compiles nothing."""

    def run(kernel: Any, *args: Any, **kwargs: Any) -> Any:
        instead()
        return _CompiledKernel(kernel, kwargs)

    install_driver(device)
    JITFunction.run = Autotuner.run = run


def _warm_up_kernel(x: tl.tensor) -> None:
    tl.store(x, tl.sum(tl.load(x + tl.arange(0, 2))))


def warm_up() -> None:
    """Triggers Triton's lazy imports, which each forked process would repeat."""
    Frontend({"kind": "host"}).emit(triton.jit(_warm_up_kernel), [torch.empty(2)], {})
