"""Replaces SGLang's package of compiled kernels, so that SGLang runs on a CPU.

Attention and LoRA use SGLang's own `torch_native` backends. SGLang still imports kernels that those
never call, so every name resolves to a function that raises. Importing this module also turns off
pinned memory, which SGLang's LoRA layers request even without a GPU.
"""

import functools
import types
from collections.abc import Callable
from typing import NoReturn

import torch
from torch import Tensor

_FACTORIES = ("tensor", "empty", "zeros", "ones", "full", "arange", "empty_like", "zeros_like")


def _unpinned(factory: Callable[..., Tensor]) -> Callable[..., Tensor]:
    @functools.wraps(factory)
    def create(*arguments: object, pin_memory: bool = False, **options: object) -> Tensor:
        return factory(*arguments, **options)

    return create


def _sampling_noise(seeds: Tensor, positions: Tensor, columns: Tensor) -> Tensor:
    """Returns one seeded 32-bit number per request and token, in place of SGLang's MurmurHash."""
    generator = torch.Generator()
    rows = [
        torch.randint(2**32, columns.shape, generator=generator.manual_seed(hash(key)))
        for key in zip(seeds.tolist(), positions.tolist(), strict=False)
    ]
    return torch.stack(rows).to(torch.uint32)


def __getattr__(name: str) -> Callable[..., NoReturn]:
    if name.startswith("__"):
        raise AttributeError(name)

    def missing(*_arguments: object, **_options: object) -> NoReturn:
        raise NotImplementedError(f"the CPU shim has no sgl_kernel.{name}")

    return missing


for _factory in _FACTORIES:
    setattr(torch, _factory, _unpinned(getattr(torch, _factory)))
torch.Tensor.pin_memory = lambda self, *_arguments, **_options: self
torch.ops.sgl_kernel.murmur_hash32_cpu = types.SimpleNamespace(default=_sampling_noise)
