"""The stratified bootstrap of a run's mean reward, in time linear in the number of evaluations."""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
MAX_RESAMPLED_REWARDS = 2000


def resampled_means(
    by_task: Sequence[Floats], count: int, generator: np.random.Generator
) -> Floats:
    """Returns `count` bootstrap draws of the mean over tasks of each task's mean reward.

    Rewards are resampled within their task. With more than MAX_RESAMPLED_REWARDS rewards, the draws
    come from the normal distribution that has the bootstrap's exact mean and variance.
    """
    sizes = np.array([len(rewards) for rewards in by_task])
    rewards = np.concatenate(by_task)
    starts = np.cumsum(sizes) - sizes
    weights = np.repeat(1 / (sizes * len(sizes)), sizes)
    if len(rewards) <= MAX_RESAMPLED_REWARDS:
        offsets = generator.integers(np.repeat(sizes, sizes), size=(count, len(rewards)))
        draws: Floats = rewards[np.repeat(starts, sizes) + offsets] @ weights
        return draws
    deviations = rewards - np.repeat(np.add.reduceat(rewards, starts) / sizes, sizes)
    return generator.normal(rewards @ weights, np.linalg.norm(deviations * weights), count)


def resampled_group_means(
    runs: Sequence[Sequence[Floats]], count: int, generator: np.random.Generator
) -> Floats:
    """Returns `count` draws of the mean over runs, resampling the runs and then their rewards."""
    pools = np.array([resampled_means(by_task, count, generator) for by_task in runs])
    shape = (count, len(runs))
    chosen = pools[generator.integers(len(runs), size=shape), generator.integers(count, size=shape)]
    means: Floats = chosen.mean(axis=1)
    return means
