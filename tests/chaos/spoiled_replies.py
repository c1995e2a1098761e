"""Trains a language model whose server spoils some of its replies in seeded ways.

The run must finish, train on no spoiled reply, and count each one in its status.
"""

import json
import math
import random
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import numpy as np
from safetensors.numpy import save_file
from tokenizers import Tokenizer, decoders, models, pre_tokenizers

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [
    str(ROOT / each) for each in ("python/src", "tests/support", "tests/integration/served_model")
]
from scripted_server import ScriptedServer, reply  # noqa: E402

import warpsmith  # noqa: E402
from cluster_up import cluster_up  # noqa: E402

VOCABULARY = 257
IDS = [65, 66, 67, VOCABULARY - 1]
TIMEOUT_S = 5
# Each way to spoil a reply has the reason under which the status must count it.
REASONS = {
    "one null log-probability": "missing_log_probs",
    "no log-probabilities": "missing_log_probs",
    "a probability above 1": "absurd_log_probs",
    "a probability of 0": "absurd_log_probs",
    "another model's probability": "sampler_mismatch",
    "an unknown token": "unknown_tokens",
    "no text": "empty_reply",
    "more than a step holds": "oversized_reply",
    "more than a reply may have": "oversized_reply",
    "late": "late_reply",
    "cut off": "broken_reply",
    "not JSON": "broken_reply",
    "aborted": "aborted_reply",
}
LEARNERS_REASONS = ("sampler_mismatch", "unknown_tokens")
SUITE = """suite: chaos
tasks:
  - id: copy
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor:\\n    return x * 1"
    cases: {train: [{n: 512}]}
"""
KERNEL = """/* warpsmith
launches: [{kernel: copy, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}]
*/
__global__ void copy(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i];
}
"""
AGENT = """
import json, pathlib, subprocess, urllib.request
body = json.dumps({"messages": [{"role": "user", "content": "Write it."}]}).encode()
answer = json.load(urllib.request.urlopen("{url}/v1/chat/completions", body))
pathlib.Path("kernel.cu").write_text(answer["choices"][0]["message"]["content"])
subprocess.run("./measure")
"""


def write_uniform_model(folder: Path) -> None:
    """Writes a Llama whose output layer is zero, so that all tokens stay equally likely."""
    folder.mkdir()
    alphabet = sorted(pre_tokenizers.ByteLevel.alphabet())
    tokenizer = Tokenizer(models.BPE({each: i for i, each in enumerate(alphabet)}, []))
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = decoders.ByteLevel()
    tokenizer.add_special_tokens(["<|end|>"])
    tokenizer.save(str(folder / "tokenizer.json"))
    template = "{% for each in messages %}{{ each.content }}<|end|>{% endfor %}"
    settings = {"tokenizer_class": "PreTrainedTokenizerFast", "eos_token": "<|end|>"}
    (folder / "tokenizer_config.json").write_text(
        json.dumps(settings | {"chat_template": template})
    )
    width, layer = 8, "model.layers.0"
    weights = {"model.embed_tokens": np.ones((VOCABULARY, width))}
    weights["lm_head"] = np.zeros((VOCABULARY, width))
    for name in ("model.norm", f"{layer}.input_layernorm", f"{layer}.post_attention_layernorm"):
        weights[name] = np.ones(width)
    for name in (*(f"self_attn.{each}" for each in "qkvo"), "mlp.gate", "mlp.up", "mlp.down"):
        weights[f"{layer}.{name}_proj"] = np.eye(width)
    tensors = {f"{name}.weight": each.astype(np.float32) for name, each in weights.items()}
    save_file(tensors, folder / "model.safetensors", {"format": "pt"})
    config = {"architectures": ["LlamaForCausalLM"], "model_type": "llama", "dtype": "float32"}
    config |= {"vocab_size": VOCABULARY, "hidden_size": width, "intermediate_size": width}
    config |= {"num_hidden_layers": 1, "num_attention_heads": 1, "max_position_embeddings": 8192}
    config |= {"tie_word_embeddings": False, "bos_token_id": None, "eos_token_id": IDS[-1]}
    (folder / "config.json").write_text(json.dumps(config))


class SpoilingModel:
    """The script of a vLLM server that spoils one of every `period` replies."""

    def __init__(self, period: int, rng: random.Random) -> None:
        self.replies, self.spoiled = 0, {}
        self._period, self._rng = period, rng
        self._adapters, self._ways, self._next_spoiled = {"base"}, [], 0

    def __call__(self, _, request):
        if request["path"] == "/v1/chat/completions":
            return self._reply(request["model"])
        if request["path"] == "/v1/load_lora_adapter":
            self._adapters.add(request["lora_name"])
        if request["path"] == "/v1/unload_lora_adapter":
            self._adapters.discard(request["lora_name"])
        return "json", {"data": [{"id": name} for name in self._adapters]}

    def _reply(self, model):
        number, self.replies = self.replies, self.replies + 1
        if number % self._period == 0:
            self._next_spoiled = number + self._rng.randrange(self._period)
        way = None
        if number == self._next_spoiled:
            self._ways = self._ways or self._rng.sample(sorted(REASONS), len(REASONS))
            way = self.spoiled[number] = self._ways.pop()
        # Every other kernel does not compile, so that the groups have advantages.
        text = f"{KERNEL}// reply {number}\n" + "#error\n" * (number % 2)
        if act := {
            "more than a reply may have": ("huge", 65 << 20),
            "late": ("slow", 100 * TIMEOUT_S, text),
            "cut off": ("half", text),
            "not JSON": ("raw", b"<html>"),
        }.get(way):
            return act
        log_probs = [{"logprob": -math.log(VOCABULARY)} for _ in IDS]
        log_probs[1]["logprob"] = {
            "one null log-probability": None,
            "a probability above 1": 5,
            "a probability of 0": -9999,
            "another model's probability": -30,
        }.get(way, log_probs[1]["logprob"])
        if way == "more than a step holds":
            text = "Let me think. " * 1_300_000 + f"\n```cuda\n{text}```"
        body = reply(
            "" if way == "no text" else text,
            token_ids=[VOCABULARY, *IDS[1:]] if way == "an unknown token" else IDS,
            logprobs=None if way == "no log-probabilities" else {"content": log_probs},
            finish_reason="abort" if way == "aborted" else "stop",
        )
        return "json", body | {"model": model, "prompt_token_ids": [1, 2]}


def turns_by_reply(samples):
    """Yields the number of each stored reply, or None, with what the learner did with its turn."""
    for sample in samples:
        texts = {m["turn"]: m["content"] for m in sample["messages"] if m["role"] == "assistant"}
        for turn in sample["turns"]:
            found = re.search(r"// reply (\d+)", texts.get(turn["turn"], ""))
            yield int(found[1]) if found else None, turn["use"]


def play_spoiled_replies(folder: Path, binaries: Path, period: int, seed: int, agent: bool):
    """Returns a report. The run is long enough for every way to spoil a reply."""
    model = SpoilingModel(period, random.Random(seed))
    server = ScriptedServer(model, lists_models=True)
    write_uniform_model(folder / "base")
    (folder / "suite.yaml").write_text(SUITE)
    (folder / "models.toml").write_text(
        f"[m]\nbase = './base'\ndialect = 'vllm'\nurl = '{server.url}'\ntrain_device = 'cpu'\n"
        f"timeout_s = {TIMEOUT_S}\nbackoff_s = 0.05\nconcurrency = 4\n"
        f"[a]\ncommand = {json.dumps(['/usr/bin/python3', '-c', AGENT])}\n"
    )
    policy = {"kind": "trained_llm", "model": "m", "max_tokens": 16, "context_tokens": 8192}
    spec = {
        "run": "spoiled",
        "suites": ["suite.yaml"],
        "policy": policy | ({"agent": "a"} if agent else {}),
        "algorithm": {"turns": 1, "group": 8, "batch_episodes": 32, "staleness": 1},
        "budget": {"evaluations": 8 * math.ceil(period * len(REASONS) / 8)},
        "device": "simulated",
    }
    (folder / "run.yaml").write_text(json.dumps(spec))
    program = binaries / "warpsmith"
    with cluster_up(program, folder, "--device=simulated", "--models=models.toml") as cluster:
        command = [program, "run", "run.yaml"]
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        client = warpsmith.Client(cluster.url)
        status = client.run(1)
        turns = [*turns_by_reply(client.samples(1, conversations=True))]
    assert set(model.spoiled.values()) == set(REASONS), model.spoiled
    trained = [number for number, use in turns if use == "trained"]
    assert len(trained) > model.replies / 2, Counter(use for _, use in turns)
    # The learner cannot examine a reply that was stale or had no advantage.
    unexamined = {number for number, use in turns if use not in ("trained", "rejected")}
    expected = Counter(
        REASONS[way]
        for number, way in model.spoiled.items()
        if REASONS[way] not in LEARNERS_REASONS or number not in unexamined
    )
    counted = Counter({each["reason"]: each["count"] for each in status["set_aside"]})
    assert done.stdout.count("\n  set aside: ") == len(counted), done.stdout
    surplus, missing = counted - expected, expected - counted
    # A busy machine can make any reply late, before its other fault shows.
    if missing.total() <= surplus.pop("late_reply", 0):
        missing.clear()
    return {
        "replies": model.replies,
        "spoiled": len(model.spoiled),
        "trained": len(trained),
        "set_aside": dict(counted),
        "spoiled_and_trained": [each for each in trained if each is None or each in model.spoiled],
        "miscounted": dict(missing + surplus),
    }
