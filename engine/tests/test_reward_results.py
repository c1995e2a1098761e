"""What the learner makes of a reward function's result."""

import pytest

from warpsmith_engine.rewards import Episode, Group, Task, Turn
from warpsmith_engine.rewards.results import checked_result

GROUP = Group(
    0,
    Task("relu", ""),
    [
        Episode(0, [Turn([], "", "correct", 1), Turn([], "", "rejected", -1, cheated=True)]),
        Episode(1, [Turn([], "", "compile_error", -0.9), Turn([], "", "infrastructure", None)]),
    ],
)


@pytest.mark.parametrize("name", ["rewards", "advantages"])
@pytest.mark.parametrize(("failure", "cheat"), [(0, -1), (-50, -50)])
def test_a_cheat_never_beats_an_honest_turn_or_its_built_in_reward(name, failure, cheat):
    assert checked_result({name: [5, failure]}, GROUP) == {name: [[5, cheat], [failure, None]]}


def test_a_cheat_cannot_be_left_out_of_the_loss():
    result = checked_result({"advantages": [None, None]}, GROUP)
    assert result == {"advantages": [[None, -1], [None, None]]}
