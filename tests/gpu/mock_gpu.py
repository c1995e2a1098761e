"""Lets Inductor generate code for an H200 on a machine without a GPU. No kernel can run."""

import contextlib
import types
from collections.abc import Iterator
from typing import Any
from unittest import mock

import torch
import triton  # type: ignore[import-untyped]
from torch._dynamo.device_interface import CudaInterface
from torch._inductor.fx_passes.joint_graph import UniformValueConstantFolder
from torch._inductor.runtime import triton_helpers
from torch._inductor.runtime.triton_heuristics import CachingAutotuner
from torch._inductor.select_algorithm import AlgorithmSelectorCache
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.overrides import TorchFunctionMode
from triton.backends.compiler import GPUTarget  # type: ignore[import-untyped]

_PROPERTIES = types.SimpleNamespace(
    name="NVIDIA H200",
    gcnArchName="NVIDIA H200",
    major=9,
    minor=0,
    multi_processor_count=132,
    regs_per_multiprocessor=65536,
    max_threads_per_multi_processor=2048,
    max_threads_per_block=1024,
    warp_size=32,
    L2_cache_size=50 << 20,
    shared_memory_per_block_optin=227 << 10,
    total_memory=140 << 30,
)


def _save_first_configuration(kernel: Any, *arguments: Any, stream: int) -> None:
    """Replaces a kernel's autotuning. Triton has compiled the kernel by then."""
    kernel.launchers[0](*arguments, stream=stream)
    kernel.save_gpu_kernel(stream, kernel.launchers[0])


class _OnTheCpu(TorchFunctionMode):
    def __torch_function__(
        self, func: Any, types: Any, args: Any = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        options = dict(kwargs or {})
        if "device" in options:
            options["device"] = torch.device("cpu")
        return func(*args, **options)


@contextlib.contextmanager
def like_an_h200() -> Iterator[None]:
    """Tensors that `torch.empty` creates on the GPU are fake within this context."""
    empty, fake_mode = torch.empty, FakeTensorMode(allow_non_fake_inputs=True)

    def fake_empty(*arguments: Any, **options: Any) -> torch.Tensor:
        is_ours = isinstance(options.get("device"), str) and options["device"] == "cuda"
        with fake_mode if is_ours else contextlib.nullcontext():
            return empty(*arguments, **options)

    deduce_value = UniformValueConstantFolder._deduce_value

    def deduce_on_the_cpu(folder: Any, node: Any) -> Any:
        """Inductor folds uniform constants by computing one real element."""
        with _OnTheCpu():
            return deduce_value(folder, node)

    driver = mock.Mock(get_current_target=lambda: GPUTarget("cuda", 90, 32))
    driver.utils.get_device_properties.return_value = {"max_shared_mem": 227 << 10}
    driver.utils.load_binary.return_value = ("module", "function", 32, 0, 1024)
    driver.launcher_cls.return_value.global_scratch_size = 0
    replacements = [
        (torch, "empty", fake_empty),
        (UniformValueConstantFolder, "_deduce_value", deduce_on_the_cpu),
        (torch.cuda, "get_device_properties", lambda *_: _PROPERTIES),
        (torch.cuda, "current_device", lambda: 0),
        (torch.cuda, "_DeviceGuard", contextlib.nullcontext),
        (torch.cuda, "set_device", mock.Mock()),
        (torch._C, "_cuda_getCurrentRawStream", lambda _: 0),
        (torch._C._dynamo.guards, "_empty_strided_cuda", mock.Mock()),  # type: ignore[attr-defined]
        (triton.runtime.driver, "_active", driver),
        (triton_helpers, "set_driver_to_gpu", mock.Mock()),
        (AlgorithmSelectorCache, "generate_example_value", mock.Mock()),
        (CachingAutotuner, "run", _save_first_configuration),
        (CudaInterface, "exchange_device", mock.Mock()),
        (CudaInterface, "maybe_exchange_device", mock.Mock()),
        (CudaInterface, "synchronize", mock.Mock()),
        (CudaInterface, "is_available", lambda: True),
        (CudaInterface, "is_bf16_supported", lambda **_: True),
        (CudaInterface, "get_device_properties", lambda *_: _PROPERTIES),
        (CudaInterface.Worker, "get_device_properties", lambda *_: _PROPERTIES),
    ]
    with contextlib.ExitStack() as stack:
        for owner, name, value in replacements:
            stack.enter_context(mock.patch.object(owner, name, value))
        yield
