"""Copies a base model's configuration and tokenizer into the folder of a trained model.

Saving them through transformers would rewrite them in its newest format, which older readers
reject or misread. Version 4, for example, ignores `rope_parameters` without a warning.
"""

import json
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import torch
from transformers import GenerationConfig

from warpsmith_engine.chat_format import ChatFormat
from warpsmith_engine.models import load_config, load_tokenizer
from warpsmith_engine.peft_folder import find_file

_GENERATION_CONFIG = "generation_config.json"
_MODEL_FILES = (
    _GENERATION_CONFIG,
    "preprocessor_config.json",
    "processor_config.json",
    "video_preprocessor_config.json",
)
_TOKENIZER_FILES = (
    "added_tokens.json",
    "chat_template.jinja",
    "chat_template.json",
    "merges.txt",
    "special_tokens_map.json",
    "tekken.json",
    "tokenizer.json",
    "tokenizer.model",
    "tokenizer_config.json",
    "vocab.json",
)


def copy_config(base: str, folder: Path, dtype: torch.dtype, architecture: str) -> None:
    """Changes only what describes the weights, which are in `dtype` and never quantized."""
    config = _read_json(base, "config.json")
    config["architectures"] = config.get("architectures") or [architecture]
    for section in filter(None, (config, config.get("text_config"))):
        section.pop("quantization_config", None)
        # transformers 4.56 renamed the member, and later versions still read the old name.
        keys = {"dtype", "torch_dtype"} & section.keys() or {"torch_dtype"}
        section.update(dict.fromkeys(keys, str(dtype).removeprefix("torch.")))
    _write_json(folder / "config.json", config)
    _copy(base, folder, _MODEL_FILES)


def copy_tokenizer(
    base: str, folder: Path, chat_template: str = "", stop_tokens: Iterable[str] = ()
) -> None:
    """Also makes generation stop at the tokens that end a trained reply.

    A model that was never tuned for chat often has another end-of-sequence token than its template.
    """
    tokenizer = load_tokenizer(base, chat_template)
    names = {*_TOKENIZER_FILES, *tokenizer.vocab_files_names.values()}
    if isinstance(tokenizer.chat_template, dict):
        names |= {f"additional_chat_templates/{name}.jinja" for name in tokenizer.chat_template}
    _copy(base, folder, names)
    if chat_template:
        # Versions of transformers differ in which of these places they read first.
        (folder / "chat_template.json").unlink(missing_ok=True)
        (folder / "chat_template.jinja").write_text(chat_template, encoding="utf-8")
        settings = _read_json(base, "tokenizer_config.json") | {"chat_template": chat_template}
        _write_json(folder / "tokenizer_config.json", settings)
    generation = (
        _read_json(base, _GENERATION_CONFIG)
        or GenerationConfig.from_model_config(load_config(base)).to_diff_dict()
    )
    # transformers would replace the settings of a file with this mark by those of config.json.
    generation.pop("_from_model_config", None)
    eos = generation.get("eos_token_id")
    known = [] if eos is None else [eos] if isinstance(eos, int) else eos
    if missing := sorted(ChatFormat(tokenizer).stop_ids(stop_tokens) - set(known)):
        _write_json(folder / _GENERATION_CONFIG, generation | {"eos_token_id": known + missing})


def _copy(base: str, folder: Path, names: Iterable[str]) -> None:
    for name in names:
        if path := find_file(base, name):
            (folder / name).parent.mkdir(exist_ok=True)
            shutil.copyfile(path, folder / name)


def _read_json(base: str, name: str) -> dict[str, Any]:
    path = find_file(base, name)
    return dict(json.loads(Path(path).read_bytes())) if path else {}


def _write_json(path: Path, content: dict[str, Any]) -> None:
    path.write_text(json.dumps(content, indent=2) + "\n", encoding="utf-8")
