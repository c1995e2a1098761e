"""Turns a policy's weights into the files that inference servers load."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import safetensors.torch
import torch
from transformers.core_model_loading import revert_weight_conversion
from transformers.utils import SAFE_WEIGHTS_INDEX_NAME, SAFE_WEIGHTS_NAME, cached_file

from warpsmith_engine.models import load_structure
from warpsmith_engine.peft_folder import CONFIG_FILE, WEIGHTS_FILE, find_file
from warpsmith_engine.train.adapters import Weights, served_adapter
from warpsmith_engine.train.base_files import copy_config
from warpsmith_engine.train.checkpoint import Metadata
from warpsmith_engine.train.network import load_base

# Qwen3.5 stores its language model under this prefix, beside a vision encoder.
_NESTED_PREFIX = "model.language_model."


class ModelFolder:
    """The contents of a whole model's folder, named as in the base model's own files.

    transformers renames and stacks tensors when it loads a model, but a server expects the
    original ones.
    """

    def __init__(self, base: str, dtype: torch.dtype) -> None:
        self._base, self._dtype = base, dtype
        self._model = load_structure(base)
        self._files = _files_by_tensor(base)
        self._nested = any(name.startswith(_NESTED_PREFIX) for name in self._files)

    def stored(self, weights: Weights) -> Weights:
        """Converts parameters, named as in `Layout.shapes`, to contiguous tensors for the files."""
        kept = {name: each for name, each in weights.items() if self._nest(name) in self._files}
        others = {name: each for name, each in weights.items() if name not in kept}
        converted = kept | revert_weight_conversion(self._model, others)
        return {self._nest(name): each.contiguous() for name, each in converted.items()}

    def untrained(self) -> Iterator[tuple[str, torch.Tensor]]:
        """Yields the buffers, and the tensors that only a server uses, such as a vision encoder."""
        state = self._model.state_dict()
        buffers = {name: each for name, each in self._model.named_buffers() if name in state}
        copied = list(self.stored(buffers))
        if not self._files.keys() >= set(copied):
            loaded = load_base(self._base, self._dtype)
            yield from self.stored({name: loaded.get_buffer(name) for name in buffers}).items()
            copied = []
        # Older files leave out the decoder's prefix.
        prefix, own = f"{self._model.base_model_prefix}.", self.stored(state).keys()
        copied += sorted(self._ignored() - own - {name.removeprefix(prefix) for name in own})
        for name in copied:
            with safetensors.safe_open(self._files[name], "pt") as file:
                yield name, file.get_tensor(name)

    def write_config(self, folder: Path) -> None:
        copy_config(self._base, folder, self._dtype, type(self._model).__name__)

    def _nest(self, name: str) -> str:
        if self._nested and name not in self._files and not name.startswith(_NESTED_PREFIX):
            return re.sub(r"^model\.", _NESTED_PREFIX, name)
        return name

    def _ignored(self) -> set[str]:
        """Returns the base's tensors that transformers may skip, without quantized ones."""
        patterns = self._model._keys_to_ignore_on_load_unexpected or ()
        names = {name for name in self._files if any(re.search(each, name) for each in patterns)}
        quantized = getattr(self._model.config, "quantization_config", None)
        return {name for name in names if not quantized or ".visual." in name}


def _files_by_tensor(base: str) -> dict[str, Path]:
    """Returns nothing for a model that is not stored in safetensors files."""
    if path := find_file(base, SAFE_WEIGHTS_NAME):
        with safetensors.safe_open(path, "pt") as file:
            return dict.fromkeys(file.keys(), Path(path))
    if path := find_file(base, SAFE_WEIGHTS_INDEX_NAME):
        names = json.loads(Path(path).read_text())["weight_map"]
        files = {each: Path(cached_file(base, each) or each) for each in set(names.values())}
        return {name: files[each] for name, each in names.items()}
    return {}


def write_adapter(folder: Path, metadata: Metadata, weights: Weights, server: str = "") -> None:
    """Writes a float32 adapter in the layout that `server` loads, or else in PEFT's."""
    alpha = metadata.lora_alpha
    tensors, targets = served_adapter(weights, metadata, server)
    config = {
        "peft_type": "LORA",
        "task_type": "CAUSAL_LM",
        "base_model_name_or_path": metadata.base,
        "r": metadata.lora_rank,
        "lora_alpha": alpha if alpha % 1 else int(alpha),
        "lora_dropout": 0.0,
        "bias": "none",
        **targets,
        "inference_mode": True,
    }
    (folder / CONFIG_FILE).write_text(json.dumps(config, indent=2) + "\n")
    content = safetensors.torch.save(tensors, {"format": "pt"})
    (folder / WEIGHTS_FILE).write_bytes(content)
