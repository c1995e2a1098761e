#!/usr/bin/env python3
"""Writes model-directory.tar.xz and model-expected.json of a new release, with its programs.

    write_model_directory.py WARPSMITH FOLDER

A local cluster completes a run that trains all weights and a critic. It is then killed in the
middle of a run that trains a LoRA adapter. The base model has about 10,000 parameters.
"""

import json
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

import torch
from model_state import continued, log_probs, newest_checkpoint
from resume_test import System, await_
from tokenizers import Regex, Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast
from write_directory import archive, await_state, kill_all, new_release, send, stored_only, submit

from warpsmith_engine import export

SUITE = """\
suite: one
tasks:
  - id: relu
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x)
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
"""
KERNEL = """\
```cuda
/* warpsmith
launches: [{kernel: relu, grid: "ceil_div(n, %d)", block: %d, args: "x, y, n"}]
*/
__global__ void relu(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = fmaxf(x[i], 0);
}
```"""
MAX_TOKENS = 16
# The rewards of these replies differ, and the last reply is cut off at the token limit.
REPLIES = (KERNEL % (32, 32), KERNEL % (256, 256), "1 " * MAX_TOKENS)
FILES = {
    "relu.yaml": SUITE,
    "models.toml": '[golden]\nbase = "./base"\nprompts = "prompts"\n'
    'train_device = "cpu"\nserver_device = "cpu"\n',
    "prompts/system.jinja": "",
    "prompts/user.jinja": "{{ task.id }}",
    "house/coordinator.toml": "lease_ms = 10000\nheartbeat_ms = 500\nrepeat_ms = 500\n",
    "house/learner.toml": "repeat_s = 1\nkeep = 2\n",
}
BUDGET, BATCH_EPISODES = 64, 4


def write_base_model(folder: Path) -> list[int]:
    """Trains a model to sample one of REPLIES, and returns the token ids of one conversation."""
    bpe = Tokenizer(models.BPE())
    split = pre_tokenizers.Split(Regex("[0-9]+"), "isolated")
    bpe.pre_tokenizer = pre_tokenizers.Sequence(
        [split, pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)]
    )
    bpe.decoder = decoders.ByteLevel()
    alphabet = pre_tokenizers.ByteLevel.alphabet()
    trainer = trainers.BpeTrainer(
        special_tokens=["<|end|>"], initial_alphabet=alphabet, show_progress=False
    )
    bpe.train_from_iterator([*REPLIES, "one/relu"], trainer)
    template = "{% for m in messages if m.content %}{{ m.content }}<|end|>{% endfor %}"
    tokenizer = PreTrainedTokenizerFast(
        tokenizer_object=bpe, eos_token="<|end|>", chat_template=template
    )
    torch.manual_seed(1)
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=16,
        intermediate_size=32,
        num_hidden_layers=1,
        num_attention_heads=2,
        max_position_embeddings=1024,
        tie_word_embeddings=True,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
    )
    model = LlamaForCausalLM(config)
    samples = [torch.tensor([tokenizer.encode(f"one/relu<|end|>{r}<|end|>")]) for r in REPLIES]
    optimizer = torch.optim.Adam(model.parameters(), 1e-2)
    for _ in range(400):
        optimizer.zero_grad()
        sum(model(ids, labels=ids).loss * ids.numel() for ids in samples).backward()
        optimizer.step()
    model.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    return samples[0][0].tolist()


def submit_training(system: System, tuning: str, objective: str, budget: int) -> int:
    policy = {"kind": "trained_llm", "model": "golden", "tuning": tuning}
    policy |= {"max_tokens": MAX_TOKENS, "context_tokens": 1024}
    algorithm = {"objective": objective, "turns": 2, "group": 4, "learning_rate": 1e-3}
    algorithm |= {"batch_episodes": BATCH_EPISODES}
    return submit(system, tuning, budget, suites=["relu.yaml"], policy=policy, algorithm=algorithm)


def train_until_the_kill(system: System) -> dict[str, Any]:
    """Returns with a frozen cluster, in which a batch waits for the learner."""
    finished = submit_training(system, "full", "ppo", 16)
    await_state(system, finished, "complete")
    report = system.report(finished)
    assert report["status"]["cut_off_replies"] > 0, report["status"]
    run = submit_training(system, "lora", "rl", BUDGET)
    await_("three steps", lambda: system.status(run)["version"]["step"] >= 3)
    send(system, "learner", signal.SIGSTOP)

    def with_waiting_batch() -> Any:
        status = system.status(run)
        waiting = status["trajectories_accepted"] - status["trajectories_consumed"]
        return waiting >= BATCH_EPISODES and status

    status = await_("a batch for the learner", with_waiting_batch, 20)
    send(system, "worker", signal.SIGSTOP)
    assert status["finished_evaluations"] < BUDGET, status
    version = newest_checkpoint(system.house, run).stem
    interrupted = {"run": run, "budget": BUDGET, "version": version}
    return {"runs": {finished: stored_only(report)}, "interrupted": interrupted}


def main() -> None:
    program, release = new_release(__doc__, "model-expected.json")
    torch.set_num_threads(1)
    with tempfile.TemporaryDirectory(prefix="warpsmith-golden-") as scratch:
        folder = Path(scratch)
        for name, text in FILES.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text)
        ids = write_base_model(folder / "base")
        system = System(program, folder, "--models", "models.toml")
        try:
            expected = train_until_the_kill(system)
        except BaseException:
            system.show_logs()
            raise
        finally:
            kill_all(system)
        expected |= {"ids": ids, "log_probs": {}, "continued": {}}
        for run in (*expected["runs"], expected["interrupted"]["run"]):
            out = folder / f"exported-{run}"
            checkpoint = newest_checkpoint(system.house, run)
            if export.main([str(checkpoint), str(out)]) != 0:
                sys.exit(f"Run {run} cannot be exported.")
            expected["log_probs"][run] = log_probs(out, ids)
            expected["continued"][run] = continued(checkpoint, folder / "base", program.parent, ids)
        names = ("house", "base", "prompts", "models.toml")
        archive(release / "model-directory.tar.xz", folder, *names)
    (release / "model-expected.json").write_text(json.dumps(expected, indent=1) + "\n")


if __name__ == "__main__":
    main()
