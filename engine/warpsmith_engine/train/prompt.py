"""A prompt's token ids, stored without the prefix that it shares with an earlier prompt."""

from collections.abc import Iterator
from itertools import chain, islice


class Prompt:
    """An immutable sequence of ids.

    Each prompt of a long episode repeats the previous one, so whole copies would take memory in
    proportion to the square of the episode's length.
    """

    def __init__(self, ids: list[int], previous: "Prompt | None" = None, shared: int = 0) -> None:
        """The prompt is the first `shared` ids of `previous`, followed by `ids`."""
        # Each part is a list and the number of its leading ids that belong to this prompt.
        self._parts: list[tuple[list[int], int]] = []
        self._length = shared + len(ids)
        for part, count in previous._parts if previous else ():
            if shared <= 0:
                break
            self._parts.append((part, min(count, shared)))
            shared -= count
        if ids:
            self._parts.append((ids, len(ids)))

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[int]:
        return chain.from_iterable(islice(part, count) for part, count in self._parts)
