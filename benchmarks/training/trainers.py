"""One PPO step on a LoRA adapter, by the training engine and by a plain loop."""

import itertools
import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from peft import LoraConfig, get_peft_model
from random_models import LORA_RANK

from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_model
from warpsmith_engine.train.engine import Engine
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import Loss

_ALPHA = 2 * LORA_RANK
LEARNING_RATE = 1e-6
CLIP = 0.2
MAX_GRAD_NORM = 1.0

# A step makes one optimizer update from the whole batch, and returns the loss.
Step = Callable[[], float]


@dataclass(frozen=True)
class Batch:
    ids: torch.Tensor
    """Each row holds a prompt and its reply."""
    prompt_tokens: int
    advantages: torch.Tensor
    micro_batch: int


def lora_config() -> LoraConfig:
    return LoraConfig(r=LORA_RANK, lora_alpha=_ALPHA, target_modules="all-linear")


def load_request(base: Path, context_tokens: int) -> dict[str, Any]:
    return {
        "base": str(base),
        "dtype": "auto",
        "full": False,
        "critic": False,
        "lora_rank": LORA_RANK,
        "lora_alpha": _ALPHA,
        "seed": 0,
        "context_tokens": context_tokens,
        "checkpoint": "",
        "weights_only": False,
        "disk_folder": str(base),
        "checkpoints_kept": 0,
    }


def update_settings(micro_batch_tokens: int) -> dict[str, Any]:
    return {
        "likelihood": False,
        "learning_rate": LEARNING_RATE,
        "critic_learning_rate": 0,
        "epochs": 1,
        "clip_low": CLIP,
        "clip_high": CLIP,
        "importance_cap": 2,
        "kl": 0,
        "entropy": 0,
        "max_grad_norm": MAX_GRAD_NORM,
        "micro_batch_tokens": micro_batch_tokens,
        "max_sampler_gap": 1,
    }


def engine_step(base: Path, device: torch.device, batch: Batch, library: Path) -> Step:
    engine = Engine(Group(device), Loss(library))

    def call(route: str, **request: object) -> dict[str, Any]:
        status, reply = engine.execute(route, json.dumps(request).encode())
        if status != 200:
            raise InputError(f"the engine failed in {route}: {reply['error']}")
        return reply

    split, tokens = batch.prompt_tokens, batch.ids.shape[1]
    call("/load", **load_request(base, tokens))
    samples = [{"prompt": row[:split], "reply": row[split:]} for row in batch.ids.tolist()]
    sampled = call("/log_probs", step=0, samples=samples)["log_probs"]
    for sample, own, advantage in zip(samples, sampled, batch.advantages.tolist(), strict=True):
        sample.update(log_probs=own, advantage=advantage, fresh=False)
    settings = update_settings(batch.micro_batch * tokens)
    steps = itertools.count()
    request = {"settings": settings, "samples": samples, "value_samples": []}
    return lambda: float(call("/update", step=next(steps), **request)["loss"])


def plain_step(base: Path, device: torch.device, batch: Batch, checkpointing: bool) -> Step:
    """Computes logits for the replies only, and no entropy, which the engine also reports."""
    model: Any = get_peft_model(load_model(str(base), "auto", device), lora_config()).train()
    if checkpointing:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    parameters = [parameter for parameter in model.parameters() if parameter.requires_grad]
    optimizer = torch.optim.AdamW(parameters, lr=LEARNING_RATE, weight_decay=0.0)
    replies = batch.ids[:, batch.prompt_tokens :]

    def log_probs(ids: torch.Tensor) -> torch.Tensor:
        ids, kept = ids.to(device), replies.shape[1]
        with torch.autocast(device.type, torch.bfloat16, enabled=device.type == "cuda"):
            output = model(input_ids=ids[:, :-1], use_cache=False, logits_to_keep=kept)
        distribution: torch.Tensor = output.logits.log_softmax(-1, dtype=torch.float32)
        return distribution.gather(2, ids[:, -kept:, None])[..., 0]

    ids, advantages = (each.split(batch.micro_batch) for each in (batch.ids, batch.advantages))
    with torch.no_grad():
        sampled = [log_probs(part) for part in ids]

    def step() -> float:
        total = torch.zeros((), device=device)
        for part, old, advantage in zip(ids, sampled, advantages, strict=True):
            ratio, weight = (log_probs(part) - old).exp(), advantage.to(device)[:, None]
            gain = torch.minimum(ratio * weight, ratio.clamp(1 - CLIP, 1 + CLIP) * weight)
            loss = -gain.sum() / replies.numel()
            torch.autograd.backward(loss)
            total += loss.detach()
        torch.nn.utils.clip_grad_norm_(parameters, MAX_GRAD_NORM)
        optimizer.step()
        optimizer.zero_grad()
        return float(total)

    return step
