"""Gives compiled graphs the second derivatives and batched gradients that AOTAutograd lacks.

A compiled graph is one node of autograd's graph. If its backward pass runs with
`create_graph=True` or on batched gradients, a hook replaces its gradients by those of the Dynamo
graph, run eagerly.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from typing import Any

import torch

from warpsmith.backend.internals import autograd_nodes, effects


def _unsupported(reason: str) -> RuntimeError:
    return RuntimeError(
        "`create_graph=True` and batched gradients need to run the optimized module's operations "
        f"again, but {reason}; set `module.recompute_gradients = False`"
    )


def obstacle(graph: Any, inputs: Sequence[Any]) -> str | None:
    """Returns why a Dynamo graph would have no second derivatives once it is compiled, or None."""
    tensors = list(filter(torch.is_tensor, inputs))
    if not (torch.is_grad_enabled() and any(tensor.requires_grad for tensor in tensors)):
        return None
    is_random, overwritten = effects.side_effects(graph, inputs)
    if any(map(_is_saved_without_copy, overwritten)):
        return "it overwrites an argument or a weight"
    return "it draws random numbers" if is_random else None


def _is_saved_without_copy(tensor: Any) -> bool:
    return tensor.requires_grad or isinstance(tensor, torch.nn.Parameter)


class _Save(torch.autograd.Function):  # type: ignore[misc]
    """Saves tensors as an operator does, with version checks and the user's saved-tensor hooks."""

    @staticmethod
    def forward(ctx: Any, *tensors: Any) -> Any:
        ctx.save_for_backward(*tensors)
        return torch.empty(0, device="cpu")


def _random_states(devices: Sequence[Any]) -> list[Any]:
    return [torch.get_rng_state(), *map(torch.cuda.get_rng_state, devices)]


class _Call:
    """The inputs of one call of a graph. It must not refer to the node that owns its hooks."""

    def __init__(self, graph: Any, arguments: Sequence[Any], tensors: Sequence[Any]) -> None:
        self._graph, self._saved = graph, _Save.apply(*tensors)
        self._others = {i: given for i, given in enumerate(arguments) if not torch.is_tensor(given)}
        kinds = filter(torch.is_autocast_enabled, ("cpu", "cuda"))
        self._autocast = {kind: torch.get_autocast_dtype(kind) for kind in kinds}
        # Each output of the node is a result of the graph, or else the base of one.
        self._results: dict[int, tuple[int, bool]] = {}
        self._output_gradients: Sequence[Any] = ()

    def attach(self, results: Sequence[Any]) -> None:
        node = None
        for index, result in enumerate(results):
            for tensor in (
                (result, autograd_nodes.base_of(result)) if torch.is_tensor(result) else ()
            ):
                origin, nr = autograd_nodes.origin_of(tensor)
                if autograd_nodes.is_compiled_after(origin, self._saved.grad_fn):
                    node, self._results[nr] = origin, (index, tensor is not result)
                    break
        if node is not None:
            autograd_nodes.allow_retained_graph(node)
            node.register_prehook(self._before_backward)
            node.register_hook(self._after_backward)

    def _run(self, tensors: Sequence[Any]) -> Sequence[Any]:
        arguments = list(tensors)
        for index, given in self._others.items():
            arguments.insert(index, given)
        gpus = list({tensor.device for tensor in tensors if tensor.is_cuda})
        with contextlib.ExitStack() as stack:
            stack.enter_context(torch.enable_grad())
            stack.enter_context(torch.random.fork_rng(devices=gpus))
            for kind in ("cpu", "cuda") if gpus else ("cpu",):
                dtype = self._autocast.get(kind)
                stack.enter_context(torch.autocast(kind, dtype, enabled=dtype is not None))
            before = _random_states(gpus)
            results: Sequence[Any] = self._graph.forward(*arguments)
            if not all(map(torch.equal, before, _random_states(gpus))):
                raise _unsupported("they draw random numbers")
        return results

    def _recomputed(self, compiled: Sequence[Any], output_gradients: Sequence[Any]) -> Any:
        saved, create_graph = self._saved.grad_fn, torch.is_grad_enabled()
        try:
            tensors = saved.saved_tensors
        except RuntimeError as error:
            raise _unsupported("an input was changed in place") from error
        # One input may derive from another, so each gets an alias. Buffers may be updated again.
        with torch.enable_grad():
            inputs = [t.view_as(t) if t.requires_grad else t.clone() for t in tensors]
        by_edge = dict(zip(saved.next_functions, inputs, strict=True))
        edges = autograd_nodes.running_node().next_functions
        wanted = {i: by_edge.get(edges[i]) for i, old in enumerate(compiled) if old is not None}
        given = {nr: new for nr, new in enumerate(output_gradients) if new is not None}
        if not given.keys() <= self._results.keys() or any(t is None for t in wanted.values()):
            raise _unsupported("they change an input in place")
        results = self._run(inputs)
        pairs = []
        for nr, gradient in given.items():
            index, is_base = self._results[nr]
            output = autograd_nodes.base_of(results[index]) if is_base else results[index]
            if output.requires_grad:
                pairs.append((output, gradient))
        if not pairs or not wanted:
            return (None,) * len(compiled)
        outputs, gradients = zip(*pairs, strict=True)
        found = torch.autograd.grad(
            outputs, list(wanted.values()), gradients, create_graph=create_graph, allow_unused=True
        )
        return tuple(map(dict(zip(wanted, found, strict=True)).get, range(len(compiled))))

    @torch.compiler.disable  # type: ignore[untyped-decorator]
    def _before_backward(self, output_gradients: Sequence[Any]) -> Any:
        """Gives the compiled code stand-ins for the gradients whose result will be recomputed."""
        given = [gradient for gradient in output_gradients if gradient is not None]
        if not (torch.is_grad_enabled() or any(map(autograd_nodes.is_transformed_gradient, given))):
            return None
        self._output_gradients = output_gradients
        return tuple(
            None if one is None else torch.zeros(one.shape, dtype=one.dtype, device=one.device)
            for one in output_gradients
        )

    @torch.compiler.disable  # type: ignore[untyped-decorator]
    def _after_backward(self, compiled: Sequence[Any], _: Sequence[Any]) -> Any:
        output_gradients, self._output_gradients = self._output_gradients, ()
        found = self._recomputed(compiled, output_gradients) if output_gradients else None
        if not autograd_nodes.is_graph_retained():
            self._saved = None
        return found


class TwiceDifferentiable:
    """Calls `compiled`, which `autograd_nodes.keeping_saved_tensors` has compiled from `graph`."""

    def __init__(self, graph: Any, compiled: Callable[..., Any]) -> None:
        self._graph, self._compiled = graph, compiled
        # These tensors are copied before each call. The first call shows which ones it updates.
        self._copied: set[int] | None = None

    def __call__(self, *arguments: Any) -> Any:
        if not torch.is_grad_enabled():
            return self._compiled(*arguments)
        tensors = [given for given in arguments if isinstance(given, torch.Tensor)]
        if not any(tensor.requires_grad for tensor in tensors):
            return self._compiled(*arguments)
        copied, versions = self._copied, None
        if copied is None:
            versions = {
                index: effects.version_of(tensor)
                for index, tensor in enumerate(tensors)
                if not _is_saved_without_copy(tensor)
            }
            copied = set(versions)
        saved = [t.clone() if i in copied or t.is_inference() else t for i, t in enumerate(tensors)]
        call = _Call(self._graph, arguments, saved)
        results = self._compiled(*arguments)
        if versions is not None:
            self._copied = {i for i in versions if versions[i] != effects.version_of(tensors[i])}
        call.attach(results)
        return results
