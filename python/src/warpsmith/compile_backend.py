"""The entry point of `torch.compile(model, backend="warpsmith")`."""

from __future__ import annotations

import functools
import os
import warnings
from collections.abc import Mapping, Sequence
from typing import Any

from warpsmith.backend import description, python_numbers
from warpsmith.backend.compiler import Compiler
from warpsmith.backend.internals import dynamo, inductor
from warpsmith.backend.store import Entry, Store
from warpsmith.optimizer import search_process
from warpsmith.optimizer.options import Options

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


@functools.cache
def _warn_of_failed_search(cause: str) -> None:
    warnings.warn(
        f"Warpsmith's search failed, so a graph gets no new kernels: {cause}", stacklevel=1
    )


def _search(
    module: Any,
    inputs: Sequence[Any],
    store: Store,
    own: Mapping[str, Any],
    settings: Mapping[str, Any],
) -> None:
    """Has the search process add a graph's kernels to the store. A failure is only a warning."""
    options = Options(evaluations=own["evaluations"], compile_baseline=own["compile"])
    try:
        graphs, values = description.describe(module, inputs, own["compile"], settings)
        current = search_process.Settings.current(settings)
        request = search_process.Request(graphs, store, options, own["keep_slower"], current)
        search_process.fill_store(request, values)
    except dynamo.RestartAnalysis:
        raise
    except Exception as error:  # The compiler's failures have no common type.
        _warn_of_failed_search(str(error).strip().partition("\n")[0] or type(error).__name__)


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
    settings = inductor.inductor_settings(mode, others)
    store, compile = Store(own["store"]), own["compile"]
    baseline = "compile" if compile else "eager"

    def usable_entries() -> list[Entry]:
        enabled = [entry for entry in store.entries() if not entry.disabled]
        return [e for e in enabled if own["keep_slower"] or baseline in e.faster_than]

    if own["evaluations"] or usable_entries():
        python_numbers.fix_steady_floats(module)
    if own["evaluations"]:
        _search(module, inputs, store, own, settings)
    return Compiler(usable_entries(), compile, settings)(module, inputs)
