"""Chooses the replacements that make whole calls faster. Every trial compiles the module again."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

T = TypeVar("T")

_GROWTH = 3
_MAX_TRIALS, _MAX_WHOLE_GRAPH_TRIALS = 7, 3
REASONS = {
    "slower": "the whole call gets slower",
    "wrong": "it changes the whole call's outputs or gradients",
    "tie": "the whole call does not get measurably faster",
    "noisy": "the machine was too noisy to decide",
    "untried": "other regions used up the trials",
}


def overall(verdicts: Sequence[str]) -> str:
    """Returns the verdict on several examples. A gain in one does not excuse a loss in another."""
    return next((one for one in ("slower", "faster", "noisy") if one in verdicts), "tie")


def select(
    parts: Sequence[T], wholes: Sequence[T], trial: Callable[[list[T], list[T]], str]
) -> dict[T, str]:
    """Returns "faster" for each candidate to keep, and a key of `REASONS` for the others.

    Both lists have the highest expected gain first. `trial(kept, added)` returns the verdict on
    adding candidates to those kept so far. Parts are added in growing groups, so that the number
    of trials is logarithmic. A group that ties joins the next one, because gains that are too
    small to measure add up. A slower or wrong group is split while trials are left. A whole graph
    takes the place of its parts, so it is tried alone, after them.
    """
    verdicts = dict.fromkeys([*parts, *wholes], "untried")
    groups, size, start = [], 1, 0
    while start < len(parts):
        groups.append(list(parts[start : start + size]))
        start, size = start + size, size * _GROWTH
    kept: list[T] = []
    carried: list[T] = []
    for _ in range(_MAX_TRIALS):
        if not groups:
            break
        group = groups.pop(0)
        verdict = trial(kept, carried + group)
        if verdict in ("slower", "wrong"):
            verdicts |= dict.fromkeys(group, verdict)
            if half := len(group) // 2:
                groups += [group[:half], group[half:]]
            continue
        carried += group
        verdicts |= dict.fromkeys(carried, verdict)
        if verdict == "faster":
            kept, carried = kept + carried, []
    for whole in wholes[:_MAX_WHOLE_GRAPH_TRIALS]:
        verdicts[whole] = trial(kept, [whole])
        if verdicts[whole] == "faster":
            kept = [*kept, whole]
    return verdicts
