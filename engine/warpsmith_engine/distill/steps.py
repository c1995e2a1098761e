"""The kinds of step that a reference consists of. A step defines the tensor `name`."""

from dataclasses import dataclass

from warpsmith_engine.distill.shapes import Shape


@dataclass(frozen=True)
class Map:
    """An element-wise operator. Its operands broadcast."""

    name: str
    shape: Shape
    operator: str
    operands: tuple[str | float, ...]


@dataclass(frozen=True)
class Reduce:
    """An operator that needs statistics over the middle axis of its operand's `view`."""

    name: str
    shape: Shape
    operator: str
    operand: str
    view: Shape
    """These are the three extents `outer`, `size` and `inner`."""
    affine: tuple[tuple[str, Shape], ...] = ()
    """These are a norm's weight and bias, each with the shape in which it broadcasts."""
    permutation: str = ""
    """If `view` reorders axes, this expression maps its index `i` to the operand's index."""


@dataclass(frozen=True)
class Gather:
    """An operator that reads its operands at other indices, such as a transpose or a pooling."""

    name: str
    shape: Shape
    operands: tuple[str, ...]
    expression: tuple[str, ...]
    """These pieces compute the element `i`. The piece `{0}` stands for the first operand."""


@dataclass(frozen=True)
class Library:
    """A matrix product or a convolution, which a launch plan leaves to PyTorch's libraries."""

    name: str
    shape: Shape
    operator: str
    operands: tuple[str, ...]
    settings: str = ""


Step = Map | Reduce | Gather | Library


@dataclass(frozen=True)
class Program:
    inputs: dict[str, Shape]
    output: str
    dimensions: tuple[str, ...]
    steps: dict[str, Step]
    """The steps are in the order of the reference."""
    result: str
    """This is the tensor that the output receives."""

    def shape(self, name: str) -> Shape:
        return self.inputs[name] if name in self.inputs else self.steps[name].shape
