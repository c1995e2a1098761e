"""A run file's update settings reach the engine, and samples that do not fit never block a run."""

import os

import pytest
from conftest import MODELS, local_cluster

import warpsmith
from processes import await_

# The engine's Python imports this as `sitecustomize`. Memory runs out in every pass with a sequence
# that is longer than the number in the file `limit`. The factor separates the engine's
# probabilities from the server's, whose rounding errors may otherwise cancel within an episode.
_MEMORY_LIMIT = """
import sys

if "warpsmith_engine.train" in sys.orig_argv:
    from pathlib import Path

    from warpsmith_engine.train.network import Network

    hidden_states, limit = Network.hidden_states, Path(__file__).with_name("limit")

    def limited(self, role, micro_batch):
        if max(micro_batch.lengths, default=0) > int(limit.read_text()):
            raise MemoryError
        states, indexes = hidden_states(self, role, micro_batch)
        return states * 1.0001, indexes

    Network.hidden_states = limited
"""


@pytest.fixture(scope="module")
def limited(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limited")
    (folder / "sitecustomize.py").write_text(_MEMORY_LIMIT)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
        with local_cluster(folder, {"tiny": MODELS["tiny"]}) as running:
            running.call("tiny-model", "two.yaml", "tiny", "--steps", 300)
            yield running


def test_full_schedule_and_rejection_show_in_the_steps(limited):
    (limited.folder / "limit").write_text("1000000")
    schedule = {"lr_warmup_steps": 2, "lr_decay": "linear", "lr_decay_steps": 4, "minibatches": 2}
    # No episode's mean ratio is exactly 1, so only the critic trains.
    bounds = {"mismatch_min_ratio": 1, "mismatch_max_ratio": 1}
    run = limited.submit(16, objective="ppo", turns=1, learning_rate=1e-4, **schedule, **bounds)
    steps = limited.finish(run)["steps"]
    assert [step["learning_rate"] for step in steps] == pytest.approx([5e-5, 1e-4, 1e-4, 5e-5])
    assert all(step["rejected_samples"] == 4 and step["tokens"] == 0 for step in steps), steps
    assert all(step["value_loss"] > 0 == step["skipped_samples"] for step in steps)


def test_full_samples_that_do_not_fit_are_skipped_and_counted(limited):
    frozen = limited.submit(16, turns=2, learning_rate=0)
    limited.finish(frozen)
    samples = [record.generation for record in warpsmith.records(limited.client, frozen)]
    lengths = sorted(len(each["prompt"] + each["ids"]) for each in samples)
    # A second turn's prompt holds the first turn's kernel.
    (limited.folder / "limit").write_text(str((lengths[0] + lengths[-1]) // 2))
    steps = limited.finish(limited.submit(24, turns=2))["steps"]
    assert any(step["skipped_samples"] and step["gradient_norm"] > 0 for step in steps), steps
    assert "samples_too_large" in (limited.state / "logs/learner.log").read_text()


def test_full_run_in_which_nothing_fits_ends_with_the_reason(limited):
    (limited.folder / "limit").write_text("0")
    run = limited.submit(8, objective="value", turns=1)
    await_("the run's end", lambda: limited.client.run(run)["ended_at_ms"], 1500)
    assert "did not fit in memory" in limited.client.run(run)["problem"]
