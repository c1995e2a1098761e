"""Turns a checkpoint of the training engine into a folder that transformers and PEFT load.

    python -m warpsmith_engine.export CHECKPOINT OUT [--merge] [--base BASE]

OUT holds the base's tokenizer files and a PEFT adapter. With --merge, and for a checkpoint of full
training, it holds a plain model instead of the adapter. A plain model is saved in float32, because
bfloat16 would round small updates away. The exit status is 2 for bad input and 1 for other errors.
"""

import argparse
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import torch
from peft import PeftModel

from warpsmith_engine.models import load_model
from warpsmith_engine.train.base_files import copy_tokenizer
from warpsmith_engine.train.checkpoint import WEIGHTS, Checkpoint
from warpsmith_engine.train.errors import BadRequestError, classify
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Layout
from warpsmith_engine.train.model_folder import ModelFolder, write_adapter
from warpsmith_engine.train.staging import GroupFolder, new_folder
from warpsmith_engine.train.weight_export import write_model


def export(path: Path, out: Path, merge: bool, base: str | None) -> None:
    """Writes `out` completely or not at all."""
    checkpoint = Checkpoint.open(path)
    base = base or checkpoint.metadata.base
    if Path(base).is_dir():
        base = str(Path(base).absolute())
    with new_folder(out) as folder:
        layout = Layout.read(base, checkpoint.metadata.chat_template)
        checkpoint.check_fits(layout)
        metadata = replace(checkpoint.metadata, base=base)
        saved = partial(checkpoint.tensor, "policy", WEIGHTS)
        if metadata.full:
            _write_model(folder, base, layout, saved)
        else:
            adapted = layout.adapting(metadata.target_modules).with_rows(metadata.token_ids)
            shapes = adapted.adapter_shapes(metadata.lora_rank) | adapted.row_shapes
            write_adapter(folder, metadata, {name: saved(name) for name in shapes})
        if merge and not metadata.full:
            model = load_model(base, "float32", torch.device("cpu"))
            adapted = PeftModel.from_pretrained(model, folder, torch_device="cpu")
            merged = adapted.merge_and_unload()
            for adapter_file in list(folder.iterdir()):
                adapter_file.unlink()
            _write_model(folder, base, layout, lambda name: merged.get_parameter(name).detach())
        copy_tokenizer(base, folder, metadata.chat_template, metadata.stop_tokens)


def _write_model(
    folder: Path, base: str, layout: Layout, whole: Callable[[str], torch.Tensor]
) -> None:
    model, alone = ModelFolder(base, torch.float32), Group(torch.device("cpu"))
    write_model(GroupFolder(folder, [0]), model, layout.shapes, torch.float32, whole, alone)


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="python -m warpsmith_engine.export",
        description="Write a checkpoint as a PEFT adapter or as a plain transformers model.",
    )
    parser.add_argument("checkpoint", type=Path, help="what the training engine saved")
    parser.add_argument("out", type=Path, help="folder to create; it may exist if it is empty")
    parser.add_argument("--merge", action="store_true", help="merge the adapter into the base")
    parser.add_argument("--base", help="folder or hub name of the base model, if it has moved")
    options = parser.parse_args(arguments)
    try:
        export(options.checkpoint, options.out, options.merge, options.base)
    except Exception as error:
        failure = classify(error)
        print("error:", " ".join(str(failure).split()), file=sys.stderr)
        return 2 if isinstance(failure, BadRequestError) else 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
