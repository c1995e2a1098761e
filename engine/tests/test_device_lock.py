"""The shared side of the device lock, against an evaluator that the test plays with flock."""

import fcntl
import threading

import pytest

from warpsmith_engine.device_lock import shared_lock


def test_holders_share_the_lock_and_exclude_the_evaluator(tmp_path):
    with (tmp_path / "GPU-1.lock").open("w") as evaluator:
        with (
            shared_lock(tmp_path, "GPU-1"),
            shared_lock(tmp_path, "GPU-1"),
            pytest.raises(BlockingIOError),
        ):
            fcntl.flock(evaluator, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.flock(evaluator, fcntl.LOCK_EX | fcntl.LOCK_NB)


@pytest.mark.parametrize("file", ["GPU-1.gate", "GPU-1.lock"])
def test_a_holder_waits_for_an_evaluator_that_runs_or_waits(tmp_path, file):
    entered = threading.Event()

    def sample():
        with shared_lock(tmp_path, "GPU-1"):
            entered.set()

    sampler = threading.Thread(target=sample)
    with (tmp_path / file).open("w") as evaluator:
        fcntl.flock(evaluator, fcntl.LOCK_EX)
        sampler.start()
        assert not entered.wait(0.2)
    sampler.join()
    assert entered.is_set()
