"""Compares the sampler's log-probabilities with the engine's at the start of a step.

Ranks that share a sequence all report it, which changes neither a mean nor a minimum.
"""

import math
from collections import defaultdict

import numpy as np
from numpy.typing import NDArray

from warpsmith_engine.train.errors import SamplerGapError
from warpsmith_engine.train.group import Group
from warpsmith_engine.train.passes import Outputs
from warpsmith_engine.train.protocol import Settings
from warpsmith_engine.train.sequences import TokenSequence


def checked_sampler_gap(
    sequences: list[TokenSequence], computed: Outputs, settings: Settings, group: Group
) -> float:
    """Returns the mean absolute difference over the fresh replies of all ranks."""
    local = np.zeros(2)
    for each in sequences:
        fresh = _log_ratios(each, computed)[each.per_token("fresh") != 0]
        local += (np.abs(fresh).sum(), len(fresh))
    total, tokens = np.sum(group.gather(local), axis=0)
    gap = float(total / max(tokens, 1))
    if gap > settings.max_sampler_gap:
        raise SamplerGapError(
            f"the sampler's log-probabilities differ from the engine's by {gap:.4g} nats per "
            f"token, above max_sampler_gap ({settings.max_sampler_gap:g}); check that "
            "the server runs the same base model and adapter, in the same precision and at "
            "temperature 1"
        )
    return gap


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
