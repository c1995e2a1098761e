"""Prints an exported adapter's most likely kernel for each prompt.

Usage: python3 ask.py ADAPTER PROMPT...
"""

import sys
from typing import Any

import torch
from transformers import AutoModelForCausalLM, AutoTokenizer


def main(adapter: str, prompts: list[str]) -> None:
    tokenizer: Any = AutoTokenizer.from_pretrained(adapter, padding_side="left")
    model: Any = AutoModelForCausalLM.from_pretrained(adapter, dtype=torch.float32)
    # The model was trained with an empty system message.
    chats = [[{"role": "system", "content": ""}, {"role": "user", "content": p}] for p in prompts]
    inputs = tokenizer.apply_chat_template(
        chats, add_generation_prompt=True, padding=True, return_tensors="pt"
    )
    outputs = model.generate(**inputs, max_new_tokens=120, do_sample=False)
    for reply in outputs[:, inputs["input_ids"].shape[1] :]:
        print(tokenizer.decode(reply, skip_special_tokens=True))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
