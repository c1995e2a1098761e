"""Reads element-wise tasks from a suite file and translates their references to CUDA."""

import ast
from dataclasses import dataclass
from pathlib import Path

import yaml

from warpsmith_engine.errors import InputError

_OPERATORS = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*", ast.Div: "/"}
_FUNCTIONS = {
    "torch.abs": "fabsf({})",
    "torch.exp": "expf({})",
    "torch.maximum": "fmaxf({}, {})",
    "torch.minimum": "fminf({}, {})",
    "torch.relu": "fmaxf({}, 0.0f)",
    "torch.tanh": "tanhf({})",
}


@dataclass(frozen=True)
class ElementwiseTask:
    name: str
    reference: str
    inputs: tuple[str, ...]
    expression: str
    """The value of `y[i]` in CUDA."""


def to_cuda(node: ast.expr, nested: bool = False) -> str:
    """Returns the CUDA expression for one element. Raises InputError for another operation."""
    match node:
        case ast.Name(id=name):
            return f"{name}[i]"
        case ast.Constant(value=int() | float() as value):
            return f"{float(value)}f"
        case ast.BinOp(left=left, op=operator, right=right) if type(operator) in _OPERATORS:
            text = f"{to_cuda(left, True)} {_OPERATORS[type(operator)]} {to_cuda(right, True)}"
            return f"({text})" if nested else text
        case ast.Call(func=function, args=arguments, keywords=[]):
            form = _FUNCTIONS.get(ast.unparse(function), "")
            if form and form.count("{}") == len(arguments):
                return form.format(*map(to_cuda, arguments))
    known = ", ".join([*_OPERATORS.values(), *_FUNCTIONS])
    raise InputError(f"the tiny model cannot write `{ast.unparse(node)}`; it knows {known}")


def load_tasks(suite: Path) -> list[ElementwiseTask]:
    """Returns the tasks of a suite that has passed `warpsmith lint --static`."""
    tasks = []
    for task in yaml.safe_load(suite.read_bytes())["tasks"]:
        buffers = [*task["inputs"].values(), *task["outputs"].values()]
        flat = all(one["dtype"] == "float32" and one["shape"] == ["n"] for one in buffers)
        match ast.parse(task["reference"]).body:
            case [ast.FunctionDef(body=[ast.Return(value=ast.expr() as value)])] if (
                flat and list(task["outputs"]) == ["y"] and "scalars" not in task
            ):
                inputs = tuple(task["inputs"])
                tasks.append(ElementwiseTask(task["id"], task["reference"], inputs, to_cuda(value)))
            case _:
                raise InputError(
                    f"task {task['id']}: the tiny model needs float32 buffers of shape [n], one "
                    "output `y`, no scalars, and a reference that is one `return` statement"
                )
    return tasks
