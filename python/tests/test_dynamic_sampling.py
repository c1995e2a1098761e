"""A whole cluster on the simulated device replaces groups of equal rewards, without staleness."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from conftest import up

import warpsmith

WARPSMITH = Path(os.environ["WARPSMITH_BIN"], "warpsmith")


@pytest.fixture
def folder(tmp_path):
    with up(tmp_path, "simulated"):
        yield tmp_path


def test_batches_are_filled_with_groups_of_unequal_rewards(folder):
    spec = {
        "run": "dynamic",
        "suites": ["starter"],
        "policy": {"kind": "grammar"},
        "device": "simulated",
        "reward": "measured_speedup > 1",
        "algorithm": {"turns": 1, "group": 2, "batch_episodes": 4, "staleness": 0},
        "budget": {"evaluations": 120},
    }
    spec["algorithm"] |= {"max_replaced_groups": 1000, "checkpoint_steps": 3}
    (folder / "dynamic.yaml").write_text(json.dumps(spec))
    subprocess.run([WARPSMITH, "run", "dynamic.yaml"], cwd=folder, check=True, timeout=300)
    client = warpsmith.Client((folder / "runs/current/gateway/address").read_text().strip())
    history = client.request("GET", "/v1/runs/1/history")
    groups = {}
    for point in history["evaluations"]:
        groups.setdefault(point["group"], set()).add(point["reward"])
    equal = sum(len(rewards) == 1 for rewards in groups.values())
    assert 0 < equal < len(groups) == 60
    steps = history["steps"]
    # Two timings of one kernel can also have unequal rewards.
    replaced = sum(step["replaced_groups"] for step in steps)
    assert equal <= replaced < len(groups)
    assert {step["episodes"] for step in steps[:-1]} == {4}
    reported = sum(
        step["mean_reward"] * (step["episodes"] + 2 * step["replaced_groups"]) for step in steps
    )
    assert reported == pytest.approx(sum(point["reward"] for point in history["evaluations"]))
    status = history["status"]
    assert status["trajectories_consumed"] == status["trajectories_accepted"] == 120
    assert status["trajectories_trained"] == 120 - 2 * replaced
