"""Reads the checkpoints and the exported models of a golden language-model directory."""

import json
import tempfile
from pathlib import Path
from typing import Any

import torch
from peft import AutoPeftModelForCausalLM
from transformers import AutoModelForCausalLM

from warpsmith_engine.train.checkpoint import Checkpoint
from warpsmith_engine.train.engine import Engine
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import Loss


def newest_checkpoint(house: Path, run: int | str) -> Path:
    """Returns the file or folder of the newest checkpoint that has its manifest."""
    return _newest_in(house / "learner" / f"run-{run}")


def best_checkpoint(house: Path, run: int | str) -> Path:
    """Returns the checkpoint of a validated run's best round."""
    return _newest_in(house / "learner" / f"run-{run}" / "best")


def _newest_in(folder: Path) -> Path:
    newest = max(folder.glob("*.json"), key=lambda path: tuple(map(int, path.stem.split("."))))
    shards = newest.with_suffix(".shards")
    return shards if shards.exists() else newest.with_suffix(".safetensors")


def continued(checkpoint: Path, base: Path, binaries: Path, ids: list[int]) -> list[float]:
    """Resumes from a checkpoint and makes one step on the tokens after the first.

    Returns their log-probabilities and the critic's value, which depend on the optimizer's state.
    """
    saved = Checkpoint.open(checkpoint).metadata
    engine = Engine(Group(torch.device("cpu")), Loss(binaries / "warpsmith-loss.so"))

    def post(route: str, **body: Any) -> dict[str, Any]:
        status, reply = engine.execute(route, json.dumps(body, default=str).encode())
        assert status == 200, reply
        return reply

    critic = "critic" in saved.adam_steps
    load = {"base": base, "dtype": "float32", "full": saved.full, "critic": critic, "seed": 0}
    load |= {"lora_rank": saved.lora_rank, "lora_alpha": saved.lora_alpha, "context_tokens": 1024}
    load |= {"disk_folder": tempfile.gettempdir(), "checkpoints_kept": 0}
    post("/load", **load, checkpoint=checkpoint, weights_only=False)
    settings = {"likelihood": True, "learning_rate": 1e-2, "critic_learning_rate": 1e-2}
    settings |= {"epochs": 1, "clip_low": 0.2, "clip_high": 0.2, "importance_cap": 2}
    settings |= {"kl": 0, "entropy": 0, "max_grad_norm": 1}
    settings |= {"micro_batch_tokens": 1024, "max_sampler_gap": 1}
    samples = [{"prompt": ids[:1], "reply": ids[1:]}]
    targets = [{"prompt": ids, "target": 1}] if critic else []
    post("/update", step=saved.step, settings=settings, samples=samples, value_samples=targets)
    found: list[float] = post("/log_probs", step=saved.step + 1, samples=samples)["log_probs"][0]
    if critic:
        found += post("/values", step=saved.step + 1, prompts=[ids])["values"]
    return found


@torch.no_grad()
def log_probs(folder: Path, ids: list[int]) -> list[float]:
    """Returns the log-probabilities that a model or an adapter gives the tokens after the first."""
    is_adapter = (folder / "adapter_config.json").exists()
    loader = AutoPeftModelForCausalLM if is_adapter else AutoModelForCausalLM
    logits = loader.from_pretrained(folder, dtype=torch.float32)(torch.tensor([ids])).logits[0, :-1]
    return logits.log_softmax(-1)[range(len(logits)), ids[1:]].tolist()
