"""Trains a tiny Llama-shaped model from random weights on supervised conversations."""

import random
import time
from collections.abc import Sequence
from pathlib import Path

import torch
from torch.nn.utils.rnn import pad_sequence
from transformers import LlamaConfig, LlamaForCausalLM, get_cosine_schedule_with_warmup
from transformers.utils import logging

from warpsmith_engine.tiny.data import Conversation
from warpsmith_engine.tiny.tokenizer import train_tokenizer

_BATCH = 16
_LEARNING_RATE = 3e-3
_IGNORED = -100  # transformers leaves this label out of the loss
# Each batch holds one kind, which keeps padding low. These are the kinds' shares of the batches.
_MIX = {"first answer": 0.5, "improvement": 0.3, "repair": 0.2}


def train(data: Sequence[Conversation], folder: Path, steps: int, seed: int) -> None:
    """Writes the model and its tokenizer to `folder`, in Hugging Face's format."""
    tokenizer = train_tokenizer(text for one in data for text in (one.prompt, one.reply))
    samples: dict[str, list[tuple[torch.Tensor, torch.Tensor]]] = {}
    for one in data:
        messages = [{"role": "user", "content": one.prompt}]
        chat = tokenizer.apply_chat_template(messages, add_generation_prompt=True, tokenize=False)
        prompt = tokenizer.encode(str(chat))
        reply = tokenizer.encode(one.reply + tokenizer.eos_token)
        pair = torch.tensor(prompt + reply), torch.tensor([_IGNORED] * len(prompt) + reply)
        samples.setdefault(one.kind, []).append(pair)

    torch.manual_seed(seed)
    torch.set_num_threads(1)  # The model is too small to gain from more.
    model = LlamaForCausalLM(
        LlamaConfig(
            vocab_size=len(tokenizer),
            hidden_size=96,
            intermediate_size=256,
            num_hidden_layers=3,
            num_attention_heads=4,
            max_position_embeddings=2048,
            bos_token_id=None,
            eos_token_id=tokenizer.eos_token_id,
        )
    )
    print(f"{model.num_parameters():,} parameters, a vocabulary of {len(tokenizer)}", flush=True)
    optimizer = torch.optim.AdamW(model.parameters(), _LEARNING_RATE, (0.9, 0.98), fused=True)
    schedule = get_cosine_schedule_with_warmup(optimizer, steps // 20, steps)
    rng, began, tokens, losses = random.Random(seed), time.monotonic(), 0, []
    for step in range(1, steps + 1):
        [kind] = rng.choices(list(samples), [_MIX[kind] for kind in samples])
        batch = rng.choices(samples[kind], k=_BATCH)
        # Padding stands on the right, where causal attention hides it from every real token.
        ids = pad_sequence([ids for ids, _ in batch], batch_first=True)
        labels = pad_sequence([labels for _, labels in batch], True, _IGNORED)
        loss = model(input_ids=ids, labels=labels, use_cache=False).loss
        loss.backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        optimizer.zero_grad()
        schedule.step()
        tokens += ids.numel()
        losses.append(loss.item())
        if step % 200 == 0 or step == steps:
            rate = tokens / (time.monotonic() - began)
            mean = sum(losses) / len(losses)
            print(f"step {step} of {steps}: loss {mean:.3f}, {rate:,.0f} tokens/s", flush=True)
            losses.clear()
    logging.disable_progress_bar()
    model.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
