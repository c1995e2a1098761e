"""Writes the computation of a random tensor as the lines of an input's `draw` function.

This covers what no distribution describes, such as quantized weights and a router's choices. Each
random operation has a seed of its own, so two inputs that share one stay consistent.
"""

from __future__ import annotations

from typing import Any

import torch

from warpsmith.importer.constants import Recipe, View
from warpsmith.importer.lowering import Line, literal
from warpsmith.importer.operations import SAME, Emitter


class _ViewEmitter(Emitter):
    def value(self, argument: Any) -> Any:
        if isinstance(argument, View):
            return [self.names[argument]]
        if isinstance(argument, torch.Tensor):
            return literal(argument, self)
        return super().value(argument)  # type: ignore[no-untyped-call]


def content_of(recipe: Recipe, dtype: Any) -> dict[str, Any]:
    """Returns an `init` whose `then` is a list of lines. Raises Unusable if a step has no text."""
    names: dict[View, str] = {}
    emitter = _ViewEmitter(names, {}, "x")
    lines: list[Line] = []
    for number, step in enumerate(recipe.steps):
        args, kwargs = step.arguments
        if step.draw is not None:
            lines.append(["torch.manual_seed(seed + ", step.draw, ")"])
        function = torch.ops.aten.reshape.default if step.name == "view" else step.function
        kwargs = {name: value for name, value in kwargs.items() if name != "generator"}
        pieces = (
            emitter.value(args[0]) if step.name in SAME else emitter.call(function, args, kwargs)
        )
        lines.append([f"step{number} = ", *pieces])
        is_single = str(function._schema.returns[0].type) == "Tensor" and len(step.results) == 1
        for place, view in enumerate(step.results):
            names[view] = f"step{number}" + ("" if is_single else f"[{place}]")
    lines.append([f"return {names[recipe.result]}"])
    if dtype.is_floating_point:
        return {"kind": "normal", "then": lines}
    kind = {"kind": "mask"} if dtype == torch.bool else {"kind": "integer", "low": 0, "high": 1}
    return kind | {"then": lines}
