"""The engine and the learner get SIGKILL between and during checkpoints of every fourth step.

The cluster has the simulated device and the smallest model of the compatibility tests.
"""

import json
import tarfile
from pathlib import Path
from types import SimpleNamespace

import pytest
from conftest import PROGRAM
from exactly_once import check_consumed_once
from model_state import newest_checkpoint
from resume_test import System
from test_kills import kill_at
from write_model_directory import FILES, MAX_TOKENS

from processes import await_
from warpsmith_engine.train.checkpoint import Checkpoint

GOLDEN = Path(__file__).resolve().parents[2] / "compatibility/0.3/model-directory.tar.xz"
STEPS = 24
# Loading an engine takes minutes on a busy machine.
PATIENCE_S = 900


@pytest.mark.parametrize(("tuning", "ranks"), [("lora", 1), ("full", 2)])
def test_full_kills_lose_no_episode_and_train_none_twice(tmp_path, monkeypatch, tuning, ranks):
    monkeypatch.delenv("WARPSMITH_COORDINATOR", raising=False)
    with tarfile.open(GOLDEN) as archive:
        archive.extractall(tmp_path, [each for each in archive if each.name.startswith("base")])
    # With this staleness, every episode is sampled from weights that a kill may hit.
    algorithm = {"turns": 1, "group": 4, "batch_episodes": 4, "staleness": 0, "epochs": 1}
    policy = {"kind": "trained_llm", "model": "golden", "tuning": tuning}
    spec = {
        "run": "kills",
        "suites": ["relu.yaml"],
        "policy": policy | {"max_tokens": MAX_TOKENS, "context_tokens": 1024},
        "algorithm": algorithm | {"objective": "ppo", "learning_rate": 1e-4, "checkpoint_steps": 4},
        "budget": {"evaluations": 4 * STEPS},
        "device": "simulated",
    }
    files = FILES | {"run.yaml": json.dumps(spec)}
    files["models.toml"] += f"ranks = {ranks}\n"
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)

    system = System(PROGRAM, tmp_path, "--models", "models.toml")
    cluster = SimpleNamespace(pid=system.up.pid, state=system.house)
    log = system.house / "logs/learner.log"
    try:
        system.command("run", "--detach", "run.yaml")
        # Each kill comes at the next such point after this step has been published.
        for step, victim, point in [
            (1, "rank", "update"),
            (5, "learner", "update"),
            (9, "rank", "save"),
            (14, "learner", "save"),
        ]:
            await_(step, lambda at=step: system.status(1)["version"]["step"] >= at, PATIENCE_S)
            assert kill_at(cluster, victim, point, model="golden", run=1)
        await_("the run's end", lambda: system.status(1)["ended_at_ms"], PATIENCE_S)
        status = system.status(1)
        system.stop()
    except BaseException:
        system.show_logs()
        raise
    finally:
        system.up.kill()
        system.up.wait()

    assert status["state"] == "complete", status
    assert status["trajectories_trained"] == status["trajectories_accepted"] == 4 * STEPS
    assert len(check_consumed_once(system.house, 1)) == STEPS
    assert "steps_repeated" in log.read_text()
    saved = Checkpoint.open(newest_checkpoint(system.house, 1)).metadata
    assert saved.adam_steps == {"policy": STEPS, "critic": STEPS}
