from warpsmith_engine.rewards import Group, Turn


def score(turn: Turn) -> float:
    if turn.outcome != "correct":
        return 0
    return 2 if "__restrict__" in turn.kernel else 1


def reward(group: Group) -> list[float]:
    return [score(episode.turns[0]) for episode in group.episodes]
