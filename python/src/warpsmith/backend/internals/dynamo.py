"""Compiles functions with Dynamo, and manages its back ends and its state."""

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any
from unittest import mock

import torch
import torch._dynamo
from torch._dynamo import pgo
from torch._dynamo.symbolic_convert import InstructionTranslator, TensorifyState
from torch._guards import TracingContext

from warpsmith import pytorch_releases
from warpsmith.execution.custom_op import is_transformed

# A back end raises this to make Dynamo trace again.
RestartAnalysis = torch._dynamo.exc.RestartAnalysis

_RECOMPILE_LIMIT = 64
_compiled_frames: list[set[Any]] = []


def _unwrapped(backend: Any) -> Any:
    while hasattr(backend, "_torchdynamo_orig_backend"):
        backend = backend._torchdynamo_orig_backend
    return backend


def name_of_backend(backend: Any) -> str | None:
    return getattr(_unwrapped(backend), "compiler_name", None)


def settings_if_inductor(backend: Any) -> dict[str, Any] | None:
    """Returns the settings of a back end that is Inductor, and None for any other."""
    backend = _unwrapped(backend)
    return dict(backend.config) if isinstance(backend, torch._TorchCompileInductorWrapper) else None


def replace_backend(replace: Callable[[Any], Any]) -> None:
    """Changes the back end of the graph that Dynamo is tracing."""
    pytorch_releases.require("2.11", "2.16")
    output = InstructionTranslator.current_tx().output
    output.compiler_fn = replace(output.compiler_fn)


def note_frame() -> None:
    """Records the function that Dynamo is compiling, for `isolated`."""
    if _compiled_frames:
        _compiled_frames[-1].add(TracingContext.get_traced_code()[0])


@contextlib.contextmanager
def isolated() -> Iterator[None]:
    """Keeps the compilations within the context from affecting earlier and later ones.

    Dynamo counts recompilations and remembers the sizes that it has seen for each function. It also
    remembers the names of the floats that had to be constants.
    """
    pytorch_releases.require("2.11", "2.16")
    sizes_seen, pgo._CODE_STATE = pgo._CODE_STATE, pgo.defaultdict(pgo.CodeState)
    _compiled_frames.append(set())
    try:
        with mock.patch.object(TensorifyState, "force_specializations", set()):
            yield
    finally:
        pgo._CODE_STATE = sizes_seen
        for code in _compiled_frames.pop():
            torch._dynamo.reset_code(code)


def compile_function(
    function: Callable[..., Any],
    backend: Any,
    on_guards: Callable[[Mapping[str, Any]], None],
    dynamic: bool | None = None,
) -> Callable[..., Any]:
    """Returns `torch.compile(function)`, which also notices hooks that are added later.

    After each compilation, `on_guards` receives the guarded values by their Python expression.
    """

    def keep_all(guards: Sequence[Any]) -> list[bool]:
        on_guards({guard.name: guard.value for guard in guards if guard.has_value})
        return [True] * len(guards)

    options = {"guard_filter_fn": keep_all}
    compiled = torch.compile(function, backend=backend, dynamic=dynamic, options=options)
    config = torch._dynamo.config
    limit = max(config.recompile_limit, _RECOMPILE_LIMIT)
    # `config.patch` would cost several microseconds in every call.
    patch = config._make_closure_patcher(skip_nnmodule_hook_guards=False, recompile_limit=limit)

    def call(*args: Any, **kwargs: Any) -> Any:
        revert = patch()
        try:
            return compiled(*args, **kwargs)
        finally:
            revert()

    return call


def mark_dynamic(tensor: Any, axis: int) -> None:
    """Makes Dynamo trace an axis symbolically if it can. The mark is in `vars(tensor)`."""
    torch._dynamo.maybe_mark_dynamic(tensor, axis)


def active_transform() -> str | None:
    """Returns the name of a tracer or transform under which Dynamo cannot run, or None."""
    if is_transformed():
        return "a torch.func transform or forward-mode differentiation"
    if torch._C._is_tracing() or torch.fx._symbolic_trace.is_fx_symbolic_tracing():
        return "a TorchScript or FX trace"
    return "a dispatch mode" if torch._C._len_torch_dispatch_stack() else None
