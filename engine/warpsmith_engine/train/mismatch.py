"""Compares the sampler's log-probabilities with the engine's at the start of a step.

Ranks that share a sequence all report it, which changes neither a mean nor a minimum.
"""

import math
from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from warpsmith_engine.train.errors import SamplerGapError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.passes import Outputs
from warpsmith_engine.train.protocol import Settings
from warpsmith_engine.train.sequences import TokenSequence

# Sampling gives a token's probability ratio a mean of 1, however stale the sampler is. By Markov's
# inequality, fewer than one honest token in three million has a larger log-ratio than this.
_MAX_LOG_RATIO = 15.0
# One episode is noisier than its batch, so it may exceed `max_sampler_gap` by this factor.
_EPISODE_GAP_FACTOR = 10
# Fewer bad episodes do not show that the server is wrong, unless they are most of the batch.
_MIN_EPISODES_TO_REFUSE = 4


class SamplerCheck(NamedTuple):
    gap: float
    outliers: set[int]  # These episodes must not be trained on.


def check_sampler(
    sequences: list[TokenSequence], computed: Outputs, settings: Settings, group: Group
) -> SamplerCheck:
    """Returns the mean absolute difference over the fresh replies of all ranks, and the outliers.

    An outlier is an episode whose log-probabilities cannot be the model's. It does not count in
    the gap, unless most fresh episodes are outliers. Raises SamplerGapError if they are too many.
    """
    local = []
    for each in sequences:
        if len(ratios := _log_ratios(each, computed)):
            own = np.abs(ratios[each.per_token("fresh") != 0])
            local.append((each.episode, float(own.sum()), len(own), float(ratios.max())))
    rows = [row for share in group.gather(local) for row in share]
    fresh: defaultdict[int, NDArray[np.float64]] = defaultdict(lambda: np.zeros(2))
    for episode, total, tokens, _ in rows:
        if tokens:
            fresh[episode] += (total, tokens)

    def gap_of(episodes: Iterable[int]) -> float:
        total, tokens = sum((fresh[each] for each in sorted(episodes)), np.zeros(2))
        return float(total / max(tokens, 1))

    gap, limit = gap_of(fresh), settings.max_sampler_gap
    bound = limit if gap > limit else _EPISODE_GAP_FACTOR * limit
    outliers = {each for each in fresh if gap_of([each]) > bound}
    episodes = len({row[0] for row in rows})
    enough = max(len(fresh) // 2 + 1, min(_MIN_EPISODES_TO_REFUSE, episodes // 2 + 1))
    if gap > limit and len(outliers) >= enough:
        raise SamplerGapError(
            f"the sampler's log-probabilities differ from the engine's by {gap:.4g} nats per "
            f"token, above max_sampler_gap ({limit:g}); check that "
            "the server runs the same base model and adapter, in the same precision and at "
            "temperature 1"
        )
    outliers |= {episode for episode, _, _, largest in rows if largest > _MAX_LOG_RATIO}
    sound = fresh.keys() - outliers
    return SamplerCheck(gap_of(sound) if 2 * len(sound) >= len(fresh) else gap, outliers)


def rejected_episodes(
    sequences: list[TokenSequence], computed: Outputs, settings: Settings, group: Group
) -> set[int]:
    """Returns the episodes, of all ranks, whose probability ratios are outside the bounds.

    This is geometric rejection sampling with a token veto (Liu et al., "When Speed Kills
    Stability", 2025). As in verl and Dr. Kernel, the mean covers all replies of an episode.
    """
    local = []
    for each in sequences:
        if len(ratios := _log_ratios(each, computed)):
            local.append((each.episode, float(ratios.sum()), len(ratios), float(ratios.min())))
    parts = defaultdict(list)
    for share in group.gather(local):
        for episode, *figures in share:
            parts[episode].append(figures)
    low = _log(settings.mismatch_min_ratio, -math.inf)
    high = _log(settings.mismatch_max_ratio, math.inf)
    veto = _log(settings.mismatch_min_token_ratio, -math.inf)
    rejected = set()
    for episode, rows in parts.items():
        sums, counts, minima = zip(*rows, strict=True)
        mean = sum(sums) / sum(counts)
        if mean < low or mean > high or min(minima) < veto:
            rejected.add(episode)
    return rejected


def _log_ratios(sequence: TokenSequence, computed: Outputs) -> NDArray[np.float64]:
    sampled = sequence.log_probs.astype(np.float64)
    # A sequence without a reply token takes part in no pass.
    return computed[sequence.number][: len(sampled)] - sampled if len(sampled) else sampled


def _log(bound: float, without_bound: float) -> float:
    return math.log(bound) if bound else without_bound
