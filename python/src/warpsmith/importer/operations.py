"""What a problem's `forward` calls, operation by operation, as text that the oracle compiles.

A line is a list of texts and whole numbers: the numbers may turn out to follow from the sizes (fit.py).
"""
import itertools
import math
import operator

import torch
from torch.fx import Node
from torch.utils._pytree import tree_leaves

from warpsmith.importer.problem import DTYPES, Unusable

RANDOM = {"dropout", "dropout_", "feature_dropout", "alpha_dropout", "native_dropout", "bernoulli", "bernoulli_",
          "rand", "randn", "rand_like", "randn_like", "randint", "randperm", "multinomial", "rrelu", "rrelu_",
          "normal_", "uniform_", "exponential_", "poisson", "binomial"}
SAME = {"detach", "detach_", "alias", "lift_fresh", "lift_fresh_copy"}
INFIX = {"add": "+", "sub": "-", "mul": "*", "div": "/", "gt": ">", "lt": "<", "ge": ">=", "le": "<=", "eq": "==",
         "ne": "!=", "pow": "**"}
METHODS = {"view", "expand", "permute", "contiguous", "to", "size", "repeat", "masked_fill", "type_as", "expand_as",
           "view_as", "unfold"}
DROPPED = {"layout", "pin_memory"}  # what a reference says of its tensors' memory
# TorchScript takes memory formats as integers.
MEMORY_FORMATS = {torch.contiguous_format: "0", torch.preserve_format: "1", torch.channels_last: "2",
                  torch.channels_last_3d: "3"}
FLOAT8 = {torch.float8_e4m3fn, torch.float8_e5m2}
# TorchScript takes dtypes as integers, and the oracle replaces only the names of a task's dtypes.
COMPLEX = {torch.complex64: "9", torch.complex128: "10"}


class Widened(str):
    """A piece of a line that the fp64 reference writes as `wide`."""

    def __new__(cls, text, wide):
        piece = super().__new__(cls, text)
        piece.wide = wide
        return piece


class Emitter:
    """Writes operations; `names` says what each node is called, `scalars` names numbers by their value.
    The fp64 reference replaces the floating-point dtypes in `widened`."""

    def __init__(self, names, scalars, device_of, widened=()):
        self.names, self.scalars, self.device_of, self.widened = names, scalars, device_of, widened

    def value(self, argument):
        """One argument as texts and whole numbers."""
        if isinstance(argument, Node):
            return [self.names[argument]]
        if argument is None or isinstance(argument, (bool, str)):
            return [repr(argument)]
        if isinstance(argument, int):
            return [argument]
        if isinstance(argument, float):
            if argument in self.scalars:
                return [self.scalars[argument]]
            words = {"inf": "float('inf')", "-inf": "-float('inf')", "nan": "float('nan')"}
            return [words.get(repr(argument), argument)]
        if isinstance(argument, complex):
            return [f"complex({argument.real!r}, {argument.imag!r})"]
        if isinstance(argument, torch.dtype):
            if argument not in COMPLEX and str(argument).removeprefix("torch.") not in DTYPES:
                raise Unusable("dtype", f"it computes in {argument}, which tasks do not support")
            text = COMPLEX.get(argument, str(argument))
            if argument in self.widened and (argument.is_floating_point or argument.is_complex):
                return [Widened(text, "torch.float64" if argument.is_floating_point else COMPLEX[torch.complex128])]
            return [text]
        if isinstance(argument, torch.memory_format):
            return [MEMORY_FORMATS[argument]]
        if isinstance(argument, torch.device):
            return [f"{self.device_of}.device"]
        if isinstance(argument, (list, tuple)):
            return ["[", *self.joined(argument), "]"]
        raise Unusable("it has no TorchScript equivalent", f"an argument of type {type(argument).__name__}")

    def joined(self, arguments):
        pieces = []
        for argument in arguments:
            pieces += ([", "] if pieces else []) + self.value(argument)
        return pieces

    def call(self, target, args, kwargs):
        name = target.overloadpacket.__name__
        kwargs = {key: value for key, value in kwargs.items() if key not in DROPPED and value is not None
                  and value is not torch.preserve_format}
        if name in INFIX and len(args) == 2 and not kwargs:
            sides = [self.value(side) for side in args]
            for side in sides:
                if isinstance(side[0], int) and side[0] < 0 or str(side[0]).startswith("-"):
                    side[:] = ["(", *side, ")"]
            return [*sides[0], f" {INFIX[name]} ", *sides[1]]
        defaults = [a.default_value for a in target._schema.arguments if not a.kwarg_only]
        last = [a.has_default_value() for a in target._schema.arguments if not a.kwarg_only]
        args = list(args)
        while args and last[len(args) - 1] and args[-1] == defaults[len(args) - 1] and \
                type(args[-1]) is type(defaults[len(args) - 1]):
            args.pop()
        if name in METHODS and target._schema.arguments[0].name == "self":
            head, args = [*self.value(args[0]), f".{name}("], args[1:]
        else:
            head = [f"torch.{name}("]
        pieces = self.joined(args)
        for key, value in kwargs.items():
            pieces += ([", "] if pieces else []) + [f"{key}=", *self.value(value)]
        return [*head, *pieces, ")"]


def _writes(node):
    """The node whose memory an operation changes, or None."""
    schema = getattr(node.target, "_schema", None)
    for place, argument in enumerate(schema.arguments if schema else []):
        given = node.args[place] if place < len(node.args) else node.kwargs.get(argument.name)
        if argument.alias_info and argument.alias_info.is_write and isinstance(given, Node):
            return given
    return None


def _origin(node):
    """The node whose memory this one shows, through views and operations in place."""
    while node.op == "call_function" and node.args:
        if node.target is operator.getitem:  # one part of a split
            whole = _origin(node.args[0])
            return node if whole is node.args[0] else whole
        if not hasattr(node.target, "_schema"):
            break
        returns = node.target._schema.returns
        first = node.args[0]
        if not returns or not returns[0].alias_info or not isinstance(first, Node):
            break
        node = first
    return node


def written(node):
    """Whose memory an operation changes: a node that makes some, or an input; None: it changes nothing."""
    changed = _writes(node)
    return changed if changed is None else _origin(changed)


def live(graph, outputs):
    """The nodes that outputs depend on, in order: statistics kept for later are none of the outputs' business."""
    nodes = list(graph.nodes)
    needed = set(outputs)
    origins = {_origin(node) for node in needed}
    changed = True
    while changed:
        changed = False
        for node in reversed(nodes):
            changes = written(node)
            if node not in needed and changes is not None and changes in origins:
                needed.add(node)
                changed = True
            if node in needed:
                new = set(node.all_input_nodes) - needed
                needed |= new
                origins |= set(map(_origin, new))
                changed = changed or bool(new)
    return [node for node in nodes if node in needed]


def cost(node):
    """About how many multiplications and additions an operation takes."""
    values = [a.meta.get("val") for a in tree_leaves((node.args, node.kwargs)) if isinstance(a, Node)]
    shapes = [tuple(v.shape) for v in values if isinstance(v, torch.Tensor)]
    made = node.meta.get("val")
    made = made[0] if isinstance(made, (tuple, list)) else made
    elements = made.numel() if isinstance(made, torch.Tensor) else 1
    name = node.target.overloadpacket.__name__ if hasattr(node.target, "overloadpacket") else ""
    if "conv_transpose" in name and len(shapes) > 1:
        return values[0].numel() * values[1].numel() // max(1, shapes[1][0])
    if "conv" in name and len(shapes) > 1:
        return elements * values[1].numel() // max(1, shapes[1][0])
    if name in ("linear", "matmul", "mm", "bmm", "addmm", "baddbmm", "mv", "einsum", "dot", "_scaled_mm") and shapes[0]:
        return elements * shapes[0 if name != "addmm" else 1][-1]
    if name in ("lstm", "gru", "rnn_tanh", "rnn_relu"):
        return math.prod(shapes[0][:-1]) * sum(math.prod(shape) for shape in shapes[1:] if len(shape) == 2)
    if "attention" in name:
        return 2 * elements * shapes[1][-2]
    if "pool" in name:
        return max(elements * 9, *(v.numel() for v in values if isinstance(v, torch.Tensor)))
    return max([elements, *(v.numel() for v in values if isinstance(v, torch.Tensor))])


def peak_bytes(nodes):
    """Returns the most bytes that the results of these operations take at once, each until its last use."""
    first, last, sizes = {}, {}, {}
    for place, node in enumerate(nodes):
        for value in tree_leaves([one.meta.get("val") for one in (node, *node.all_input_nodes)]):
            if isinstance(value, torch.Tensor):
                storage = value.untyped_storage()
                sizes.setdefault(storage._cdata, storage.nbytes() if node.op == "call_function" else 0)
                first.setdefault(storage._cdata, place)
                last[storage._cdata] = place
    changes = [0] * (len(nodes) + 1)
    for key, size in sizes.items():
        changes[first[key]] += size
        changes[last[key] + 1] -= size
    return max(itertools.accumulate(changes))
