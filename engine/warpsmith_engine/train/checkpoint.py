"""The checkpoint file.

A checkpoint is one safetensors file of float32 tensors named `ROLE/PART/NAME`. ROLE is `policy` or
`critic`, and PART is one of `PARTS`. NAME is the tensor's name in a PEFT adapter or, for the policy
of full training, in the model. The only metadata entry, `warpsmith`, is a JSON object with `format`
and the fields of `Metadata`.
"""

import json
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

import torch

from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.layout import Layout, Role
from warpsmith_engine.train.staging import new_file
from warpsmith_engine.train.tensor_file import Shapes, TensorFile, write_tensors

FORMAT = 1
WEIGHTS = "weights"
MOMENTS = ("exp_avg", "exp_avg_sq")
PARTS = (WEIGHTS, *MOMENTS)


@dataclass(frozen=True)
class Metadata:
    step: int
    updates: int
    # Adam's step count for each role that the checkpoint holds.
    adam_steps: dict[Role, int]
    base: str
    architecture: str
    full: bool
    lora_rank: int
    lora_alpha: float
    target_modules: list[str]


def write_checkpoint(
    path: Path, metadata: Metadata, shapes: dict[Role, Shapes], tensors: Iterable[torch.Tensor]
) -> None:
    """Writes `tensors`, which are ordered by role, then by part and then by name."""
    text = json.dumps({"format": FORMAT, **asdict(metadata)})
    with new_file(path) as staging:
        write_tensors(staging, {"warpsmith": text}, _file_shapes(shapes), tensors)


@dataclass(frozen=True)
class Checkpoint:
    """A checkpoint's header. Tensors are read on demand."""

    metadata: Metadata
    file: TensorFile

    @staticmethod
    def open(path: Path) -> "Checkpoint":
        try:
            file = TensorFile.open(path)
            fields = dict(json.loads(file.metadata["warpsmith"]))
            if (number := fields.pop("format")) != FORMAT:
                raise BadRequestError(
                    f"the checkpoint {path} has format {number}, but this release reads "
                    f"format {FORMAT}; use the release that wrote it"
                )
            return Checkpoint(Metadata(**fields), file)
        except OSError as error:
            raise BadRequestError(f"cannot read the checkpoint {path}: {error}") from error
        except (KeyError, TypeError, ValueError) as error:
            raise BadRequestError(
                f"{path} is damaged or is not a checkpoint of a language model: {error}"
            ) from error

    def check_fits(self, layout: Layout) -> None:
        """Refuses a model of another architecture, or one whose tensors have other shapes."""
        saved = self.metadata
        if saved.architecture != layout.architecture:
            raise BadRequestError(
                f"the checkpoint is for the architecture {saved.architecture} ({saved.base}), "
                f"not for {layout.architecture}; use the base model that it was trained on"
            )
        shapes = layout.trainable_shapes(saved.full, "critic" in saved.adam_steps, saved.lora_rank)
        if _file_shapes(shapes) != self.file.shapes:
            raise BadRequestError(
                "the checkpoint has other layers or sizes than this base model; "
                f"it was trained on {saved.base}"
            )

    def tensor(self, role: Role, part: str, name: str) -> torch.Tensor:
        return self.file.tensor(f"{role}/{part}/{name}")

    def policy_weights(self) -> Iterator[tuple[str, torch.Tensor]]:
        prefix = f"policy/{WEIGHTS}/"
        for key in self.file.shapes:
            if key.startswith(prefix):
                yield key.removeprefix(prefix), self.file.tensor(key)


def _file_shapes(shapes: dict[Role, Shapes]) -> Shapes:
    return {
        f"{role}/{part}/{name}": shape
        for role in shapes
        for part in PARTS
        for name, shape in shapes[role].items()
    }
