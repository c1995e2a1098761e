"""Divides a batch among ranks and into micro-batches."""

from warpsmith_engine.train.protocol import Sample

# A micro-batch may hold this many padding tokens, or this share of its size if that is more.
# Below that, another forward pass costs more than the padding that it saves.
_PADDING_TOKENS = 128
_PADDING_SHARE = 0.05


def plan(samples: list[Sample], max_tokens: int, ranks: int) -> list[list[list[Sample]]]:
    """Returns each rank's micro-batches, longest samples first, without empty replies.

    A micro-batch holds at most `max_tokens` tokens with its padding, or one longer sample.
    All ranks get the same number of micro-batches, because each pass runs FSDP's collectives.
    Empty micro-batches fill the difference.
    """
    ordered = sorted((each for each in samples if each.reply), key=lambda each: -each.tokens)
    shares = [_split(ordered[rank::ranks], max_tokens) for rank in range(ranks)]
    rounds = max(len(share) for share in shares)
    return [share + [[] for _ in range(rounds - len(share))] for share in shares]


def padded_tokens(micro_batch: list[Sample]) -> int:
    return len(micro_batch) * micro_batch[0].tokens if micro_batch else 0


def _split(ordered: list[Sample], max_tokens: int) -> list[list[Sample]]:
    batches: list[list[Sample]] = []
    padding = 0
    for sample in ordered:
        if batches:
            width = batches[-1][0].tokens
            size = padded_tokens(batches[-1]) + width
            padding += width - sample.tokens
            if size <= max_tokens and padding <= max(_PADDING_TOKENS, _PADDING_SHARE * size):
                batches[-1].append(sample)
                continue
        batches.append([sample])
        padding = 0
    return batches
