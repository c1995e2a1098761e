"""Turns a module and one example call into a task whose shapes are those of the example."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from collections.abc import Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.dropin import arguments
from warpsmith.dropin.original import FunctionModule, Original, copy_with, signature_of
from warpsmith.dropin.replacement import training_modes
from warpsmith.dropin.snapshot import Snapshot, has_hooks
from warpsmith.importer import check, suite_text, task, tracing
from warpsmith.importer.binding import Binding
from warpsmith.importer.instance import state_of
from warpsmith.importer.problem import Importable, Problem, Unusable
from warpsmith.optimizer.input_values import values_like


class Example:
    """A module with the arguments of one call. `tensors` holds theirs, and then its state."""

    def __init__(self, module: Any, inputs: Any) -> None:
        self.module, self.signature = module, signature_of(module)
        if isinstance(inputs, Mapping):
            named = self.signature.bind((), inputs)
        elif isinstance(inputs, (tuple, list, torch.Tensor)):
            named = self.signature.bind([inputs] if torch.is_tensor(inputs) else inputs, {})
        else:
            raise ValueError("the example inputs must be a tuple of arguments, or a dict of them")
        self.call = arguments.describe_call(named)
        self.labels = [tensor["tensor"] for tensor in arguments.tensors_of(self.call)]
        state = state_of(module)
        self.state = [arguments.describe(label, tensor) for label, tensor in state.items()]
        self.tensors: list[Any] = []
        arguments.match(self.call, named, self.tensors)
        self.tensors += state.values()
        devices = sorted({str(tensor.device) for tensor in self.tensors})
        if len(devices) != 1:
            found = f"tensors on {' and '.join(devices)}" if devices else "no tensor"
            raise ValueError(f"the module and the example have {found}")
        for path, owner in module.named_modules():
            if path and has_hooks(owner):
                raise ValueError(f"submodule {path} has a hook, which a kernel cannot call")

    @property
    def name(self) -> str:
        named = self.module.function if isinstance(self.module, FunctionModule) else self.module
        named = named.func if isinstance(named, functools.partial) else named
        return str(suite_text.slug(getattr(named, "__name__", type(named).__name__)))

    def index_of(self, label: str) -> int:
        """Returns the position in `tensors` of a label of the importer."""
        if label in self.labels:
            return self.labels.index(label)
        paths = [tensor["tensor"] for tensor in self.state]
        return len(self.labels) + paths.index(label.removeprefix("self."))

    def original(self, flags: Sequence[bool]) -> Original:
        original = Original(self.module, self.call, self.state)
        original.set_training(flags)
        return original

    def copy(self, tensors: Sequence[Any], flags: Sequence[bool]) -> Any:
        """Returns the module with other tensors and `training` flags."""
        paths = [tensor["tensor"] for tensor in self.state]
        state = dict(zip(paths, tensors[len(self.labels) :], strict=True))

        def replace(label: str, tensor: Any) -> Any:
            if isinstance(tensor, torch.nn.Parameter):
                return torch.nn.Parameter(state[label], state[label].is_floating_point())
            return state[label]

        module = copy_with(self.module, replace)
        for owner, training in zip(module.modules(), flags, strict=True):
            owner.training = training
        return module

    def forward(self, module: Any, tensors: Sequence[Any]) -> Any:
        """Calls the `forward` of a copy, without its hooks, on the arguments among `tensors`."""
        args, kwargs = self.signature.unbind(arguments.build(self.call, iter(tensors)))
        return type(module).forward(module, *args, **kwargs)


class _Problem(Importable):
    """An example for the importer. Its `forward` takes tensors by label and returns tensors."""

    def __init__(self, example: Example, flags: Sequence[bool], signed: bool) -> None:
        super().__init__()
        self.sizes = {"example": 1}  # A case needs a dimension, although no shape uses it.
        self.flags, self._example = flags, example
        module = example.module
        weights = {*map(id, module.parameters()), *map(id, module.buffers())}
        sizes = {size for tensor in example.tensors for size in tensor.shape}
        self.values = [
            values_like(tensor, sizes, is_weight=id(tensor) in weights, signed=signed)
            for tensor in example.tensors
        ]

    def instantiate(self, sizes: Mapping[str, int]) -> tuple[Any, Any]:
        example = self._example
        tensors = [
            values.maker.make(tensor.shape, {})
            for values, tensor in zip(self.values, example.tensors, strict=True)
        ]
        module = example.copy(tensors, self.flags)
        module._forward_hooks.clear()
        module._forward_pre_hooks.clear()

        def forward(**given: Any) -> list[Any]:
            result = example.forward(module, [given[label] for label in example.labels])
            return [leaf for leaf in pytree.tree_leaves(result) if isinstance(leaf, torch.Tensor)]

        module.forward = forward
        return module, dict(zip(example.labels, tensors, strict=False))


def _check_side_effects(example: Example, flags: Sequence[bool], updated: Sequence[int]) -> None:
    """Raises Unusable if a call changes more than the tensors that the task updates in place."""
    tensors = [tensor.detach().clone() for tensor in example.tensors]
    module = example.copy(tensors, flags)
    snapshot, paths = Snapshot(module), list(state_of(module))
    with torch.no_grad():
        example.forward(module, tensors)
    state = state_of(module)
    if snapshot.owners(module) is None or list(state) != paths:
        text = "forward sets attributes of the module; if they are a cache, call it once beforehand"
        raise Unusable("side effect", text)
    after = [*tensors[: len(example.labels)], *state.values()]
    for index, (old, new) in enumerate(zip(example.tensors, after, strict=True)):
        same = old.shape == new.shape and bool(((old == new) | (old != old)).all())
        if not same and index not in updated:
            raise Unusable("side effect", f"forward changes {[*example.labels, *paths][index]}")


class ExampleTask:
    """The task of an example, and how the example's tensors become the task's inputs.

    `note` says why the task is that of eval mode although the module is in another mode.
    """

    def __init__(self, example: Example, device: str, signed: bool = False) -> None:
        """Raises ValueError if the module cannot become a task."""
        self.example, self.note = example, ""
        modes = training_modes(example.module)
        with torch.random.fork_rng(devices=[]):
            try:
                problem = self._trace(modes[0], signed)
            except Unusable as why:
                if why.kind not in ("random", "side effect") or not any(modes[0]):
                    raise
                problem = self._trace((False,) * len(modes[0]), signed)
                self.note = f"The kernel is for eval mode only, because in training mode {why}."
            self.flags, self.values = problem.flags, problem.values
            equal = [
                flags for flags in modes if flags == self.flags or self._is_equal(flags, signed)
            ]
            try:
                self.traces = sorted({example.original(flags).trace().digest for flags in equal})
                check.check(problem, self.task)
            except Exception as error:
                raise tracing.refusal(error) from error
        cases = {"gpu" if device == "cuda" else "host": self.task["cases"]["host"]}
        self._members: dict[str, Any] = {"id": example.name, "cases": cases}

    def accept_solutions(self, problem: Problem, sizes: Mapping[str, int]) -> None:
        """Lets a ModelNew be evaluated. The example is `problem` at these `sizes`."""
        binding = dataclasses.replace(
            Binding.of(problem, self.task),
            sizes={name: name for name in sizes},
            evaluation=not any(self.flags),
        )
        self._members["problem"] = {"source": problem.source, "binding": binding.to_json()}
        for device, roles in self._members["cases"].items():
            self._members["cases"][device] = {"train": [{**roles["train"][0], **sizes}]}

    def _static_task(self, problem: _Problem) -> tuple[dict[str, Any], list[list[int]]]:
        """Returns the task, and the [position, index] of each output that is updated in place."""
        try:
            made = task.make_static(problem)
            updated = [
                [position, self.example.index_of(made["labels"][name])]
                for position, name in enumerate(made["outputs"])
                if name in made["inputs"]
            ]
            _check_side_effects(self.example, problem.flags, [index for _, index in updated])
        except Exception as error:  # The module's own code may raise anything.
            raise tracing.refusal(error) from error
        return made, updated

    def _trace(self, flags: Sequence[bool], signed: bool) -> _Problem:
        problem = _Problem(self.example, flags, signed)
        self.task, self.updated = self._static_task(problem)
        return problem

    def _is_equal(self, flags: Sequence[bool], signed: bool) -> bool:
        """Returns whether the module has the same task in another mode."""
        with contextlib.suppress(Unusable):
            other, _ = self._static_task(_Problem(self.example, flags, signed))
            return bool(suite_text.reference(other) == suite_text.reference(self.task))
        return False

    def parts(self, name: str) -> list[list[int]]:
        """Returns the [index, padding] of each tensor that an input of the task consists of."""
        parts = self.task.get("packed", {}).get(name, [[name, 0]])
        labels = self.task["labels"]
        return [[self.example.index_of(labels[part]), padding] for part, padding in parts]

    def suite(self, starter: str = "") -> str:
        entry = suite_text.entry(self.task | self._members)
        entry += f"    starter: {starter}\n" if starter else ""
        return f"# Made by `warpsmith optimize`.\nsuite: optimize\ntasks:\n{entry}"
