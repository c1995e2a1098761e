"""Uses a description of format 1, which has one kernel for a module's whole forward pass.

The kernel replaces a Dynamo graph that has the same ATen operations as the task's reference. Its
gradients come from running that graph again. These members of the description are read:

| `record`    | The evaluation record, with the task and the candidate.                        |
| `arguments` | The example's arguments. Each tensor is {"tensor": label, "shape", "dtype"}.    |
| `inputs`    | For each input of the task, the [index, padding] of the tensors packed into it. |
| `limits`    | The verified values of tensors by index, as `execution.limits` takes them.      |
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.backend import counter, dispatch, guards, modules
from warpsmith.backend.extraction import inverse
from warpsmith.backend.internals import fake_values
from warpsmith.backend.operations import memory_order
from warpsmith.dropin.graph_matching import Match, match
from warpsmith.execution import custom_op
from warpsmith.execution.executor import Executor
from warpsmith.execution.limits import are_within

_DEVICE_TYPES = {"host": "cpu", "cuda": "cuda"}


def _described_tensors(described: Any) -> Iterator[Mapping[str, Any]]:
    if "tensor" in described:
        yield described
    items = described.get("tuple") or described.get("list") or described.get("dict", {}).values()
    for item in items:
        yield from _described_tensors(item)


def _packed(tensors: Sequence[Any], parts: Sequence[Sequence[int]]) -> Any:
    """Returns a task's input. Packing happens in every call, so it never holds stale weights."""
    if len(parts) == 1:
        return tensors[parts[0][0]]
    pad = torch.nn.functional.pad
    return torch.cat([pad(tensors[index].reshape(-1), (0, padding)) for index, padding in parts])


class _Computation:
    """The `Computation` of a matched graph. It returns the graph's outputs, then updated inputs."""

    def __init__(self, executor: Executor, graph: Any, found: Match, description: Any) -> None:
        self._executor, self._graph, self._found = executor, graph, found
        self._parts = [
            [(position, padding) for position, (_, padding) in zip(positions, parts, strict=True)]
            for positions, parts in zip(found.inputs, description["inputs"], strict=True)
        ]
        indices = [index for parts in description["inputs"] for index, _ in parts]
        positions = dict(zip(indices, (p for parts in found.inputs for p in parts), strict=True))
        self._limits = [one | {"index": positions[one["index"]]} for one in description["limits"]]

    def run(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        if self._limits and not are_within(tensors, self._limits):
            with torch.no_grad():
                outputs = self.reference(tensors, settings)
            return [output.clone(memory_format=torch.contiguous_format) for output in outputs]
        counter.count_call()
        outputs = self._executor.run([_packed(tensors, parts) for parts in self._parts], "")
        return [outputs[index] for index in self._found.results]

    def empty_outputs(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        outputs = self._executor.empty_outputs([_packed(tensors, p) for p in self._parts], "")
        return [outputs[index] for index in self._found.results]

    def reference(self, tensors: Sequence[Any], settings: str) -> list[Any]:
        found = self._found
        copies = [t.clone() if index in found.updates else t for index, t in enumerate(tensors)]
        values = dict(zip(found.outputs, self._graph.forward(*copies), strict=True))
        values |= {result: copies[index] for index, result in found.updates.items()}
        return [values[result] for result in found.results]


def _replace_body(module: Any, found: Match, key: str) -> None:
    """Makes a Dynamo graph call the operator instead of its own operations."""
    graph, output = module.graph, module.graph.output_node()
    inputs = graph.find_nodes(op="placeholder")
    old = [node for node in graph.nodes if node.op not in ("placeholder", "output")]
    with graph.inserting_before(output):
        # The backward pass needs the old values of the updated inputs.
        given = [
            graph.call_method("clone", (n,)) if i in found.updates else n
            for i, n in enumerate(inputs)
        ]
        is_single = len(found.results) == 1
        target = custom_op.run_single_output if is_single else custom_op.run
        call = graph.call_function(target, (given, key, ""))
        values = {
            result: call if is_single else graph.call_function(operator.getitem, (call, index))
            for index, result in enumerate(found.results)
        }
        for node, result in zip(output.args[0], found.outputs, strict=True):
            order = memory_order(node.meta["example_value"])
            if order != sorted(order):
                permuted = graph.call_method("permute", (values[result], order))
                dense = graph.call_method("contiguous", (permuted,))
                values[result] = graph.call_method("permute", (dense, inverse(order)))
        for index, result in found.updates.items():
            values[result] = graph.call_method("copy_", (inputs[index], values[result]))
    output.args = (tuple(values[result] for result in found.outputs),)
    for node in reversed(old):
        graph.erase_node(node)
    module.recompile()


class ModuleKernel:
    """A back end for Dynamo that runs one kernel in place of the graph that it was verified for."""

    def __init__(self, description: Mapping[str, Any]) -> None:
        record = description["record"]
        self._description, self._task = description, record["judged"]["task"]
        self._executor = Executor({"evaluation": record, **record["judged"]})
        self._device_type = _DEVICE_TYPES[record["device"]["kind"]]
        self._arguments = list(_described_tensors(description["arguments"]))
        self._computations: list[_Computation] = []

    def other_shape(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> str | None:
        """Names an argument whose shape no tensor of a call has, which saves a compilation."""
        shapes = [list(t.shape) for t in pytree.tree_leaves((args, kwargs)) if torch.is_tensor(t)]
        for tensor in self._arguments:
            if not any(shape == tensor["shape"] for shape in shapes):
                return guards.unlike(f"the shape of `{tensor['tensor']}`", [str(tensor["shape"])])
        return None

    def _match(self, module: Any, inputs: Sequence[Any]) -> Match | None:
        if not all(type(tensor) in (torch.Tensor, torch.nn.Parameter) for tensor in inputs):
            return None
        device = inputs[0].device if inputs else None
        if (
            device is None
            or device.type != self._device_type
            or torch.is_autocast_enabled(device.type)
        ):
            return None
        if any(tensor.device != device or tensor.layout != torch.strided for tensor in inputs):
            return None
        specs = [
            (list(map(int, s["shape"])), getattr(torch, s["dtype"])) for s in self._task["inputs"]
        ]
        reference = fake_values.trace_functional(
            lambda *given: self._executor.reference(given, ""), specs, device
        )
        graph = fake_values.trace_functional(
            module.forward, [(t.shape, t.dtype) for t in inputs], device
        )
        counts = list(map(len, self._description["inputs"]))
        found = match(reference, graph, counts) if reference and graph else None
        return found if found and dispatch.builds(self._executor, device) else None

    def _rewritten(self, module: Any, inputs: Sequence[Any]) -> Any:
        if found := self._match(module, inputs):
            original = modules.copy_of_graph(module)
            self._computations.append(
                _Computation(self._executor, original, found, self._description)
            )
            _replace_body(module, found, custom_op.register(self._computations[-1]))
        return module

    def __call__(self, module: Any, inputs: Sequence[Any]) -> Any:
        return self._rewritten(module, inputs).forward

    def joined(self, outer: Any) -> Callable[[Any, Sequence[Any]], Any]:
        """Returns a back end that inserts the kernel and then calls `outer`."""
        return lambda module, inputs: outer(self._rewritten(module, inputs), inputs)
