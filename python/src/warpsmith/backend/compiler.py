"""Replaces the regions of a graph that have a kernel, and compiles the rest."""

from __future__ import annotations

import collections
import functools
import operator
import warnings
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import torch

from warpsmith.backend import compilation, dispatch, extraction, layouts
from warpsmith.backend.extraction import Occurrence
from warpsmith.backend.internals import dynamo, fake_values, inductor
from warpsmith.backend.operations import is_random, value_of
from warpsmith.backend.region import digest
from warpsmith.backend.store import Entry, device_name

# These are the parts of a graph, and the whole graph if it is another region.
Regions = tuple[list[Occurrence], Occurrence | None]

aten = torch.ops.aten
# Raise this number when the rules of replacement change, so that no cached graph follows old ones.
_RULES_VERSION = 7


def _distance(entry: Entry, slots: Sequence[Any]) -> Any:
    """Returns a number that is positive exactly where symbolic slots are outside an entry's sizes.

    A guard on one such number keeps the sizes symbolic, whereas an equality would fix them.
    """
    dims = entry.region.dims_for(slots)
    terms = [
        term for n, (low, high) in entry.ranges.items() for term in (low - dims[n], dims[n] - high)
    ]
    for found, expected in zip(slots, entry.region.slots(dims), strict=True):
        terms += [found - expected, expected - found]
    distinct = {fake_values.expression(term): term for term in terms}
    if any(isinstance(term, int) and term > 0 for term in distinct):
        return 1
    symbolic = [term for key, term in distinct.items() if not isinstance(key, int)]
    return functools.reduce(torch.sym_max, symbolic) if symbolic else 0


def _is_covered(place: Occurrence, entries: Sequence[Entry], is_backward: bool) -> bool:
    """Returns whether a kernel serves the sizes of the call that is being compiled.

    A guard makes Dynamo compile again when the answer changes, so that Inductor's code runs outside
    the verified ranges. Correctness does not depend on it, because every call selects its kernel.
    The disk cache keeps the answer, so it must not depend on whether a kernel builds.
    """
    values = [source.value(value_of(source.node)) for source in place.dims]
    dims = dict(zip(place.region.dims, values, strict=True))
    if dims and not is_backward and fake_values.may_guard(values[0]):
        slots = place.region.slots(dims)
        bool(functools.reduce(torch.sym_min, [_distance(entry, slots) for entry in entries]) <= 0)
    slots = place.region.slots({name: fake_values.hint(size) for name, size in dims.items()})
    return any(entry.dims_for(slots) is not None for entry in entries)


def _permute_output(tensor: Any, order: Sequence[int]) -> Any:
    """Returns no view, because autograd forbids in-place updates of a graph's unexpected views."""
    return tensor.permute(order).data


def _draws(graph: Any) -> list[Any]:
    return [node for node in graph.nodes if is_random(node)]


def _settings_for_ordered_draws(graph: Any) -> dict[str, Any]:
    """Returns Inductor's settings that keep eager's order of random operations.

    Without `fallback_random`, Inductor's random numbers differ from eager's in any order.
    """
    config = torch._inductor.config
    if not config.fallback_random or len(_draws(graph)) < 2:
        return {}
    users_pass = config.post_grad_custom_post_pass

    def last_pass(final: Any) -> None:
        if users_pass:
            users_pass(final)
        inductor.run_in_order(final, _draws(final))

    return {"reorder_for_locality": False, "post_grad_custom_post_pass": last_pass}


class _Rewriter:
    """Adds nodes to a graph, each with its fake value. Python runs a graph that `is_eager`."""

    def __init__(self, graph: Any, is_eager: bool) -> None:
        self._graph, self._is_eager = graph, is_eager
        self._has_cpp_wrapper = not is_eager and inductor.writes_cpp_wrapper()
        self._replaced: dict[Any, Any] = {}

    def _add(self, like: Any, target: Any, *args: Any) -> Any:
        node = self._graph.call_function(target, args)
        node.meta["val"] = fake_values.evaluate_fake(target, torch.fx.map_arg(args, value_of), like)
        return node

    def replace(self, place: Occurrence, site: str) -> None:
        add = functools.partial(self._add, value_of(place.outputs[0].node))

        def current(node: Any) -> Any:
            return self._replaced.get(node, node)

        def permuted(node: Any, order: list[int]) -> Any:
            return node if order == sorted(order) else add(aten.permute.default, node, order)

        with self._graph.inserting_before(place.nodes[-1].next):
            dims = []
            for source in place.dims:
                size = current(source.node)
                size = size if source.axis is None else add(aten.sym_size.int, size, source.axis)
                dims.append(
                    size if source.factor == 1 else add(operator.floordiv, size, source.factor)
                )
            tensors = [permuted(current(port.node), port.order) for port in place.inputs]
            is_single = len(place.outputs) == 1 and self._has_cpp_wrapper
            target = dispatch.run_single_output_region if is_single else dispatch.run_region
            call = add(target, tensors, dims, site)
            if self._is_eager:
                call.target = dispatch.run_directly
            for index, port in enumerate(place.outputs):
                item = call if is_single else add(operator.getitem, call, index)
                output = permuted(item, extraction.inverse(port.order))
                if self._is_eager and output is not item:
                    output.target = _permute_output
                port.node.replace_all_uses_with(output)
                self._replaced[port.node] = output


@functools.cache
def _warn_of_other_devices(device: str, others: tuple[str, ...]) -> None:
    text = f"Warpsmith ignores stored kernels for {' and '.join(others)}, because this is {device}"
    warnings.warn(f"{text}; run `warpsmith optimize` on this device", stacklevel=1)


class Compiler:
    """A back end for Dynamo that uses a fixed set of kernels.

    With `compile`, Inductor compiles everything else with its `settings`. Otherwise everything
    else runs eagerly.
    """

    def __init__(
        self, entries: Iterable[Entry], compile: bool, settings: Mapping[str, Any] | None = None
    ) -> None:
        self._compile, self._settings = compile, settings or {}
        self._entries = list({entry.name: entry for entry in entries}.values())
        grouped = collections.defaultdict(list)
        for entry in self._entries:
            grouped[entry.region.key, entry.device].append(entry)
        self._groups = {place: dispatch.register(group) for place, group in grouped.items()}

    def joined(self, outer: Any) -> Compiler | None:
        """Returns a back end that is `outer` with these kernels, or None if there is none."""
        if isinstance(outer, Compiler) and outer._compile == self._compile:
            return Compiler(outer._entries + self._entries, self._compile, outer._settings)
        settings = dynamo.settings_if_inductor(outer)
        return (
            Compiler(self._entries, True, settings)
            if self._compile and settings is not None
            else None
        )

    def _site(self, place: Occurrence, is_backward: bool) -> str | None:
        """Returns the name under which a region runs, or None if it stays in the graph."""
        key, device = place.region.key, device_name(place.device)
        group = self._groups.get((key, device))
        if group is None:
            if others := sorted(other for known, other in self._groups if known == key):
                _warn_of_other_devices(device, tuple(others))
            return None
        is_covered = _is_covered(place, dispatch.entries_of(group), is_backward)
        return dispatch.site_name(group, place.region) if is_covered else None

    def _replace(self, module: Any, regions: Regions, is_backward: bool, is_eager: bool) -> None:
        parts, whole = regions
        if whole and (site := self._site(whole, is_backward)):
            sites = [(whole, site)]
        else:
            sites = [(part, site) for part in parts if (site := self._site(part, is_backward))]
        if not sites:
            return
        rewriter = _Rewriter(module.graph, is_eager)
        for place, site in sites:
            rewriter.replace(place, site)
        inductor.sort_topologically(module.graph, _draws(module.graph))
        module.graph.eliminate_dead_code()
        module.recompile()

    def _prepare_for_inductor(self, module: Any, is_backward: bool) -> dict[str, Any]:
        self._replace(module, extraction.occurrences(module.graph), is_backward, is_eager=False)
        return _settings_for_ordered_draws(module.graph)

    def _eager_function(self, module: Any, is_backward: bool) -> Any:
        self._replace(module, extraction.occurrences(module.graph), is_backward, is_eager=True)
        layouts.restore_traced(module)
        return compilation.eager_function(module)

    def compile_aten(self, module: Any, regions: Regions, inputs: Sequence[Any]) -> Any:
        """Returns the function of an ATen graph with static sizes and known regions."""
        self._replace(module, regions, is_backward=False, is_eager=not self._compile)
        if not self._compile:
            layouts.restore_traced(module)
            return module.forward
        with inductor.inductor_config.patch(_settings_for_ordered_draws(module.graph)):
            return compilation.compile_module(module, inputs)

    def __call__(self, module: Any, inputs: Sequence[Any]) -> Any:
        dynamo.note_frame()
        if self._compile:
            transform = self._prepare_for_inductor if self._entries else None
            tag = digest([_RULES_VERSION, *sorted(self._groups.values())])
            try:
                return compilation.run_inductor(module, inputs, self._settings, transform, tag)
            except inductor.InductorError as error:
                cause = str(error).partition("\n")[0]
                warnings.warn(
                    f"Inductor failed on a graph, which runs eagerly: {cause}", stacklevel=1
                )
        if not self._entries:
            return module.forward
        run = compilation.run_inductors_graphs if self._compile else compilation.run_eagerly
        return run(module, inputs, self._eager_function)
