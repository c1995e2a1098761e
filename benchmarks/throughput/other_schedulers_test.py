"""The models keep their systems' rules, and the figures and verdicts reflect them."""

import pytest
from other_schedulers import AREAL_2, model
from report import WARPSMITH, missed_targets
from scenarios import SCENARIOS, with_settings

SMALL = with_settings(SCENARIOS["small"], {"timing.hours": 8})


def test_a_synchronous_trainer_is_on_policy_and_misses_the_target():
    result = model("Synchronous", SMALL, seed=1)
    assert (result.max_age, result.discarded, result.trained_twice) == (0, 0, 0)
    [missed] = missed_targets(SMALL, {WARPSMITH: result})
    assert missed.startswith("of_bound is 0.")


def test_areal_holds_only_the_mean_age_at_its_limit():
    result = model(AREAL_2, SMALL, seed=1)
    assert result.mean_age == pytest.approx(2, abs=0.1)
    assert result.max_age > 2
    assert result.discarded == 0


def test_prime_rl_discards_slow_groups_to_keep_its_limit():
    result = model("prime-rl, limit 8", with_settings(SMALL, {"job.batch": 8}), seed=1)
    assert result.max_age == 8
    assert result.discarded > 0
    assert result.of_bound < result.servers_busy * (1 - result.discarded)
    assert result.slowest_quarter < 0.22


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_short_window_does_not_lift_the_share_above_the_work_done(seed):
    scenario = with_settings(SMALL, {"timing.hours": 2, "job.tuning": "lora"})
    result = model("AReaL, limit 6", scenario, seed)
    assert result.servers_busy - 0.1 < result.of_bound < result.servers_busy + 0.02


@pytest.mark.parametrize(
    "setting, role",
    [("hardware.train_s_per_episode", "trainer"), ("hardware.evaluation_s", "evaluators")],
)
def test_a_saturated_role_sets_the_bound(setting, role):
    result = model("AReaL, limit 6", with_settings(SMALL, {setting: 30}), seed=1)
    assert result.bottleneck == role
    assert result.of_bound == pytest.approx(1, abs=0.02)
    assert getattr(result, f"{role}_busy") == pytest.approx(1, abs=0.02)


@pytest.mark.parametrize(
    "path, value, message",
    [
        ("hardware.slot", 1, "has no field 'slot'"),
        ("hardware.slots", 1.5, "must be of the type int"),
        ("hardware.slots", 0, "slots must be positive"),
        ("job.batch", 17, "multiple of group"),
        ("staleness", 1, "must be SECTION.NAME"),
    ],
)
def test_a_bad_setting_is_rejected(path, value, message):
    with pytest.raises(ValueError, match=message):
        with_settings(SMALL, {path: value})
