"""A PEFT adapter that a model list names as its `base`, in a folder or on the hub."""

import json
import math
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from transformers.utils import cached_file

from warpsmith_engine.errors import InputError

CONFIG_FILE, WEIGHTS_FILE = "adapter_config.json", "adapter_model.safetensors"
# These PEFT options change the computation without adding tensors that would reveal them.
_UNSUPPORTED_OPTIONS = (
    "use_dora",
    "rank_pattern",
    "alpha_pattern",
    "layer_replication",
    "alora_invocation_tokens",
    "target_parameters",
)


def find_file(base: str, name: str) -> str | None:
    path: str | None = cached_file(base, name, _raise_exceptions_for_missing_entries=False)
    return path


def lora_size(config: object) -> tuple[int, float]:
    """Returns the rank and the scale of a plain LoRA adapter, or raises ValueError."""
    if not isinstance(config, dict) or config.get("peft_type") != "LORA":
        raise ValueError("peft_type is not LORA")
    for option in _UNSUPPORTED_OPTIONS:
        if config.get(option):
            raise ValueError(f"{option} is not supported")
    rank, alpha = config.get("r"), config.get("lora_alpha")
    if not isinstance(rank, int) or rank < 1 or not isinstance(alpha, int | float):
        raise ValueError("r must be a positive integer and lora_alpha a number")
    return rank, alpha / (math.sqrt(rank) if config.get("use_rslora") else rank)


@dataclass(frozen=True)
class PeftFolder:
    name: str
    config: dict[str, Any]
    base: str
    """The adapter was trained on this model."""

    @staticmethod
    def find(name: str) -> "PeftFolder | None":
        """Returns None for a whole model, and for a name that `load_config` will reject."""
        try:
            path = None if find_file(name, "config.json") else find_file(name, CONFIG_FILE)
        except (OSError, ValueError):
            return None
        if path is None:
            return None
        try:
            config = json.loads(Path(path).read_bytes())
            base = config["base_model_name_or_path"]
            beside = Path(name).absolute().parent / base
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise InputError(
                f"the adapter '{name}' names no base model; write its folder or its name on the "
                f"hub as base_model_name_or_path in {CONFIG_FILE}"
            ) from error
        # PEFT records the path as it was given, which is relative to an unknown working directory.
        return PeftFolder(name, config, str(beside) if beside.is_dir() else base)

    def folder(self) -> Path:
        """Returns the local folder of both files, after downloading them if necessary."""
        if path := find_file(self.name, WEIGHTS_FILE):
            return Path(path).parent
        raise InputError(
            f"the adapter '{self.name}' has no {WEIGHTS_FILE}; save it again with `save_pretrained`"
        )
