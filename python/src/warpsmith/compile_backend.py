"""The entry point of `torch.compile(model, backend="warpsmith")`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

import warpsmith.optimizer
from warpsmith.backend import capture, internals
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.store import Store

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
    if own["evaluations"]:
        values = [internals.hint(v) if isinstance(v, torch.SymInt) else v for v in inputs]
        with internals.isolated():
            warpsmith.optimizer.fill_store(
                internals.function_of(module),
                [_training_step(values)],
                store=store,
                evaluations=own["evaluations"],
                compile=compile,
            )
    baseline = "compile" if compile else "eager"
    entries = [e for e in store.entries() if own["keep_slower"] or baseline in e.faster_than]
    return Compiler(entries, compile, settings)(module, inputs)
