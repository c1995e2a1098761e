"""Pairs judged kernels into the two-turn episodes that a run's supervised stage reads."""

from collections.abc import Sequence

from warpsmith_engine.tiny.data import LEAST_IMPROVEMENT, Draft

_EPISODES_PER_TASK = 12


def demonstrations(drafts: Sequence[Draft]) -> list[dict[str, object]]:
    """Returns equally many episodes for each task. The tasks alternate, so any prefix is balanced.

    An episode is a damaged kernel and its original, or a slow kernel and a faster one.
    """
    tasks = dict.fromkeys(one.task for one in drafts)
    pairs = [_pairs([one for one in drafts if one.task == task and one.outcome]) for task in tasks]
    return [
        {"task": first.task.name, "candidates": [first.source, second.source]}
        for one_per_task in zip(*pairs, strict=False)
        for first, second in one_per_task
    ]


def _pairs(judged: Sequence[Draft]) -> list[tuple[Draft, Draft]]:
    """Returns one task's repairs, and then improvements that lead to its fastest kernels."""
    repairs = [
        (one, one.original)
        for one in judged
        if one.speedup == 0 and one.original and one.original.speedup > 0
    ]
    correct = [one for one in judged if one.speedup > 0 and one.original is None]
    improvements = [
        (slow, fast)
        for fast in sorted(correct, key=lambda one: -one.speedup)
        for slow in correct
        if fast.speedup > LEAST_IMPROVEMENT * slow.speedup
    ]
    return [*repairs, *improvements][:_EPISODES_PER_TASK]
