"""A problem at one size, as a tree of texts and whole numbers: inputs with their content, one line an operation,
outputs. Nothing is computed, and no memory taken, so that published sizes do as well as small ones."""
import inspect
import keyword
import re

import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.fx.experimental.proxy_tensor import make_fx

from warpsmith.importer.content import Unknown, Watch
from warpsmith.importer.operations import RANDOM, SAME, Emitter, cost, live, written
from warpsmith.importer.problem import Unusable

RESERVED = {"min", "max", "ceil_div", "sm_count", "warp_size", "max_shared", "torch", "reference", "float", "int"}
DTYPES = {"float32", "float64", "float16", "bfloat16", "int64", "int32", "int16", "int8", "uint8", "bool"}
RTOL = 1e-4  # as the benchmark's own


def _name(text, taken):
    """A name that suites allow and nothing else has."""
    name = re.sub(r"\W", "_", text)[:60]
    while name in taken or name in RESERVED or keyword.iskeyword(name):
        name += "_"
    taken.add(name)
    return name


def _dtype(tensor, what):
    word = str(tensor.dtype).removeprefix("torch.")
    if word not in DTYPES:
        raise Unusable("dtype", f"{what} has dtype {word}")
    return word


def _is(output, given):
    """Whether an output is the whole of this input's memory, whatever was written there."""
    one, other = output.meta["val"], given.meta["val"]
    return (one.untyped_storage()._cdata == other.untyped_storage()._cdata and one.shape == other.shape
            and one.stride() == other.stride() and one.storage_offset() == other.storage_offset())


class Seen:
    """`tree`: the task with numbers. `sizes_between`: of all tensors that are made on the way. `cost`, `elements`:
    about how much is computed, and held. `labels`: what the
    problem calls each input and scalar. `parameters`: of its `forward`; `forward`: the inputs that come from there."""

    def __init__(self, problem, sizes):
        with FakeTensorMode(allow_non_fake_inputs=True), torch.no_grad():
            watch = Watch()
            with watch:
                names = problem.build(sizes)
                model = names["Model"](*names["get_init_inputs"]())
                given = names["get_inputs"]()
            state = {**dict(model.named_parameters()), **dict(model.named_buffers())}

            def call(state, *given):
                return torch.func.functional_call(model, state, given)

            module = make_fx(call, pre_dispatch=True)(state, *given)
        parameters = list(inspect.signature(model.forward).parameters)
        self.parameters = parameters + [f"input_{i}" for i in range(len(parameters), len(given))]
        self.taken, self.labels = set(problem.sizes), {}
        returned = next(node for node in module.graph.nodes if node.op == "output").args[0]
        outputs = list(returned) if isinstance(returned, (list, tuple)) else [returned]
        if not all(isinstance(output, torch.fx.Node) for output in outputs):
            raise Unusable("output", "it returns a value that is not a tensor")
        # Running statistics are written here, and read only where they are no longer learnt.
        for node in module.graph.nodes:
            if getattr(node.target, "__name__", "").startswith(("batch_norm", "instance_norm")) and node.args[5]:
                node.args = (*node.args[:3], None, None, *node.args[5:])
        nodes = live(module.graph, outputs)
        tensors = list(state.items()) + list(zip(self.parameters, given))
        placeholders = [node for node in module.graph.nodes if node.op == "placeholder"]
        names, scalars, inputs = self._inputs(list(zip(placeholders, tensors)), nodes, len(state), watch)
        lines, made = self._lines(module, nodes, Emitter(names, scalars, next(iter(inputs))))
        told = self._outputs(outputs, names, lines, nodes)
        used = {name: value for value, name in scalars.items() if re.search(rf"\b{name}\b", str(lines))}
        self.labels = {name: label for name, label in self.labels.items() if name in inputs or name in used}
        self.tree = {"inputs": inputs, "scalars": used, "lines": lines, "outputs": told}
        shown = [node.meta.get("val") for node in made]
        self.sizes_between = [size for value in shown if isinstance(value, torch.Tensor) for size in value.shape]
        self.cost = sum(map(cost, made))
        self.elements = sum(value.numel() for _, value in tensors if isinstance(value, torch.Tensor))
        self.elements += sum(output.meta["val"].numel() for output in outputs)

    def _inputs(self, placeholders, nodes, weights, watch):
        """Names of nodes, names of numbers, and what tensors are: those of `forward` first, then weights."""
        names, scalars, given, kept = {}, {}, {}, {}
        for number, (node, (label, value)) in enumerate(placeholders):
            if type(value) is float:
                scalars[value] = _name(label, self.taken)
                self.labels[scalars[value]] = label
            if not isinstance(value, torch.Tensor) or node not in nodes:
                continue
            names[node] = _name(label, self.taken)
            self.labels[names[node]] = label
            try:
                content = watch.of(value)
            except Unknown as why:
                raise Unusable("content", f"{label}: {why}") from None
            dtype = _dtype(value, label)
            if content["kind"] in ("normal", "uniform") and not value.dtype.is_floating_point:
                raise Unusable("content", f"{label}: drawn as real numbers, and kept as {dtype}")
            if content["kind"] == "integer" and content["low"] == 0 and "int" in dtype and "then" not in content:
                content = {"kind": "index", "bound": content["high"] + 1}
            told = {"dtype": dtype, "shape": list(value.shape), "init": content}
            (kept if number < weights else given)[names[node]] = told
        if not given and not kept:
            raise Unusable("no input", "its output depends on no tensor that it is given")
        self.forward = set(given)
        return names, scalars, {**given, **kept}

    def _lines(self, module, nodes, emitter):
        names, lines, made = emitter.names, [], []
        for node in nodes:
            if node.op == "placeholder":
                continue
            if node.op == "get_attr":
                constant = getattr(module, node.target)
                constant = getattr(constant, "constant", None) if hasattr(constant, "constant") else constant
                if constant is None or constant.numel() != 1:
                    raise Unusable("constant tensor", "it creates a large constant tensor in `forward`")
                names[node] = _name("constant", self.taken)
                lines.append([names[node], " = ", f"torch.scalar_tensor({constant.item()!r}, dtype={constant.dtype}, "
                              f"device={emitter.device_of}.device)"])
                continue
            if node.target.__name__ == "getitem":
                names[node] = f"{names[node.args[0]]}[{node.args[1]}]"
                continue
            name = node.target.overloadpacket.__name__
            if name in SAME:
                names[node] = names[node.args[0]]
                continue
            if name in RANDOM and not ("dropout" in name and (node.args[1] == 0 or not node.args[2])):
                raise Unusable("random", f"`{name}` draws random numbers at run time")
            text = emitter.call(node.target, node.args, node.kwargs)
            names[node] = _name(node.name, self.taken)
            lines.append([names[node], " = ", *text])
            made.append(node)
        return lines, made

    def _outputs(self, outputs, names, lines, nodes):
        told, returned = {}, []
        inputs = [n for n in nodes if n.op == "placeholder"]
        changed = {written(n) for n in nodes} & set(inputs)
        for number, node in enumerate(outputs):
            value = node.meta["val"]
            text = names[node]
            shown = value.untyped_storage()._cdata
            name = next((names[n] for n in changed if _is(node, n) and names[n] not in told), None)
            if name is None:  # else that input is updated in place
                if any(shown == n.meta["val"].untyped_storage()._cdata for n in inputs):
                    text += ".clone()"
                elif not value.is_contiguous():
                    text += ".contiguous()"
                name = _name("out" if len(outputs) == 1 else f"out{number}", self.taken)
            told[name] = {"dtype": _dtype(value, name), "shape": list(value.shape), **self._compare(node, names)}
            returned.append(text)
        unsaid = sorted({names[n] for n in changed} - set(told))
        if unsaid:
            raise Unusable("writes its input", f"it changes {', '.join(unsaid)}, and does not return that")
        if lines and returned == [lines[-1][0]]:
            lines[-1][:2] = ["return "]
        else:
            lines.append(["return ", ", ".join(returned)])
        return told

    @staticmethod
    def _compare(node, names):
        """How an output is held against the expected one, as far as its operation says it."""
        if node.meta["val"].dtype.is_floating_point:
            return {"rtol": RTOL}
        last = node.target.overloadpacket.__name__ if hasattr(node.target, "overloadpacket") else ""
        if last in ("argmax", "argmin") and node.args[0].op == "placeholder" and len(node.args) > 1:
            return {"compare": "index_by_value", "index_into": names[node.args[0]]}
        return {"compare": "exact"}
