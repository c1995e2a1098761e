"""Optimizes one model, and compares the back end with eager PyTorch and Inductor in every mode."""

import copy
import functools
import math
import random
import statistics
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
import torch._inductor.config
from architectures import RandomModel
from modes import Call, Mode, modes_of, relative_error

import warpsmith
from warpsmith.backend import kernel_calls

Figures = dict[str, Any]
_MIN_ROUNDS = 30
# Timing ends when the median ratio's standard error is below this value, or when time is up.
_STANDARD_ERROR, _MAX_SECONDS = 0.004, 20


@dataclass(frozen=True)
class Settings:
    device: torch.device
    layers: int | None
    modes: list[str]
    evaluations: int
    progress: bool


def _compiled(module: Any, backend: str, **options: Any) -> Any:
    """Returns a copy with a compiled `forward`, which `generate` calls too."""
    made = copy.deepcopy(module)
    made.forward = torch.compile(made.forward, backend=backend, options=options or None)
    return made


def _call_seconds(call: Call, module: Any, device: torch.device) -> float:
    torch.get_device_module(device).synchronize()
    start = time.perf_counter()
    call(module)
    torch.get_device_module(device).synchronize()
    return time.perf_counter() - start


def _standard_error(ratios: list[float]) -> float:
    """Returns the standard error of the median, estimated from the order statistics."""
    ordered, middle, reach = sorted(ratios), len(ratios) // 2, math.isqrt(len(ratios))
    return (ordered[middle + reach] - ordered[middle - reach]) / 4


def _speedups(call: Call, modules: dict[str, Any], settings: Settings) -> dict[str, float]:
    """Returns the median ratio of Inductor's time to each module's, over shuffled rounds."""
    ratios: dict[str, list[float]] = {name: [] for name in modules}
    names, order = list(modules), random.Random(0)
    end = time.monotonic() + _MAX_SECONDS
    while len(ratios["default"]) < _MIN_ROUNDS or (
        time.monotonic() < end and _standard_error(ratios["default"]) > _STANDARD_ERROR
    ):
        order.shuffle(names)
        seconds = {}
        for name in names:
            call(modules[name])  # This call refills the caches that the previous module evicted.
            seconds[name] = _call_seconds(call, modules[name], settings.device)
        for name in names:
            ratios[name].append(seconds["inductor"] / seconds[name])
    return {name: statistics.median(each) for name, each in ratios.items()}


def _measure_call(call: Call, modules: dict[str, Any], settings: Settings) -> Figures:
    results, launched = {}, {}
    for name, module in modules.items():
        torch.manual_seed(0)
        before = kernel_calls()
        results[name] = call(module)
        launched[name] = kernel_calls() - before
    errors = {name: relative_error(results[name], results["eager"]) for name in modules}
    speedups = _speedups(call, modules, settings)
    return {
        "error": max(errors["default"], errors["forced"]),
        "error_compile": errors["inductor"],
        "kernel_calls": launched["default"],
        "kernel_calls_forced": launched["forced"],
        "speedup_eager": speedups["default"] / speedups["eager"],
        "speedup_compile": speedups["default"],
        "speedup_compile_forced": speedups["forced"],
    }


def _measure_mode(module: Any, mode: Mode, store: Path, settings: Settings) -> list[Figures]:
    # The copies share Dynamo's record of the sizes seen, so they meet each size in the same state.
    torch.compiler.reset()
    modules = {
        "eager": copy.deepcopy(module),
        "inductor": _compiled(module, "inductor"),
        "default": _compiled(module, "warpsmith", store=str(store)),
        "forced": _compiled(module, "warpsmith", store=str(store), keep_slower=True),
    }
    rows = [
        {"batch": batch, **_measure_call(call, modules, settings)}
        for batch, call in mode.calls.items()
    ]
    return [row | {"correct": row["error"] <= mode.tolerance} for row in rows]


def configure_compiler(device: torch.device) -> None:
    """Changes the settings that Inductor and the back end share."""
    # Inductor's own random numbers would drop other elements than eager's dropout does.
    torch._inductor.config.fallback_random = True
    # In PyTorch 2.11, the bounds check of a growing attention mask is not valid C++.
    torch._inductor.config.assert_indirect_indexing = device.type != "cpu"
    # The three compiled copies share one `forward`, whose number of graphs Dynamo limits.
    torch._dynamo.config.recompile_limit = 32


def measure(name: str, store: Path, settings: Settings) -> Figures:
    model = RandomModel(name, settings.layers, settings.device)
    modes = {key: mode for key, mode in modes_of(model).items() if key in settings.modes}
    if not modes:
        return {"model": name, "skipped": "it has none of the chosen modes"}
    start = time.monotonic()
    examples = [next(iter(mode.calls.values())) for mode in modes.values()]
    optimize = functools.partial(
        warpsmith.optimize, model.module, *examples, store=store, progress=settings.progress
    )
    replaced = optimize(evaluations=settings.evaluations).warpsmith_report["replaced"]
    optimize_seconds = time.monotonic() - start
    # The forced runs also need kernels for the regions that the default skips.
    report = optimize(evaluations=1, keep_slower=True).warpsmith_report
    model.module.eval()
    rows = [
        {"mode": key, **row}
        for key, mode in modes.items()
        for row in _measure_mode(model.module, mode, store, settings)
    ]
    return {
        "model": name,
        **{key: report[key] for key in ("regions", "verified")},
        "replaced": replaced,
        "correct": all(row["correct"] for row in rows),
        "speedup_compile": statistics.geometric_mean(row["speedup_compile"] for row in rows),
        "optimize_seconds": optimize_seconds,
        "calls": rows,
        "unverified": [
            {key: row[key] for key in ("name", "reason")}
            for row in report["region_table"]
            if not row["verified"] and not row["whole_graph"]
        ],
    }
