"""Tasks from any module or function: `warpsmith import torch` and `warpsmith.task_from`."""

from __future__ import annotations

import ast
import copy
import dataclasses
import functools
import inspect
import pathlib
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch
from torch.utils import _pytree as pytree

from warpsmith.importer import check, suite_text, task, tracing
from warpsmith.importer.examples import Maker, Strides, imitation, strides_like
from warpsmith.importer.instance import state_of
from warpsmith.importer.lowering import unique_name
from warpsmith.importer.problem import Importable, Problem, Unusable
from warpsmith.importer.source_file import read_source

Size = Callable[[Mapping[str, int]], int]


def _argument_list(flag: str, arguments: Sequence[str]) -> str:
    """Returns the Python for a flag's values: a list, or a dict if they are NAME=EXPRESSION."""
    named = [bool(re.match(r"\s*\w+\s*=(?!=)", argument)) for argument in arguments]
    if any(named) and not all(named):
        raise Unusable("arguments", f"write every {flag} as NAME=EXPRESSION, or none of them")
    text = ("dict({})" if any(named) else "[{}]").format(", ".join(arguments))
    try:
        ast.parse(text, mode="eval")
    except SyntaxError as error:
        raise Unusable("arguments", f"{flag} is not a Python expression: {error.msg}") from None
    return text


def from_file(
    file: pathlib.Path,
    member: str,
    sizes: Sequence[str],
    init: Sequence[str],
    inputs: Sequence[str],
    evaluation: bool,
) -> Any:
    """Returns the problem of the class or function `member`, with the command's flags applied."""
    source = read_source(file)
    if not inputs and not re.search(r"^def get_inputs\b", source, re.MULTILINE):
        raise Unusable(
            "arguments",
            "the inputs are unknown; define get_inputs() in the file, or write "
            "--size rows=64 --input 'torch.randn(rows, 512)'",
        )
    values = {}
    for size in sizes:
        found = re.fullmatch(r"([A-Za-z_]\w*)=([1-9]\d*)", size)
        if not found:
            raise Unusable("arguments", f"--size is `{size}`; write a name and a size, as rows=64")
        values[found[1]] = int(found[2])
    source += "\nimport torch\n" + "".join(f"{name} = {n}\n" for name, n in values.items())
    if inputs:
        source += f"def get_inputs(): return {_argument_list('--input', inputs)}\n"
    if init or not re.search(r"^def get_init_inputs\b", source, re.MULTILINE):
        source += f"def get_init_inputs(): return {_argument_list('--init', init)}\n"
    sys.path.insert(0, str(file.resolve().parent))
    problem = Problem(source, file.name, member, evaluation)
    problem.required = list(values)
    return problem


class _Live(Importable):
    """A module or function in memory. Each size gets a copy whose tensors imitate the originals."""

    def __init__(
        self,
        target: Any,
        arguments: dict[str, Any],
        dynamic: dict[str, Any] | None,
        keep_strides: bool,
    ):
        super().__init__()
        self._target = target
        self._ranges: dict[str, tuple[Any, Any]] = {}
        self._taken = set(arguments)
        leaves, self._structure = pytree.tree_flatten_with_path(arguments)
        shapes: list[list[Size]] = []
        layouts: dict[int, Strides] = {}
        for path, leaf in leaves:
            label = path[0].key + pytree.keystr(path[1:])
            if not isinstance(leaf, torch.Tensor):
                shapes.append([])
                continue
            if not leaf.is_contiguous():
                if not keep_strides:
                    text = f"{label} is strided; pass keep_strides=True, or add .contiguous()"
                    raise Unusable("strided input", text)
                self.strided.add(label)
                layouts[id(leaf)] = strides_like(leaf, label)
            shapes.append(self._shape(label, leaf, self._dims_at(dynamic, path, leaf.dim())))

        def maker(leaf: Any) -> Maker:
            return dataclasses.replace(imitation(leaf, self.sizes), strides=layouts.get(id(leaf)))

        self._arguments: list[tuple[Any, list[Size]]] = [
            (maker(leaf) if isinstance(leaf, torch.Tensor) else leaf, shape)
            for (_, leaf), shape in zip(leaves, shapes, strict=True)
        ]
        state = state_of(target) if isinstance(target, torch.nn.Module) else {}
        self._state = [(tensor, imitation(tensor, None)) for tensor in state.values()]

    @staticmethod
    def _dims_at(dynamic: Any, path: Sequence[Any], rank: int) -> dict[int, Any]:
        if dynamic is None:
            return dict.fromkeys(range(rank), torch.export.Dim.AUTO)
        for key in path:
            name = getattr(key, "key", getattr(key, "idx", None))
            dynamic = dynamic.get(name) if isinstance(dynamic, dict) else dynamic and dynamic[name]
        axes = dict(dynamic) if isinstance(dynamic, dict) else dict(enumerate(dynamic or ()))
        if any(not -rank <= axis < rank for axis in axes):
            raise Unusable("sizes", f"dynamic_shapes names an axis that {path[0].key} lacks")
        return {axis % rank: dim for axis, dim in axes.items()}

    def _shape(self, label: str, tensor: Any, dims: dict[int, Any]) -> list[Size]:
        return [
            self._size(f"{label}_{axis}", size, dims.get(axis))
            for axis, size in enumerate(tensor.shape)
        ]

    def _size(self, label: str, example: int, dim: Any) -> Size:
        hint = getattr(getattr(dim, "type", None), "name", None)
        if dim is None or isinstance(dim, int) or hint == "STATIC":
            return lambda sizes: example
        root = getattr(dim, "root", dim)
        derive: Callable[[int], int] = getattr(dim, "fn", int)
        name = unique_name(label, self._taken) if hint else root.__name__
        size = (example - derive(0)) // (derive(1) - derive(0))
        if derive(self.sizes.setdefault(name, size)) != example:
            text = f"`{name}` is {self.sizes[name]}, which does not give {example} for {label}"
            raise Unusable("sizes", text)
        if hint != "AUTO" and name not in self.required:
            self.required.append(name)
        self._ranges[name] = (root.min, root.max)
        return lambda sizes: derive(sizes[name])

    def instantiate(self, sizes: Mapping[str, int]) -> tuple[Any, Any]:
        sizes = {**self.sizes, **sizes}
        for name, (low, high) in self._ranges.items():
            if sizes[name] < (low or 0) or (high is not None and sizes[name] > high):
                raise Unusable("sizes", f"`{name}` would be {sizes[name]}, outside its range")
        replaced = {}
        for tensor, maker in self._state:
            made = maker.make(tensor.shape, sizes)
            if isinstance(tensor, torch.nn.Parameter):
                made = torch.nn.Parameter(made, made.is_floating_point())
            replaced[id(tensor)] = made
        leaves = [
            leaf.make([size(sizes) for size in shape], sizes) if isinstance(leaf, Maker) else leaf
            for leaf, shape in self._arguments
        ]
        arguments = pytree.tree_unflatten(leaves, self._structure)
        target = copy.deepcopy(self._target, replaced) if self._state else self._target
        signature = inspect.signature(getattr(target, "forward", target))
        by_keyword = all(name in signature.parameters for name in arguments) and all(
            parameter.kind is not parameter.POSITIONAL_ONLY
            for parameter in signature.parameters.values()
        )
        return target, arguments if by_keyword else list(arguments.values())


def _by_name(target: Any, values: Any) -> dict[str, Any]:
    if isinstance(values, Mapping):
        return dict(values)
    values = [values] if isinstance(values, torch.Tensor) else list(values)
    declared = inspect.signature(getattr(target, "forward", target)).parameters.values()
    names = [p.name for p in declared if p.kind in (p.POSITIONAL_ONLY, p.POSITIONAL_OR_KEYWORD)]
    names += [f"input_{i}" for i in range(len(names), len(values))]
    return dict(zip(names, values, strict=False))


def suite_of(
    target: Any, example_inputs: Any, dynamic_shapes: Any, name: str | None, keep_strides: bool
) -> str:
    """Returns the text of a suite with one task. Raises Unusable with the reason if it cannot."""
    arguments = _by_name(target, example_inputs)
    dynamic = None if dynamic_shapes is None else _by_name(target, dynamic_shapes)
    if unknown := sorted(set(dynamic or ()) - set(arguments)):
        raise Unusable("sizes", f"dynamic_shapes names `{unknown[0]}`, which is not an argument")
    named = target.func if isinstance(target, functools.partial) else target
    name = suite_text.slug(name or getattr(named, "__name__", type(named).__name__))
    with torch.random.fork_rng(devices=[]):
        try:
            problem = _Live(target, arguments, dynamic, keep_strides)
            made = task.make(problem)
            check.check(problem, made)
        except Exception as error:
            raise tracing.refusal(error) from error
    return str(
        suite_text.suite(name, [suite_text.entry(made | {"id": name})], "warpsmith.task_from")
    )
