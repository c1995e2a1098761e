"""A kernel that Warpsmith found, as a function on PyTorch's tensors:

    champion = client.champion(run, "starter/softmax_rows")   # or a record that `warpsmith best --export` wrote
    softmax = warpsmith.load_kernel(champion)
    y = softmax(x)

CUDA tensors run it through NVRTC and the driver, in PyTorch's current stream, and CPU tensors through g++ and the host
device's shim (execution/). It is a `torch.library` operator, and its gradients are those of the task's reference. A GPU
needs PyTorch for CUDA 13 and CUDA's headers (CUDA_HOME, or the wheels nvidia-cuda-crt and nvidia-cuda-cccl).
"""
from __future__ import annotations

import json
import os
import pathlib
from collections.abc import Mapping
from typing import Any

from warpsmith.execution.nvrtc import compile_kernels, cuda_headers
from warpsmith.installation import TEXTS
from warpsmith.plans.arithmetic import FUNCTIONS, OPERATORS, expressions, values
from warpsmith.plans.comment import plan_of
from warpsmith.plans.inputs import bind_inputs, dims_of

# The imported names are part of this module's released interface.
__all__ = ["FUNCTIONS", "OPERATORS", "TEXTS", "Kernel", "bind_inputs", "compile_kernels", "cuda_headers", "dims_of",
           "expressions", "load_kernel", "plan_of", "values"]


class Kernel:
    """Takes the task's inputs in their order, and gives its output, or a tuple of several. Scalars of the task and
    sizes that no input's shape tells are taken by name; a scalar that is not given has the task's value. An
    optional input may be None."""

    def __init__(self, champion: Mapping[str, Any]) -> None:
        from warpsmith.execution import custom_op, executor
        self.task, self.candidate = champion["task"], champion["candidate"]
        self._executor = executor.Executor(champion)
        self.plan = self._executor.plan
        self._operator, self._key = custom_op.run, custom_op.register(self._executor)

    def __call__(self, *inputs: Any, **named: Any) -> Any:
        specs = self.task["inputs"]
        if len(inputs) != len(specs):
            raise TypeError(f"{self.task['id']} takes {', '.join(spec['name'] for spec in specs)}; {len(inputs)} given")
        tensors = [tensor for tensor in inputs if tensor is not None]
        settings = [f"{name}={value}" for name, value in named.items()]
        for spec, tensor in zip(specs, inputs, strict=True):
            if tensor is None:
                if not spec.get("present") or not tensors:
                    raise TypeError(f"{spec['name']} is None; pass a {spec['dtype']} tensor")
                settings.append(f"{spec['name']}=None")
        results = self._operator(tensors, self._key, ",".join(settings))
        return results[0] if len(results) == 1 else tuple(results)


def load_kernel(champion: Mapping[str, Any] | str | os.PathLike[str]) -> Kernel:
    """`champion`: of `Client.champion`, or the path of a record that `warpsmith best --export` wrote. Its text is
    compiled as it stands: load what you would run."""
    if not isinstance(champion, Mapping):
        record = json.loads(pathlib.Path(champion).read_text(encoding="utf-8"))
        champion = {"evaluation": record, **record["judged"]}
    return Kernel(champion)
