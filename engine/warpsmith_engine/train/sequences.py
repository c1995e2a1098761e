"""Token sequences, their binary records, and the micro-batches that a network runs."""

from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray

from warpsmith_engine.train.errors import BadRequestError

# learner/engine/sample_encoding.cc writes this layout. `start` is an index into the sequence's ids.
REPLY = np.dtype(
    [("advantage", "<f8"), ("target", "<f8"), ("start", "<i4"), ("length", "<i4"), ("fresh", "<i4")]
)


class Shape(NamedTuple):
    """The sizes of one sequence, which suffice to plan a batch before its records arrive."""

    episode: int
    tokens: int
    replies: int
    reply_tokens: int

    @property
    def record_bytes(self) -> int:
        return self.replies * REPLY.itemsize + 4 * (self.tokens + self.reply_tokens)


@dataclass(frozen=True, eq=False)
class TokenSequence:
    """Generations that extend each other. Only the ids of `replies` are trained."""

    # This is the index of the sequence in its batch.
    number: int
    episode: int
    ids: NDArray[np.int32]
    replies: NDArray[Any]
    # The sampler gave these to the ids of all replies, in order.
    log_probs: NDArray[np.float32]

    @staticmethod
    def decode(number: int, shape: Shape, record: bytearray, vocabulary: int) -> "TokenSequence":
        """Returns a view of the record. Raises BadRequestError if the record is inconsistent."""
        replies = np.frombuffer(record, REPLY, shape.replies)
        ids = np.frombuffer(record, "<i4", shape.tokens, replies.nbytes)
        log_probs = np.frombuffer(record, "<f4", shape.reply_tokens, replies.nbytes + ids.nbytes)
        sequence = TokenSequence(number, shape.episode, ids, replies, log_probs)
        starts, ends = replies["start"], sequence._reply_ends()
        if not (
            (starts >= np.append(1, ends[:-1])).all()
            and (ends >= starts).all()
            and (ends[-1], (ends - starts).sum()) == (shape.tokens, shape.reply_tokens)
        ):
            raise BadRequestError(
                f"sequences[{number}] must start with a prompt, end with a reply, and have "
                f"{shape.reply_tokens} tokens in replies that are in order and do not overlap"
            )
        if ids.min() < 0 or ids.max() >= vocabulary:
            raise BadRequestError(
                f"sequences[{number}] must have ids of the vocabulary (0 to {vocabulary - 1})"
            )
        numbers = (log_probs, replies["advantage"], replies["target"])
        if not all(np.isfinite(each).all() for each in numbers):
            raise BadRequestError(f"sequences[{number}] must have finite numbers")
        return sequence

    def encode(self) -> bytearray:
        return bytearray().join(each.tobytes() for each in (self.replies, self.ids, self.log_probs))

    @property
    def shape(self) -> Shape:
        return Shape(self.episode, len(self.ids), len(self.replies), len(self.log_probs))

    def within(self, max_tokens: int) -> "TokenSequence | None":
        """Returns the longest prefix that ends with a reply and has at most `max_tokens`."""
        if len(self.ids) <= max_tokens:
            return self
        ends = self._reply_ends()
        replies = self.replies[ends <= max_tokens]
        if not len(replies):
            return None
        ids, log_probs = self.ids[: ends[len(replies) - 1]], self.log_probs
        return replace(
            self, ids=ids, replies=replies, log_probs=log_probs[: replies["length"].sum()]
        )

    def per_token(self, field: str) -> NDArray[Any]:
        """Returns a field of `REPLY` for each reply token."""
        return np.repeat(self.replies[field], self.replies["length"])

    def reply_positions(self) -> NDArray[np.int64]:
        """Returns the indexes of the reply tokens in `ids`."""
        lengths = self.replies["length"]
        earlier_reply_tokens = np.repeat(lengths.cumsum() - lengths, lengths)
        positions: NDArray[np.int64] = (
            self.per_token("start") + np.arange(len(self.log_probs)) - earlier_reply_tokens
        )
        return positions

    def _reply_ends(self) -> NDArray[np.int64]:
        ends: NDArray[np.int64] = self.replies["start"].astype(np.int64) + self.replies["length"]
        return ends


@dataclass(frozen=True)
class MicroBatch:
    """Sequences that are concatenated without padding. The tensors are int64 and on the CPU."""

    ids: torch.Tensor
    lengths: list[int]
    # These ascending indexes into `ids` select the hidden states that the pass returns.
    outputs: torch.Tensor
