"""Scores from a run's history, against figures worked out from their definitions."""

import contextlib
import re
import sys
from types import SimpleNamespace

import pytest

import warpsmith.scores
from warpsmith.scores import scores_of


def point(task, episode, outcome, speedup=0.0):
    reward = {"correct": 1.0, "infrastructure": 0.0}.get(outcome, -1.0)
    where = {"task": task, "group": 0, "episode": episode}
    return {**where, "outcome": outcome, "speedup": speedup, "reward": reward}


# common/model/scores/scores_test.cc expects the same pass@k and fast_p of these points.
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
    assert scores.fast_p == pytest.approx((1 / 3 + 1 / 2) / 2)
    assert scores.pass_at_k == pytest.approx((2 / 3 + 1) / 2)
    assert scores_of(POINTS, k=3).pass_at_k == 1


def test_undefined_scores_are_none():
    assert scores_of(POINTS[:1]).speedup is None
    with pytest.raises(ValueError, match="no evaluation"):
        scores_of([point("a", 0, "infrastructure")])


def test_scores_over_compile_cover_the_kernels_that_were_timed_beside_it():
    assert (scores_of(POINTS).speedup_compile, scores_of(POINTS).fast_p_compile) == (None, None)
    timed = [{**point("a", 0, "correct", 4.0), "speedup_compile": one} for one in (8.0, 0.5, 0.0)]
    scores = scores_of([*timed, point("a", 1, "rejected"), point("a", 2, "infrastructure")])
    assert scores.speedup_compile == pytest.approx(2)
    assert scores.fast_p_compile == 1 / 2


def test_the_validation_table_has_intervals_and_shows_rounds_without_them(monkeypatch, capsys):
    plain = {"mean_reward": 0.5, "correct_rate": 0.75, "fast_p": 0.25, "speedup": 2.0}
    earlier = {"version": {"step": 0}, "evaluations": 8, "timed_evaluations": 6, **plain}
    estimates = {
        "mean_reward": {"value": 0.5, "low": None, "high": None},
        "correct_rate": {"value": 0.75, "low": 0.5, "high": 0.9},
        "speedup_compile": {"value": 1.25, "low": 1.1, "high": 1.5},
        "gain": None,
    }
    history = {
        "status": {"name": "rl"},
        "validations": [earlier, {**earlier, "version": {"step": 9}, "estimates": estimates}],
    }
    client = SimpleNamespace(request=lambda method, path, params: history)
    monkeypatch.setattr(warpsmith.scores, "Client", lambda: contextlib.nullcontext(client))
    monkeypatch.setattr(sys, "argv", ["scores", "--validation", "1"])
    assert warpsmith.scores.main() == 0
    assert [re.split("  +", line) for line in capsys.readouterr().out.splitlines()] == [
        ["run", "step", "evaluations", "reward", "correct", "fast_p", "speed-up", "over compile"],
        ["1 rl", "0", "8", "0.500", "75%", "25%", "2.00x", "-"],
        ["1 rl", "9", "8", "0.500", "75% (50, 90)", "-", "-", "1.25x (1.10, 1.50)"],
    ]
