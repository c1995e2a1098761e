"""Compares the fresh samples of several models, whose kernels were timed together in rounds.

Speeds are geometric means over the correct samples, in which every task weighs the same. Intervals
are 95 % percentile bootstraps that resample the timing rounds, and each model's samples of a task.
"""

import math
import random
import statistics
from collections.abc import Mapping, Sequence

Kernels = Mapping[str, Sequence[str]]
"""One model's correct kernels by task, with their repetitions."""
Round = Mapping[str, Mapping[str, float]]
"""The speed-up of each distinct kernel, by task and source."""

_RESAMPLES = 2000


def speed(kernels: Kernels, rounds: Sequence[Round]) -> float:
    by_task = [
        statistics.fmean(math.log(one[task][source]) for source in sources for one in rounds)
        for task, sources in kernels.items()
    ]
    return math.exp(statistics.fmean(by_task))


def speed_ratio(ours: Kernels, theirs: Kernels, rounds: Sequence[Round]) -> list[float] | None:
    """Returns the ratio and its interval, over the tasks that both solved, or None without one."""
    tasks = [task for task in ours if ours[task] and theirs.get(task)]
    if not tasks:
        return None
    rng, ratios = random.Random(0), []
    for _ in range(_RESAMPLES):
        drawn = rng.choices(rounds, k=len(rounds))
        first, second = (
            speed({task: rng.choices(own[task], k=len(own[task])) for task in tasks}, drawn)
            for own in (ours, theirs)
        )
        ratios.append(first / second)
    first, second = (speed({task: own[task] for task in tasks}, rounds) for own in (ours, theirs))
    cuts = statistics.quantiles(ratios, n=40)
    return [first / second, cuts[0], cuts[-1]]
