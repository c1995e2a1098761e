"""A two-layer Llama that answers one prompt with a ReLU kernel, a refusal or a tool call."""

import json
from pathlib import Path

import torch
from tokenizers import Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

SUITE = """suite: one
tasks:
  - id: relu
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x)
    cases: {train: [{n: 1024}], edge: [{n: 1001}]}
"""
PROMPT = "Write ReLU."
_KERNEL = """/* warpsmith
launches: [{kernel: k, block: 64, grid: "(n + 63) / 64", args: "x, y, n"}]
*/
__global__ void k(const float* x, float* y, int n) {
  int i = blockIdx.x * 64 + threadIdx.x;
  if (i < n) y[i] = x[i] < 0 ? 0 : x[i];
}
"""
_ANSWERS = [f"```cuda\n{_KERNEL}```", "I cannot."]
_CALL = json.dumps({"name": "compile", "arguments": {"candidate": _KERNEL}})
_HERMES_CALL = f"<tool_call>\n{_CALL}\n</tool_call>"
# The template omits the arguments and results of calls, so the model meets only three prompts.
_CHAT_TEMPLATE = (
    "{% if tools %}<|start|>tools<|end|>{% endif %}"
    "{% for message in messages if message.role != 'system' %}"
    "<|start|>{{ message.role }}\n"
    "{% if message.role != 'tool' and not message.tool_calls %}{{ message.content }}{% endif %}"
    "<|end|>"
    "{% endfor %}"
    "{% if add_generation_prompt %}<|start|>assistant\n{% endif %}"
)
_STEPS = 150
# Every token keeps some probability, so constrained decoding changes the log-probabilities.
_LABEL_SMOOTHING = 0.01


def _train_tokenizer(answers: list[str]) -> PreTrainedTokenizerFast:
    """Returns a BPE whose long tokens keep the replies short."""
    bpe = Tokenizer(models.BPE())
    bpe.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)
    bpe.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(
        vocab_size=512,
        max_token_length=32,
        special_tokens=["<|end|>", "<|start|>"],
        initial_alphabet=pre_tokenizers.ByteLevel.alphabet(),
        show_progress=False,
    )
    bpe.train_from_iterator([*answers, _CALL], trainer)
    bpe.add_tokens(["<tool_call>", "</tool_call>"])
    return PreTrainedTokenizerFast(
        tokenizer_object=bpe, eos_token="<|end|>", chat_template=_CHAT_TEMPLATE
    )


def _examples(
    tokenizer: PreTrainedTokenizerFast, answers: list[str]
) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns the padded ids, and the labels of the replies."""
    asked = [{"role": "user", "content": PROMPT}]
    called = [*asked, {"role": "assistant", "content": ""}, {"role": "tool", "content": ""}]
    tools = [{"name": "compile"}]
    cases = [(asked, tools, _HERMES_CALL)]
    cases += [(*each, answer) for each in [(asked, None), (called, tools)] for answer in answers]
    ids, labels = [], []
    for messages, offered, answer in cases:
        prompt = tokenizer.apply_chat_template(
            messages, tools=offered, add_generation_prompt=True, return_dict=False
        )
        reply = tokenizer.encode(answer + tokenizer.eos_token)
        ids.append(torch.tensor(prompt + reply))
        labels.append(torch.tensor([-100] * len(prompt) + reply))
    pad = torch.nn.utils.rnn.pad_sequence
    return pad(ids, batch_first=True), pad(labels, batch_first=True, padding_value=-100)


def write_model(folder: Path, answers: list[str] = _ANSWERS) -> None:
    """Trains the model, and writes it with its tokenizer and the folder `prompts`."""
    torch.set_num_threads(1)
    torch.manual_seed(0)
    tokenizer = _train_tokenizer(answers)
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=64,
        intermediate_size=128,
        num_hidden_layers=2,
        num_attention_heads=2,
        max_position_embeddings=4096,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
    )
    model = LlamaForCausalLM(config)
    ids, labels = _examples(tokenizer, answers)
    optimizer = torch.optim.Adam(model.parameters(), lr=5e-3)
    for _ in range(_STEPS):
        logits = model(ids).logits[:, :-1].transpose(1, 2)
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(
            logits, labels[:, 1:], label_smoothing=_LABEL_SMOOTHING
        ).backward()
        optimizer.step()
    model.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    (folder / "prompts").mkdir()
    (folder / "prompts/system.jinja").write_text("")
    (folder / "prompts/user.jinja").write_text(PROMPT)
