"""The checkpoint file and the PEFT adapter folder.

A checkpoint is one safetensors file. Its tensors are named `adapter/NAME`, `exp_avg/NAME` and
`exp_avg_sq/NAME`, where NAME is the tensor's name in a PEFT adapter. Its only metadata entry,
`warpsmith`, is a JSON object with `format` and the fields of `Metadata`.
"""

import json
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path

import safetensors
import safetensors.torch
import torch

from warpsmith_engine.train.errors import BadRequestError

FORMAT = 1
MOMENTS = ("exp_avg", "exp_avg_sq")

Tensors = dict[str, torch.Tensor]


@dataclass(frozen=True)
class Metadata:
    step: int
    adam_steps: int
    base: str
    architecture: str
    lora_rank: int
    lora_alpha: float
    target_modules: list[str]


@dataclass(frozen=True)
class Checkpoint:
    metadata: Metadata
    adapter: Tensors
    moments: dict[str, Tensors]

    @staticmethod
    def read(path: Path) -> "Checkpoint":
        try:
            with safetensors.safe_open(path, framework="pt") as file:
                fields = json.loads((file.metadata() or {})["warpsmith"])
                if (number := fields.pop("format")) != FORMAT:
                    raise BadRequestError(
                        f"the checkpoint {path} has format {number}, but this release reads "
                        f"format {FORMAT}; use the release that wrote it"
                    )
                keys = file.keys()
                names = [key.removeprefix("adapter/") for key in keys if key.startswith("adapter/")]
                parts = {
                    part: {name: file.get_tensor(f"{part}/{name}") for name in names}
                    for part in ("adapter", *MOMENTS)
                }
            return Checkpoint(Metadata(**fields), parts.pop("adapter"), parts)
        except OSError as error:
            raise BadRequestError(f"cannot read the checkpoint {path}: {error}") from error
        except (safetensors.SafetensorError, KeyError, TypeError, ValueError) as error:
            raise BadRequestError(
                f"{path} is damaged or is not a checkpoint of a language model: {error}"
            ) from error

    def check_fits(self, architecture: str, shapes: dict[str, tuple[int, ...]]) -> None:
        """Refuses a model of another architecture, or one whose adapter has other shapes."""
        saved = self.metadata
        if saved.architecture != architecture:
            raise BadRequestError(
                f"the checkpoint is for the architecture {saved.architecture} ({saved.base}), "
                f"not for {architecture}; use the base model that it was trained on"
            )
        if shapes != {name: tuple(each.shape) for name, each in self.adapter.items()}:
            raise BadRequestError(
                "the checkpoint's adapter has other layers or sizes than this base model; "
                f"it was trained on {saved.base}"
            )

    def write(self, path: Path) -> None:
        if path.is_dir():
            raise BadRequestError(f"{path} is a folder; a checkpoint is one file")
        parts = {"adapter": self.adapter, **self.moments}
        tensors = {f"{part}/{name}": each for part in parts for name, each in parts[part].items()}
        metadata = json.dumps({"format": FORMAT, **asdict(self.metadata)})
        with _staged(path) as staging:
            staging.write_bytes(safetensors.torch.save(tensors, {"warpsmith": metadata}))

    def write_adapter(self, folder: Path) -> None:
        """Writes the two files of a PEFT adapter into an existing folder."""
        saved = self.metadata
        config = {
            "peft_type": "LORA",
            "task_type": "CAUSAL_LM",
            "base_model_name_or_path": saved.base,
            "r": saved.lora_rank,
            "lora_alpha": saved.lora_alpha if saved.lora_alpha % 1 else int(saved.lora_alpha),
            "lora_dropout": 0.0,
            "bias": "none",
            "target_modules": saved.target_modules,
            "inference_mode": True,
        }
        (folder / "adapter_config.json").write_text(json.dumps(config, indent=2) + "\n")
        weights = safetensors.torch.save(self.adapter, {"format": "pt"})
        (folder / "adapter_model.safetensors").write_bytes(weights)


@contextmanager
def new_folder(path: Path) -> Iterator[Path]:
    """Yields an empty folder that becomes `path` if the block succeeds."""
    if path.exists() and (not path.is_dir() or any(path.iterdir())):
        raise BadRequestError(f"{path} exists and is not an empty folder; choose another path")
    with _staged(path) as staging:
        staging.mkdir()
        yield staging


@contextmanager
def _staged(path: Path) -> Iterator[Path]:
    """Yields a temporary path, and then syncs it and renames it to `path`."""
    path = path.resolve()
    staging = path.with_name(f".{path.name}.{os.getpid()}.partial")
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        yield staging
        for each in (*staging.rglob("*"), staging):
            _sync(each)
        staging.replace(path)
        _sync(path.parent)
    except (PermissionError, NotADirectoryError, FileExistsError) as error:
        raise BadRequestError(f"cannot write {path}: {error}") from error
    finally:
        if staging.is_dir():
            shutil.rmtree(staging)
        elif staging.exists():
            staging.unlink()


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
