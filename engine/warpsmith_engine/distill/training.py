"""Trains a Llama-shaped model from random weights, and resumes from its last checkpoint."""

import hashlib
import itertools
import random
import shutil
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch.nn.functional import cross_entropy
from torch.nn.utils.rnn import pad_sequence
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast
from transformers.utils import logging

from warpsmith_engine.device_lock import using
from warpsmith_engine.distill.examples import Example
from warpsmith_engine.distill.muon import Muon
from warpsmith_engine.distill.tokenizer import build_tokenizer, prompt_pieces
from warpsmith_engine.errors import InputError
from warpsmith_engine.models import attention_for_varying_lengths

CHECKPOINT = "checkpoint.pt"
_BATCH = 16
_BATCHES_PER_BUCKET = 8
_HEAD_SIZE = 32
_EMBEDDING_NORM = 3.0
_LEARNING_RATE = 3e-3
_WEIGHT_DECAY = 0.1
_CHECKPOINT_STEPS = 250
_IGNORED = -100

Sample = tuple[torch.Tensor, torch.Tensor]
"""These are the input ids, and for each the next id if that belongs to the reply."""


@dataclass(frozen=True)
class Settings:
    width: int
    layers: int
    steps: int
    seed: int
    device: str


def _pieces(example: Example) -> list[str]:
    if not example.last:
        return [*prompt_pieces(example.prompt), *example.reply_pieces]
    feedback = example.prompt.partition(example.last.source)[2]
    return [*example.last.pieces, *prompt_pieces(feedback)]


def _encode(tokenizer: PreTrainedTokenizerFast, example: Example) -> Sample:
    messages = [{"role": "user", "content": example.prompt}]
    chat = tokenizer.apply_chat_template(messages, add_generation_prompt=True, tokenize=False)
    prompt = tokenizer.encode(str(chat))
    reply = tokenizer.encode(example.reply + tokenizer.eos_token)
    return torch.tensor(prompt + reply[:-1]), torch.tensor([_IGNORED] * (len(prompt) - 1) + reply)


def _batches(samples: Sequence[Sample], rng: random.Random) -> Iterator[Sequence[Sample]]:
    """Yields shuffled epochs. A batch has samples of similar length, which keeps padding low."""
    bucket = _BATCH * _BATCHES_PER_BUCKET
    while True:
        order = rng.sample(samples, len(samples))
        batches = []
        for first in range(0, len(order), bucket):
            similar = sorted(order[first : first + bucket], key=lambda one: len(one[0]))
            batches += [similar[at : at + _BATCH] for at in range(0, len(similar), _BATCH)]
        yield from rng.sample(batches, len(batches))


def _losses(model: LlamaForCausalLM, batch: Sequence[Sample]) -> torch.Tensor:
    """Returns the negative log-likelihood of each reply."""
    # Padding stands on the right, where causal attention hides it from every real token.
    ids = pad_sequence([ids for ids, _ in batch], batch_first=True).to(model.device)
    labels = pad_sequence([labels for _, labels in batch], True, _IGNORED).to(model.device)
    replies = labels != _IGNORED
    with (
        torch.autocast(model.device.type, torch.bfloat16, enabled=_has_bfloat16(model.device)),
        attention_for_varying_lengths(),
    ):
        hidden = model.model(input_ids=ids, use_cache=False).last_hidden_state
        logits = model.lm_head(hidden[replies])
    losses = cross_entropy(logits.float(), labels[replies], reduction="none")
    return losses.new_zeros(labels.shape).masked_scatter(replies, losses).sum(1)


def _has_bfloat16(device: torch.device) -> bool:
    return device.type == "cuda" or bool(torch.cpu.get_capabilities().get("avx512_bf16"))


@torch.no_grad()
def _exact_match(model: LlamaForCausalLM, samples: Sequence[Sample], tasks: int) -> float:
    """Returns the chance that a reply at temperature 1 equals one of its task's `samples`."""
    ordered = sorted(samples, key=lambda one: len(one[0]))
    batches = (ordered[at : at + _BATCH] for at in range(0, len(ordered), _BATCH))
    with using(model.device):
        losses = [_losses(model, batch) for batch in batches]
    return float(torch.cat(losses).neg().exp().sum()) / tasks


def _new_model(tokenizer: PreTrainedTokenizerFast, settings: Settings) -> LlamaForCausalLM:
    torch.manual_seed(settings.seed)
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=settings.width,
        intermediate_size=2 * settings.width,
        num_hidden_layers=settings.layers,
        num_attention_heads=settings.width // _HEAD_SIZE,
        max_position_embeddings=4096,
        tie_word_embeddings=True,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
        # The CPU's fused attention is slower than plain products for sequences this short.
        attn_implementation="eager" if settings.device == "cpu" else "sdpa",
    )
    model = LlamaForCausalLM(config)
    # A task's schedules are interchangeable in the data, so training never separates their tokens'
    # embeddings. If those start close together, an adapter needs so large an update to prefer one
    # schedule that it breaks the rest of the kernel.
    torch.nn.init.normal_(model.lm_head.weight, std=_EMBEDDING_NORM / settings.width**0.5)
    return model.to(settings.device)


def _optimizers(model: LlamaForCausalLM) -> list[torch.optim.Optimizer]:
    """Returns Muon for the layers' matrices, and AdamW for the embeddings and norms."""
    matrices = [one for one in model.model.layers.parameters() if one.ndim == 2]
    others = [model.lm_head.weight, *(one for one in model.parameters() if one.ndim == 1)]
    return [
        Muon(matrices, _LEARNING_RATE, _WEIGHT_DECAY),
        torch.optim.AdamW(others, _LEARNING_RATE, (0.9, 0.98), weight_decay=0, fused=True),
    ]


def _fingerprint(settings: Settings, examples: Sequence[Example]) -> str:
    digest = hashlib.sha256(repr(settings).encode())
    for example in examples:
        digest.update((example.prompt + example.reply).encode())
    return digest.hexdigest()


def _resume(path: Path, fingerprint: str, parts: Sequence[Any]) -> int:
    """Loads the checkpoint into the model and its optimizers, and returns its step."""
    if not path.exists():
        return 0
    saved = torch.load(path, weights_only=True)
    if saved["fingerprint"] != fingerprint:
        raise InputError(f"{path} is from other data or options; delete it to train from the start")
    for part, state in zip(parts, saved["states"], strict=True):
        part.load_state_dict(state)
    return int(saved["step"])


def train(
    training: Sequence[Example], validation: Sequence[Example], folder: Path, settings: Settings
) -> dict[str, Any]:
    """Writes the model and its tokenizer to `folder`, and returns figures for the summary.

    `validation` has every right first answer for each held-out task.
    """
    tokenizer = build_tokenizer(piece for one in training for piece in _pieces(one))
    samples = [_encode(tokenizer, one) for one in training]
    held_out = [_encode(tokenizer, one) for one in validation]
    tasks = len({one.task for one in validation})
    torch.set_num_threads(1)  # A model that suits a CPU is too small to gain from more.
    model = _new_model(tokenizer, settings)
    optimizers = _optimizers(model)
    print(f"{model.num_parameters():,} parameters, a vocabulary of {len(tokenizer)}", flush=True)

    fingerprint = _fingerprint(settings, training)
    done = _resume(folder / CHECKPOINT, fingerprint, [model, *optimizers])
    batches = itertools.islice(_batches(samples, random.Random(settings.seed)), done, None)
    began, losses = time.monotonic(), []
    for step, batch in zip(range(done + 1, settings.steps + 1), batches, strict=False):
        with using(model.device):
            loss = _losses(model, batch).mean()
            loss.backward()
            torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
            # The rate rises over the first 5 % of the steps, and falls to zero over the last 70 %.
            progress = (step - 0.5) / settings.steps
            for optimizer in optimizers:
                rate = _LEARNING_RATE * min(progress / 0.05, 1, (1 - progress) / 0.7)
                for group in optimizer.param_groups:
                    group["lr"] = rate
                optimizer.step()
                optimizer.zero_grad()
        losses.append(loss.item())
        if step % _CHECKPOINT_STEPS == 0 or step == settings.steps:
            states = [part.state_dict() for part in (model, *optimizers)]
            partial = folder / f"{CHECKPOINT}.partial"
            torch.save({"fingerprint": fingerprint, "step": step, "states": states}, partial)
            partial.replace(folder / CHECKPOINT)
            line = (
                f"step {step} of {settings.steps}: {sum(losses) / len(losses):.2f} nats per reply"
            )
            if held_out:
                line += f", validation exact match {_exact_match(model, held_out, tasks):.1%}"
            print(f"{line}, {time.monotonic() - began:.0f} s", flush=True)
            losses.clear()
    logging.disable_progress_bar()
    model.save_pretrained(folder)
    # safetensors ignores the umask, so a server under another user could not read the weights.
    for weights in folder.glob("*.safetensors"):
        shutil.copymode(folder / "config.json", weights)
    tokenizer.save_pretrained(folder)
    return {
        "parameters": model.num_parameters(),
        "vocabulary": len(tokenizer),
        "tokens_per_example": sum(len(ids) for ids, _ in samples) / len(samples),
        "validation_exact_match": _exact_match(model, held_out, tasks) if held_out else None,
    }
