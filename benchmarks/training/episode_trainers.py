"""One PPO step on episodes with tool calls, by an engine's process and by TRL."""

import http.client
import json
import os
import random
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple, Self

import numpy as np
import psutil
import torch
from trainers import CLIP, LEARNING_RATE, MAX_GRAD_NORM, load_request, lora_config, update_settings
from transformers import AutoTokenizer, PrinterCallback, TrainerCallback

from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_model
from warpsmith_engine.train.sequences import REPLY, TokenSequence
from warpsmith_engine.train.server import SEQUENCES_TYPE

_FIRST_PROMPT_SHARE = 4000 / 32768
_TOOL_RESULT_SHARE = 200 / 32768
_MICRO_BATCH_TOKENS = 8192  # This is the model list's default.


class Timing(NamedTuple):
    seconds: float
    cpu_seconds: float
    loss: float


def draw_episodes(count: int, tool_calls: int, tokens: int, vocabulary: int) -> list[TokenSequence]:
    """Returns one group. A reply has between 0.5 and 1.5 times the mean length."""
    rng = random.Random(0)
    first, result = (max(1, round(tokens * s)) for s in (_FIRST_PROMPT_SHARE, _TOOL_RESULT_SHARE))
    mean_reply = (tokens - first - tool_calls * result) / (tool_calls + 1)
    episodes = []
    for number in range(count):
        replies, start, advantage = [], first, number - (count - 1) / 2
        for _ in range(tool_calls + 1):
            length = max(1, round(mean_reply * rng.uniform(0.5, 1.5)))
            replies.append((advantage, 0, start, length, False))
            start += length + result
        ids = np.array([rng.randrange(1, vocabulary) for _ in range(start - result)], np.int32)
        table = np.array(replies, REPLY)
        log_probs = np.zeros(table["length"].sum(), np.float32)
        episodes.append(TokenSequence(number, number, ids, table, log_probs))
    return episodes


class EngineProcess:
    """Runs the training engine whose package is in `source`."""

    def __init__(self, source: Path, library: Path, device: torch.device, threads: int) -> None:
        self._folder = tempfile.TemporaryDirectory()
        self._socket = Path(self._folder.name, "socket")
        command = [sys.executable, "-m", "warpsmith_engine.train", f"--socket={self._socket}"]
        command += [f"--loss-library={library}", f"--device={device}", f"--threads={threads}"]
        self._process = subprocess.Popen(command, env=os.environ | {"PYTHONPATH": str(source)})
        self._step = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        self._folder.cleanup()

    def load(self, base: Path, context_tokens: int) -> None:
        while not self._socket.exists():
            if self._process.poll() is not None:
                raise InputError("an engine did not start")
            time.sleep(0.1)
        self._post("/load", load_request(base, context_tokens))

    def sample(self, episodes: list[TokenSequence]) -> None:
        """Gives the episodes the log-probabilities of the loaded model."""
        rows = iter(self._post("/log_probs", {}, episodes)["log_probs"])
        for each in episodes:
            each.log_probs[:] = np.concatenate([next(rows) for _ in each.replies])

    def step(self, episodes: list[TokenSequence], merged: bool) -> Timing:
        """Sends the request that the learner of the engine's revision would send."""
        request: dict[str, Any] = {"settings": update_settings(_MICRO_BATCH_TOKENS)}
        if merged:
            request |= {"policy": True, "critic": False}
        else:
            samples = [sample for each in episodes for sample in _samples_of(each)]
            request |= {"samples": samples, "value_samples": []}
        process = psutil.Process(self._process.pid)
        began, cpu_before = time.perf_counter(), sum(process.cpu_times()[:2])
        reply = self._post("/update", request, episodes if merged else None)
        self._step += 1
        cpu_seconds = sum(process.cpu_times()[:2]) - cpu_before
        return Timing(time.perf_counter() - began, cpu_seconds, reply["loss"])

    def _post(
        self, route: str, request: dict[str, Any], stream: list[TokenSequence] | None = None
    ) -> Any:
        request = request | {"step": self._step}
        headers, records = {}, b""
        if stream:
            request["sequences"] = [each.shape for each in stream]
            headers["Content-Type"] = SEQUENCES_TYPE
            records = b"\n" + b"".join(each.encode() for each in stream)
        with closing(http.client.HTTPConnection("engine")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(str(self._socket))
            connection.request("POST", route, json.dumps(request).encode() + records, headers)
            reply = json.loads(connection.getresponse().read())
        if "error" in reply:
            raise InputError(f"an engine failed in {route}: {reply['error']}")
        return reply


def _samples_of(episode: TokenSequence) -> list[dict[str, Any]]:
    samples = []
    ids, log_probs, shared = episode.ids.tolist(), episode.log_probs.tolist(), 0
    for advantage, _, start, length, _ in episode.replies.tolist():
        samples.append(
            {
                "prompt": {"shared": shared, "ids": ids[shared:start]},
                "reply": ids[start : start + length],
                "log_probs": log_probs[:length],
                "advantage": advantage,
                "fresh": False,
            }
        )
        log_probs, shared = log_probs[length:], start
    return samples


def run_trl(
    base: Path,
    device: torch.device,
    episodes: list[TokenSequence],
    steps: int,
    after_step: Callable[[], None],
) -> list[Timing]:
    os.environ["TRL_EXPERIMENTAL_SILENCE"] = "1"
    from datasets import Dataset
    from trl import GRPOConfig, GRPOTrainer

    first = int(episodes[0].replies["start"][0])
    masks = [np.isin(range(len(each.ids)), each.reply_positions()) for each in episodes]
    rollout = {
        "prompt_ids": [each.ids[:first].tolist() for each in episodes],
        "completion_ids": [each.ids[first:].tolist() for each in episodes],
        "env_mask": [each[first:].astype(int).tolist() for each in masks],
        "logprobs": None,
    }
    began, spans = [np.zeros(2)], []

    def now() -> Any:
        if device.type == "cuda":
            torch.cuda.synchronize(device)
        return np.array([time.perf_counter(), time.process_time()])

    class Timer(TrainerCallback):  # type: ignore[misc]
        def on_step_end(self, *_: Any, **__: Any) -> None:
            spans.append(now() - began[0])
            after_step()

    def reward(**_: Any) -> list[float]:
        return [float(each.replies["advantage"][0]) for each in episodes]

    tokenizer = AutoTokenizer.from_pretrained(base)
    tokenizer.pad_token = tokenizer.eos_token
    config = GRPOConfig(
        output_dir=str(base / "trl"),
        use_cpu=device.type == "cpu",
        bf16=device.type == "cuda",
        gradient_checkpointing=False,
        per_device_train_batch_size=1,
        gradient_accumulation_steps=len(episodes),
        num_generations=len(episodes),
        max_steps=steps,
        learning_rate=LEARNING_RATE,
        max_grad_norm=MAX_GRAD_NORM,
        epsilon=CLIP,
        loss_type="dapo",
        scale_rewards="none",
        logging_steps=1,
        save_strategy="no",
        disable_tqdm=True,
        report_to="none",
    )
    trainer = GRPOTrainer(
        load_model(str(base), "auto", device),
        reward,
        config,
        Dataset.from_dict({"prompt": ["task"] * steps}),
        processing_class=tokenizer,
        peft_config=lora_config(),
        rollout_func=lambda *_: dict(rollout),
        callbacks=[Timer()],
    )
    collect = trainer._generate_and_score_completions

    def collect_untimed(inputs: Any) -> Any:
        collected = collect(inputs)
        began[0] = now()
        return collected

    trainer._generate_and_score_completions = collect_untimed
    trainer.remove_callback(PrinterCallback)
    trainer.train()
    losses = [each["loss"] for each in trainer.state.log_history if "loss" in each]
    return [Timing(span[0], span[1], loss) for span, loss in zip(spans, losses, strict=True)]
