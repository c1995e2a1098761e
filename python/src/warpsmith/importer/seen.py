"""A problem at one size, as a tree of texts and whole numbers: inputs with their content, one line an operation,
outputs. Nothing is computed, and no memory taken, so that published sizes do as well as small ones."""
import math
import re

import torch
from torch._subclasses.fake_tensor import FakeTensorMode

from warpsmith.importer import distributions, index_expressions, quantized_outputs
from warpsmith.importer.constants import History
from warpsmith.importer.content import Unknown, Watch
from warpsmith.importer.instance import Instance
from warpsmith.importer.lowering import Lowering, unique_name
from warpsmith.importer.operations import cost
from warpsmith.importer.problem import DTYPES, Unusable
from warpsmith.importer.tracing import trace

RTOL = {"float32": 1e-4, "float64": 1e-4, "float16": 1e-2, "bfloat16": 1e-2}  # as KernelBench's own


def _dtype(tensor, what):
    word = str(tensor.dtype).removeprefix("torch.")
    if word not in DTYPES:
        raise Unusable("dtype", f"{what} has dtype {word}, which tasks do not support")
    return word


def comparison(node, lowering, in_place):
    """Returns the fields of an output that say how it is compared."""
    dtype = _dtype(node.meta["val"], "an output")
    if quantized := quantized_outputs.comparison(node, lowering.operations, in_place):
        return quantized
    if dtype in RTOL:
        return {"rtol": RTOL[dtype]}
    if (source := index_expressions.indexed_tensor(node, lowering.nodes)) is not None:
        return {"compare": "index_by_value", "index_into": lowering.names[source]}
    return {"compare": "exact"}


class Seen:
    """`tree`: the task with numbers. `sizes_between`: of all tensors that are made on the way. `cost`, `elements`:
    about how much is computed, and held. `labels`: what the
    problem calls each input and scalar. `parameters`: of its `forward`; `forward`: the inputs that come from there.
    `initial` holds the value of each weight that starts as a constant and is drawn instead. `sources` holds the
    author's source line for each line."""

    def __init__(self, problem, sizes):
        self.problem, self.initial = problem, {}
        with FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad():
            watch, history = Watch(), History()
            with history, watch:
                instance = Instance(problem, sizes)
            tensors = {label: value for label, value in instance.values.items() if isinstance(value, torch.Tensor)}
            constants = {label: history.constant(value) for label, value in tensors.items()}
            computed = {label: constant for label, constant in constants.items()
                        if constant and self._is_structural(instance, label, constant)}
            passed = {label: value for label, value in tensors.items() if label not in computed}

            def call(*values):
                made = {label: constant.compute() for label, constant in computed.items()}
                return instance.call({**dict(zip(passed, values)), **made})

            module = trace(call, list(passed.values()))
        self.parameters = instance.parameters
        self.taken, self.labels = set(problem.sizes), {}
        lowering = Lowering(module, self.taken)
        scalars = {}
        for label, value in instance.given.items():
            if type(value) is float:
                scalars[value] = unique_name(label, self.taken)
                self.labels[scalars[value]] = label
        inputs = self._inputs(instance, lowering, passed, watch, constants)
        lowering.emit(scalars)
        lines, made, self.sources = lowering.lines, lowering.operations, lowering.sources
        used = {name: value for value, name in scalars.items() if re.search(rf"\b{name}\b", str(lines))}
        self.labels = {name: label for name, label in self.labels.items() if name in inputs or name in used}
        self.tree = {"inputs": inputs, "scalars": used, "lines": lines, "outputs": self._outputs(lowering)}
        shown = [node.meta.get("val") for node in made]
        self.sizes_between = [size for value in shown if isinstance(value, torch.Tensor) for size in value.shape]
        self.cost = sum(map(cost, made))
        self.elements = sum(value.numel() for value in tensors.values())
        self.elements += sum(output.meta["val"].numel() for output in lowering.outputs)

    @staticmethod
    def _is_structural(instance, label, constant):
        """Returns whether a tensor without random numbers is computed in the reference instead of being an input."""
        value = instance.values[label]
        if label in instance.given:
            return not constant.is_uniform()
        if value.requires_grad:
            return False
        registered = {*map(id, instance.module.parameters()), *map(id, instance.module.buffers())}
        return not (id(value) in registered and value.is_floating_point() and constant.is_uniform())

    def _inputs(self, instance, lowering, passed, watch, constants):
        """What tensors are: those of `forward` first, then weights."""
        inputs, self.forward = {}, set()
        nodes = set(lowering.nodes)
        distinct = index_expressions.write_indices(lowering.nodes)
        for node, (label, value) in zip(lowering.placeholders, passed.items()):
            if node not in nodes:
                continue
            name = lowering.names[node] = unique_name(label, self.taken)
            self.labels[name] = label
            dtype = _dtype(value, label)
            if label in instance.given:
                self.forward.add(name)
            else:
                lowering.scratch.add(node)
            content = self._content(name, value, watch, constants[label], label in instance.state)
            if content["kind"] in ("normal", "uniform") and not value.dtype.is_floating_point:
                raise Unusable("content", f"{label}: drawn as real numbers, and kept as {dtype}")
            if content["kind"] == "integer" and content["low"] == 0 and "int" in dtype and "then" not in content:
                content = {"kind": "index", "bound": content["high"] + 1}
            if content["kind"] == "index" and node in distinct and "distinct" not in content:
                if (value.shape[-1] if distinct[node] else value.numel()) <= content["bound"]:
                    content = {**content, "distinct": "per_row" if distinct[node] else True}
            inputs[name] = {"dtype": dtype, "shape": list(value.shape), "init": content}
            if label in self.problem.strided:
                inputs[name]["strides"] = list(value.stride())
        if not inputs:
            raise Unusable("no input", "its output depends on no tensor that it is given")
        return inputs

    def _content(self, name, value, watch, constant, is_state):
        label = self.labels[name]
        if is_state and constant and not constant.is_uniform():
            # The range comes from the first size, because a distribution must be the same at every size.
            if label not in self.problem.distributions:
                self.problem.distributions[label] = distributions.resembling(constant.compute(), is_state=True)
            return self.problem.distributions[label]
        try:
            content = watch.of(value)
        except Unknown as why:
            raise Unusable("content", f"{label}: {why}") from None
        if is_state and content["kind"] == "constant" and "then" not in content and math.isfinite(content["value"]):
            self.initial[name] = content["value"]
            return distributions.around(content["value"], value.requires_grad)
        return content

    def _outputs(self, lowering):
        told, count = {}, len(lowering.outputs)
        names = self.problem.output_names or (["out"] if count == 1 else [f"out{i}" for i in range(count)])
        if len(names) != count:
            raise Unusable("output", f"it returns {count} tensors and declares {len(names)}")
        for node, updated, name in zip(lowering.outputs, lowering.updated, names):
            name = updated or unique_name(name, self.taken)
            dtype = _dtype(node.meta["val"], name)
            told[name] = {"dtype": dtype, "shape": list(node.meta["val"].shape)}
            if self.labels.get(updated) in self.problem.strided:
                raise Unusable("strided input", f"{updated} is strided and updated in place; add .contiguous()")
            told[name] |= comparison(node, lowering, bool(updated))
        return told
