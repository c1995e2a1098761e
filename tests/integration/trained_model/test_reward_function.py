"""A Python function of the operator's model list sets the advantages of a real training run."""

from processes import await_

_BROKEN = "def by_number(group):\n    return [1 / 0 for episode in group.episodes]\n"
_FIXED = """
def by_number(group):
    turn = group.episodes[0].turns[0]
    assert "return" in group.task.reference and turn.kernel in turn.replies[-1].text
    assert turn.reply_tokens > 0 and turn.replies[0].prompt
    numbers = [episode.number for episode in group.episodes]
    return {"rewards": [10 + n for n in numbers], "advantages": [n - 1.5 for n in numbers]}
"""


def test_failing_function_pauses_the_run_until_it_is_fixed_and_resumed(cluster):
    source = cluster.folder / "by_number.py"
    source.write_text(_BROKEN)
    run = cluster.submit(8, turns=1, reward_function="by_number")
    await_("the pause", lambda: cluster.client.run(run)["paused"], 600)
    assert "ZeroDivisionError" in cluster.client.run(run)["problem"]
    assert 'by_number.py", line 2' in cluster.call("status", run)

    source.write_text(_FIXED)
    cluster.call("resume", run)
    history = cluster.finish(run)
    assert history["status"]["trajectories_trained"] == 8
    assert all(step["gradient_norm"] > 0 for step in history["steps"] if step["episodes"])
    samples = list(cluster.client.samples(run))
    assert len(samples) == 8
    for sample in samples:
        [turn] = sample["turns"]
        number = sample["episode"]
        assert (turn["learner_reward"], turn["advantage"]) == (10 + number, number - 1.5)
        assert turn["reward"] < 10
