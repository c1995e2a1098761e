"""Lowers a traced graph to the lines of a TorchScript function. All importers share this step."""

from __future__ import annotations

import keyword
import operator
import re
from collections.abc import Callable
from typing import Any

import torch
from torch.utils._python_dispatch import _disable_current_modes

from warpsmith.importer.operations import FLOAT8, RANDOM, SAME, Emitter, Widened, live, written
from warpsmith.importer.problem import Unusable
from warpsmith.importer.tracing import located

# Launch plans and TorchScript reserve these names.
_RESERVED = {"min", "max", "ceil_div", "sm_count", "warp_size", "max_shared"}
_RESERVED |= {"torch", "reference", "float", "int"}
_MAX_LITERAL_ELEMENTS = 256
_SYMBOLIC = (torch.SymInt, torch.SymFloat, torch.SymBool)
_NARROWEST_WIDENED = {torch.float32, torch.complex64}
_ZEROS_FOR_DRAWS = {
    torch.ops.aten.rand.default: torch.ops.aten.zeros.default,
    torch.ops.aten.randn.default: torch.ops.aten.zeros.default,
    torch.ops.aten.rand_like.default: torch.ops.aten.zeros_like.default,
    torch.ops.aten.randn_like.default: torch.ops.aten.zeros_like.default,
}

Line = list[Any]


def unique_name(text: str, taken: set[str]) -> str:
    """Returns a name like `text` that suites allow, and adds it to `taken`."""
    name = re.sub(r"\W", "_", text.replace("]", "").replace("'", ""), flags=re.ASCII)[:60]
    name = f"_{name}" if name[0].isdigit() else name
    while name in taken or name in _RESERVED or keyword.iskeyword(name):
        name += "_"
    taken.add(name)
    return name


def _is_random(node: Any) -> bool:
    name = node.target.overloadpacket.__name__
    names = [argument.name for argument in node.target._schema.arguments]
    given = {**dict(zip(names, node.args, strict=False)), **node.kwargs}
    if given.get("train") is False or given.get("training") is False:
        return False
    if "dropout" in name and "p" in names:  # A dropout's backward pass only applies its mask.
        return bool(given["p"] != 0)
    if "dropout" in names or "dropout_p" in names:
        return bool(given.get("dropout") or given.get("dropout_p"))
    return name in RANDOM or torch.Tag.nondeterministic_seeded in node.target.tags


def _storage(node: Any) -> int:
    return int(node.meta["val"].untyped_storage()._cdata)


def _writes_element(node: Any) -> bool:
    return getattr(written(node), "target", None) is operator.getitem


def _is_whole_input(output: Any, given: Any) -> bool:
    one, other = output.meta["val"], given.meta["val"]
    return _storage(output) == _storage(given) and all(
        str(a) == str(b)
        for a, b in zip(
            (one.shape, one.stride(), one.storage_offset()),
            (other.shape, other.stride(), other.storage_offset()),
            strict=True,
        )
    )


def _out_of_place(node: Any, given: Any) -> Any:
    """Returns the operation that computes what `node` writes into the whole of `given`, or None.

    The result is None unless `given` has no view and no later use, which would see the write.
    """
    if torch.Tag.pointwise not in node.target.tags or node.args[0] is not given:
        return None
    for user in given.users:
        returns = getattr(getattr(user.target, "_schema", None), "returns", None)
        if user is not node and (user > node or not returns or returns[0].alias_info):
            return None
    # Another dtype among the operands would promote the result.
    if any(n.meta["val"].dtype != given.meta["val"].dtype for n in node.all_input_nodes):
        return None
    packet = getattr(torch.ops.aten, node.target.overloadpacket.__name__.removesuffix("_"), None)
    return getattr(packet, node.target._overloadname, None)


def literal(tensor: Any, emitter: Any) -> Line:
    """Returns an expression for a small constant tensor."""
    tensor = getattr(tensor, "constant", tensor)
    if not isinstance(tensor, torch.Tensor) or not 0 < tensor.numel() <= _MAX_LITERAL_ELEMENTS:
        raise Unusable(
            "constant tensor",
            f"it uses a constant tensor of more than {_MAX_LITERAL_ELEMENTS} elements; "
            "compute that with torch operations, or pass it as an argument",
        )
    with _disable_current_modes():
        values = tensor.reshape(-1).tolist()
    # `torch.tensor` would copy from the host, which synchronizes a GPU and cannot be timed.
    options = {"dtype": tensor.dtype, "device": tensor.device}
    pieces: Line = []
    for value in values:
        pieces += [", ", *emitter.call(torch.ops.aten.scalar_tensor.default, [value], options)]
    if tensor.dim() == 0:
        return pieces[1:]
    return ["torch.stack([", *pieces[1:], "]).reshape(", *emitter.value(tensor.shape), ")"]


class Lowering:
    """The operations of a graph that its outputs depend on.

    The caller names the placeholders in `names` and then calls `emit`. A line is a list of
    strings and numbers, and `sources` holds the author's source line for each.
    """

    def __init__(self, module: Any, taken: set[str], contiguous_outputs: bool = False) -> None:
        """Set `contiguous_outputs` if the graph's strides need not be those of a real device."""
        self._module, self._taken = module, taken
        graph = module.graph
        self.placeholders: list[Any] = [node for node in graph.nodes if node.op == "placeholder"]
        self.outputs: list[Any] = list(graph.output_node().args[0])
        if not self.outputs or not all(map(self._is_tensor, self.outputs)):
            raise Unusable("output", "it returns a value that is not a tensor")
        # A normalization in training mode writes its running statistics and never reads them.
        for node in graph.nodes:
            name = getattr(node.target, "__name__", "")
            if name.startswith(("batch_norm.", "instance_norm.")) and node.args[5]:
                node.args = (*node.args[:3], None, None, *node.args[5:])
        self.nodes: list[Any] = live(graph, self.outputs)
        # Attention, recurrences and backward operations return other strides on other devices.
        self._strides_vary = contiguous_outputs or module.meta.get("autograd")
        self._strides_vary = self._strides_vary or any(
            re.search("attention|lstm|gru|rnn", str(node.target)) for node in self.nodes
        )
        self.names: dict[Any, str] = {}
        # The reference may change these placeholders without returning them, and then uses a copy.
        self.scratch: set[Any] = set()
        self.overwritten: list[str] = []  # These are the names of those that it does change.
        self.zero_draws = False  # If set, `rand` and `randn` return zeros.
        self.lines: list[Line] = []
        self.sources: list[str] = []
        self.operations: list[Any] = []
        # For each output, this holds the name of the input that it updates in place, or None.
        self.updated: list[str | None] = []

    @staticmethod
    def _is_tensor(node: Any) -> bool:
        return isinstance(node, torch.fx.Node) and isinstance(node.meta.get("val"), torch.Tensor)

    def emit(self, scalars: dict[float, str], symbol: Callable[[Any], str] = str) -> None:
        """Fills `lines`. `scalars` names floats by value, and `symbol` prints a symbolic size."""
        inputs = [node for node in self.names if self._is_tensor(node)]
        self._avoid_copies(inputs)
        # Rounding to fp8 is part of what a reference computes, so it stays in fp64. The exception
        # is a cast into an input, which the fp64 reference receives in fp64.
        changed = {written(node) for node in self.nodes}
        widened = {node.meta["val"].dtype for node in inputs} - FLOAT8 | _NARROWEST_WIDENED
        widened |= {node.meta["val"].dtype for node in inputs if node in changed}
        emitter = Emitter(self.names, scalars, self.names[inputs[0]], widened)
        for node in self.nodes:
            if node in self.names:
                continue
            try:
                if isinstance(node.meta.get("val"), _SYMBOLIC):
                    self.names[node] = symbol(node.meta["val"])
                else:
                    self._emit_node(node, emitter)
            except Unusable as why:
                raise Unusable(why.kind, located(str(why), node.meta.get("source", ""))) from None
        self._emit_return(inputs)

    def _avoid_copies(self, inputs: list[Any]) -> None:
        """Makes the first write to a scratch input out of place, because a copy would be timed."""
        first_writers = {written(node): node for node in reversed(self.nodes)}
        for given in inputs:
            if given not in self.scratch or given not in first_writers:
                continue
            if any(_is_whole_input(output, given) for output in self.outputs):
                continue
            self.overwritten.append(self.names[given])
            node = first_writers[given]
            node.target = _out_of_place(node, given) or node.target

    def constants(self) -> list[str]:
        """Returns the emitted variables that hold marked constants, unless a call changes them."""
        kept = {node for node in self.nodes if node.meta.get("constant")}
        while True:
            changed = {written(node) for node in self.nodes if node not in kept}
            # An element of a tuple has no variable, so every call computes it again.
            changed |= {written(node) for node in kept if _writes_element(node)}
            dropped = {
                node
                for node in kept
                if node in changed or not kept.issuperset(node.all_input_nodes)
            }
            if not dropped:
                break
            kept -= dropped
        names = {self.names[node] for node in kept if self._is_tensor(node)}
        return [line[0] for line in self.lines if line[0] in names]

    def _add(self, node: Any, name: str, pieces: Line) -> None:
        self.names[node] = unique_name(name, self._taken)
        self.lines.append([self.names[node], " = ", *pieces])
        self.sources.append(node.meta.get("source", ""))

    def _emit_node(self, node: Any, emitter: Any) -> None:
        if node.op == "get_attr":
            self._add(node, "constant", literal(getattr(self._module, node.target), emitter))
            return
        if node.target is operator.getitem:
            self.names[node] = f"{self.names[node.args[0]]}[{node.args[1]}]"
            return
        if getattr(node.target, "namespace", "") != "aten":
            raise Unusable("operation", f"`{node.target}` is not a built-in ATen operation")
        if self.zero_draws:
            node.target = _ZEROS_FOR_DRAWS.get(node.target, node.target)
        name = node.target.overloadpacket.__name__
        if name in SAME:
            self.names[node] = self.names[node.args[0]]
            return
        if _is_random(node):
            raise Unusable("random", f"`{name}` draws random numbers at run time")
        target = node.target
        if target is torch.ops.aten.view.dtype:
            raise Unusable("operation", "`view(dtype)` has no TorchScript equivalent")
        # A trace omits a `contiguous` that did nothing, so a `view` could fail on other strides.
        if name in ("view", "_unsafe_view"):
            target = torch.ops.aten.reshape.default
        self._add(node, node.name, self._call(node, target, emitter))
        self.operations.append(node)

    def _call(self, node: Any, target: Any, emitter: Any) -> Line:
        pieces: Line = emitter.call(target, node.args, node.kwargs)
        if target is torch.ops.aten._scaled_mm.default:
            return [Widened("".join(map(str, pieces)), self._wide_scaled_mm(node))]
        operands = [n.meta["val"] for n in node.all_input_nodes if self._is_tensor(n)]
        if (
            not self._is_tensor(node)
            or node.meta["val"].dtype != torch.float32
            or any(isinstance(piece, Widened) for piece in pieces)
            or any(operand.is_floating_point() or operand.is_complex() for operand in operands)
        ):
            return pieces
        # The result has the default dtype, which the fp64 reference must not inherit.
        if any(a.name == "dtype" and a.kwarg_only for a in target._schema.arguments):
            return [*pieces[:-1], Widened("", ", dtype=torch.float64"), ")"]
        return [Widened("", "("), *pieces, Widened("", ").to(torch.float64)")]

    def _wide_scaled_mm(self, node: Any) -> str:
        """Returns the fp64 equivalent of `_scaled_mm` with per-tensor or per-row scales."""
        names = [argument.name for argument in node.target._schema.arguments]
        given = {**dict(zip(names, node.args, strict=False)), **node.kwargs}
        if node.meta["val"].dtype in FLOAT8 or given.get("scale_result") is not None:
            raise Unusable("operation", "`_scaled_mm` returns fp8; cast a wider result instead")
        wide = {
            name: f"{self.names[value]}.double()"
            for name, value in given.items()
            if isinstance(value, torch.fx.Node)
        }
        text = "torch.mm({self} * {scale_a}, {mat2} * {scale_b})".format_map(wide)
        return f"{text} + {wide['bias']}" if "bias" in wide else text

    def _emit_return(self, inputs: list[Any]) -> None:
        writers = {written(node): node for node in self.nodes}
        changed = [node for node in inputs if node in writers]
        returned = []
        for node in self.outputs:
            text = self.names[node]
            updated = next((n for n in changed if _is_whole_input(node, n)), None)
            if updated is not None:
                changed.remove(updated)
            elif any(_storage(node) == _storage(given) for given in inputs):
                text += ".clone()" if node.meta["val"].is_contiguous() else ".contiguous().clone()"
            elif self._strides_vary or not node.meta["val"].is_contiguous():
                text += ".contiguous()"
            self.updated.append(updated and self.names[updated])
            returned.append(text)
        for node in [node for node in changed if node in self.scratch]:
            changed.remove(node)
            self.lines.insert(0, [self.names[node], " = ", f"{self.names[node]}.clone()"])
            self.sources.insert(0, "")
        if changed:
            names = ", ".join(sorted(self.names[node] for node in changed))
            text = f"it changes {names}, and does not return that"
            raise Unusable(
                "writes its input", located(text, writers[changed[0]].meta.get("source", ""))
            )
        if self.lines and returned == [self.lines[-1][0]]:
            self.lines[-1][:2] = ["return "]
        else:
            self.lines.append(["return ", ", ".join(returned)])
            self.sources.append("")
