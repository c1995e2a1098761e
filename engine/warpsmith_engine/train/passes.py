"""Runs a function over a batch's micro-batches, and retries when memory runs out."""

from collections.abc import Callable
from typing import TypeVar

from warpsmith_engine.train import micro_batches
from warpsmith_engine.train.errors import OutOfMemoryError, SampleTooLargeError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.network import Network
from warpsmith_engine.train.protocol import Sample

T = TypeVar("T")


class Passes:
    """The passes of one command. `max_tokens` shrinks until the micro-batches fit in memory."""

    def __init__(self, group: Group, max_tokens: int) -> None:
        self._group = group
        self.max_tokens = max_tokens

    def run(
        self, network: Network, samples: list[Sample], function: Callable[[list[Sample]], T]
    ) -> list[T]:
        """Returns the results of this rank's micro-batches. A retry discards all gradients.

        Raises SampleTooLargeError, with the network still usable, if a single sample does not fit.
        """
        while True:
            shares = micro_batches.plan(samples, self.max_tokens, self._group.size)
            try:
                with self._group.together():
                    return [function(each) for each in shares[self._group.rank]]
            except OutOfMemoryError as error:
                reason = str(error).partition("\n")[0]
            # The exception's traceback holds the activations until the handler has ended.
            with self._group.together():
                network.recover()
            if network.conserve_memory():
                continue
            divisible = [each for share in shares for each in share if len(each) > 1]
            if not divisible:
                longest = max(each.tokens for each in samples)
                raise SampleTooLargeError(
                    f"a single sample of {longest} tokens does not fit in memory; lower "
                    f"context_tokens, or use more GPUs or a smaller model ({reason})"
                )
            self.max_tokens = max(micro_batches.padded_tokens(each) for each in divisible) // 2
