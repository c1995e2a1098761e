"""Writes a candidate that follows its task's reference line by line, in a given schedule.

A small model can learn this form from a thousand tasks, unlike the fusion generator's:

- Each operator is one statement, which has the reference's name for its result.
- The schedule is one piece of text that does not depend on the operators.
- Every kernel takes all buffers and dimensions, so its parameters do not depend on its body.
- The launch plan comes last.

A source is a list of pieces, and each distinct piece becomes one token of the model.
"""

import dataclasses
from collections.abc import Sequence

from warpsmith_engine.distill.operators import ELEMENTWISE, REDUCTIONS
from warpsmith_engine.distill.schedules import (
    EACH_ELEMENT,
    EACH_RESULT,
    LAUNCHES,
    MAX_FLOAT4_READS,
    ONE_ACCUMULATOR,
    Schedule,
)
from warpsmith_engine.distill.shapes import Shape, UnsupportedError, broadcast_index, product
from warpsmith_engine.distill.steps import Gather, Library, Map, Program, Reduce

Pieces = list[str]

# The element-wise kernels of a task with a reduction have this schedule.
_DEFAULT_RUNS = {"host": Schedule("run", 256), "cuda": Schedule("run", 4, float4=True)}
_ELEMENTWISE_LOCALS = {"i", "size", "load", "read", "load4", "store"}
_REDUCTION_LOCALS = {
    *("j", "t", "outer", "inner", "result", "start", "results", "slots", "lane", "tiles", "column"),
    *("each", "merge", "each_result", "value", "rest", "sum", "top", "bottom", "seen", "mean"),
    *("squares", "raw_squares", "reciprocal", "residue", "running", "at_least_zero"),
}
_GATHER_LOCALS = {"a", "c", "n", "o", "r", "s"}


def definition(name: str) -> str:
    """Returns the piece with which the statement for a step begins."""
    return f"const float {name} = "


def argument(name: str) -> str:
    """Returns the piece for a buffer among a launch's arguments."""
    return f"{name}, "


def write_candidate(program: Program, schedule: Schedule, device: str) -> Pieces:
    """Raises UnsupportedError if the task uses a name that the kernels need for a variable."""
    kinds = {type(step) for step in program.steps.values()}
    taken = _ELEMENTWISE_LOCALS | (_REDUCTION_LOCALS if Reduce in kinds else set())
    taken |= _GATHER_LOCALS if Gather in kinds else set()
    names = {*program.inputs, program.output, *program.dimensions, *program.steps}
    if clashes := sorted(names & taken):
        raise UnsupportedError(f"the kernels need the name `{clashes[0]}` for a variable")
    return _Writer(program, schedule, device).write()


def _loop(schedule: Schedule, load: Pieces, permuted: bool = False) -> str:
    """Returns the schedule's source, with scalar loads if `load` does not allow vector loads."""
    if permuted or sum(piece.startswith("read(") for piece in load) > MAX_FLOAT4_READS:
        schedule = dataclasses.replace(schedule, float4=False)
    return schedule.loop()


class _Writer:
    def __init__(self, program: Program, schedule: Schedule, device: str) -> None:
        self._program, self._schedule, self._device = program, schedule, device
        self._buffers = {name: name for name in program.inputs}
        self._temps: dict[str, Shape] = {}
        self._bodies: list[Pieces] = []
        self._launches: list[Pieces | int] = []  # A number stands for the kernel of that body.

    def write(self) -> Pieces:
        program = self._program
        self._compute(program.result, program.output)
        written = [*self._temps, program.output]
        parameters = [f"const float* __restrict__ {name}, " for name in program.inputs]
        parameters += [f"float* __restrict__ {name}, " for name in written]
        sizes = ", ".join(f"long {name}" for name in program.dimensions) or "long"
        parameters.append(f"{sizes}) {{\nauto load = [&](long i, auto read) {{\n")
        arguments = [argument(name) for name in (*program.inputs, *written)]
        arguments.append((", ".join(program.dimensions) or "0") + '"}\n')

        pieces: Pieces = []
        for number, body in enumerate(self._bodies):
            pieces += [
                f"__global__ __attribute__((flatten)) void kernel{number}(",
                *parameters,
                *body,
            ]
        if self._temps:
            pieces.append("/* warpsmith\ntemps:\n")
        for name, shape in self._temps.items():
            pieces += [f'  {name}: {{dtype: float32, shape: "', ", ".join(shape) + '"}\n']
        pieces.append("launches:\n" if self._temps else "/* warpsmith\nlaunches:\n")
        geometry = LAUNCHES[self._device]
        for launch in self._launches:
            if isinstance(launch, int):
                launch = [f'  - {{kernel: kernel{launch}, {geometry}, args: "', *arguments]
            pieces += launch
        return [*pieces, "*/\n"]

    def _temp(self, name: str, shape: Shape) -> str:
        self._temps[f"{name}_buffer"] = shape or ("1",)
        return f"{name}_buffer"

    def _buffer(self, name: str) -> str:
        """Returns the buffer that holds a tensor, and adds the launches that fill it."""
        if name not in self._buffers:
            self._compute(name, None)
        return self._buffers[name]

    def _compute(self, name: str, target: str | None) -> None:
        """Adds the launches that write a step's result to `target`, or else to a new temp."""
        step = self._program.steps[name]
        if isinstance(step, Library):
            self._library(step, target)
            if target and self._buffers[name] != target:
                self._kernel(name, target)
        else:
            self._buffers[name] = self._kernel(name, target)

    def _library(self, step: Library, target: str | None) -> None:
        first, *others = step.operands
        shape, own = step.shape, self._program.shape(first)
        if step.operator == "mm" and len(shape) != 2:  # The routine takes only matrices.
            matrix = self._temp(f"{step.name}_rows", (product(own[:-1]), own[-1]))
            operands, target = [self._kernel(first, matrix)], None
            shape = (product(shape[:-1]), shape[-1])
        else:
            operands = [self._shaped_buffer(first)]
        *listed, last = [*operands, *map(self._shaped_buffer, others)]
        self._buffers[step.name] = out = target or self._temp(step.name, shape)
        launch = [f'  - {{op: {step.operator}, args: "', *map(argument, listed), last]
        self._launches.append([*launch, '", out: ', out, f"{step.settings}}}\n"])

    def _shaped_buffer(self, name: str) -> str:
        """Returns a buffer that has the tensor's rank, which the result of `mm` may lack."""
        buffer, shape = self._buffer(name), self._program.shape(name)
        if len(self._temps.get(buffer, shape)) == len(shape):
            return buffer
        return self._kernel(name, self._temp(f"{name}_copy", shape))

    def _cone(self, name: str) -> tuple[list[str], list[str]]:
        """Returns the element-wise steps that `name` needs, and the other steps that they read.

        Both are in the reference's order, and they leave out what a buffer holds already.
        """
        needed, steps = {name}, self._program.steps
        for step in reversed(steps.values()):
            if step.name in needed and step.name not in self._buffers and isinstance(step, Map):
                needed.update(one for one in step.operands if isinstance(one, str))
        missing = [one for one in steps if one in needed and one not in self._buffers]
        maps = [one for one in missing if isinstance(steps[one], Map)]
        return maps, [one for one in missing if one not in maps]

    def _fuses(self, name: str, space: Shape) -> bool:
        """Returns whether a kernel over the elements of `space` can compute this step itself."""
        step = self._program.steps[name]
        if isinstance(step, Reduce) and len(step.shape) == len(space):
            return space in (step.shape, self._program.shape(step.operand))
        return isinstance(step, Gather) and step.shape == space

    def _kernel(self, name: str, target: str | None) -> str:
        """Adds a kernel that writes the tensor `name`, and returns the buffer that it writes."""
        steps, space = self._program.steps, self._program.shape(name)
        anchors = self._cone(name)[1]
        fused = steps[anchors.pop()] if anchors and self._fuses(anchors[-1], space) else None
        for anchor in anchors:
            self._buffer(anchor)
        if isinstance(fused, Gather):
            for operand in fused.operands:
                self._buffer(operand)
        if isinstance(fused, Reduce):
            body = self._reduction(fused, space)
        else:
            own = self._schedule.method == "run"
            schedule = self._schedule if own else _DEFAULT_RUNS[self._device]
            body = self._load(name, space)
            body += [f"const long size = {product(space)};\n", _loop(schedule, body)]
        target = target or self._temp(name, space)
        if isinstance(fused, Reduce):
            body += self._statements(name, space)
            body += [f"{target}[i] = ", *self._operand(name, space), ";\n});\n}\n}\n"]
        else:
            body.append(f"store({target});\n}}\n")
        self._launches.append(len(self._bodies))
        self._bodies.append(body)
        return target

    def _load(self, name: str, space: Shape) -> Pieces:
        """Returns the body of the lambda `load`, which computes one element of `name`."""
        return [*self._statements(name, space), "return ", *self._operand(name, space), ";\n};\n"]

    def _reduction(self, step: Reduce, space: Shape) -> Pieces:
        """Returns a kernel's body up to the opening of the loop that stores its results."""
        for needed in (*self._cone(step.operand)[1], *(name for name, _ in step.affine)):
            self._buffer(needed)
        reduction, (outer, size, inner) = REDUCTIONS[step.operator], step.view
        sequential = step.operator == "cumsum" and self._schedule.cooperative
        permute = [f"i = {step.permutation};\n"] if step.permutation else []
        per_element = reduction.keeps_shape or space != step.shape
        statistics = (self._schedule.one_pass and reduction.one_pass) or reduction.statistics
        load = [*permute, *self._load(step.operand, self._program.shape(step.operand))]
        loop = _loop(ONE_ACCUMULATOR if sequential else self._schedule, load, bool(permute))
        # With this comment, rows and columns get different tokens for one schedule. RL can then
        # change the odds of a schedule for rows without changing them for columns.
        layout = "adjacent" if inner == "1" else "`inner` apart"
        return [
            *load,
            *(f"const long outer = {outer}, ", f"size = {size}, ", f"inner = {inner};\n"),
            f"// The elements of one result are {layout}.\n{loop}",
            statistics + (EACH_ELEMENT if per_element else EACH_RESULT),
            *permute,
        ]

    def _statements(self, name: str, space: Shape) -> Pieces:
        """Returns one statement for each step that `name` needs and that no buffer holds."""
        maps, anchors = self._cone(name)
        pieces = []
        for step in self._program.steps.values():
            if step.name in maps or step.name in anchors:
                assert not isinstance(step, Library)
                pieces += [definition(step.name), *self._expression(step, space)]
        return pieces

    def _expression(self, step: Map | Reduce | Gather, space: Shape) -> Pieces:
        pieces: Sequence[str]
        if isinstance(step, Gather):
            buffers = {f"{{{k}}}": self._buffers[one] for k, one in enumerate(step.operands)}
            pieces = [buffers.get(piece, piece) for piece in step.expression]
        elif isinstance(step, Reduce):
            pieces = [REDUCTIONS[step.operator].result]
            for symbol, (name, shape) in zip((" * ", " + "), step.affine, strict=False):
                pieces += [symbol, self._buffers[name], f"[{broadcast_index(shape, space)}]"]
        else:
            *before, after = ELEMENTWISE[step.operator]
            pieces = []
            for text, operand in zip(before, step.operands, strict=True):
                pieces += [text, *self._operand(operand, space)]
            return [*filter(None, pieces), f"{after};\n"]
        return [*pieces[:-1], f"{pieces[-1]};\n"]

    def _operand(self, operand: str | float, space: Shape) -> Pieces:
        if not isinstance(operand, str):
            return [f"{operand!r}f"]
        if operand not in self._buffers:
            return [operand]
        index = broadcast_index(self._program.shape(operand), space)
        buffer = self._buffers[operand]
        return [f"read({buffer}, i)"] if index == "i" else [buffer, f"[{index}]"]
