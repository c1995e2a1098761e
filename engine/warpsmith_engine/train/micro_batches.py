"""Divides a batch into minibatches, among ranks, and into micro-batches."""

from __future__ import annotations

import bisect
import heapq
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from numpy.typing import NDArray

from warpsmith_engine.train.sequences import MicroBatch, Shape, TokenSequence

if TYPE_CHECKING:
    from warpsmith_engine.train.layout import Role

# A layer's attention costs as much as its matrix products in a sequence of this many hidden sizes.
_ATTENTION_BREAK_EVEN = 12


def minibatches_of(shapes: list[Shape], count: int) -> list[list[int]]:
    """Cuts the sequences' indexes, in order, into at most `count` parts of whole episodes."""
    episodes = {each: i for i, each in enumerate(dict.fromkeys(s.episode for s in shapes))}
    parts: list[list[int]] = [[] for _ in range(min(count, len(episodes)))]
    for number, shape in enumerate(shapes):
        parts[episodes[shape.episode] * len(parts) // len(episodes)].append(number)
    return parts


def balance(lengths: list[int], shares: int, hidden_size: int) -> list[int]:
    """Returns each sequence's share. The longest go first, to the share with the least work."""
    owners = [0] * len(lengths)
    loads = [(0, share) for share in range(shares)]
    for index in sorted(range(len(lengths)), key=lambda each: -lengths[each]):
        load, owners[index] = loads[0]
        work = lengths[index] * (lengths[index] + _ATTENTION_BREAK_EVEN * hidden_size)
        heapq.heapreplace(loads, (load + work, owners[index]))
    return owners


def split(sequences: list[TokenSequence], max_tokens: int) -> list[list[TokenSequence]]:
    """Returns micro-batches of at most `max_tokens` tokens, or of one longer sequence.

    The longest sequences come first, so that a lack of memory shows early and ranks that run in
    step have similar work. Each sequence joins the fullest micro-batch that has room for it.
    """
    batches: list[list[TokenSequence]] = []
    rooms: list[tuple[int, int]] = []
    for sequence in sorted(sequences, key=lambda each: -len(each.ids)):
        fullest = bisect.bisect_left(rooms, (len(sequence.ids), 0))
        if fullest < len(rooms):
            room, index = rooms.pop(fullest)
        else:
            room, index = max_tokens, len(batches)
            batches.append([])
        batches[index].append(sequence)
        bisect.insort(rooms, (room - len(sequence.ids), index))
    return batches


def output_count(sequence: TokenSequence, role: Role) -> int:
    """The critic has one output per reply, and the other roles have one per reply token."""
    return len(sequence.replies if role == "critic" else sequence.log_probs)


def by_reply(sequence: TokenSequence, role: Role, outputs: NDArray[Any]) -> list[list[float]]:
    counts = [1] * len(sequence.replies) if role == "critic" else sequence.replies["length"]
    return [each.tolist() for each in np.split(outputs, np.cumsum(counts)[:-1])]


def pack(sequences: list[TokenSequence], role: Role) -> MicroBatch:
    """Each output is at the token before its reply or reply token. Later tokens are left out."""
    ids, lengths, outputs, offset = [], [], [], 0
    for each in sequences:
        after = each.replies["start"] if role == "critic" else each.reply_positions()
        lengths.append(int(after[-1]))
        ids.append(each.ids[: lengths[-1]])
        outputs.append(after + (offset - 1))
        offset += lengths[-1]
    return MicroBatch(joined(ids, np.int64), lengths, joined(outputs, np.int64))


def joined(vectors: Iterable[NDArray[Any]], dtype: type[np.generic]) -> torch.Tensor:
    """Concatenates any number of vectors, including none."""
    return torch.from_numpy(np.concatenate([np.empty(0, dtype), *vectors], dtype=dtype))
