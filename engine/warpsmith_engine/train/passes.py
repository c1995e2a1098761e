"""Runs a function over a rank's micro-batches, and retries when memory runs out."""

import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import TypeVar

import numpy as np
import torch
from numpy.typing import NDArray

from warpsmith_engine.train import micro_batches, progress
from warpsmith_engine.train.errors import EngineError, OutOfMemoryError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.layout import Role
from warpsmith_engine.train.lora_network import LoraNetwork
from warpsmith_engine.train.network import Network
from warpsmith_engine.train.sequences import TokenSequence

T = TypeVar("T")

# These are the outputs of sequences, by the sequences' numbers.
Outputs = dict[int, NDArray[np.float32]]

# The search for the longest sequence that fits ends within this share of its length.
_LIMIT_PRECISION = 1 / 64


@dataclass(frozen=True)
class Round:
    """One forward pass, which all ranks run together. This rank may have no sequence in it."""

    network: Network
    role: Role
    sequences: list[TokenSequence]
    # All rounds of the pass have this many outputs on all ranks together. It divides the loss.
    total_outputs: int
    total_replies: int  # They have this many replies with a token.

    def forward(self) -> tuple[torch.Tensor, torch.Tensor]:
        """Returns this rank's hidden states, and their indexes among the round's outputs."""
        return self.network.hidden_states(self.role, micro_batches.pack(self.sequences, self.role))

    def reply_ids(self, rows: torch.Tensor) -> torch.Tensor:
        ids = (each.ids[each.reply_positions()] for each in self.sequences)
        return micro_batches.joined(ids, np.int64)[rows]

    @torch.no_grad()
    def log_probs(self, hidden: torch.Tensor, rows: torch.Tensor) -> Outputs:
        """Returns the log-probabilities of all reply tokens. Every rank must call it."""
        head, ids = self.network.head, self.reply_ids(rows).to(hidden.device).unsqueeze(1)
        values = torch.empty(len(ids))
        for chunk in head.chunks(len(ids)):
            values[chunk] = head.log_softmax(hidden[chunk]).gather(1, ids[chunk])[:, 0]
        return self.collect(rows, values)

    def collect(self, rows: torch.Tensor, values: torch.Tensor) -> Outputs:
        """Joins the values of the ranks that share the sequences. Every rank must call it."""
        counts = [micro_batches.output_count(each, self.role) for each in self.sequences]
        whole = torch.zeros(sum(counts))
        whole[rows] = values.detach().cpu()
        self.network.sum_over_context(whole)
        parts = np.split(whole.numpy(), np.cumsum(counts, dtype=np.int64))[:-1]
        return {each.number: part for each, part in zip(self.sequences, parts, strict=True)}


class Passes:
    """The passes of one command.

    When memory runs out, `max_tokens` shrinks until a micro-batch fits. If a single sequence does
    not fit, the replies that end after the longest length that fits are skipped from then on.
    """

    def __init__(self, group: Group, max_tokens: int) -> None:
        self._group = group
        self.max_tokens = max_tokens
        self._max_sequence_tokens = sys.maxsize
        # Memory last ran out on this rank during these sequences.
        self._failed: list[TokenSequence] = []
        self.last_failure = ""

    def fitting(self, sequences: Iterable[TokenSequence]) -> list[TokenSequence]:
        """Returns the sequences without the replies that are skipped."""
        prefixes = (each.within(self._max_sequence_tokens) for each in sequences)
        return [each for each in prefixes if each is not None]

    def run(
        self,
        network: Network,
        role: Role,
        sequences: list[TokenSequence],
        function: Callable[[Round], T],
    ) -> list[T]:
        """Returns the results of the rounds. A retry discards all gradients.

        All ranks get the same number of rounds, because each round runs FSDP's collectives.
        """
        attempt = partial(self._attempt, network, role, function)
        while True:
            kept = _with_outputs(self.fitting(sequences), role)
            capacity = self.max_tokens * network.context_ranks if network.packs else 0
            results = attempt(micro_batches.split(kept, capacity))
            if results is not None:
                return results
            if network.conserve_memory():
                continue
            lengths = [len(each.ids) for each in self._failed]
            failed = [each for each in self._group.gather(lengths) if each]
            if packed := [sum(each) for each in failed if len(each) > 1]:
                self.max_tokens = max(min(packed) // network.context_ranks // 2, 1)
                continue
            too_long = min(each[0] for each in failed) if failed else self._longest(kept)
            if not too_long:
                raise OutOfMemoryError(self.last_failure)
            self._max_sequence_tokens = self._longest_that_fits(kept, too_long, role, attempt)
            network.discard_gradients()

    def infer(self, network: Network, role: Role, sequences: list[TokenSequence]) -> Outputs:
        """Returns the critic's value before each reply, or the replies' log-probabilities."""
        function = _values if role == "critic" else _log_probs
        parts = self.run(network, role, sequences, function)
        return {number: values for part in parts for number, values in part.items()}

    def _attempt(
        self,
        network: Network,
        role: Role,
        function: Callable[[Round], T],
        batches: list[list[TokenSequence]],
    ) -> list[T] | None:
        """Returns None, with the network usable again, if memory ran out on any rank."""
        outputs = sum(micro_batches.output_count(each, role) for batch in batches for each in batch)
        replies = sum(int((each.replies["length"] > 0).sum()) for each in chain(*batches))
        rounds, *counts = zip(*self._group.gather((len(batches), outputs, replies)), strict=True)
        totals = [sum(each) // network.context_ranks for each in counts]
        self._failed = []
        try:
            with self._group.together():
                return [
                    self._run_round(function, Round(network, role, batch, *totals))
                    for batch in [*batches, *[[]] * (max(rounds) - len(batches))]
                ]
        except OutOfMemoryError as error:
            self.last_failure = str(error).partition("\n")[0]
        # The exception's traceback holds the activations until the handler has ended.
        with self._group.together():
            network.recover()
        return None

    def _run_round(self, function: Callable[[Round], T], current: Round) -> T:
        try:
            return function(current)
        except Exception as error:
            if not (isinstance(error, EngineError) and error.agreed):
                self._failed = current.sequences
            raise
        finally:
            progress.mark()

    def _longest_that_fits(
        self,
        sequences: list[TokenSequence],
        too_long: int,
        role: Role,
        attempt: Callable[[list[list[TokenSequence]]], object],
    ) -> int:
        """Bisects with one round per trial, because a retry of the whole pass can take hours."""
        fits = 0
        while too_long - fits > max(1, too_long * _LIMIT_PRECISION):
            middle = (fits + too_long) // 2
            prefixes = _with_outputs((each.within(middle) for each in sequences), role)
            longest = self._longest(prefixes)
            if longest > fits and attempt(micro_batches.split(prefixes, 0)[:1]) is None:
                too_long = longest
            else:
                fits = middle
        return fits

    def _longest(self, sequences: list[TokenSequence]) -> int:
        return max(self._group.gather(max((len(each.ids) for each in sequences), default=0)))


def _with_outputs(sequences: Iterable[TokenSequence | None], role: Role) -> list[TokenSequence]:
    return [each for each in sequences if each and micro_batches.output_count(each, role)]


@torch.no_grad()
def _log_probs(current: Round) -> Outputs:
    return current.log_probs(*current.forward())


@torch.no_grad()
def _values(current: Round) -> Outputs:
    assert isinstance(current.network, LoraNetwork)
    hidden, rows = current.forward()
    return current.collect(rows, current.network.value_head(hidden))
