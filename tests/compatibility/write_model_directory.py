#!/usr/bin/env python3
"""Writes model-directory.tar.xz and model-expected.json of a new release, with its programs.

    write_model_directory.py WARPSMITH FOLDER

A local cluster completes a run that trains all weights and a critic on two ranks. It is then killed
in the middle of a validation round of a run that trains a LoRA adapter. The base model has about
10,000 parameters.
"""

import json
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

import torch
from model_state import best_checkpoint, continued, log_probs, newest_checkpoint
from resume_test import System, await_
from tokenizers import Regex, Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast
from write_directory import archive, kill_all, new_release, send, stored_only, submit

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
# Loading an engine takes minutes on a busy machine.
PATIENCE_S = 900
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
SHARDED_MODEL = FILES["models.toml"].replace("[golden]", "[sharded]") + "ranks = 2\n"
HELD_OUT_SUITE = SUITE.replace("suite: one", "suite: two").replace("return ", "return 1.0 * ")
PROMPTS = ("one/relu", "two/relu")
VALIDATION = {"suites": ["unseen.yaml"], "every_steps": 2, "samples": 6}
BUDGET, BATCH_EPISODES, TURNS = 64, 4, 2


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
    bpe.train_from_iterator([*REPLIES, *PROMPTS], trainer)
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
    texts = [f"{prompt}<|end|>{reply}<|end|>" for prompt in PROMPTS for reply in REPLIES]
    samples = [torch.tensor([tokenizer.encode(text)]) for text in texts]
    optimizer = torch.optim.Adam(model.parameters(), 1e-2)
    for _ in range(400):
        optimizer.zero_grad()
        sum(model(ids, labels=ids).loss * ids.numel() for ids in samples).backward()
        optimizer.step()
    model.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    return samples[0][0].tolist()


def submit_training(
    system: System, model: str, tuning: str, objective: str, budget: int, **fields: Any
) -> int:
    policy = {"kind": "trained_llm", "model": model, "tuning": tuning}
    policy |= {"max_tokens": MAX_TOKENS, "context_tokens": 1024}
    algorithm = {"objective": objective, "turns": TURNS, "group": 4, "learning_rate": 1e-3}
    algorithm |= {"batch_episodes": BATCH_EPISODES, "max_replaced_groups": 0}
    fields |= {"suites": ["relu.yaml"], "policy": policy, "algorithm": algorithm}
    return submit(system, tuning, budget, **fields)


def freeze_in_third_round(system: System, run: int) -> dict[str, Any]:
    """Stops the worker once the round has finished some episodes, and returns the run's status."""

    def is_partly_done() -> bool:
        running = system.status(run)["validation"].get("running")
        return bool(running and running["number"] == 3 and running["finished_episodes"] > 0)

    await_("the third validation round", is_partly_done, PATIENCE_S)
    send(system, "worker", signal.SIGSTOP)
    assert is_partly_done(), "The round ended too early. Run the script again."
    status: dict[str, Any] = system.status(run)
    return status


def train_until_the_kill(system: System) -> dict[str, Any]:
    """Returns with a frozen cluster, in which the learner waits for a validation round."""
    finished = submit_training(system, "sharded", "full", "ppo", 16)
    await_("the first run", lambda: system.status(finished)["state"] == "complete", PATIENCE_S)
    report = system.report(finished)
    assert report["status"]["cut_off_replies"] > 0, report["status"]
    run = submit_training(system, "golden", "lora", "rl", BUDGET, validation=VALIDATION)
    status = freeze_in_third_round(system, run)
    assert status["finished_evaluations"] < BUDGET, status
    version = newest_checkpoint(system.house, run).stem
    interrupted = {"run": run, "budget": BUDGET, "version": version}
    validation = {"every_steps": VALIDATION["every_steps"], "turns": TURNS}
    validation |= {"status": status["validation"], "rounds": system.report(run)["validations"]}
    runs = {finished: stored_only(report)}
    return {"runs": runs, "interrupted": interrupted, "validation": validation}


def exported_log_probs(checkpoint: Path, out: Path, ids: list[int]) -> list[float]:
    if export.main([str(checkpoint), str(out)]) != 0:
        sys.exit(f"{checkpoint} cannot be exported.")
    return log_probs(out, ids)


def main() -> None:
    program, release = new_release(__doc__, "model-expected.json")
    torch.set_num_threads(1)
    with tempfile.TemporaryDirectory(prefix="warpsmith-golden-") as scratch:
        folder = Path(scratch)
        files = FILES | {"unseen.yaml": HELD_OUT_SUITE}
        files["models.toml"] += SHARDED_MODEL
        # Slow evaluations leave time to stop the worker in the middle of a round.
        files["house/worker.toml"] = "simulated_delay_ms = 300\n"
        for name, text in files.items():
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
        (system.house / "worker.toml").unlink()
        expected |= {"ids": ids, "log_probs": {}, "continued": {}}
        interrupted = expected["interrupted"]["run"]
        best = best_checkpoint(system.house, interrupted)
        expected["validation"]["log_probs"] = exported_log_probs(best, folder / "best", ids)
        for run in (*expected["runs"], interrupted):
            out = folder / f"exported-{run}"
            checkpoint = newest_checkpoint(system.house, run)
            expected["log_probs"][run] = exported_log_probs(checkpoint, out, ids)
            expected["continued"][run] = continued(checkpoint, folder / "base", program.parent, ids)
        names = ("house", "base", "prompts", "models.toml")
        archive(release / "model-directory.tar.xz", folder, *names)
    (release / "model-expected.json").write_text(json.dumps(expected, indent=1) + "\n")


if __name__ == "__main__":
    main()
