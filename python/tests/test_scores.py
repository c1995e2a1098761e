"""Scores from a run's history, against figures worked out from their definitions."""

import pytest

from warpsmith.scores import scores_of


def point(task, episode, outcome, speedup=0.0):
    reward = {"correct": 1.0, "infrastructure": 0.0}.get(outcome, -1.0)
    where = {"task": task, "group": 0, "episode": episode}
    return {**where, "outcome": outcome, "speedup": speedup, "reward": reward}


POINTS = [
    point("a", 0, "rejected"),
    point("a", 0, "correct", 8.0),
    point("a", 1, "rejected"),
    point("a", 2, "wrong_output"),
    point("a", 3, "infrastructure"),
    point("b", 0, "correct", 0.5),
    point("b", 1, "correct", 2.0),
]


def test_masked_evaluations_do_not_count():
    scores = scores_of(POINTS, k=2, p=1.0)
    assert (scores.evaluations, scores.reward, scores.correct_rate) == (6, 0, 0.5)
    assert scores.speedup == pytest.approx(2)
    assert scores.fast_p == pytest.approx(2 / 6)
    assert scores.pass_at_k == pytest.approx((2 / 3 + 1) / 2)


def test_undefined_scores_are_none():
    assert scores_of(POINTS, k=3).pass_at_k is None
    assert scores_of(POINTS[:1]).speedup is None
    with pytest.raises(ValueError, match="no evaluation"):
        scores_of([point("a", 0, "infrastructure")])
