import pytest
from joint_timing import speed, speed_ratio

ROUNDS = [
    {"a": {"slow": drift, "fast": 4 * drift}, "b": {"slow": 9 * drift}} for drift in (0.5, 1, 2)
]


def test_tasks_weigh_the_same():
    assert speed({"a": ["slow"] * 9, "b": ["slow"]}, ROUNDS) == pytest.approx(3)


def test_a_drift_of_all_kernels_cancels_and_only_shared_tasks_count():
    ratio = speed_ratio({"a": ["fast"], "b": ["slow"]}, {"a": ["slow"], "b": []}, ROUNDS)
    assert ratio == pytest.approx([4, 4, 4])
    assert speed_ratio({"a": []}, {"a": ["slow"]}, ROUNDS) is None


def test_equal_mixtures_have_an_interval_around_no_gain():
    mixture = {"a": ["slow", "fast"] * 12}
    ratio, low, high = speed_ratio(mixture, mixture, ROUNDS)
    assert low < 0.8 < ratio == 1 < 1.25 < high
