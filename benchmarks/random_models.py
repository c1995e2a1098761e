"""Language models with random weights, for the decode and training benchmarks."""

import argparse
import platform
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import torch
from transformers import LlamaConfig, LlamaForCausalLM, logging

from warpsmith_engine.distill.tokenizer import build_tokenizer
from warpsmith_engine.errors import InputError

# Each size gives layers, hidden size, MLP size, heads, key-value heads and vocabulary. The sizes
# 135m and 1b are those of SmolLM2 and Llama 3.2, and 0.5b and 7b are those of Qwen2.5.
SIZES = {
    "tiny": (3, 128, 208, 4, 4, 1242),
    "135m": (30, 576, 1536, 9, 3, 49152),
    "0.5b": (24, 896, 4864, 14, 2, 151936),
    "1b": (16, 2048, 8192, 32, 8, 128256),
    "7b": (28, 3584, 18944, 28, 4, 152064),
}
LORA_RANK = 16
T = TypeVar("T")


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive integer")
    return int(text)


def save_random_model(size: str, context: int, folder: Path, device: torch.device) -> None:
    """Draws the weights on `device`, and saves them in bfloat16."""
    layers, hidden, mlp, heads, kv_heads, vocabulary = SIZES[size]
    config = LlamaConfig(
        num_hidden_layers=layers,
        hidden_size=hidden,
        intermediate_size=mlp,
        num_attention_heads=heads,
        num_key_value_heads=kv_heads,
        vocab_size=vocabulary,
        max_position_embeddings=context,
        tie_word_embeddings=size != "7b",
        eos_token_id=None,
    )
    with device:
        model = LlamaForCausalLM(config)
    torch.nn.Module.bfloat16(model)
    model.save_pretrained(folder)
    build_tokenizer([]).save_pretrained(folder)  # The engine refuses a model without one.


def device_name(device: torch.device) -> str:
    if device.type == "cuda":
        return torch.cuda.get_device_name(device)
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.machine()


def in_scratch_folder(run: Callable[[argparse.Namespace, Path], T], args: argparse.Namespace) -> T:
    """Calls `run` with a fixed seed, `args.threads` threads and a folder for its model."""
    torch.set_num_threads(args.threads)
    torch.manual_seed(0)
    logging.disable_progress_bar()
    with tempfile.TemporaryDirectory() as folder:
        try:
            return run(args, Path(folder))
        except InputError as error:
            sys.exit(str(error))
