"""Reads the checkpoints and the exported models of a golden language-model directory."""

from pathlib import Path

import torch
from peft import AutoPeftModelForCausalLM
from transformers import AutoModelForCausalLM


def newest_checkpoint(house: Path, run: int | str) -> Path:
    """Returns the weights file of the newest checkpoint that has its manifest."""
    manifests = (house / "learner" / f"run-{run}").glob("*.json")
    newest = max(manifests, key=lambda path: tuple(map(int, path.stem.split("."))))
    return newest.with_suffix(".safetensors")


@torch.no_grad()
def log_probs(folder: Path, ids: list[int]) -> list[float]:
    """Returns the log-probabilities that a model or an adapter gives the tokens after the first."""
    is_adapter = (folder / "adapter_config.json").exists()
    loader = AutoPeftModelForCausalLM if is_adapter else AutoModelForCausalLM
    logits = loader.from_pretrained(folder, dtype=torch.float32)(torch.tensor([ids])).logits[0, :-1]
    return logits.log_softmax(-1)[range(len(logits)), ids[1:]].tolist()
