"""Deferred writes to memory.

A write is deferred while a module is constructed, and whenever it depends on no input. It runs only
if its result is needed: on the CPU for a constant, and as a step otherwise. Initializing a
parameter therefore costs no time and no memory.
"""

from __future__ import annotations

import ctypes
import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

import torch

from warpsmith.recorder.runtime import StreamPoint

aten = torch.ops.aten


@dataclass(eq=False)
class Memory:
    """The storage of a tensor and its views. With an `address`, steps write it directly.

    `exposed` is the real storage of a CPU tensor whose pointer the solution has taken. `value` is
    the real storage of a one-element weight that host code may read. `refills` counts the calls of
    `forward` before the one that last passed this memory as an argument. A `constant_argument`
    follows from the sizes, so host code may read it also after a step has used it. An operator that
    writes a `copy_on_write` argument gets a copy, because the task's inputs are read-only.

    `stream` is the handle of the stream whose pool holds the memory, if the allocator may give it
    to another tensor. It took the memory from the tensor at `previous_address`.
    """

    storage: Any
    dtype: Any
    on_device: bool
    address: int | None = None
    is_input: bool = False
    exposed: Any = None
    value: Any = None
    refills: int = 0
    constant_argument: bool = False
    copy_on_write: bool = False
    is_state: bool = False  # A module's constructor has allocated it.
    stream: int | None = None
    has_recorded_stream: bool = False
    previous_address: int | None = None
    writes: list[Write] = field(default_factory=list)

    @property
    def is_unknown(self) -> bool:
        """Returns whether steps may have changed what its deferred writes left."""
        return self.address is not None and not self.constant_argument

    @property
    def size(self) -> int:
        return int(self.storage.nbytes())

    def whole(self) -> View:
        """Returns a view of all bytes after the writes so far."""
        return View(self, len(self.writes), torch.uint8, (self.size,), (1,), 0)


@dataclass(frozen=True, eq=False)
class View:
    """A tensor's layout, and its memory after the first `version` deferred writes."""

    memory: Memory
    version: int
    dtype: Any
    shape: tuple[int, ...]
    strides: tuple[int, ...]
    offset: int

    @property
    def size(self) -> int:
        return math.prod(self.shape) * int(self.dtype.itemsize)

    def is_contiguous(self) -> bool:
        return _is_packed(list(zip(self.strides, self.shape, strict=True))[::-1])

    def is_dense(self) -> bool:
        """Returns whether the elements fill one range of memory, in any order."""
        return _is_packed(sorted(zip(self.strides, self.shape, strict=True)))

    def is_whole(self) -> bool:
        return self.size == self.memory.size and self.is_dense()

    def last_write(self) -> Write | None:
        return self.memory.writes[self.version - 1] if self.version else None

    def on(self, storage: Any) -> Any:
        """Returns this view of a real storage."""
        return torch.empty(0, dtype=self.dtype).set_(storage, self.offset, self.shape, self.strides)


def _is_packed(axes: list[tuple[int, int]]) -> bool:
    expected = 1
    for stride, size in axes:
        if size != 1 and stride != expected:
            return False
        expected *= size
    return True


def mapped(value: Any, kind: type, convert: Callable[[Any], Any]) -> Any:
    """Applies `convert` to each instance of `kind` in nested lists, tuples and dictionaries."""
    if isinstance(value, kind):
        return convert(value)
    if isinstance(value, dict):
        return {key: mapped(item, kind, convert) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [mapped(item, kind, convert) for item in value]
    return value


def found(value: Any, kind: type) -> Iterator[Any]:
    """Yields each instance of `kind` in nested lists, tuples and dictionaries."""
    if isinstance(value, kind):
        yield value
    elif isinstance(value, (dict, list, tuple)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from found(item, kind)


# These operators write their first argument without reading it.
OVERWRITING = {aten.fill_.Scalar, aten.copy_.default, aten.uniform_.default, aten.normal_.default}


@dataclass(eq=False)
class Write:
    """One call of an operator, with a View in place of each tensor.

    `draw` is the position in the random stream if the operator draws numbers. Writes with equal
    `content` leave equal values under one seed. `recipe` is the same digest without the positions.
    The source of a `copy_` may be a real tensor, which is a literal in the solution. `point` is
    where host code issued a deferred write.
    """

    operator: Any
    arguments: dict[str, Any]
    results: list[View]
    line: int = 0
    serial: int = 0
    point: StreamPoint | None = None
    draw: tuple[int, ...] | None = None
    content: int = 0
    recipe: int = 0
    math: dict[str, Any] = field(default_factory=dict)  # This is the step's MathMode.

    def reads(self) -> list[View]:
        views = list(found(self.arguments, View))
        return views[1:] if self.operator in OVERWRITING else views

    def replaces_content(self) -> bool:
        """Returns whether no earlier write to the first result's memory matters."""
        return self.operator in OVERWRITING and self.results[0].is_whole()

    def copied_view(self) -> View | None:
        """Returns the source if this write copies a range of bytes over a whole memory."""
        if self.operator is not aten.copy_.default or not self.replaces_content():
            return None
        source, target = self.arguments["src"], self.results[0]
        return source if isinstance(source, View) and same_layout(source, target) else None

    def compute_digests(self) -> None:
        source = self.copied_view()
        if source and source.is_whole() and (last := source.last_write()):
            self.content, self.recipe = last.content, last.recipe
            return
        arguments = list(self.arguments.values())
        if self.replaces_content():
            arguments[0] = (self.results[0].dtype, self.results[0].size)
        self.content = hash((self.operator, self.draw, _digest(arguments, "content")))
        self.recipe = hash((self.operator, _digest(arguments, "recipe")))


def same_layout(a: View, b: View) -> bool:
    """Returns whether a copy between the views is a copy of one range of bytes."""
    if a.dtype != b.dtype or a.shape != b.shape or not a.is_dense():
        return False
    return all(x == y or n == 1 for x, y, n in zip(a.strides, b.strides, a.shape, strict=True))


def bytes_of(tensor: Any) -> bytes:
    """Returns the whole storage of a real CPU tensor."""
    storage = tensor.untyped_storage()
    return ctypes.string_at(storage.data_ptr(), storage.nbytes())


def _digest(value: Any, member: str) -> Any:
    if isinstance(value, View):
        plain = value.is_whole() and value.is_contiguous()
        layout = value.size if plain else (value.shape, value.strides, value.offset)
        return getattr(value.last_write(), member, 0), value.dtype, layout
    if isinstance(value, (list, tuple)):
        return tuple(_digest(item, member) for item in value)
    if isinstance(value, torch.Tensor):
        return value.dtype, bytes_of(value)
    if isinstance(value, (int, float)):
        return f"{value:.6g}"  # Two formulas for one bound differ in their last digits.
    return None if isinstance(value, torch.Generator) else str(value)


def needed_writes(views: list[View]) -> list[Write]:
    """Returns the writes that the views' values depend on, in program order."""
    needed: dict[int, Write] = {}
    visited: set[tuple[int, int]] = set()
    pending = list(views)
    while pending:
        view = pending.pop()
        for version in range(view.version, 0, -1):
            if (id(view.memory), version) in visited:
                break
            visited.add((id(view.memory), version))
            write = view.memory.writes[version - 1]
            needed[id(write)] = write
            pending += write.reads()
            if write.replaces_content():
                break
    return sorted(needed.values(), key=lambda write: write.serial)


def inputs_read(writes: list[Write]) -> list[Memory]:
    return [view.memory for write in writes for view in write.reads() if view.memory.is_input]


def reads_input(writes: list[Write]) -> bool:
    return bool(inputs_read(writes))


def first_draw(writes: list[Write]) -> Write | None:
    return next((write for write in writes if write.draw is not None), None)


def evaluated_bytes(writes: list[Write]) -> int:
    """Returns the memory that `evaluate` allocates for these writes."""
    return sum(memory.size for memory in {v.memory for write in writes for v in write.results})


def evaluate(views: list[View]) -> list[Any]:
    """Returns real CPU tensors for views whose writes draw nothing and read no unknown input."""
    storages: dict[Memory, Any] = {}

    def real(view: View) -> Any:
        if view.memory not in storages:
            zeros = torch.zeros(view.memory.size, dtype=torch.uint8)
            known = view.memory.value
            storages[view.memory] = zeros.untyped_storage() if known is None else known
        return view.on(storages[view.memory])

    for write in needed_writes(views):
        arguments = mapped(write.arguments, View, real)
        arguments = mapped(arguments, torch.device, lambda _: torch.device("cpu"))
        results = found(call(write.operator, arguments), torch.Tensor)
        for view, result in zip(write.results, results, strict=False):
            if real(view).data_ptr() != result.data_ptr():
                real(view).copy_(result)
    return [real(view) for view in views]


def call(operator: Any, arguments: dict[str, Any], implementation: Any = None) -> Any:
    """Calls an operator, or another implementation of it, with a value for each parameter."""
    schema = operator._schema.arguments
    positional = [arguments[p.name] for p in schema if not p.kwarg_only]
    keywords = {p.name: arguments[p.name] for p in schema if p.kwarg_only}
    return (implementation or operator)(*positional, **keywords)
