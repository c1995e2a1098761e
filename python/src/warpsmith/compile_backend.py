"""The entry point of `torch.compile(model, backend="warpsmith")`."""

from __future__ import annotations

import os
import warnings
from collections.abc import Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

import warpsmith.optimizer
from warpsmith.backend import capture, graph_copy, internals
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.store import Entry, Store

_OPTIONS: dict[str, tuple[tuple[type, ...], Any]] = {
    "store": ((str, os.PathLike, type(None)), None),
    "evaluations": ((int,), 0),
    "compile": ((bool,), True),
    "keep_slower": ((bool,), False),
}


def _own_options(options: Mapping[str, Any]) -> dict[str, Any]:
    own = {name: options.get(name, default) for name, (_, default) in _OPTIONS.items()}
    for name, value in own.items():
        if not isinstance(value, _OPTIONS[name][0]) or isinstance(value, int) and value < 0:
            raise ValueError(f"the option `{name}` of the back end warpsmith cannot be {value!r}")
    return own


def _training_step(inputs: Sequence[Any]) -> capture.Call:
    """Returns a call of a graph, followed by a backward pass if an output needs gradients."""
    forward = capture.call_with(inputs, {})

    def call(module: Any) -> None:
        leaves = pytree.tree_leaves(forward(module))
        outputs = [leaf for leaf in leaves if torch.is_tensor(leaf) and leaf.requires_grad]
        if outputs:
            torch.autograd.backward(outputs, list(map(torch.randn_like, outputs)))

    return call


def backend(
    module: Any,
    inputs: Sequence[Any],
    *,
    mode: str | None = None,
    options: Mapping[str, Any] | None = None,
) -> Any:
    """Compiles a graph with the kernels of a store. docs/optimize.md describes the options."""
    own = _own_options(options or {})
    others = {name: value for name, value in (options or {}).items() if name not in own}
    settings = internals.inductor_settings(mode, others)
    store, compile = Store(own["store"]), own["compile"]
    baseline = "compile" if compile else "eager"

    def usable_entries() -> list[Entry]:
        return [e for e in store.entries() if own["keep_slower"] or baseline in e.faster_than]

    if own["evaluations"] or usable_entries():
        internals.fix_steady_floats(module)
    if own["evaluations"] and (why := graph_copy.uncopyable_state(module, inputs)):
        warnings.warn(f"Warpsmith searches no kernels for a graph, because {why}", stacklevel=1)
    elif own["evaluations"]:
        function, tensors = graph_copy.function_of_tensors(module, inputs)
        with internals.isolated():
            warpsmith.optimizer.fill_store(
                function,
                [_training_step(tensors)],
                store=store,
                evaluations=own["evaluations"],
                compile=compile,
                skips_nothing=own["keep_slower"],
            )
    return Compiler(usable_entries(), compile, settings)(module, inputs)
