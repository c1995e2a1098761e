"""Runs example calls, and records their distinct regions with real inputs and times."""

from __future__ import annotations

import collections
import contextlib
import copy
import dataclasses
import operator
import re
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.backend import compilation, extraction, guards, layouts, modules, operations
from warpsmith.backend.extraction import Occurrence
from warpsmith.backend.internals import dynamo, schemas
from warpsmith.backend.region import Region
from warpsmith.backend.user_state import preserved
from warpsmith.importer.instance import state_of

Call = Callable[[Any], Any]
_MAX_NESTING, _MAX_SAMPLES = 4, 8
_NOT_IN_PATHS = ("L", "G", "self", "__dict__", "_modules", "getattr")


@dataclass
class Sample:
    """The inputs of a region's first use at these dimensions. `seconds` covers all `uses`."""

    dims: dict[str, int]
    inputs: tuple[Any, ...]
    uses: int = 0
    seconds: float = 0.0


@dataclass
class CapturedRegion:
    """A region with its samples.

    `origin` is the submodule of the first use. A whole graph has the `parts` that it covers, and
    the generator may lack one of its operations. A region that covers its graph has `labels`,
    which name the argument or weight behind each input, or are empty strings. Its `order` lists
    the inputs as the module does: first the arguments, and then the weights.
    """

    region: Region
    backward: bool
    origin: str
    is_whole_graph: bool = False
    parts: list[Region] = field(default_factory=list)
    is_generated: bool = True
    labels: tuple[str, ...] = ()
    order: tuple[int, ...] = ()
    samples: list[Sample] = field(default_factory=list)

    @property
    def uses(self) -> int:
        return sum(sample.uses for sample in self.samples)

    @property
    def seconds(self) -> float:
        return sum(sample.seconds for sample in self.samples)


Place = tuple[Occurrence, CapturedRegion]


@dataclass
class Capture:
    """The regions by falling time. `seconds` is the time of all operations, run one by one."""

    regions: list[CapturedRegion]
    seconds: float
    guards: dict[str, list[str]]


def tensors_in(value: Any, depth: int = _MAX_NESTING) -> Iterator[Any]:
    """Yields the tensors in containers and in plain objects, such as a key-value cache."""
    for leaf in pytree.tree_leaves(value):
        if isinstance(leaf, torch.Tensor):
            yield leaf
        elif depth and hasattr(leaf, "__dict__") and not callable(leaf):
            yield from tensors_in(list(vars(leaf).values()), depth - 1)


def call_with(args: Sequence[Any], kwargs: Mapping[str, Any]) -> Call:
    """Returns a call that passes copies of these arguments, which the module may then change."""

    def call(module: Any) -> Any:
        copies = {id(leaf): leaf for leaf in pytree.tree_leaves((args, kwargs)) if callable(leaf)}
        for tensor in tensors_in((args, kwargs)):
            copied = tensor.detach().clone().requires_grad_(tensor.requires_grad)
            if isinstance(tensor, torch.nn.Parameter):
                copied = torch.nn.Parameter(copied, tensor.requires_grad)
            copies[id(tensor)] = copied if tensor.is_leaf else copied.clone()
        copied_args, copied_kwargs = copy.deepcopy((args, dict(kwargs)), copies)
        return module(*copied_args, **copied_kwargs)

    return call


def _origin(occurrence: Occurrence) -> str:
    """Returns the path of the submodule that has most of a region's operations."""
    stacks = [
        n.meta.get("nn_module_stack") or n.meta.get("fwd_nn_module_stack") for n in occurrence.nodes
    ]
    paths = collections.Counter(list(stack.values())[-1][0] for stack in stacks if stack)
    source = paths.most_common(1)[0][0] if paths else ""
    return ".".join(word for word in re.findall(r"\w+", source) if word not in _NOT_IN_PATHS)


def _identity(tensor: Any) -> Any:
    return (tensor.data_ptr(), tensor.shape) if tensor.layout == torch.strided else None


class Recording:
    """The regions of one pass over the examples."""

    def __init__(self) -> None:
        self.regions: dict[Region, CapturedRegion] = {}
        self.seconds = 0.0
        self._times: dict[str, float] = {}
        self._labels: dict[Any, str] = {}

    def name_tensors(self, module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        arguments = modules.named_tensors(module, args, kwargs)
        self._labels = {}
        for label, tensor in [*arguments.items(), *state_of(module).items()]:
            self._labels.setdefault(_identity(tensor), label)

    def time(self, target: Any, args: Any, kwargs: Any) -> float:
        """Returns the time of an operation that has just run, which was its warm-up."""
        if schemas.is_mutating(target):
            return 0.0
        leaves = pytree.tree_leaves((args, kwargs))
        key = str(
            [target, *((t.shape, t.stride(), t.dtype) if torch.is_tensor(t) else t for t in leaves)]
        )
        if key not in self._times:
            on_gpu = any(torch.is_tensor(leaf) and leaf.is_cuda for leaf in leaves)
            wait = torch.cuda.synchronize if on_gpu else lambda: None
            times = []
            for _ in range(2):
                wait()
                start = time.perf_counter()
                target(*args, **kwargs)
                wait()
                times.append(time.perf_counter() - start)
            self._times[key] = min(times)
        return self._times[key]

    def sample(self, found: CapturedRegion, place: Occurrence, values: Mapping[Any, Any]) -> Sample:
        if found.labels and found.region not in self.regions:
            tensors = [values[port.node].permute(port.order) for port in place.inputs]
            found.labels = tuple(self._labels.get(_identity(tensor), "") for tensor in tensors)
            ranks = list(map([*self._labels.values(), ""].index, found.labels))
            found.order = tuple(sorted(range(len(ranks)), key=ranks.__getitem__))
        samples = self.regions.setdefault(found.region, found).samples
        sizes = [source.value(values[source.node]) for source in place.dims]
        dims = dict(zip(found.region.dims, sizes, strict=True))
        if not any(sample.dims == dims for sample in samples):
            ordered = [values[port.node].detach().permute(port.order) for port in place.inputs]
            inputs = tuple(t.clone(memory_format=torch.contiguous_format) for t in ordered)
            if len(samples) < _MAX_SAMPLES:
                samples.append(Sample(dims, inputs))
            else:  # A long generation has new sizes in every step, and its last are the largest.
                samples[-1].dims, samples[-1].inputs = dims, inputs
        return next(sample for sample in samples if sample.dims == dims)

    def result(self, symbolic: Sequence[Region] = ()) -> Capture:
        """Returns the regions, each as the most general one of `symbolic` that contains it."""
        general = [CapturedRegion(region, False, "") for region in symbolic]
        return Capture(_merge(list(self.regions.values()), general), self.seconds, {})


def places_of(
    parts: Sequence[Occurrence], whole: Occurrence | None, is_backward: bool
) -> list[Place]:
    """Pairs each of a graph's regions with a record that has no samples yet."""
    places = [(part, CapturedRegion(part.region, is_backward, _origin(part))) for part in parts]
    if whole:
        covered = list(dict.fromkeys(part.region for part in parts))
        found = CapturedRegion(whole.region, is_backward, "", True, covered)
        found.is_generated = all(map(operations.is_generated, whole.nodes))
        places.append((whole, found))
    if whole or len(parts) == 1 and extraction.covers_graph(parts[0]):
        places[-1][1].labels = ("",) * len(places[-1][0].inputs)
    return places


class RecordedGraph:
    """Runs an ATen graph node by node, and records each region as soon as its inputs exist."""

    def __init__(self, recording: Recording, module: Any, places: Sequence[Place]) -> None:
        self._module, self._recording = module, recording
        position = {node: index for index, node in enumerate(module.graph.nodes)}
        last_use = {
            node: max(node.users, key=position.__getitem__, default=node) for node in position
        }
        self._recorded_after = collections.defaultdict(list)
        for place, found in places:
            needed = [port.node for port in place.inputs] + [source.node for source in place.dims]
            ready = max(needed, key=position.__getitem__)
            self._recorded_after[ready].append((place, found))
            for node in needed:
                last_use[node] = max(last_use[node], ready, key=position.__getitem__)
        self._freed_after = collections.defaultdict(list)
        for node, last in last_use.items():
            self._freed_after[last].append(node)

    def __call__(self, arguments: list[Any]) -> Any:
        values: dict[Any, Any] = {}
        seconds: dict[Any, float] = {}
        used: list[tuple[Occurrence, Sample]] = []
        for node in self._module.graph.nodes:
            args, kwargs = torch.fx.map_arg((node.args, node.kwargs), values.__getitem__)
            if node.op == "placeholder":
                values[node] = arguments.pop(0)
            elif node.op == "get_attr":
                values[node] = operator.attrgetter(node.target)(self._module)
            elif node.op == "output":
                break
            else:
                values[node] = node.target(*args, **kwargs)
                seconds[node] = self._recording.time(node.target, args, kwargs)
            for place, found in self._recorded_after[node]:
                used.append((place, self._recording.sample(found, place, values)))
            for dead in self._freed_after[node]:
                del values[dead]
        self._recording.seconds += sum(seconds.values())
        for place, sample in used:
            sample.uses += 1
            sample.seconds += sum(seconds[node] for node in place.nodes)
        return list(args[0])


def _dynamic_axes(tensor: Any) -> range:
    """Returns the axes that usually count examples or tokens, rather than features or pixels."""
    if isinstance(tensor, torch.nn.Parameter):
        return range(0)
    if tensor.dim() > 3:
        return range(1)
    has_features = tensor.is_floating_point() and tensor.dim() > 1
    return range(tensor.dim() - has_features)


@contextlib.contextmanager
def _marked_dynamic(arguments: Any) -> Iterator[None]:
    attributes = [(tensor, vars(tensor)) for tensor in tensors_in(arguments)]
    for tensor, before in attributes:
        tensor.__dict__ = {k: set(v) if isinstance(v, set) else v for k, v in before.items()}
        for axis in _dynamic_axes(tensor):
            dynamo.mark_dynamic(tensor, axis)
    try:
        yield
    finally:
        for tensor, before in attributes:
            tensor.__dict__ = before


def _record(
    target: Any, calls: Sequence[Call], compile: bool, symbolic: bool, facts: dict[str, list[str]]
) -> Recording:
    recording, parameters = Recording(), modules.parameter_names(modules.as_module(target))
    run = compilation.run_inductors_graphs if compile else compilation.run_eagerly

    def recorded(module: Any, is_backward: bool) -> RecordedGraph:
        places = places_of(*extraction.occurrences(module.graph), is_backward)
        layouts.restore_traced(module)
        return RecordedGraph(recording, module, places)

    def backend(module: Any, inputs: Sequence[Any]) -> Any:
        dynamo.note_frame()
        compiled = run(module, inputs, recorded)

        def call(*arguments: Any) -> Any:
            # A function's weights are not known until a graph reads them.
            for argument in arguments:
                watch(argument)
            return compiled(*arguments)

        return call

    def remember(guarded: Mapping[str, Any]) -> None:
        for name, value in guards.facts_of(guarded, parameters).items():
            if value not in facts.setdefault(name, []):
                facts[name].append(value)

    def runner(module: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        recording.name_tensors(module, args, kwargs)
        with _marked_dynamic((args, kwargs) if symbolic else ()):
            return forward(module, *args, **kwargs)

    forward = dynamo.compile_function(modules.new_original_forward(), backend, remember)
    module = modules.routed_copy(target, runner)
    with dynamo.isolated(), preserved(module) as watch:
        for call in calls:
            call(module)
    return recording


def _merge(
    seen: Sequence[CapturedRegion], symbolic: Sequence[CapturedRegion]
) -> list[CapturedRegion]:
    """Gives each sample to the most general region that contains it.

    A sample of the symbolic pass counts only if the first pass has no equal one.
    """
    general = sorted([*seen, *symbolic], key=lambda found: -len(found.region.dims))
    merged: dict[Region, CapturedRegion] = {}
    owners: dict[Region, Region] = {}
    for index, found in enumerate([*seen, *symbolic]):
        for sample in found.samples:
            slots = found.region.slots(sample.dims)
            owner, dims = next(
                (other, dims)
                for other in general
                if other.region.key == found.region.key
                and (dims := other.region.solve(slots)) is not None
            )
            owners[found.region] = owner.region
            empty = dataclasses.replace(found, region=owner.region, samples=[])
            samples = merged.setdefault(owner.region, empty).samples
            equal = next((other for other in samples if other.dims == dims), None)
            if equal is None:
                samples.append(dataclasses.replace(sample, dims=dims))
            elif index < len(seen):
                equal.uses += sample.uses
                equal.seconds += sample.seconds
    for found in merged.values():
        found.parts = list(dict.fromkeys(owners[part] for part in found.parts))
    return sorted(merged.values(), key=lambda found: -found.seconds)


def capture(
    target: Any, calls: Sequence[Call], *, compile: bool = True, dynamic: bool = True
) -> Capture:
    """Passes a copy of a module or function to each of `calls`, and returns the regions that ran.

    `compile` selects Inductor's graphs rather than the eager mode's, and generates no code. The
    calls are traced as `torch.compile` does by default. `dynamic` adds the pass `generalized`.
    """
    facts: dict[str, list[str]] = {}
    found = _record(target, calls, compile, False, facts).result()
    found.guards = facts
    return generalized(found, target, calls, compile) if dynamic else found


def generalized(first: Capture, target: Any, calls: Sequence[Call], compile: bool) -> Capture:
    """Traces again with symbolic batch and sequence axes, so that regions describe other sizes."""
    symbolic: list[CapturedRegion] = []
    # A module that cannot be traced symbolically still gets kernels for the example's sizes.
    with contextlib.suppress(Exception):
        symbolic += _record(target, calls, compile, True, first.guards).regions.values()
    return Capture(_merge(first.regions, symbolic), first.seconds, first.guards)
