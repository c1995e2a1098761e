"""Compiles graphs with AOTAutograd and Inductor, and passes each ATen graph to a transformation.

Like `internals`, this module uses private interfaces of PyTorch's compiler.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any
from unittest import mock

import torch
from torch._dynamo.backends.common import aot_autograd
from torch._functorch.partitioners import default_partition
from torch.utils._ordered_set import OrderedSet

from warpsmith import pytorch_releases
from warpsmith.backend import compared_values, round_trips
from warpsmith.backend.internals import dynamo, inductor
from warpsmith.backend.python_numbers import following_changes

# A transformation receives an ATen GraphModule, and whether it is a backward graph.
Transformation = Callable[[Any, bool], Any]

# Raise this number when a repair of PyTorch's compiler changes, so that no cached graph lacks it.
_REPAIRS_VERSION = 1


def _boxed(function: Callable[[list[Any]], Any]) -> Any:
    """Marks a function that takes its arguments in one list, which it may clear."""

    def call(arguments: list[Any]) -> Any:
        return function(arguments)

    vars(call)["_boxed_call"] = True
    return call


def _built(build: Transformation, module: Any, is_backward: bool) -> Any:
    """Replaces `view` first, which fails where an operator's real strides are not its fake ones."""
    for node in module.graph.find_nodes(op="call_function", target=torch.ops.aten.view.default):
        node.target = torch.ops.aten.reshape.default
    return _boxed(build(module, is_backward))


def eager_function(module: Any) -> Callable[[list[Any]], Any]:
    """Returns a function of a graph's argument list that frees each value after its last use."""
    module.graph.set_codegen(torch.fx.graph._BoxedCodeGen())
    module.recompile()
    return module.forward  # type: ignore[no-any-return]


def _drop_repeated_draws(forward: Any, backward: Any) -> None:
    """Removes the unused copies of forward random operations, which would advance a generator.

    `default_partition` copies each node that the saved values suffice for into the backward graph.
    Under `fallback_random`, it then keeps the random ones for their side effect.
    """
    names = {node.name for node in forward.graph.nodes}
    if backward.graph.eliminate_dead_code(lambda n: n.is_impure(impure_random=n.name not in names)):
        backward.recompile()


def _pinning(partition: Callable[..., Any], backwards: list[Any] | None = None) -> Any:
    """Extends a partitioner, which is the only step that sees both passes' graphs.

    It appends each backward graph to `backwards`.
    """

    def pinned(*args: Any, **kwargs: Any) -> Any:
        forward, backward = partition(*args, **kwargs)
        _drop_repeated_draws(forward, backward)
        compared_values.pin(forward.graph, backward.graph)
        if backwards is not None:
            backwards.append(backward)
        return forward, backward

    return pinned


def _keeping_mutation_order() -> Any:
    """Returns a context in which Inductor keeps an in-place update behind its target's other uses.

    To fuse loops on a CPU, PyTorch 2.11 derives a node's dependencies again from its memory
    accesses. It loses those that order a mutation, so a `scatter` can run before its target exists.
    PyTorch 2.16 keeps them.
    """
    pytorch_releases.require("2.11", "2.16")
    from torch._inductor.dependencies import StarDep, WeakDep
    from torch._inductor.scheduler import SchedulerNode

    recompute = SchedulerNode.recompute_size_and_body

    def keeping(node: Any, *args: Any, **kwargs: Any) -> None:
        ordering = [one for one in node.read_writes.reads if isinstance(one, (StarDep, WeakDep))]
        recompute(node, *args, **kwargs)
        accesses = node.read_writes.with_read(OrderedSet(ordering))
        node.set_read_writes(accesses.rename(node.mutation_renames))

    return pytorch_releases.patch(SchedulerNode, "recompute_size_and_body", keeping, "2.11", "2.15")


def _own_cache_key(users_tag: str, tag: str = "") -> Any:
    """Returns a context whose cached code is separate from that of plain `torch.compile`."""
    key = f"{users_tag}warpsmith-repairs-{_REPAIRS_VERSION}-{tag}"
    return torch.compiler.config.patch(cache_key_tag=key)


def compile_pinned(
    module: Any, inputs: Sequence[Any], backwards: list[Any] | None = None, **kwargs: Any
) -> Any:
    """Calls `compile_fx`. The setting `custom_partitioner_fn` would change the cache key."""
    pytorch_releases.require("2.11", "2.16")
    from torch._inductor import compile_fx

    partition = compile_fx.partition_fn

    def saving(joint: Any, *others: Any, **options: Any) -> Any:
        # Only Inductor needs this, because eager PyTorch recomputes the same bits.
        compared_values.save_checkpoint_results(joint.graph)
        compared_values.save_half_precision_operands(joint.graph)
        return partition(joint, *others, **options)

    round_trips.keep_rounding(module)
    pinning = _pinning(saving, backwards)
    with mock.patch.object(compile_fx, "partition_fn", pinning), following_changes(module):
        return compile_fx.compile_fx(module, inputs, **kwargs)


def run_eagerly(
    module: Any, inputs: Sequence[Any], build: Transformation, backwards: list[Any] | None = None
) -> Any:
    """Compiles a Dynamo graph with AOTAutograd, which decomposes nothing here.

    `build` returns the function that runs an ATen graph on a list of arguments.
    """
    backend = aot_autograd(
        fw_compiler=lambda graph, _: _built(build, graph, False),
        bw_compiler=lambda graph, _: _built(build, graph, True),
        partition_fn=_pinning(default_partition, backwards),
        keep_inference_input_mutations=True,
    )
    with following_changes(module):
        return backend(module, inputs)


def run_inductors_graphs(module: Any, inputs: Sequence[Any], build: Transformation) -> Any:
    """Is like `run_eagerly`, but `build` receives the graphs that `run_inductor` transforms."""

    def inner(graph: Any, _: Any, is_backward: bool = False, **settings: Any) -> Any:
        return _built(build, graph, is_backward)

    with inductor.without_autograd_cache():
        return compile_pinned(module, inputs, inner_compile=inner)


def run_inductor(
    module: Any,
    inputs: Sequence[Any],
    settings: Mapping[str, Any],
    transform: Transformation | None,
    tag: str,
) -> Any:
    """Compiles a Dynamo graph with Inductor, after `transform` has changed each ATen graph.

    `transform` returns further settings for its graph.

    `tag` identifies what `transform` does. AOTAutograd's cache needs it, because a hit skips the
    transformation. Inductor's own cache sees the transformed graph, so it does without the tag,
    and an unchanged graph shares its code among all sets of kernels.
    """
    from torch._inductor.compile_fx import compile_fx_inner

    users_tag = torch.compiler.config.cache_key_tag

    def inner(graph: Any, *args: Any, **kwargs: Any) -> Any:
        # `compile_fx` has moved this setting into the arguments, and `writes_cpp_wrapper` reads it.
        with torch._inductor.config.patch(cpp_wrapper=bool(kwargs.get("cpp_wrapper"))):
            more = transform(graph, kwargs.get("is_backward", False)) if transform else {}
        with (
            _own_cache_key(users_tag),
            torch._inductor.config.patch(more),
            _keeping_mutation_order(),
        ):
            return compile_fx_inner(graph, *args, **kwargs)

    with _own_cache_key(users_tag, tag if transform else ""):
        return compile_pinned(module, inputs, inner_compile=inner, config_patches=dict(settings))


def compile_module(module: Any, inputs: Sequence[Any]) -> Callable[..., Any]:
    """Compiles an ATen GraphModule with Inductor, for these static inputs and without Dynamo."""
    from torch._inductor import compile

    with _own_cache_key(torch.compiler.config.cache_key_tag), _keeping_mutation_order():
        return compile(module, list(inputs))  # type: ignore[no-any-return]


def torch_compile(function: Callable[..., Any]) -> Callable[..., Any]:
    """Returns `torch.compile(function)` with the repairs, and `isolated` can undo its work."""

    def backend(module: Any, inputs: Sequence[Any]) -> Any:
        dynamo.note_frame()
        return run_inductor(module, inputs, {}, None, "")

    return torch.compile(function, backend=backend)  # type: ignore[no-any-return]
