"""Writes a region as a task. The reference consists of the region's own operations."""

from __future__ import annotations

import operator
from collections.abc import Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.backend import operations
from warpsmith.backend.internals import schemas
from warpsmith.backend.region import Region, Size, Value
from warpsmith.backend.store import Entry
from warpsmith.importer import check, seen, suite_text, task
from warpsmith.importer.binding import Binding, Source
from warpsmith.importer.lowering import Lowering, unique_name
from warpsmith.importer.problem import Problem
from warpsmith.optimizer.input_values import values_like
from warpsmith.optimizer.ranges import SizeRange
from warpsmith.plans.arithmetic import values

SUITE = "optimize"
_HALF = (torch.float16, torch.bfloat16)


def suite_of(entries: Sequence[str]) -> str:
    return f"# Made by `warpsmith optimize`.\nsuite: {SUITE}\ntasks:\n" + "\n".join(entries)


def _traced(region: Region, dims: Mapping[str, int]) -> tuple[Any, dict[Any, str]]:
    """Returns the region as a module on meta tensors, and the text of each node that is a size."""
    graph, meta = torch.fx.Graph(), torch.device("meta")
    nodes: dict[str, Any] = {}
    sizes: dict[str, Any] = {}

    def placeholder(name: str, value: Any) -> Any:
        node = graph.placeholder(name)
        node.meta |= {"val": value, "source": ""}
        return node

    for index, spec in enumerate(region.inputs):
        shape, dtype = values(list(spec.shape), dims), getattr(torch, spec.dtype)
        nodes[f"x{index}"] = placeholder(f"x{index}", torch.empty(shape, dtype=dtype, device=meta))
    steps = region.steps()
    for leaf in pytree.tree_leaves([(step.args, step.kwargs) for step in steps]):
        if isinstance(leaf, Size) and leaf.text not in sizes:
            sizes[leaf.text] = placeholder(f"size{len(sizes)}", values(leaf.text, dims)[0])

    def node_of(leaf: Any) -> Any:
        if isinstance(leaf, Size):
            return sizes[leaf.text]
        return nodes[leaf.name] if isinstance(leaf, Value) else leaf

    for step in steps:
        args, kwargs = pytree.tree_map(node_of, (tuple(step.args), dict(step.kwargs)))
        if step.operator is not operator.getitem and schemas.is_factory(step.operator):
            kwargs["device"] = meta  # The reference takes the device of its first input.
        node = nodes[step.name] = graph.call_function(step.operator, args, kwargs)
        args, kwargs = torch.fx.map_arg((args, kwargs), lambda operand: operand.meta["val"])
        node.meta |= {"val": step.operator(*args, **kwargs), "source": ""}
    graph.output([nodes[name] for name in region.results])
    texts = {
        node: text if text.isidentifier() else f"({text.replace('/', '//')})"
        for text, node in sizes.items()
    }
    return torch.fx.GraphModule(torch.nn.Module(), graph), texts


def _is_float32_product(node: Any) -> bool:
    name = operations.name_of(node)
    return name.endswith(("mm", "attention")) and node.meta["val"].dtype == torch.float32


def _rounds_to_half(output: Any, tf32: bool) -> bool:
    """Returns whether a value that `output` depends on is rounded to 16 bits or to TF32."""
    found, pending = {output}, [output]
    while pending:
        node = pending.pop()
        is_computed = node.op == "call_function" and not getattr(node.target, "is_view", False)
        if is_computed and getattr(node.meta["val"], "dtype", None) in _HALF:
            return True
        if tf32 and (_is_float32_product(node) or operations.name_of(node) == "convolution"):
            return True
        pending += set(node.all_input_nodes) - found
        found.update(node.all_input_nodes)
    return False


def _uses_tf32(graph: Any, device: str) -> bool:
    """Returns whether the user's settings round the operands of a graph's products to TF32."""
    is_allowed = device == "cuda" and torch.backends.cuda.matmul.fp32_precision == "tf32"
    return is_allowed and any(map(_is_float32_product, graph.nodes))


def _precision(graph: Any, device: str) -> str:
    """Returns the task's `precision` that matches the user's settings."""
    if _uses_tf32(graph, device):
        return "tf32"
    convolves = any(operations.name_of(node) == "convolution" for node in graph.nodes)
    is_forbidden = device == "cuda" and torch.backends.cudnn.conv.fp32_precision != "tf32"
    return "full" if convolves and is_forbidden else "pytorch"


class RegionTask:
    """The task of a region over a range of sizes. It has the region's outputs in order.

    `order` holds the region's input for each input of the task, and `limits` the range that is
    drawn for each integer input of the region.
    """

    def __init__(
        self,
        name: str,
        region: Region,
        sizes: SizeRange,
        device: str,
        labels: Sequence[str] = (),
        order: Sequence[int] = (),
    ) -> None:
        """`labels` are the user's names of the inputs. Raises Unusable if there is no task."""
        self.name, self.sizes, self._device = name, sizes, device
        self._region, self.order = region, list(order or range(len(region.inputs)))
        module, size_texts = _traced(region, sizes.samples[0].dims)
        taken = {*region.dims, "example"}
        lowering = Lowering(module, taken, contiguous_outputs=True)
        self.limits: list[dict[str, int]] = []
        self._labels: dict[str, str] = {}
        inputs = {}
        for index in self.order:
            spec = region.inputs[index]
            node, label = lowering.placeholders[index], labels[index] if labels else ""
            own = lowering.names[node] = unique_name(label or node.name, taken)
            drawn = values_like(node, [sample.inputs[index] for sample in sizes.samples])
            inputs[own] = {"dtype": spec.dtype, "shape": list(spec.shape), "init": drawn.init}
            self._labels[own] = label
            if drawn.limits:
                self.limits.append({"index": index, **drawn.limits})
        lowering.names |= size_texts
        lowering.emit({})
        outputs, tf32 = {}, _uses_tf32(module.graph, device)
        for index, (spec, node) in enumerate(zip(region.outputs, lowering.outputs, strict=True)):
            rule = seen.comparison(node, lowering, in_place=False)
            if spec.dtype in seen.RTOL:
                rtol = seen.RTOL["float16" if _rounds_to_half(node, tf32) else spec.dtype]
                rule = {"rtol": rtol, "equal_nan": True}
            own = unique_name("out" if len(region.outputs) == 1 else f"out{index}", taken)
            outputs[own] = {"dtype": spec.dtype, "shape": list(spec.shape), **rule}
        self._task: dict[str, Any] = {
            "inputs": inputs,
            "scalars": {},
            "outputs": outputs,
            "lines": lowering.lines,
            "dims": list(region.dims),
            "precision": _precision(module.graph, device),
            "allow_trivial": True,
            "propagate_nan": True,
        }
        task.inline_index_sources(self._task)
        self._problem_sizes: Mapping[str, int] = {}

    @property
    def outputs(self) -> list[dict[str, Any]]:
        return list(self._task["outputs"].values())

    @property
    def signature(self) -> frozenset[tuple[str, str]]:
        specs = self._task["inputs"] | self._task["outputs"]
        return frozenset((name, spec["dtype"]) for name, spec in specs.items())

    def is_task_of(self, entry: Entry) -> bool:
        """Returns whether a stored kernel names and orders its inputs and sizes as this task."""
        names = [spec["name"] for spec in entry.record["judged"]["task"]["inputs"]]
        order = list(entry.inputs or range(len(names)))
        return (entry.region, names, order) == (self._region, list(self._labels), self.order)

    def refuse_trivial_outputs(self) -> None:
        """A model may train only on a task whose outputs a kernel cannot guess."""
        self._task["allow_trivial"] = False

    def accept_solutions(
        self, problem: Problem, sizes: Mapping[str, int], state: Sequence[str], evaluation: bool
    ) -> None:
        """Lets a ModelNew be evaluated. The region is all of `problem` at these `sizes`.

        `state` holds the paths of the module's parameters and buffers.
        """
        sources = {label: Source(name) for name, label in self._labels.items()}
        binding = Binding(
            sizes={name: name for name in sizes},
            literal_sizes=problem.has_literal_sizes,
            evaluation=evaluation,
            arguments={label: one for label, one in sources.items() if label not in state},
            state={label: one for label, one in sources.items() if label in state},
            outputs=list(self._task["outputs"]),
            # An optimized module repeats that work in each call, because its weights may change.
            times_weights=True,
        )
        self._task["problem"] = {"source": problem.source, "binding": binding.to_json()}
        self._problem_sizes = sizes

    def entry(self, name: str = "", starter: str = "") -> str:
        """Returns the task as an element of a suite, under another name if one is given."""
        # A case needs a dimension, even if no shape uses it.
        cases = {
            role: [{**(dims or {"example": 1}), **self._problem_sizes} for dims in listed]
            for role, listed in self.sizes.cases().items()
        }
        members = {"id": name or self.name, "cases": {self._cases_name: cases}}
        text = str(suite_text.entry(self._task | members))
        return text + (f"    starter: {starter}\n" if starter else "")

    @property
    def _cases_name(self) -> str:
        return "gpu" if self._device == "cuda" else "host"

    def suite(self, starter: str = "") -> str:
        return suite_of([self.entry(starter=starter)])

    def exact_outputs(self, sample: Any) -> list[Any]:
        """Returns the outputs of the fp64 reference on a captured sample."""
        function = check.compiled(suite_text.reference(self._task, wide=True))
        inputs = [sample.inputs[index] for index in self.order]
        wide = [tensor.double() if tensor.is_floating_point() else tensor for tensor in inputs]
        arguments = dict(zip(self._task["inputs"], wide, strict=True))
        return list(check.run(function, arguments | sample.dims))
