"""Checks what a reward function returned, and gives it one number for each turn."""

from collections.abc import Iterator, Mapping
from typing import Any

from warpsmith_engine.rewards import Episode, Group

PerTurn = list[list[float | None]]

# Larger values overflow float32 sums. A reward formula has the same bound.
_MAX_MAGNITUDE = 1e6


class BadResultError(ValueError):
    """The function returned something that cannot be trained on."""


def checked_result(result: object, group: Group) -> dict[str, PerTurn]:
    """Returns "rewards", "advantages" or both, each by episode and turn. A masked turn has None."""
    named = result if isinstance(result, Mapping) else {"rewards": result}
    if not named or set(named) - {"rewards", "advantages"}:
        raise BadResultError(
            f'the result has the keys {list(named)}; use "rewards" or "advantages"'
        )
    return {
        name: _with_cheats_penalized(_of_group(name, values, group), group)
        for name, values in named.items()
    }


def _with_cheats_penalized(values: PerTurn, group: Group) -> PerTurn:
    """Gives each cheat the group's lowest value, or its built-in reward if that is lower.

    The function's scale is unknown, so the built-in reward alone could beat an honest failure.
    """
    given = [value for of_episode in values for value in of_episode if value is not None]
    return [
        [
            min([turn.reward, *given]) if turn.cheated and turn.reward is not None else value
            for value, turn in zip(of_episode, episode.turns, strict=True)
        ]
        for of_episode, episode in zip(values, group.episodes, strict=True)
    ]


def _of_group(name: str, values: object, group: Group) -> PerTurn:
    entries = _plain(values)
    if not isinstance(entries, list) or len(entries) != len(group.episodes):
        raise BadResultError(
            f"{name}: return a list with {len(group.episodes)} entries, one for each episode, "
            f"instead of {entries!r:.200}"
        )
    return [
        _of_episode(name, f"{name}[{index}]", _plain(entries[index]), episode)
        for index, episode in enumerate(group.episodes)
    ]


def _of_episode(name: str, where: str, entry: object, episode: Episode) -> list[float | None]:
    values = entry if isinstance(entry, list) else [entry] * len(episode.turns)
    if len(values) != len(episode.turns):
        raise BadResultError(
            f"{where} has {len(values)} numbers, but its episode has {len(episode.turns)} turns"
        )
    return [
        None
        if turn.reward is None or (value is None and name == "advantages")
        else _number(where, _plain(value))
        for value, turn in zip(values, episode.turns, strict=True)
    ]


def _number(where: str, value: object) -> float:
    # The comparison is false for NaN.
    if isinstance(value, int | float) and abs(value) <= _MAX_MAGNITUDE:
        return float(value)
    raise BadResultError(
        f"{where} has {value!r:.200}; return a finite number of at most {_MAX_MAGNITUDE:,.0f} in "
        "magnitude"
    )


def _plain(value: Any) -> object:
    """Turns tuples, iterators, and NumPy's and PyTorch's arrays into lists and numbers."""
    if hasattr(value, "tolist"):
        return value.tolist()
    return list(value) if isinstance(value, tuple | Iterator) else value
