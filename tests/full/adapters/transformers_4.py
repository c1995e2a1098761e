"""Loads the exports of an adapter and of full weights in transformers 4, which wrote their base.

The engine's own environment trains and exports. Its log-probabilities are the expected ones.
"""

import json
import os
import subprocess
from pathlib import Path

import tokenizers
import torch
import transformers

ROOT = Path(__file__).resolve().parents[3]
MESSAGES = [{"role": "user", "content": "Double x."}]
TEMPLATE = "{% for m in messages %}{{ m.role }}: {{ m.content }}<|end|>{% endfor %}"
TEMPLATE += "{% if add_generation_prompt %}assistant: {% endif %}"


def write_base():
    bpe = tokenizers.ByteLevelBPETokenizer()
    bpe.train_from_iterator(["y = x * 2; user assistant"], 300, 1, False, ["<|end|>"])
    tokenizer = transformers.PreTrainedTokenizerFast(
        tokenizer_object=bpe, eos_token="<|end|>", chat_template=TEMPLATE
    )
    tokenizer.save_pretrained("base")
    sizes = {"hidden_size": 32, "intermediate_size": 64, "num_attention_heads": 4}
    config = transformers.LlamaConfig(
        len(tokenizer), num_hidden_layers=2, rope_theta=5e5, initializer_range=0.2, **sizes
    )
    torch.manual_seed(0)
    transformers.LlamaForCausalLM(config).save_pretrained("base")


def trained_by_the_engine(tuning):
    script = Path(__file__).with_name("trained_export.py")
    command = [os.environ["WARPSMITH_PYTHON"], script, Path.cwd() / tuning, tuning]
    variables = os.environ | {"PYTHONPATH": f"{ROOT / 'engine'}:{ROOT / 'engine/tests'}"}
    output = subprocess.check_output([*command, json.dumps(MESSAGES)], env=variables)
    return json.loads(output.splitlines()[-1])


assert transformers.__version__.startswith("4.57"), transformers.__version__
write_base()
for tuning in ("lora", "full"):
    expected = trained_by_the_engine(tuning)
    tokenizer = transformers.AutoTokenizer.from_pretrained(f"{tuning}/export")
    prompt = tokenizer.apply_chat_template(MESSAGES, add_generation_prompt=True)
    assert prompt == expected["prompt"]
    errors = []
    for folder in (f"{tuning}/export", "base"):
        model = transformers.AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
        with torch.no_grad():
            logits = model(torch.tensor([prompt + expected["ids"]])).logits[0, len(prompt) - 1 : -1]
        ours = logits.log_softmax(-1)[range(len(logits)), expected["ids"]]
        errors.append((ours - torch.tensor(expected["log_probs"])).abs().max().item())
    assert errors[0] < 1e-4 < errors[1] / 100, errors
    print(f"{tuning}: off by {errors[0]:.1e}, and the base by {errors[1]:.1e};", end=" ")
