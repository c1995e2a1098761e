"""Continuous batching: sequences join and leave the running batch between decode steps.

The continuous batching of transformers is not used, because it has neither an adapter nor a seed
per request.
"""

import math
import random
from collections import deque
from dataclasses import dataclass, field
from typing import Literal

import torch
from transformers import PreTrainedModel

from warpsmith_engine.serve.kv_cache import KvCache
from warpsmith_engine.serve.lora import Adapter
from warpsmith_engine.serve.protocol import SamplingParams
from warpsmith_engine.serve.runner import ModelRunner
from warpsmith_engine.serve.sampling import sample

# A step admits no further prompt once it has this many prompt tokens. This bounds activations.
_PREFILL_TOKENS = {"cpu": 512, "cuda": 8192}


@dataclass(eq=False)
class Sequence:
    """One request's prompt and the reply so far."""

    prompt: list[int]
    max_tokens: int
    sampling: SamplingParams = field(default_factory=SamplingParams)
    stop_ids: frozenset[int] = frozenset()
    adapter: Adapter | None = None
    token_ids: list[int] = field(default_factory=list, init=False)
    logprobs: list[float] = field(default_factory=list, init=False)
    finish_reason: Literal["stop", "length", "abort"] | None = field(default=None, init=False)
    error: str | None = field(default=None, init=False)
    cancelled: bool = field(default=False, init=False)

    def __post_init__(self) -> None:
        seed = self.sampling.seed
        self.random = random.Random(None if seed is None else seed % 2**64)

    @property
    def cached(self) -> int:
        """Returns the number of tokens in the KV cache, which excludes the last sampled one."""
        return len(self.prompt) + len(self.token_ids) - 1

    def cancel(self) -> None:
        """Makes the sequence leave in the next step. Any thread may call this."""
        self.cancelled = True

    def append(self, token: int, logprob: float) -> None:
        """Adds a sampled token, and sets `finish_reason` if it is the last."""
        self.token_ids.append(token)
        self.logprobs.append(logprob)
        if not math.isfinite(logprob):
            self.finish_reason = "abort"
            self.error = "The model's logits are not finite; its weights may have diverged."
        elif token in self.stop_ids:
            self.finish_reason = "stop"
        elif len(self.token_ids) >= self.max_tokens:
            self.finish_reason = "length"
        elif self.cancelled:
            self.finish_reason = "abort"


class Scheduler:
    """Admits sequences in order of arrival. Running sequence i owns row i of the KV cache.

    Every added sequence is returned exactly once, by `step` or `abort`. It is not thread-safe.
    """

    def __init__(self, model: PreTrainedModel, max_batch: int) -> None:
        self.runner = ModelRunner(model)
        self._max_batch = max_batch
        self._prefill_tokens = _PREFILL_TOKENS[model.device.type]
        self._waiting: deque[Sequence] = deque()
        self._running: list[Sequence] = []

    @property
    def busy(self) -> bool:
        """Returns whether any sequence is waiting or running."""
        return bool(self._waiting or self._running)

    def add(self, sequence: Sequence) -> None:
        """Queues a sequence. Its prompt must not be empty, and it must fit the context."""
        self._waiting.append(sequence)

    @torch.inference_mode()
    def step(self) -> list[Sequence]:
        """Samples one token for each running or joining sequence, and returns the finished ones.

        The device is idle on return. If this raises, the caller must call `abort`.
        """
        decoding = len(self._running)
        finished = self._admit()
        if self._running:
            self._advance(decoding)
            finished += self._retire()
        if not self.busy:
            self.runner.release()
        self.runner.synchronize()
        return finished

    def abort(self, error: str) -> list[Sequence]:
        """Fails and returns all sequences, and drops the KV cache. It launches no device work."""
        failed = [*self._running, *self._waiting]
        for sequence in failed:
            sequence.finish_reason, sequence.error = "abort", error
        self._running.clear()
        self._waiting.clear()
        self.runner.cache = KvCache()
        return failed

    def _admit(self) -> list[Sequence]:
        """Moves waiting sequences into the batch, and returns those that were cancelled."""
        cancelled, tokens = [], 0
        while (
            self._waiting and len(self._running) < self._max_batch and tokens < self._prefill_tokens
        ):
            sequence = self._waiting.popleft()
            if sequence.cancelled:
                sequence.finish_reason = "abort"
                cancelled.append(sequence)
            else:
                self._running.append(sequence)
                tokens += len(sequence.prompt)
        return cancelled

    def _advance(self, decoding: int) -> None:
        """Decodes the first `decoding` sequences and prefills the rest, in one forward pass."""
        batch = self._running
        logprobs = self.runner.forward(
            [sequence.token_ids[-1] for sequence in batch[:decoding]],
            [sequence.cached for sequence in batch[:decoding]],
            [sequence.prompt for sequence in batch[decoding:]],
            [sequence.adapter for sequence in batch],
        )
        tokens = sample(logprobs, [s.sampling for s in batch], [s.random.random() for s in batch])
        chosen = logprobs.gather(1, tokens).tolist()
        for sequence, (token,), (logprob,) in zip(batch, tokens.tolist(), chosen, strict=True):
            sequence.append(token, logprob)

    def _retire(self) -> list[Sequence]:
        """Removes finished sequences. The last row fills each gap, so the rows stay contiguous."""
        finished = []
        for row in reversed(range(len(self._running))):
            sequence = self._running[row]
            if sequence.finish_reason is None:
                continue
            finished.append(sequence)
            if sequence.error is not None:
                self.runner.cache.erase(row)
            last = self._running.pop()
            if last is not sequence:
                self.runner.cache.move(len(self._running), row, last.cached)
                self._running[row] = last
        return finished
