"""Checks a region's verified kernels on its real values, and times them in this process."""

from __future__ import annotations

import functools
import operator
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.execution.first_call import agrees
from warpsmith.execution.plan import float32_precision
from warpsmith.optimizer import prospects, timing
from warpsmith.optimizer.observation import distance
from warpsmith.optimizer.options import Options
from warpsmith.optimizer.target import Kernel, Target

# Where terms cancel, a kernel's error against fp64 may be this multiple of PyTorch's.
_ERROR_FACTOR = 8
_TIMING_LIMIT_S = 0.5
_NAN_STRIDE = 1009  # A prime moves the NaNs through the columns.


def _is_as_accurate(want: Any, got: Any, exact: Any) -> bool:
    return distance(got, exact) <= _ERROR_FACTOR * distance(want, exact) < torch.inf


def _runner(target: Target, kernel: Kernel, sample: Any) -> Callable[[], Sequence[Any]] | None:
    """Returns a call of the kernel on a sample, or None if the sample is outside its range."""
    dims = kernel.entry.dims_for(target.region.slots(sample.dims))
    return None if dims is None else functools.partial(kernel.entry.run, sample.inputs, dims)


def _drops_nan(target: Target, kernel: Kernel, device: Any) -> bool:
    """Repeats the evaluator's check on real inputs, because a stored kernel may predate it."""
    sample = target.sizes.samples[0]
    dims = kernel.entry.dims_for(target.region.slots(sample.dims))
    # A NaN that becomes an index would fail an assertion, which ends a GPU's context.
    if dims is None or target.region.has_indexing and device.type == "cuda":
        return False
    module = target.region.module(sample.dims, device)
    for index, tensor in enumerate(sample.inputs):
        if not tensor.is_floating_point() or tensor.element_size() == 1 or not tensor.numel():
            continue
        inputs = [*sample.inputs[:index], tensor.clone(), *sample.inputs[index + 1 :]]
        inputs[index].view(-1)[tensor.numel() // 3 :: _NAN_STRIDE] = torch.nan
        try:
            expected = module(*inputs)
        except (RuntimeError, IndexError):  # PyTorch refuses these values too.
            continue
        try:
            pairs = zip(expected, kernel.entry.run(inputs, dims), strict=True)
        except RuntimeError:  # The kernel has faulted.
            return True
        if any((want.isnan() & ~got.isnan()).any() for want, got in pairs):
            return True
    return False


def _rejection(target: Target, kernel: Kernel, device: Any) -> str:
    """Returns why a kernel cannot stand in for the region, or an empty string."""
    for sample in target.sizes.outer_samples:
        if (run := _runner(target, kernel, sample)) is None:
            continue
        # TF32's error would hide or mimic a wrong kernel.
        with float32_precision(tf32=False):
            expected = target.region.module(sample.dims, device)(*sample.inputs)
            try:
                outputs = run()
            except (RuntimeError, OSError, ImportError) as error:
                return f"it does not run in this process: {str(error).strip().splitlines()[0]}"
        agreeing = list(map(agrees, expected, outputs, kernel.task.outputs))
        if not all(agreeing):
            accurate = map(_is_as_accurate, expected, outputs, kernel.task.exact_outputs(sample))
            if not all(map(operator.or_, agreeing, accurate)):
                return "its outputs differ from the module's on your weights and inputs"
    return "it does not propagate NaN" if _drops_nan(target, kernel, device) else ""


def _time_against_inductor(target: Target, device: Any) -> None:
    """Adds the timing "compile" to the kernels, unless Inductor fails on the region."""
    if "compile" in target.kernels[0].timings:
        return
    baseline = prospects.inductor_call(target, device)
    for kernel in target.kernels:
        if baseline and (run := _runner(target, kernel, target.sizes.samples[0])):
            kernel.timings["compile"] = timing.compare(baseline, run, device, _TIMING_LIMIT_S)


def _time_as_cuda_graphs(
    kernel: Kernel, eager: timing.Function, run: timing.Function, device: Any
) -> None:
    """Adds the timing "graph", which has no launch overhead, if both sides can be captured."""
    baseline = timing.as_cuda_graph(eager, device)
    if baseline and (replay := timing.as_cuda_graph(run, device)):
        kernel.timings["graph"] = timing.compare(baseline, replay, device, _TIMING_LIMIT_S)


def _no_gain_reason(found: timing.Comparison | None, baseline: str) -> str:
    if found is None or found.may_gain:
        return ""
    return f"the kernel is {'slower' if found.verdict == 'slower' else 'no faster'} than {baseline}"


def _slower_reason(target: Target, device: Any, options: Options) -> str:
    """Returns why the best kernel cannot make whole calls faster, or an empty string.

    An interval that leaves this open is no reason, because the longer trial may still decide.
    """
    best = target.kernels[0]
    if options.baseline == "eager":
        return _no_gain_reason(best.timings["eager"], "eager PyTorch")
    if best.timings["eager"].verdict == "slower":
        return "the kernel is slower than eager PyTorch"
    if reason := prospects.size_reason(target):
        return reason
    _time_against_inductor(target, device)
    return _no_gain_reason(best.timings.get("compile"), "Inductor's")


@torch.no_grad()  # type: ignore[untyped-decorator]
def screen(target: Target, device: Any, options: Options) -> list[str]:
    """Keeps a target's correct kernels, the fastest first, and returns notes on the others.

    The target's `reason` stays empty only if its best kernel deserves a trial in whole calls.
    """
    notes, sample, kernels = [], target.sizes.samples[0], []
    eager = functools.partial(target.region.module(sample.dims, device), *sample.inputs)
    for kernel in target.kernels:
        if why := _rejection(target, kernel, device):
            target.reason = f"its kernel was rejected: {why}"
            notes.append(f"A kernel for {target.title} was rejected: {why}")
        elif run := _runner(target, kernel, sample):
            kernel.timings["eager"] = timing.compare(eager, run, device, _TIMING_LIMIT_S)
            if device.type == "cuda":
                _time_as_cuda_graphs(kernel, eager, run, device)
            kernels.append(kernel)
    target.kernels = sorted(kernels, key=lambda kernel: -kernel.timings["eager"].speedup)
    if kernels and target.is_forward and options.compile_baseline:
        _time_against_inductor(target, device)
    if kernels:
        target.reason = "" if options.keep_slower else _slower_reason(target, device, options)
    return notes if kernels else []
