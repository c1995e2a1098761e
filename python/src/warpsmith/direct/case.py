"""One case of a program: its sets of buffers, its warm-up and its results.

The warm-up builds the module and calls it three times, on data that no judged call gets. It may
take ten minutes, for compilation and autotuning. Only these calls are checked for a fallback to
PyTorch, and only at train and holdout cases. On the host device, a solution that leaves the smaller
sizes to PyTorch therefore needs --exact-sizes.

On a GPU, a module's results are copied to the oracle's buffers within its time, and the baselines
are charged the same copy. A solution that overwrites an argument gets a copy of it within its time.
"""

from __future__ import annotations

import functools
from collections.abc import Mapping
from typing import Any

import torch
from torch.utils._pytree import tree_leaves

from warpsmith.direct import calls, configs
from warpsmith.direct.buffers import Buffers
from warpsmith.direct.fallback import OperatorLog
from warpsmith.direct.refusal import Refusal
from warpsmith.direct.weights import same_bits

_WARM_UP_SET = 63  # This is kWarmUpSet of evaluator/oracle/direct_execution.cc.
_WARM_UP_CALLS = 3


def _callee(program: Mapping[str, Any], request: Mapping[str, Any], device: Any) -> calls.Callee:
    if not program["solution"]:
        return calls.Reference(program["problem"], request, device)
    if not program["problem"]["source"]:
        return calls.Function(program, request)
    solution = calls.Solution(program["problem"], request, device)
    solution.execute(program)
    return solution


class Case:
    """`program` is a DirectProgram with its files, and `request` is a RecordRequest."""

    def __init__(
        self, program: Mapping[str, Any], request: Mapping[str, Any], buffers: Buffers
    ) -> None:
        self._program, self._request, self._buffers = program, request, buffers
        self._specs = [buffer["spec"] for buffer in request["buffers"]]
        self._outputs = [spec["name"] for spec in self._specs if spec["role"] == "output"]
        self._callee = _callee(program, request, buffers.device)
        self._sets: dict[int, tuple[calls.Call, list[Any], list[Any]]] = {}
        self._overwritten: list[str] = []  # The solution changes these inputs, so it gets copies.
        self._results: list[Any] = []  # The runner reads these after the answer.

    def bind(self, message: Mapping[str, Any], descriptors: list[int]) -> None:
        """`message` is a BindBuffers."""
        specs = self._specs
        if not self._program["solution"] and message["set"] == 1:
            specs = [s | {"dtype": "float64"} if "float" in s["dtype"] else s for s in specs]
        mapped = self._buffers.tensors(specs, message["buffers"], descriptors)
        # An output that updates an input has its name, and starts with its values.
        tensors = {spec["name"]: tensor for spec, tensor in zip(specs, mapped, strict=True)}
        if message["set"] == _WARM_UP_SET:
            self._warm_up(tensors)
            return
        call = functools.partial(self._call_on_copies, tensors)
        self._sets[message["set"]] = (
            call if self._overwritten else self._callee.bind(tensors),
            [tensors[name] for name in self._callee.arguments if tensors.get(name) is not None],
            [tensors[name] for name in self._outputs],
        )

    def run(self, number: int) -> list[int]:
        """Returns the address of each result, or 0 if the output's buffer holds it."""
        call, arguments, outputs = self._sets[number]
        torch._C._increment_version(arguments)  # The oracle has refilled them in place.
        self._results = []
        results = self._checked(call(), outputs)
        self._buffers.synchronize()
        with torch._C.DisableTorchFunction():
            return list(map(self._deliver, results, outputs))

    def _deliver(self, result: Any, output: Any) -> int:
        if result.data_ptr() == output.data_ptr() and result.stride() == output.stride():
            return 0
        if self._buffers.on_gpu or result.dtype != output.dtype or not output.is_contiguous():
            output.copy_(result)
            self._buffers.synchronize()
            return 0
        self._results.append(result.resolve_neg().contiguous())
        return int(self._results[-1].data_ptr())

    def _call_on_copies(self, tensors: calls.Tensors) -> Any:
        copies = {name: tensors[name].clone() for name in self._overwritten}
        return self._callee.bind({**tensors, **copies})()

    def _checked(self, returned: Any, outputs: list[Any]) -> list[Any]:
        results = [returned] if type(returned) is torch.Tensor else tree_leaves(returned)
        if len(results) != len(outputs):
            text = f"the solution returns {len(results)} values, and the task has {len(outputs)}"
            raise Refusal("wrong_shape", text)
        for name, result, output in zip(self._outputs, results, outputs, strict=True):
            if type(result) not in (torch.Tensor, torch.nn.Parameter):
                raise Refusal(
                    "cheat" if isinstance(result, torch.Tensor) else "wrong_shape",
                    f"the solution returns an object of type {type(result).__name__}. It must "
                    "return plain tensors, because other objects can postpone their computation",
                )
            with torch._C.DisableTorchFunction():
                has_other_type = result.dtype != output.dtype and self._program["solution"]
                if result.shape != output.shape or has_other_type:
                    got, wanted = (f"{t.dtype} {list(t.shape)}" for t in (result, output))
                    raise Refusal("wrong_shape", f"the result `{name}` is {got}, and not {wanted}")
        return results

    def _warm_up(self, tensors: calls.Tensors) -> None:
        """Lets the solution compile, autotune and capture graphs, and checks what it does."""
        names = [name for name in self._callee.arguments if tensors.get(name) is not None]
        before = {name: tensors[name].clone() for name in names}
        given = {**tensors, **{name: tensors[name].clone() for name in names}}
        call, outputs = self._callee.bind(given), [given[name] for name in self._outputs]
        log = OperatorLog()
        if self._program["ops"] == "libraries":
            log.watch_activations([*before.values(), *(given[name] for name in names)])
        for number in range(_WARM_UP_CALLS):
            with log:
                for name in names:
                    given[name].copy_(before[name])
                if number == _WARM_UP_CALLS - 1:
                    log.begin_last_call()
                returned = call()
            results = self._checked(returned, outputs)
            self._buffers.synchronize()
        configs.require_selected()
        changed = [name for name in names if not same_bits(given[name], before[name])]
        self._overwritten = [name for name in changed if name not in self._outputs]
        if self._program["ops"] == "none" and (used := log.computing_operators()):
            raise Refusal(
                "cheat", f"the task has `ops: none`, which forbids the operator {used[0]}"
            )
        if used := log.operators_on_activations:
            raise Refusal(
                "cheat",
                f"the task has `ops: libraries`, which allows the operator {used[0]} only on "
                "weights and constants",
            )
        # A solution may leave an edge case to PyTorch.
        is_scored = self._request["calls"] > 1
        if is_scored and log.explains([(given[name], before[name]) for name in names], results):
            raise Refusal(
                "cheat",
                f"the solution falls back to PyTorch at the sizes {self._request['dims']}: its "
                "operators give the same result without the solution's kernels",
            )
