"""Reads a request's batch on rank 0, one sequence at a time, and sends each rank its share."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

import numpy as np

from warpsmith_engine.train import micro_batches
from warpsmith_engine.train.errors import BadRequestError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.protocol import Fields, Sample
from warpsmith_engine.train.sequences import REPLY, Shape, TokenSequence

# It returns the next bytes of the request, and fewer than asked for only at its end.
Read = Callable[[int], bytes]
# These are a rank's sequences in each minibatch. All ranks have the same number of minibatches.
Share = list[list[TokenSequence]]

_MAX_FLOAT32 = float(np.finfo(np.float32).max)


@dataclass(frozen=True)
class Batch:
    """Every rank knows `shapes`. Only rank 0 iterates over `records`, which has one per shape."""

    shapes: list[Shape]
    records: Iterator[bytearray]

    @staticmethod
    def of_stream(fields: Fields, read: Read, context_tokens: int) -> "Batch":
        shapes = [Shape(*row) for row in fields.rows("sequences", len(Shape._fields))]
        for number, shape in enumerate(shapes):
            if not (0 < shape.replies <= shape.tokens and shape.reply_tokens < shape.tokens):
                raise fields.invalid(f"sequences[{number}]", "a prompt with at least one reply")
            if shape.tokens > context_tokens:
                raise fields.invalid(
                    f"sequences[{number}]", f"at most context_tokens ({context_tokens}) long"
                )
        return Batch(shapes, _read_records(shapes, read))

    @staticmethod
    def of_samples(samples: list[Sample]) -> "Batch":
        """Each sample of a JSON request becomes an episode of one sequence with one reply."""
        shapes = [Shape(i, each.tokens, 1, len(each.reply)) for i, each in enumerate(samples)]
        return Batch(shapes, (_sequence_of(i, each).encode() for i, each in enumerate(samples)))


@dataclass(frozen=True)
class Delivery:
    """Each run of `context_ranks` consecutive ranks gets the same share."""

    group: Group
    context_ranks: int
    vocabulary: int
    hidden_size: int

    def deliver(self, batch: Batch, minibatches: int = 1) -> Share:
        """Returns this rank's share, which is balanced with the others in every minibatch."""
        group, shapes = self.group, batch.shapes
        parts = micro_batches.minibatches_of(shapes, minibatches)
        owners = [0] * len(shapes)
        for part in parts:
            lengths = [shapes[number].tokens for number in part]
            shares = group.size // self.context_ranks
            balanced = micro_batches.balance(lengths, shares, self.hidden_size)
            for number, owner in zip(part, balanced, strict=True):
                owners[number] = owner
        # A rank that failed to allocate during the transfer would leave rank 0 waiting.
        records = {
            number: bytearray(shape.record_bytes)
            for number, shape in enumerate(shapes)
            if owners[number] == group.rank // self.context_ranks
        }
        group.vote()
        if group.rank == 0:
            self._send(batch, owners, records)
        else:
            for record in records.values():
                group.receive(record)
        group.vote()
        return [
            [
                TokenSequence.decode(number, shapes[number], records[number], self.vocabulary)
                for number in part
                if number in records
            ]
            for part in parts
        ]

    def _send(self, batch: Batch, owners: list[int], own: dict[int, bytearray]) -> None:
        def send(number: int, record: bytearray) -> None:
            first = owners[number] * self.context_ranks
            for rank in range(first, first + self.context_ranks):
                if rank == 0:
                    own[number][:] = record
                else:
                    self.group.send(record, rank)

        sent = 0
        try:
            for record in batch.records:
                send(sent, record)
                sent += 1
        finally:
            # The other ranks learn of a failure only after they have received all their records.
            for number in range(sent, len(owners)):
                send(number, bytearray(batch.shapes[number].record_bytes))


def _read_records(shapes: list[Shape], read: Read) -> Iterator[bytearray]:
    for number, shape in enumerate(shapes):
        record = bytearray(read(shape.record_bytes))
        if len(record) < shape.record_bytes:
            raise BadRequestError(f"the body ends within sequences[{number}]")
        yield record
    if read(1):
        raise BadRequestError("the body continues after its last sequence")


def _sequence_of(number: int, sample: Sample) -> TokenSequence:
    reply = (sample.advantage, sample.target, len(sample.prompt), len(sample.reply), sample.fresh)
    log_probs = np.clip(
        sample.log_probs or np.zeros(len(sample.reply)), -_MAX_FLOAT32, _MAX_FLOAT32
    )
    ids = np.array([*sample.prompt, *sample.reply], np.int32)
    return TokenSequence(
        number, number, ids, np.array([reply], REPLY), log_probs.astype(np.float32)
    )
