"""Traces the ATen graphs of a Dynamo graph without compiling or running them.

Like `internals`, this module uses private interfaces of PyTorch's compiler.
"""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from typing import Any
from unittest import mock

import torch
from torch._dynamo.utils import counters
from torch._subclasses.fake_tensor import FakeTensor

from warpsmith.backend import compilation
from warpsmith.backend.internals import inductor


class _Traced(Exception):
    """Ends a compilation at the forward graph, which is its argument."""


def _copy_with_sources(module: Any) -> Any:
    """Copies a Dynamo graph with the records by which AOTAutograd recognizes its weights."""
    copied = torch.fx.GraphModule(module, copy.deepcopy(module.graph))
    copied.meta.update(module.meta)
    for one, other in [(module, copied), *zip(module.graph.nodes, copied.graph.nodes, strict=True)]:
        for name in ("_param_name_to_source", "_source_to_user_stacks", "_dynamo_source"):
            if hasattr(one, name):
                setattr(other, name, getattr(one, name))
    for name, child in copied.named_children():
        if isinstance(child, torch.fx.GraphModule):
            setattr(copied, name, _copy_with_sources(child))
    return copied


def trace(
    module: Any, inputs: Sequence[Any], compile: bool, settings: Mapping[str, Any]
) -> list[Any]:
    """Returns the forward graph and any backward graph that a compilation would transform.

    The compilation is that of `run_inductor` with `compile`, and else that of `run_eagerly`.
    """

    def stop(forward: Any, *args: Any, **kwargs: Any) -> None:
        raise _Traced(forward)

    copied, backwards = _copy_with_sources(module), list[Any]()
    patches = {**settings, "freezing_discard_parameters": False}
    try:
        # DDP's optimizer infers from this counter that the back end returns AOTAutograd's code.
        with mock.patch.dict(counters["aot_autograd"]), inductor.without_autograd_cache():
            if compile:
                compilation.compile_pinned(
                    copied, inputs, backwards, inner_compile=stop, config_patches=patches
                )
            else:
                compilation.run_eagerly(copied, inputs, stop, backwards)
    except _Traced as traced:
        return [traced.args[0], *backwards[-1:]]
    return []


def real_inputs(module: Any, inputs: Sequence[Any]) -> list[Any]:
    """Returns the weights and the inputs of a Dynamo graph, in AOTAutograd's order.

    DDP's optimizer passes fake tensors. Only the results of an earlier graph stay fake here.
    """
    sources = [node.meta.get("grapharg") for node in module.graph.find_nodes(op="placeholder")]
    given = [
        source.example if source and isinstance(value, FakeTensor) else value
        for source, value in zip(sources, inputs, strict=True)
    ]
    return [*module.parameters(), *module.buffers(), *given]
