"""Reads a task's reference as a sequence of steps with symbolic shapes.

It knows the operators of `warpsmith synthesize`, with their arguments as that command writes them.
"""

import ast
from collections.abc import Mapping, Sequence
from typing import Any

from warpsmith_engine.distill import gathers
from warpsmith_engine.distill.operators import ELEMENTWISE, REDUCTIONS
from warpsmith_engine.distill.shapes import (
    Shape,
    UnsupportedError,
    broadcast,
    grouped,
    product,
    windows,
)
from warpsmith_engine.distill.steps import Library, Map, Program, Reduce, Step
from warpsmith_engine.distill.tasks import Task, shape_of, timed_sizes

_INFIX = {ast.Add: "add", ast.Sub: "sub", ast.Mult: "mul", ast.Div: "div"}


def read_program(task: Task, device: str) -> Program:
    """Takes a task that has passed `warpsmith lint --static`. Raises UnsupportedError."""
    buffers = [*task["inputs"].values(), *task["outputs"].values()]
    plain = all(
        one.get("dtype") == "float32" and not {"strides", "present"} & set(one) for one in buffers
    )
    if not plain or len(task["outputs"]) != 1 or task.get("scalars"):
        raise UnsupportedError("a task needs contiguous float32 tensors, one output and no scalars")
    inputs = {name: shape_of(buffer) for name, buffer in task["inputs"].items()}
    [output] = task["outputs"]
    reader = _Reader(inputs, output)
    match ast.parse(task["reference"]).body:
        case [ast.FunctionDef(body=[*statements, ast.Return(value=ast.expr() as returned)])]:
            for statement in statements:
                reader.assign(statement)
            result = reader.value(returned, f"t{len(statements) + 1}")
        case _:
            raise UnsupportedError("a reference must be one function that ends with `return`")
    if result not in reader.steps:
        raise UnsupportedError("the reference computes nothing")
    return Program(inputs, output, tuple(sorted(timed_sizes(task, device))), reader.steps, result)


class _Reader:
    def __init__(self, inputs: Mapping[str, Shape], output: str) -> None:
        self.steps: dict[str, Step] = {}
        self._shapes, self._output = dict(inputs), output

    def assign(self, statement: ast.stmt) -> None:
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=value):
                if self.value(value, name) == name:
                    return
        raise UnsupportedError(f"`{ast.unparse(statement)}` is not supported")

    def value(self, node: ast.expr, name: str) -> Any:
        """Returns a tensor's name, a constant, or a list of them. A new tensor gets `name`."""
        operands: Sequence[ast.expr]
        match node:
            case ast.Name(id=known):
                return known
            case ast.Constant(value=constant):
                return constant
            case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() | float() as number)):
                return -number
            case ast.List(elts=elements):
                return [self.value(one, f"{name}_{k}") for k, one in enumerate(elements)]
            case ast.Call(func=ast.Attribute(value=tensor, attr="contiguous"), args=[]):
                return self.value(tensor, name)
            case ast.BinOp() if not any(map(self._is_tensor, ast.walk(node))):
                return ast.unparse(node).replace("//", "/")
            case ast.UnaryOp(op=ast.USub(), operand=operand):
                operator, operands = "neg", [operand]
            case ast.BinOp(left=left, op=op, right=right) if type(op) in _INFIX:
                operator, operands = _INFIX[type(op)], [left, right]
            case ast.Call(func=ast.Attribute(value=ast.Name(id="torch"), attr=operator)):
                operands = node.args
                if keywords := [ast.unparse(one) for one in node.keywords]:
                    tanh = operator == "gelu" and keywords == ["approximate='tanh'"]
                    operator = "gelu_tanh" if tanh else ""
            case _:
                operator, operands = "", []
        arguments = [self.value(one, f"{name}_{k}") for k, one in enumerate(operands)]
        step = self._step(name, operator, arguments)
        if step is None:
            raise UnsupportedError(f"`{ast.unparse(node)}` is not supported")
        self._add(step)
        return name

    def _is_tensor(self, node: ast.AST) -> bool:
        return isinstance(node, ast.Name) and node.id in self._shapes

    def _add(self, step: Step) -> None:
        if step.name in self._shapes or step.name == self._output:
            raise UnsupportedError(f"the name `{step.name}` is used for two tensors")
        self.steps[step.name], self._shapes[step.name] = step, step.shape

    def _step(self, name: str, operator: str, arguments: list[Any]) -> Step | None:
        shapes = self._shapes
        if operator in ELEMENTWISE:
            tensors = [shapes[one] for one in arguments if isinstance(one, str) and one in shapes]
            numbers = [one for one in arguments if type(one) in (int, float)]
            if len(tensors) + len(numbers) == len(arguments) == len(ELEMENTWISE[operator]) - 1:
                operands = (one if isinstance(one, str) else float(one) for one in arguments)
                return Map(name, broadcast(tensors), operator, tuple(operands))
            return None
        match operator, arguments:
            case "cat", [[str(x), str(y)], int(axis)] if x in shapes and y in shapes:
                return gathers.cat(name, x, y, shapes[x], axis % len(shapes[x]))
            case "matmul", [str(x), str(vector)] if len(shapes.get(vector, ())) == 1:
                self._add(Map(f"{name}_terms", shapes[x], "mul", (x, vector)))
                return _reduction(name, "sum", f"{name}_terms", shapes[x], [[-1], False])
            case _, [str(x), *others] if shapes.get(x):
                if operator in REDUCTIONS:
                    return _reduction(name, operator, x, shapes[x], others)
                return _gather(name, operator, x, shapes[x], others) or _library(
                    name, operator, x, shapes, others
                )
        return None


def _view(shape: Shape, first: int, end: int) -> Shape:
    return product(shape[:first]), product(shape[first:end]), product(shape[end:])


def _reduction(name: str, operator: str, x: str, shape: Shape, others: list[Any]) -> Reduce | None:
    rank = len(shape)

    def norm(view: Shape, axis: int, affine: list[str], permutation: str = "") -> Reduce:
        vector = (shape[axis], *["1"] * (rank - axis - 1))
        factors = tuple((one, vector) for one in affine)
        return Reduce(name, shape, operator, x, view, factors, permutation)

    match operator, others:
        case "softmax" | "log_softmax" | "cumsum", [int(axis)]:
            return Reduce(name, shape, operator, x, _view(shape, axis % rank, axis % rank + 1))
        case ("var" | "std", [[_, *_] as listed, True, bool(keep)]) | (
            "sum" | "mean" | "amax" | "amin" | "logsumexp",
            [[_, *_] as listed, bool(keep)],
        ):
            axes = sorted(axis % rank for axis in listed)
            first, end = axes[0], axes[-1] + 1
            result = (*shape[:first], *["1"] * (len(axes) * keep), *shape[end:])
            if len(axes) == end - first:
                return Reduce(name, result, operator, x, _view(shape, first, end))
        case "rms_norm", [[_], str(weight), 1e-5]:
            return norm(_view(shape, rank - 1, rank), rank - 1, [weight])
        case "layer_norm", [[_], str(weight), str(bias), 1e-5]:
            return norm(_view(shape, rank - 1, rank), rank - 1, [weight, bias])
        case "group_norm", [int(groups), str(weight), str(bias), 1e-5]:
            size = f"{grouped(product(shape[1:]))} / {groups}"
            return norm((product([shape[0], str(groups)]), size, "1"), 1, [weight, bias])
        case "instance_norm", [str(weight), str(bias), None, None, True, _, 1e-5, _]:
            return norm(_view(shape, 2, rank), 1, [weight, bias])
        case "batch_norm", [str(weight), str(bias), None, None, True, _, 1e-5, _]:
            if rank == 2:
                return norm(_view(shape, 0, 1), 1, [weight, bias])
            batch, channels, pixels = map(grouped, _view(shape, 1, 2))
            plane = f"i / {pixels} % {batch} * {channels} + i / {pixels} / {batch}"
            view = (shape[1], product([shape[0], *shape[2:]]), "1")
            return norm(view, 1, [weight, bias], f"({plane}) * {pixels} + i % {pixels}")
    return None


def _gather(name: str, operator: str, x: str, shape: Shape, others: list[Any]) -> Step | None:
    rank = len(shape)
    match operator, others:
        case "transpose", [int(axis), int(following)] if following % rank == axis % rank + 1:
            return gathers.transpose(name, x, shape, axis % rank)
        case "flip", [[int(axis)]]:
            return gathers.flip(name, x, shape, axis % rank)
        case "roll", [[int(shift)], [int(axis)]]:
            return gathers.roll(name, x, shape, axis % rank, shift)
        case "slice", [int(axis), 0, None, int(step)]:
            return gathers.strided_slice(name, x, shape, axis % rank, step)
        case "constant_pad_nd", [[int(before), int(after)], 0] if before == after > 0:
            return gathers.pad(name, x, shape, before)
        case "tril" | "triu", []:
            return gathers.triangle(name, x, shape, operator == "tril")
        case _, [list(sizes), list(strides), list(paddings)] if operator.startswith(
            ("avg_pool", "max_pool")
        ) and len(sizes) == len(strides) == len(paddings):
            window = list(zip(sizes, strides, paddings, strict=True))
            return gathers.pool(name, x, shape, operator.startswith("avg"), window)
    return None


def _library(
    name: str, operator: str, x: str, shapes: Mapping[str, Shape], others: list[Any]
) -> Library | None:
    shape = shapes[x]
    match operator, others:
        case "linear", [str(weight), str() | None as bias]:
            operands = (x, weight, *([bias] if bias else []))
            return Library(name, (*shape[:-1], shapes[weight][0]), operator, operands)
        case "matmul" | "bmm", [str(weight)] if len(shapes[weight]) == 2 + (operator == "bmm"):
            routine = "mm" if operator == "matmul" else operator
            return Library(name, (*shape[:-1], shapes[weight][-1]), routine, (x, weight))
        case _, [str(weight), str() | None as bias, list(strides), list(paddings), *rest] if (
            operator.startswith("conv") and len(strides) == len(paddings) == len(shape) - 2
        ):
            transposed, sizes = "transpose" in operator, shapes[weight][2:]
            depthwise = len(rest) == 2 and set(rest[0]) == {1} and not transposed
            if (rest and not depthwise) or not all(size.isdecimal() for size in sizes):
                return None
            axes = zip(shape[2:], map(int, sizes), strides, paddings, strict=True)
            extents = [(_upsampled if transposed else windows)(*axis) for axis in axes]
            settings = f', stride: "{_listed(strides)}", padding: "{_listed(paddings)}"'
            settings += f', groups: "{rest[1]}"' if rest else ""
            result = (shape[0], shapes[weight][transposed], *extents)
            return Library(name, result, operator, (x, weight, *([bias] if bias else [])), settings)
    return None


def _upsampled(extent: str, size: int, stride: int, padding: int) -> str:
    """Returns the extent of a transposed convolution's result."""
    return windows(product([extent, str(stride)]), 1 + stride + 2 * padding - size, 1, 0)


def _listed(numbers: Sequence[int]) -> str:
    return ", ".join(map(str, numbers))
