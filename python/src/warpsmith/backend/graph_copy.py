"""Turns a Dynamo graph into a function that a search can run often without any effect on the user.

Dynamo passes most tensors as inputs. Others, such as an optimizer's state, are attributes of the
graph. Here they all become arguments, so that each call can get copies of them.
"""

from __future__ import annotations

import copy
import itertools
import operator
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.backend import internals, modules

_NUMBERS = (bool, int, float, torch.SymInt, torch.SymFloat, torch.SymBool)
_COPYABLE = (*_NUMBERS, torch.Tensor, torch.Generator, torch.nn.Module, type(None))
_COLLECTIVES = ("c10d", "torch.distributed", "_dtensor")


def _attribute(module: Any, node: Any) -> Any:
    return operator.attrgetter(node.target)(module)


def uncopyable_state(module: Any, inputs: Sequence[Any]) -> str | None:
    """Names what a copy of the graph would still share with the user or with other ranks."""
    graphs = [one for one in module.modules() if isinstance(one, torch.fx.GraphModule)]
    values = list(inputs)
    for graph in graphs:
        values += [_attribute(graph, node) for node in graph.graph.find_nodes(op="get_attr")]
        for node in graph.graph.nodes:
            name = f"{getattr(node.target, '__module__', '')}.{node.target}"
            if node.op == "call_function" and any(part in name for part in _COLLECTIVES):
                return "it communicates with other ranks"
    shared = next((type(value) for value in values if not isinstance(value, _COPYABLE)), None)
    return f"it uses a {shared.__name__}, which cannot be copied" if shared else None


def _lift_attributes(module: Any) -> tuple[Any, list[Any]]:
    """Returns a copy of a graph that takes its tensor attributes first, and those tensors."""
    lifted = modules.copy_of_graph(module)
    first, replaced = next(iter(lifted.graph.nodes)), []
    tensors: list[Any] = []
    placeholders: dict[int, Any] = {}
    for node in lifted.graph.find_nodes(op="get_attr"):
        if torch.is_tensor(tensor := _attribute(lifted, node)):
            if id(tensor) not in placeholders:
                with lifted.graph.inserting_before(first):
                    placeholders[id(tensor)] = lifted.graph.placeholder(f"state_{len(tensors)}")
                tensors.append(tensor)
            node.replace_all_uses_with(placeholders[id(tensor)])
            replaced.append(node)
    for node in replaced:
        lifted.graph.erase_node(node)
    # The new module has only the attributes that are still in use, such as submodules.
    remaining = torch.fx.GraphModule(lifted, lifted.graph)
    for name, child in remaining.named_children():
        if not isinstance(child, torch.fx.GraphModule):
            setattr(remaining, name, copy.deepcopy(child))
    return remaining, tensors


def function_of_tensors(module: Any, inputs: Sequence[Any]) -> tuple[Callable[..., Any], list[Any]]:
    """Returns a graph as a function, and the user's tensors of which it takes copies.

    The function reads symbolic sizes from its tensors, so they stay symbolic when Dynamo traces it.
    """
    lifted, state = _lift_attributes(module)
    forward, nodes = lifted.forward, module.graph.find_nodes(op="placeholder")
    fakes = [
        n.meta["example_value"] for n, v in zip(nodes, inputs, strict=True) if torch.is_tensor(v)
    ]
    axes = {
        internals.expression(size): (index, axis)
        for index, fake in enumerate(fakes, len(state))
        for axis, size in enumerate(fake.shape)
    }
    positions = itertools.count()
    # A source is a tensor's index and perhaps an axis, or else a constant.
    sources: list[tuple[int | None, Any]] = []
    for value in [*state, *inputs]:
        if isinstance(value, torch.SymInt):
            sources.append(axes.get(internals.expression(value), (None, internals.hint(value))))
        elif torch.is_tensor(value):
            sources.append((next(positions), None))
        else:
            sources.append((None, value if isinstance(value, _NUMBERS) else copy.deepcopy(value)))

    def graph(*tensors: Any) -> Any:
        arguments = []
        for index, detail in sources:
            if index is None:
                arguments.append(detail)
            else:
                arguments.append(tensors[index] if detail is None else tensors[index].shape[detail])
        return forward(*arguments)

    return graph, [*state, *filter(torch.is_tensor, inputs)]
