"""Maps an imported task back to its KernelBench problem, so that a ModelNew can be called on it.

The importer writes a binding into the task as JSON, and the recorder reads it. A label is the
problem's own name for a value: an argument of `forward` such as `x` or `pair[0]`, or a path in the
module such as `conv.weight`. A label without an entry is not an input of the task.
"""

from __future__ import annotations

import ast
import json
import operator
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from warpsmith.importer import protocols
from warpsmith.importer.problem import Problem

VERSION = 1
_ARITHMETIC = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.floordiv,
}


def _evaluate(node: ast.expr, dims: Mapping[str, int]) -> int:
    if isinstance(node, ast.Constant) and type(node.value) is int:
        return node.value
    if isinstance(node, ast.Name):
        return dims[node.id]
    if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.USub):
        return -_evaluate(node.operand, dims)
    if isinstance(node, ast.BinOp) and type(node.op) in _ARITHMETIC:
        left, right = _evaluate(node.left, dims), _evaluate(node.right, dims)
        return int(_ARITHMETIC[type(node.op)](left, right))
    raise ValueError(f"`{ast.unparse(node)}` is not an integer expression over the dimensions")


@dataclass(frozen=True)
class Source:
    """Names the task's input or scalar that supplies a value.

    A packed weight has an `offset`, which is an expression over the task's dimensions.
    """

    name: str
    offset: str | None = None

    def start(self, dims: Mapping[str, int]) -> int:
        """Returns the index of the value's first element in the input."""
        return _evaluate(ast.parse(self.offset or "0", mode="eval").body, dims)


def _read(entries: Mapping[str, Any]) -> dict[str, Source]:
    return {
        label: Source(entry) if isinstance(entry, str) else Source(*entry)
        for label, entry in entries.items()
    }


def _written(sources: Mapping[str, Source]) -> dict[str, Any]:
    return {
        label: source.name if source.offset is None else [source.name, source.offset]
        for label, source in sources.items()
    }


@dataclass(frozen=True)
class Binding:
    """`sizes` maps each of the problem's sizes that varies to the dimension that sets it.

    With `literal_sizes`, these sizes include the integers in `get_inputs` and `get_init_inputs`.
    With `evaluation`, the module is in evaluation mode. `Model.forward` changes the arguments
    whose labels are in `overwritten`, and does not return them. With `idle_draws`, it draws random
    numbers that change no output. With `dtype`, the module is cast to that type after its
    construction, and so are its floating-point arguments.
    """

    sizes: dict[str, str]
    literal_sizes: bool
    evaluation: bool
    arguments: dict[str, Source]
    state: dict[str, Source]
    outputs: list[str]
    dtype: str | None = None
    overwritten: list[str] = field(default_factory=list)
    idle_draws: bool = False
    times_weights: bool = False  # A solution's work on weights stays in the timed region.
    protocol: str = protocols.DEFAULT  # The evaluator adds the task's.
    # Each entry has a workload's `dims`, `rtol` and `atol`. Only the oracle reads them.
    tolerances: list[dict[str, Any]] = field(default_factory=list)

    @classmethod
    def of(cls, problem: Problem, task: Mapping[str, Any]) -> Binding:
        """Returns the binding of a task that the importer has made and checked."""
        sources = {name: Source(name) for name in [*task["inputs"], *task["scalars"]]}
        for name, (flat, offset) in task.get("packed_offsets", {}).items():
            sources[name] = Source(flat, str(offset))
        given = {*task["forward"], *task["scalars"]}
        labels = task["labels"].items()
        return cls(
            sizes=task["sizes"]({name: name for name in task["dims"]}),
            literal_sizes=problem.has_literal_sizes,
            evaluation=problem.evaluation,
            arguments={label: sources[name] for name, label in labels if name in given},
            # `Instance` prefixes a path that is also the name of an argument.
            state={
                label.removeprefix("self."): sources[name]
                for name, label in labels
                if name not in given
            },
            outputs=list(task["outputs"]),
            dtype=problem.dtype,
            overwritten=task["overwritten"],
            idle_draws=problem.has_idle_draws,
        )

    @classmethod
    def from_json(cls, text: str) -> Binding:
        """Raises ValueError if the text is not a binding of this release."""
        try:
            data = json.loads(text)
            if data["version"] != VERSION:
                raise ValueError(f"it has version {data['version']}, not {VERSION}")
            return cls(
                sizes=dict(data["sizes"]),
                literal_sizes=bool(data["literal_sizes"]),
                evaluation=bool(data["eval"]),
                arguments=_read(data["arguments"]),
                state=_read(data["state"]),
                outputs=list(data["outputs"]),
                dtype=data.get("dtype"),
                overwritten=list(data.get("overwritten", [])),
                idle_draws=bool(data.get("idle_draws")),
                times_weights="times_weights" in data,
                protocol=data.get("protocol", protocols.DEFAULT),
            )
        except (AttributeError, KeyError, TypeError, ValueError) as why:
            reason = f"{why} is missing" if isinstance(why, KeyError) else str(why)
            raise ValueError(f"the task's binding is invalid: {reason}; import it again") from None

    def to_json(self) -> str:
        """Returns the binding as one line."""
        return json.dumps(
            {
                "version": VERSION,
                "sizes": self.sizes,
                "literal_sizes": self.literal_sizes,
                "eval": self.evaluation,
                "arguments": _written(self.arguments),
                "state": _written(self.state),
                "outputs": self.outputs,
                **({"dtype": self.dtype} if self.dtype else {}),
                **({"overwritten": self.overwritten} if self.overwritten else {}),
                **({"idle_draws": True} if self.idle_draws else {}),
                **({"times_weights": True} if self.times_weights else {}),
                **({"tolerances": self.tolerances} if self.tolerances else {}),
            }
        )

    def problem(self, source: str, dims: Mapping[str, int]) -> tuple[Problem, dict[str, int]]:
        """Returns the parsed problem, and the sizes to build it with for a case. Nothing is run."""
        problem = Problem(source, "problem.py", evaluation=self.evaluation, dtype=self.dtype)
        if self.literal_sizes:
            problem.name_literal_sizes()
        return problem, {size: dims[dim] for size, dim in self.sizes.items()}
