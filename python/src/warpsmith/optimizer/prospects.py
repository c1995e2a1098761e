"""Bounds what kernels can gain, and skips the regions for which none could be kept.

The region that is the whole forward pass is never skipped, because its kernel is a result too.
"""

from __future__ import annotations

import functools
from collections.abc import Sequence
from typing import Any

import torch

from warpsmith.backend import compilation
from warpsmith.optimizer import timing
from warpsmith.optimizer.progress import Progress
from warpsmith.optimizer.ranges import elements
from warpsmith.optimizer.target import Target

# Inductor needs a few microseconds for fewer elements, which is less than the call of a kernel.
_MIN_ELEMENTS = 1 << 15
# A gain of a smaller share of the time cannot be measured, even together with a few others.
_MIN_SHARE = 0.002
_TIMING_LIMIT_S = 0.2
# A region with one of these operations may read only a part of its inputs.
_PARTIAL_READS = ("slice", "select", "diagonal", "unfold", "pool", "convolution")


def size_reason(target: Target) -> str:
    """Returns why a region is too small for a kernel to beat Inductor, or an empty string."""
    count = elements(target.region, target.sizes.samples[0].dims)
    if not target.is_whole_graph and count < _MIN_ELEMENTS:
        return "it is too small to repay a separate call"
    return "its share is too small to measure" if target.share < _MIN_SHARE else ""


def remaining(targets: Sequence[Target]) -> list[Target]:
    return [target for target in targets if not target.is_skipped]


def _skip(target: Target, reason: str) -> None:
    if reason and not target.is_forward:
        target.is_skipped, target.reason = True, reason


def skip_small(targets: Sequence[Target]) -> None:
    for target in targets:
        _skip(target, size_reason(target))
    if sum(target.share for target in remaining(targets)) < timing.MIN_GAIN:
        for target in remaining(targets):
            _skip(target, "all regions together take too little of the time")


def describe_bound(targets: Sequence[Target]) -> str:
    """Returns a sentence on the gain from kernels that would take no time at all."""
    left = remaining(targets)
    if not left:
        return "No kernel can help: the examples have no region that is large enough to replace."
    share = sum(target.share for target in left)
    if share > 1 - timing.MIN_GAIN or any(target.is_whole_graph for target in left):
        return "A kernel can replace a whole graph, so tracing gives no bound on the gain."
    return (
        f"Kernels can replace {share:.1%} of eager PyTorch's time, "
        f"so they can give a speed-up of at most {1 / (1 - share):.2f}x."
    )


def inductor_call(target: Target, device: Any) -> timing.Function | None:
    """Returns Inductor's code for a region on its main sample, or None if Inductor fails."""
    sample = target.sizes.samples[0]
    try:
        module = target.region.module(sample.dims, device)
        return functools.partial(compilation.compile_module(module, sample.inputs), *sample.inputs)
    except Exception:  # Inductor's failures have no common type.
        return None


def _against_a_copy(target: Target, device: Any) -> timing.Comparison | None:
    """Compares Inductor's code with a copy that moves as many bytes as any kernel must."""
    compiled = inductor_call(target, device)
    if compiled is None:
        return None
    moved = list(compiled())
    names = [step.operator.__name__ for step in target.region.steps()]
    if not any(word in name for name in names for word in _PARTIAL_READS):
        moved += target.sizes.samples[0].inputs
    words = sum(tensor.nbytes for tensor in moved) // 8  # A copy reads and writes each word.
    source = torch.zeros(words, dtype=torch.float32, device=device)
    return timing.compare(compiled, source.clone, device, _TIMING_LIMIT_S)


@torch.no_grad()  # type: ignore[untyped-decorator]
def skip_memory_bound(targets: Sequence[Target], device: Any, progress: Progress) -> None:
    """Skips the regions in which Inductor's code leaves too little to gain.

    Each gain is taken at the upper end of its interval, so that noise skips no region.
    """
    parts = [one for one in remaining(targets) if not (one.is_whole_graph or one.is_forward)]
    if not parts:
        return
    progress.say(f"timing Inductor on {len(parts)} regions")
    gains, seconds = {}, parts[0].total_seconds
    for done, target in enumerate(parts):
        progress.update(f"timing Inductor: {done} of {len(parts)} regions", done, len(parts))
        if found := _against_a_copy(target, device):
            compiled_s = 1e-6 * target.uses * found.baseline_us
            gains[target] = compiled_s * max(0, 1 - 1 / found.speedup_high)
            seconds += compiled_s - target.seconds
    is_complete, share = len(gains) == len(remaining(targets)), sum(gains.values()) / seconds
    for target, gain in gains.items():
        if gain < _MIN_SHARE * seconds or is_complete and share < timing.MIN_GAIN:
            _skip(target, "Inductor's code is too close to the speed of a copy")
    if not remaining(targets):
        progress.say("No kernel can help: Inductor's code is too close to the speed of a copy.")
    elif is_complete:
        bound = 1 / max(1 - share, timing.MIN_GAIN)
        progress.say(f"At the speed of a copy, kernels beat torch.compile by at most {bound:.2f}x.")
