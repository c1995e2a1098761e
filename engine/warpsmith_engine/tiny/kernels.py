"""Writes element-wise kernels in several schedules, and copies of them with one planted bug."""

import random
from dataclasses import dataclass

from warpsmith_engine.tiny.tasks import ElementwiseTask

_BLOCK_SIZES = (64, 128, 256)
_ELEMENTS_PER_THREAD = (4, 16, 64)
_THREAD = "const int t = blockIdx.x * blockDim.x + threadIdx.x;"


@dataclass(frozen=True)
class Schedule:
    block: int
    elements: int
    """Per thread."""
    strided: bool = False
    """Whether a thread's elements are a grid apart rather than adjacent."""


def schedules() -> list[Schedule]:
    """Returns every schedule. Which one is fast depends on the device, so the evaluator decides."""
    return [Schedule(block, 1) for block in _BLOCK_SIZES] + [
        Schedule(block, elements, strided)
        for block in _BLOCK_SIZES
        for elements in _ELEMENTS_PER_THREAD
        for strided in (False, True)
    ]


def write_kernel(task: ElementwiseTask, schedule: Schedule) -> str:
    count = schedule.elements
    if count == 1:
        loop = "if (const int i = t; i < n)"
    elif schedule.strided:
        loop = "for (int i = t; i < n; i += gridDim.x * blockDim.x)"
    else:
        loop = f"for (int i = t * {count}; i < min((t + 1) * {count}, n); ++i)"
    grid = f"ceil_div(n, {schedule.block} * {count})"
    arguments = ", ".join([*task.inputs, "y", "n"])
    parameters = "".join(f"const float* {name}, " for name in task.inputs)
    return (
        "/* warpsmith\n"
        f'launches: [{{kernel: k, block: {schedule.block}, grid: "{grid}", args: "{arguments}"}}]\n'
        "*/\n"
        f"__global__ void k({parameters}float* y, int n) {{\n"
        f"  {_THREAD}\n"
        f"  {loop}\n"
        f"    y[i] = {task.expression};\n"
        "}\n"
    )


def damage(kernel: str, task: ElementwiseTask, other: str, rng: random.Random) -> list[str]:
    """Returns one copy of `kernel` for each kind of bug. `other` is a wrong expression."""
    return [
        kernel.replace(f"= {task.expression};", f"= {other};"),
        kernel.replace('grid: "ceil_div(n, ', f'grid: "ceil_div(n, {rng.choice((4, 16))} * '),
        kernel.replace(f"  {_THREAD}\n", ""),
        kernel.replace(', y, n"', ', n"'),
    ]
