"""The benchmark's statistics find a planted gain, and none where there is only noise."""

import random

import pytest
from comparison import compare, compare_curves, correctness, rl_beats_compiler, summarize


def samples(rng, gain=0.0, faster=1.0):
    return {
        seed: [
            {
                "task": f"task{task}",
                "group": task,
                "episode": episode,
                "outcome": "correct",
                "reward": task + gain + rng.gauss(0, 0.1),
                "speedup": (task + 1) * faster * rng.lognormvariate(0, 0.1),
            }
            for task in range(16)
            for episode in range(4)
        ]
        for seed in range(3)
    }


def test_pairing_finds_a_gain_that_is_small_beside_the_differences_between_tasks():
    rng = random.Random(1)
    found = compare(samples(rng, gain=0.1, faster=1.5), samples(rng))
    assert 0 < found["reward_low"] < 0.1 < found["reward_high"]
    assert found["speed"] == pytest.approx(1.5, rel=0.05)


def test_noise_is_no_gain():
    rng = random.Random(2)
    found = compare(samples(rng), samples(rng))
    assert found["reward_low"] < 0 < found["reward_high"]


def test_a_model_without_a_correct_kernel_has_no_speed():
    rng = random.Random(3)
    wrong = {0: [{**point, "outcome": "rejected", "speedup": 0} for point in samples(rng)[0]]}
    assert summarize(wrong)["speedup"] is None
    assert compare(wrong, samples(rng))["speed"] is None


def test_the_correct_share_weights_tasks_equally_and_ignores_masked_samples():
    def point(task, outcome):
        return {
            "task": task,
            "outcome": outcome,
            "reward": 0,
            "speedup": 2 * (outcome == "correct"),
        }

    solved = [point(task, "correct") for task in range(30) for _ in range(4)]
    others = [point(task, one) for task in range(30, 40) for one in ("rejected", "infrastructure")]
    found = correctness({0: solved + others})
    assert 0.5 < found["correct_low"] < found["correct"] == 0.75 < found["correct_high"] < 1
    assert found["speedup"] == pytest.approx(2)
    everything = {0: [point(task, "correct") for task in range(40)]}
    assert compare(everything, {0: solved + others})["correct"] == 0.25


def test_one_lucky_batch_does_not_reach_the_peers_final_reward():
    trl = [(10 * step, min(step, 12) / 12) for step in range(1, 25)]
    lucky = [(step, 3.0 if step == 2 else 0.0) for step in range(1, 25)]
    assert compare_curves(lucky, trl)["rl"]["seconds_to_target"] is None
    found = compare_curves([(step, float(step > 4)) for step in range(1, 25)], trl)
    assert found["target_reward"] == 1
    assert (found["rl"]["seconds_to_target"], found["rl"]["training_seconds"]) == (12, 24)
    assert (found["trl"]["seconds_to_target"], found["trl"]["training_seconds"]) == (190, 240)


def test_beating_the_compiler_needs_its_speed_and_a_lead_over_the_fixed_schedule():
    rng = random.Random(4)

    def figures(over_compile, over_fixed):
        ours = samples(rng, faster=over_fixed)
        for point in (point for own in ours.values() for point in own):
            point["speedup_compile"] = over_compile
        return {
            "rl": summarize(ours),
            "rl_against": {"fixed_schedule": compare(ours, samples(rng))},
        }

    ahead = figures(1.2, 1.5)
    assert ahead["rl"]["speedup_compile"] == pytest.approx(1.2)
    assert rl_beats_compiler(ahead)
    assert not rl_beats_compiler({**ahead, "rl": {**ahead["rl"], "correct_rate": 0.89}})
    assert not any(rl_beats_compiler(figures(*one)) for one in ((0.9, 1.5), (0, 1.5), (1.2, 1)))
