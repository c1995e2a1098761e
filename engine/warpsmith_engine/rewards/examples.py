"""Two reward functions that a model list can name, and that show how to write one."""

import math

from warpsmith_engine.rewards import Group, Turn


def length_penalty(group: Group, weight: float = 0.1) -> list[list[float | None]]:
    """Subtracts up to `weight` from each reward, in proportion to the tokens of the turn's replies.

    A cheat pays the whole penalty, so that a short cheat never beats a long honest failure.
    """

    def reward(turn: Turn) -> float | None:
        if turn.reward is None:
            return None
        share = 1 if turn.cheated else min(turn.reply_tokens / group.max_tokens, 1)
        return turn.reward - weight * share

    return [[reward(turn) for turn in episode.turns] for episode in group.episodes]


def gain_over_parent(group: Group, weight: float = 1) -> list[list[float | None]]:
    """Adds `weight` for each doubling of the parent kernel's speed.

    The lower bound of the turn's speed-up counts, so a copy of the parent rarely gains by noise. A
    slower kernel loses nothing beyond its built-in reward, so an attempt stays free.
    """

    def reward(turn: Turn) -> float | None:
        if turn.reward is None or turn.parent is None or turn.cheated:
            return turn.reward
        return turn.reward + weight * math.log2(max(turn.speedup_low / turn.parent.speedup, 1))

    return [[reward(turn) for turn in episode.turns] for episode in group.episodes]
