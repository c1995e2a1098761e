"""A kernel that Warpsmith found, as a function on PyTorch's tensors:

    champion = client.champion(run, "starter/softmax_rows")   # or a record that `warpsmith best --export` wrote
    softmax = warpsmith.load_kernel(champion)
    y = softmax(x)

CUDA tensors run it through NVRTC and the driver, in PyTorch's current stream, and CPU tensors through g++ and the host
device's shim (execution/). It is a `torch.library` operator, and its gradients are those of the task's reference. A GPU
needs PyTorch for CUDA 13 and CUDA's headers (CUDA_HOME, or the wheels nvidia-cuda-crt and nvidia-cuda-cccl).
"""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import warnings
from collections.abc import Mapping
from typing import Any

from warpsmith.execution import triton_file

_MAX_REPEATED_CALLS = 8


class Kernel:
    """Takes the task's inputs in their order, and gives its output, or a tuple of several. Scalars of the task and
    sizes that no input's shape tells are taken by name; a scalar that is not given has the task's value. An
    optional input may be None. `run_unverified` is as for `load_kernel`."""

    def __init__(self, champion: Mapping[str, Any], *, run_unverified: bool = False) -> None:
        import torch

        from warpsmith.execution import custom_op, executor
        from warpsmith.execution.verified_calls import VerifiedCalls
        self.task, self.candidate = champion["task"], champion["candidate"]
        if program := champion["evaluation"].get("program"):
            from warpsmith.execution.recorded_plan import unsupported_feature
            # An earlier release's program lacks some members, and `optimize` has already checked it.
            with contextlib.suppress(KeyError):
                if feature := unsupported_feature(program):
                    raise ValueError(f"the kernel cannot run from PyTorch, because it uses {feature}")
        outcome = champion["evaluation"].get("outcome")
        if isinstance(outcome, Mapping) and (lost := outcome.get("correct", {}).get("nan_mismatch")):
            warnings.warn(f"the kernel of {self.task['id']} does not propagate NaN as PyTorch does: {lost}", stacklevel=3)
        kind = executor.Executor
        if triton_file.uses_triton(champion["evaluation"]) and not champion["evaluation"].get("program"):
            from warpsmith.execution.triton_function import TritonFunction
            kind = TritonFunction
        self._executor = kind(champion, None if run_unverified else VerifiedCalls(champion))
        self.plan = self._executor.plan
        self._operator = custom_op.run_single_output if len(self.task["outputs"]) == 1 else custom_op.run
        self._key = custom_op.register(self._executor)
        self._is_traced = torch.compiler.is_dynamo_compiling
        self._can_repeat = kind is executor.Executor
        self._repeated: list[Any] = []
        self._is_transformed = custom_op.is_transformed
        cases = self.task["cuda_cases"] + self.task["host_cases"]
        self._names = {name for case in cases for name in case["dims"]} | {s["name"] for s in self.task["scalars"]}

    def __deepcopy__(self, memo: Any) -> Kernel:
        """A kernel has no state that a call changes, so the copies of a module share it."""
        return self

    def _prepare_repetition(self, inputs: Any, named: Any, settings: str) -> None:
        from warpsmith.execution import repeated_call
        if repeated_call.can_repeat(inputs):
            call = repeated_call.repeated_call(self._executor.prepared(inputs, settings), inputs, named)
            self._repeated = [call, *self._repeated[:_MAX_REPEATED_CALLS - 1]]

    def __call__(self, *inputs: Any, **named: Any) -> Any:
        specs = self.task["inputs"]
        if len(inputs) != len(specs):
            raise TypeError(f"{self.task['id']} takes {', '.join(spec['name'] for spec in specs)}; {len(inputs)} given")
        is_traced = self._is_traced()
        if not is_traced:
            for call in self._repeated:
                if (result := call(inputs, named)) is not None:
                    return result
        for name in named:
            if name not in self._names:
                raise TypeError(f"{self.task['id']} has no size or scalar `{name}`; it has {sorted(self._names)}")
        tensors = [tensor for tensor in inputs if tensor is not None]
        settings = [f"{name}={value}" for name, value in named.items()]
        for spec, tensor in zip(specs, inputs, strict=True):
            if tensor is None:
                if not spec.get("present") or not tensors:
                    raise TypeError(f"{spec['name']} is None; pass a {spec['dtype']} tensor")
                settings.append(f"{spec['name']}=None")
        if self._is_transformed():
            outputs = self._executor.reference(tensors, ",".join(settings))
            return outputs[0] if len(outputs) == 1 else tuple(outputs)
        results = self._operator(tensors, self._key, ",".join(settings))
        if not is_traced and self._can_repeat:
            self._prepare_repetition(inputs, named, ",".join(settings))
        return tuple(results) if isinstance(results, list) else results


def _champion(given: Mapping[str, Any] | str | os.PathLike[str]) -> Mapping[str, Any]:
    if isinstance(given, Mapping):
        return given
    record = json.loads(pathlib.Path(given).read_bytes())
    return {"evaluation": record, **record["judged"]}


def load_kernel(champion: Mapping[str, Any] | str | os.PathLike[str], *, run_unverified: bool = False) -> Kernel:
    """`champion`: of `Client.champion`, or the path of a record that `warpsmith kernel` wrote. Its text is
    compiled as it stands: load what you would run. A Triton candidate's Python runs in this process.

    A call with sizes or scalars for which the kernel was not verified runs the task's reference and warns once, or
    raises ValueError if there is none. With `run_unverified`, it runs the kernel, whose result may be wrong."""
    return Kernel(_champion(champion), run_unverified=run_unverified)


def export_kernel(champion: Mapping[str, Any] | str | os.PathLike[str], path: str | os.PathLike[str]) -> None:
    """Writes a Triton candidate as a Python file that needs only Triton and PyTorch. `champion` is as for
    `load_kernel`. Raises ValueError for any other candidate."""
    pathlib.Path(path).write_text(triton_file.source_of(_champion(champion)), encoding="utf-8")
