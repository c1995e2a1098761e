"""Finds reduced sizes at which a problem's output can be verified.

Halving can make a problem ill-conditioned, as when a batch normalization is left with five values
per channel, or it can make the output constant. Any output would then pass, so the lint would
reject a task that is fine at its own sizes.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import torch
from torch.utils._pytree import tree_leaves

from warpsmith.importer.instance import Instance

# The oracle allows 8 times PyTorch's largest error, which then is 4 % of the output's spread.
MAX_NOISE = 5e-3
# Random draws in `forward` may change an output by no more than rounding errors do.
MAX_NOISE_WITH_DRAWS = 3e-6
MAX_PROBED_ELEMENTS = 1 << 26
_MAX_GROWTH = 64  # This bounds the product of the factors by which the sizes grow.
_LEAST_GAIN = 4  # Sizes that miss the limit must divide the noise by this, or they are not used.
_DRAWS = 3

Sizes = dict[str, int]


def _widened(value: Any) -> Any:
    if not isinstance(value, torch.Tensor):
        return value
    return value.to(torch.float64 if value.dtype == torch.float32 else value.dtype, copy=True)


def _call_in_float64(instance: Instance) -> list[Any]:
    default = torch.get_default_dtype()
    torch.set_default_dtype(torch.float64)
    try:
        return list(
            tree_leaves(instance.call({k: _widened(v) for k, v in instance.values.items()}))
        )
    finally:
        torch.set_default_dtype(default)


def _noise_of(exact: Any, got: Any) -> float:
    if exact.isnan().any():
        return math.inf
    finite = exact.isfinite()
    exact, got = exact[finite].double(), got[finite].double()
    if not exact.numel():
        return 0.0
    spread = exact.std() if exact.numel() > 1 else exact.abs().max()
    return float(((got - exact).abs().max() / spread).nan_to_num(math.inf, math.inf))


def noise(problem: Any, sizes: Mapping[str, int], seed: int = 0) -> float | None:
    """Returns the largest error of a float32 output, relative to its standard deviation.

    The error is the distance to a second call in float64, so it includes the effect of random
    draws. A constant output has infinite noise. Returns None if either call fails.
    """
    with torch.random.fork_rng(devices=[]), torch.no_grad():
        torch.manual_seed(seed)
        try:
            instance = Instance(problem, sizes)
            pairs = zip(_call_in_float64(instance), tree_leaves(instance.call({})), strict=True)
            return max((_noise_of(a, b) for a, b in pairs if b.dtype == torch.float32), default=0)
        except Exception:  # The problem's code may refuse these sizes, or float64.
            return None


def _larger_sizes(small: Sizes, own: Mapping[str, int]) -> Iterator[Sizes]:
    """Yields sizes between `small` and `own`, where one size or all have grown, smallest first."""
    reduced = [name for name in small if small[name] < own[name]]
    found: list[Sizes] = []
    for doublings in range(1, _MAX_GROWTH.bit_length()):
        for names in [*([name] for name in reduced), reduced]:
            sizes = small | {name: min(small[name] << doublings, own[name]) for name in names}
            if sizes != small and sizes not in found:
                found.append(sizes)

    def growth(sizes: Sizes) -> float:
        return math.prod(sizes[name] / small[name] for name in small)

    yield from sorted((sizes for sizes in found if growth(sizes) <= _MAX_GROWTH), key=growth)


def stable_sizes(
    small: Sizes,
    own: Mapping[str, int],
    limit: float,
    noise_at: Callable[[Sizes, int], float | None],
    is_valid: Callable[[Sizes], bool],
) -> Sizes:
    """Returns the smallest valid sizes from `small` on whose noise is within `limit`.

    Without any, it returns those with the least noise, or `small` if growing hardly helps.
    `noise_at` takes sizes and a seed.
    """
    first = noise_at(small, 0)
    if first is None or first <= limit:
        return small
    best, least = small, first / _LEAST_GAIN
    for sizes in _larger_sizes(small, own):
        # An ill-conditioned output has little noise on some draws, so one draw proves nothing.
        found = 0.0
        for seed in range(_DRAWS):
            if found <= limit or found < least:
                drawn = noise_at(sizes, seed)
                found = math.inf if drawn is None else max(found, drawn)
        if (found <= limit or found < least) and is_valid(sizes):
            best, least = sizes, found
            if found <= limit:
                break
    return best
