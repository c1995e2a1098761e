"""Helpers that the tests of the training engine share."""

import json
import os
import random
import shutil
from collections.abc import Callable, Sequence
from io import BytesIO
from pathlib import Path
from typing import Any

import numpy as np
import torch
from safetensors.torch import save
from transformers import AutoConfig, AutoModelForCausalLM

from warpsmith_engine.train.checkpoint import Checkpoint
from warpsmith_engine.train.engine import Engine
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.loss import Loss, Tokens
from warpsmith_engine.train.protocol import Settings
from warpsmith_engine.train.sequences import REPLY, TokenSequence
from warpsmith_engine.train.shard_folder import Rows

Json = dict[str, Any]

SETTINGS: Json = {
    "likelihood": False,
    "learning_rate": 1e-2,
    "critic_learning_rate": 3e-3,
    "epochs": 1,
    "clip_low": 0.2,
    "clip_high": 0.28,
    "importance_cap": 2.0,
    "kl": 0.0,
    "entropy": 0.0,
    "max_grad_norm": 1.0,
    "micro_batch_tokens": 4096,
    "max_sampler_gap": 0.01,
}


def loss_library() -> Path:
    return Path(os.environ["WARPSMITH_LOSS_LIBRARY"])


def autograd_loss(settings: Settings, tokens: Tokens) -> torch.Tensor:
    """Returns the sum of the tokens' losses, written independently of the loss library."""
    weight = (tokens.proximal - tokens.behaviour).exp().clamp(max=settings.importance_cap)
    ratio = (tokens.now - tokens.proximal).exp()
    clipped = ratio.clamp(1 - settings.clip_low, 1 + settings.clip_high)
    objective = weight * torch.minimum(ratio * tokens.advantage, clipped * tokens.advantage)
    if settings.likelihood:
        objective = tokens.now
    log_ratio = tokens.reference - tokens.now
    k3 = log_ratio.exp() - 1 - log_ratio
    return (-objective + settings.kl * k3 - settings.entropy * tokens.entropy).sum()


def make_samples(count: int, seed: int = 0) -> list[Json]:
    """Returns stale samples of up to 40 tokens, with log-probabilities near a random model's."""
    rng = random.Random(seed)
    samples = []
    for _ in range(count):
        reply = [rng.randrange(300) for _ in range(rng.randint(1, 20))]
        samples.append(
            {
                "prompt": [rng.randrange(300) for _ in range(rng.randint(1, 20))],
                "reply": reply,
                "log_probs": [rng.uniform(-7, -5) for _ in reply],
                "advantage": rng.gauss(0, 1),
                "fresh": False,
            }
        )
    return samples


def make_value_samples(count: int) -> list[Json]:
    return [
        {"prompt": each["prompt"], "target": each["advantage"]} for each in make_samples(count, 5)
    ]


def make_episodes(count: int, seed: int = 0) -> list[Json]:
    """Returns the samples of episodes whose prompts extend each other, but for some rewrites."""
    rng = random.Random(seed)
    samples = []
    for episode in range(count):
        history: list[int] = []
        for turn, each in enumerate(make_samples(rng.randint(2, 5), rng.randrange(2**30))):
            if episode % 3 == 0 and turn == 1:
                history = history[: len(history) // 2]
            prompt, reply = history + each["prompt"][:12], each["reply"][:12]
            history = prompt + reply
            fields = {"prompt": prompt, "reply": reply, "log_probs": each["log_probs"][:12]}
            samples.append(each | fields | {"episode": episode, "target": rng.gauss(0, 1)})
    return samples


def merged(samples: list[Json]) -> list[TokenSequence]:
    """Joins the samples of `make_episodes` that extend each other, as the learner does."""
    runs: list[list[Json]] = []
    previous = None
    for each in samples:
        if not previous or each["prompt"][: len(previous)] != previous:
            runs.append([])
        runs[-1].append(each)
        previous = each["prompt"] + each["reply"]
    return [
        TokenSequence(
            number,
            run[0]["episode"],
            np.array(run[-1]["prompt"] + run[-1]["reply"], np.int32),
            np.array(
                [
                    (s["advantage"], s["target"], len(s["prompt"]), len(s["reply"]), s["fresh"])
                    for s in run
                ],
                REPLY,
            ),
            np.array([value for each in run for value in each["log_probs"]], np.float32),
        )
        for number, run in enumerate(runs)
    ]


def reply_distributions(model: Any, samples: list[Json]) -> torch.Tensor:
    """Returns the log-softmax at all reply positions, by the model's own unpadded forward pass."""
    parts = [
        model(torch.tensor([each["prompt"] + each["reply"]])).logits[
            0, len(each["prompt"]) - 1 : -1
        ]
        for each in samples
    ]
    return torch.cat(parts).float().log_softmax(1)


def reply_log_probs(model: Any, samples: list[Json]) -> torch.Tensor:
    ids = torch.tensor([[token] for each in samples for token in each["reply"]])
    return reply_distributions(model, samples).gather(1, ids)[:, 0]


def make_base(tiny_base: Path, folder: Path, model_type: str, **fields: Any) -> Path:
    """Saves a small random model of another architecture with the tokenizer of `tiny_base`."""
    shutil.copytree(tiny_base, folder)
    sizes = {
        "vocab_size": 300,
        "hidden_size": 32,
        "intermediate_size": 64,
        "num_hidden_layers": 2,
        "num_attention_heads": 4,
        "num_key_value_heads": 2,
        "initializer_range": 0.2,
        "bos_token_id": 0,
        "eos_token_id": 0,
        "pad_token_id": 0,
    }
    torch.manual_seed(0)
    config = AutoConfig.for_model(model_type, **sizes | fields)
    AutoModelForCausalLM.from_config(config).save_pretrained(folder)
    return folder


class Client:
    """Sends commands to an engine and tracks its step. The default engine is in this process."""

    def __init__(
        self,
        base: Path,
        folder: Path,
        execute: Callable[..., tuple[int, Json]] | None = None,
    ) -> None:
        torch.set_num_threads(1)
        self.execute = execute or Engine(Group(torch.device("cpu")), Loss(loss_library())).execute
        self.folder = folder
        self.step = 0
        self._load = {
            "base": str(base),
            "dtype": "auto",
            "full": False,
            "critic": False,
            "lora_rank": 4,
            "lora_alpha": 8,
            "seed": 1,
            "context_tokens": 128,
            "checkpoint": "",
            "weights_only": False,
            "disk_folder": str(folder),
            "checkpoints_kept": 2,
        }

    def post(
        self, route: str, status: int = 200, records: bytes | None = None, **body: Any
    ) -> Json:
        text = json.dumps({"step": self.step} | body, default=str)
        stream = {} if records is None else {"read": BytesIO(records).read}
        actual, reply = self.execute(route, text.encode(), **stream)
        assert actual == status, reply
        self.step = reply.get("step", self.step)
        return reply

    def stream(
        self, route: str, sequences: list[TokenSequence], status: int = 200, **body: Any
    ) -> Json:
        records = b"".join(each.encode() for each in sequences)
        return self.post(route, status, records, sequences=[s.shape for s in sequences], **body)

    def update_merged(
        self, samples: list[Json], critic: bool = False, status: int = 200, **settings: Any
    ) -> Json:
        body = {"policy": True, "critic": critic, "settings": SETTINGS | settings}
        return self.stream("/update", merged(samples), status, **body)

    def load(self, status: int = 200, **fields: Any) -> Json:
        return self.post("/load", status, **self._load | fields)

    def update(
        self, samples: list[Json], status: int = 200, values: Sequence[Json] = (), **settings: Any
    ) -> Json:
        body = {"samples": samples, "value_samples": values, "settings": SETTINGS | settings}
        return self.post("/update", status, **body)

    def values(self, samples: list[Json]) -> torch.Tensor:
        prompts = [each["prompt"] for each in samples]
        return torch.tensor(self.post("/values", prompts=prompts)["values"])

    def log_probs(self, samples: list[Json]) -> torch.Tensor:
        rows = self.post("/log_probs", samples=samples)["log_probs"]
        assert [len(row) for row in rows] == [len(each["reply"]) for each in samples]
        return torch.tensor([value for row in rows for value in row])

    def save(self) -> Path:
        path = self.folder / f"{len(list(self.folder.iterdir()))}.shards"
        self.post("/save", path=path)
        return path

    def tensors(self, prefix: str = "") -> dict[str, torch.Tensor]:
        """Returns the checkpoint's tensors whose names start with `prefix`, without it."""
        return tensors_of(self.save(), prefix)


def tensors_of(checkpoint: Path, prefix: str = "") -> dict[str, torch.Tensor]:
    saved = Checkpoint.open(checkpoint).tensors
    rows = {
        name: Rows(torch.empty(shape), 0, shape)
        for name, shape in sorted(saved.shapes.items())
        if name.startswith(prefix)
    }
    if rows:
        saved.read(rows)  # One read for all tensors is many times faster than one for each.
    return {name.removeprefix(prefix): each.tensor for name, each in rows.items()}


def content_of(checkpoint: Path) -> tuple[Any, bytes]:
    """Returns a checkpoint's metadata and tensors, whatever the number of ranks that wrote it."""
    return Checkpoint.open(checkpoint).metadata, save(tensors_of(checkpoint))


def assert_equal_bits(actual: Any, expected: Any) -> None:
    torch.testing.assert_close(actual, expected, rtol=0, atol=0)


def assert_same_training(actual: dict[str, torch.Tensor], other: dict[str, torch.Tensor]) -> None:
    """Compares two states that differ only in the order of their floating-point sums."""
    assert actual.keys() == other.keys()
    for name, expected in other.items():
        # Adam amplifies the rounding of gradients near zero, and later updates inherit that.
        assert (actual[name] - expected).norm() <= 1e-3 * expected.norm(), name
