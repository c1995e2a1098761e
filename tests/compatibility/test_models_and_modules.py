"""Today's programs use the language-model runs and `optimize` folders of earlier releases.

WARPSMITH_BINARIES names the programs' folder.
"""

import importlib.util
import json
import os
import subprocess
import tarfile
from pathlib import Path

import pytest
import torch
from model_state import continued, log_probs, newest_checkpoint
from resume_test import System, await_, check_ended_runs, check_training_went_on, rows

import warpsmith
from warpsmith import dropin
from warpsmith_engine import export
from warpsmith_engine.train.checkpoint import Checkpoint

HERE = Path(__file__).resolve().parent
PROGRAM = Path(os.environ["WARPSMITH_BINARIES"]).resolve() / "warpsmith"


def unpacked(name: str):
    """Returns a fixture that unpacks this archive of each release, and gives its folder."""
    archives = sorted(HERE.glob(f"*/{name}.tar.xz"))
    assert archives, f"no release has {name}.tar.xz"

    @pytest.fixture(params=archives, ids=lambda path: path.parent.name)
    def fixture(request, tmp_path, monkeypatch):
        torch.set_num_threads(1)
        monkeypatch.delenv("WARPSMITH_COORDINATOR", raising=False)
        monkeypatch.setenv("WARPSMITH_BIN", str(PROGRAM.parent))
        with tarfile.open(request.param) as archive:
            archive.extractall(tmp_path)
        return request.param.parent

    return fixture


model_release, optimized_release = unpacked("model-directory"), unpacked("optimized")


def test_checkpoints_export_the_same_models(model_release, tmp_path):
    expected = json.loads((model_release / "model-expected.json").read_text())
    untrained = log_probs(tmp_path / "base", expected["ids"])
    for run, golden in expected["log_probs"].items():
        checkpoint, out = newest_checkpoint(tmp_path / "house", run), tmp_path / f"exported-{run}"
        assert export.main([str(checkpoint), str(out), f"--base={tmp_path / 'base'}"]) == 0
        assert log_probs(out, expected["ids"]) == pytest.approx(golden, abs=1e-4)
        assert untrained != pytest.approx(golden, abs=1e-3)


def test_training_continues_from_checkpoints_as_in_their_release(model_release, tmp_path):
    expected = json.loads((model_release / "model-expected.json").read_text())
    for run, golden in expected["continued"].items():
        checkpoint = newest_checkpoint(tmp_path / "house", run)
        found = continued(checkpoint, tmp_path / "base", PROGRAM.parent, expected["ids"])
        assert found == pytest.approx(golden, abs=1e-3)


def test_the_interrupted_run_completes_and_is_exported(model_release, tmp_path):
    expected = json.loads((model_release / "model-expected.json").read_text())
    interrupted, house = expected["interrupted"], tmp_path / "house"
    run = interrupted["run"]
    identity = "SELECT grp, episode, publish_seq FROM trajectories WHERE run = ? ORDER BY ord"
    accepted = rows(house, identity, run)
    before = Checkpoint.open(newest_checkpoint(house, run)).metadata
    system = System(PROGRAM, tmp_path, "--models", "models.toml")
    try:
        check_ended_runs(system, expected["runs"])
        await_("the run's end", lambda: system.status(run)["state"] not in ("running", "finishing"))
        status = system.status(run)
        assert status["state"] == "complete", status
        assert status["finished_evaluations"] == interrupted["budget"], status
        system.stop()
    except BaseException:
        system.show_logs()
        raise
    finally:
        system.up.kill()
        system.up.wait()
    assert rows(house, identity, run)[: len(accepted)] == accepted
    check_training_went_on(house, run, interrupted["version"])

    # A fresh optimizer could have made at most one update for each step after the kill.
    after = Checkpoint.open(newest_checkpoint(house, run)).metadata
    assert after.adam_steps["policy"] > max(before.adam_steps["policy"], after.step - before.step)

    system.command("export", str(run), "-o", "adapter", "--learner-directory", "house/learner")
    trained = log_probs(tmp_path / "adapter", expected["ids"])
    assert trained != pytest.approx(expected["log_probs"][str(run)], abs=1e-4)
    assert trained == pytest.approx(expected["log_probs"][str(run)], abs=2)


def test_the_optimized_module_runs_its_kernel(optimized_release, tmp_path):
    spec = importlib.util.spec_from_file_location("optimized", tmp_path / "optimized/optimized.py")
    optimized = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(optimized)
    torch.manual_seed(1)
    original, inputs = optimized.Model(*optimized.get_init_inputs()), optimized.get_inputs()
    for parameter in original.parameters():
        torch.nn.init.normal_(parameter)
    built = optimized.ModelNew(*optimized.get_init_inputs())
    built.load_state_dict(original.state_dict())
    for fast in (built, optimized.apply(original)):
        assert dropin.fallback_reason(fast, *inputs) is None
        torch.testing.assert_close(fast(*inputs), original(*inputs), rtol=1e-3, atol=1e-3)

    kernel = warpsmith.load_kernel(tmp_path / "optimized/kernel.json")
    output = kernel(*inputs, *original.parameters())
    torch.testing.assert_close(output, original(*inputs), rtol=1e-3, atol=1e-3)


def test_the_optimized_kernel_is_still_correct_for_its_suite(optimized_release, tmp_path):
    folder = tmp_path / "optimized"
    task = json.loads((folder / "report.json").read_text())["name"]
    command = [PROGRAM, "eval", "suite.yaml", task, "kernel.cu", "--device=host", "--depth=verify"]
    record = json.loads(subprocess.check_output([*command, "--json"], cwd=folder))
    assert record["label"] == "correct"
