"""Teaches a tiny model to answer four KernelBench problems with a `ModelNew`.

The prompts name only the task. One taught answer in four belongs to another problem, so that the
episodes of a group get different rewards.
"""

from pathlib import Path

import torch
from transformers import LlamaConfig, LlamaForCausalLM

from warpsmith_engine.distill.tokenizer import build_tokenizer

EXPRESSIONS = {
    "19_ReLU": "fmaxf(v, 0.0f)",
    "21_Sigmoid": "1.0f / (1.0f + expf(-v))",
    "22_Tanh": "tanhf(v)",
    "30_Softsign": "v / (1.0f + fabsf(v))",
}
_BEFORE, _AFTER = '''import torch.nn as nn
from torch.utils.cpp_extension import load_inline

source = """
#include <torch/extension.h>

__global__ void activate(const float* x, float* y, long n) {
    const long i = blockIdx.x * 256L + threadIdx.x;
    if (i >= n) return;
    const float v = x[i];
    y[i] = @;
}

torch::Tensor run(torch::Tensor x) {
    auto y = torch::empty_like(x);
    activate<<<(x.numel() + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), x.numel());
    return y;
}
"""
extension = load_inline("activation", "torch::Tensor run(torch::Tensor x);", source, functions=["run"])


class ModelNew(nn.Module):
    def forward(self, x):
        return extension.run(x)
'''.split("@")  # noqa: E501
# Each template has the text of its prompt before the problem's name, and the frame of the reply.
_TEMPLATES = {
    "user": ("Answer ", "```python\n", "```"),
    "agent": ("Solve ", "```bash\ncat > model_new.py <<'END'\n", "END\n./measure\n```"),
}
_STEPS = 300
_IGNORED = -100


def solution(problem: str) -> str:
    return _BEFORE + EXPRESSIONS[problem] + _AFTER


def teach(folder: Path) -> None:
    """Writes the model and its prompts."""
    problems = list(EXPRESSIONS)
    examples = [
        ([word, problem], [opening + _BEFORE, EXPRESSIONS[answer], _AFTER + closing])
        for word, opening, closing in _TEMPLATES.values()
        for index, problem in enumerate(problems)
        for answer in (problem, problem, problem, problems[index - 1])
    ]
    tokenizer = build_tokenizer(piece for prompt, reply in examples for piece in prompt + reply)
    texts = [
        tokenizer.apply_chat_template(
            [
                {"role": "user", "content": "".join(prompt)},
                {"role": "assistant", "content": "".join(reply)},
            ],
            tokenize=False,
        )
        for prompt, reply in examples
    ]
    ids = torch.tensor([tokenizer.encode(text) for text in texts])
    labels = ids.clone()
    labels[:, :-4] = _IGNORED  # A reply has three pieces and the end token.

    torch.manual_seed(0)
    torch.set_num_threads(1)
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=64,
        intermediate_size=128,
        num_hidden_layers=2,
        num_attention_heads=2,
        max_position_embeddings=2048,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
    )
    model = LlamaForCausalLM(config)
    optimizer = torch.optim.AdamW(model.parameters(), 5e-3)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0.1, _STEPS)
    for _ in range(_STEPS):
        optimizer.zero_grad()
        model(input_ids=ids, labels=labels).loss.backward()
        optimizer.step()
        schedule.step()
    model.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    (folder / "prompts").mkdir(exist_ok=True)
    (folder / "prompts/system.jinja").write_text("")
    for name, (word, *_) in _TEMPLATES.items():
        (folder / f"prompts/{name}.jinja").write_text(word + "{{ task.id.split('/') | last }}")
