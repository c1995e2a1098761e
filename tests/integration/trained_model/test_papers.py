"""Scaled-down copies of the papers' run files, and the settings that they rely on."""

import json

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import yaml
from conftest import ROOT
from test_kills import kill_at

import warpsmith
from agent_machine import needs_sandbox
from processes import await_


def scaled_down(cluster, name):
    """Returns the run file with only its model, agent, data and sizes replaced.

    The tiny model writes launch plans, and its server parses no tool calls.
    """
    spec = yaml.safe_load((ROOT / f"suites/runs/{name}.yaml").read_text())
    suite = yaml.safe_load((cluster.folder / "two.yaml").read_text())
    for file, task in zip(("trained", "held_out"), suite["tasks"], strict=True):
        text = yaml.safe_dump({"suite": file, "tasks": [task]}, sort_keys=False)
        (cluster.folder / f"{file}.yaml").write_text(text)
    spec.update(suites=["trained.yaml"], device="host")
    spec["algorithm"]["group"] = 2
    for stage in spec["stages"]:
        has_agent = "agent" in stage.get("policy", {})
        stage["policy"] = {"model": "tiny", "form": "plan", "tools": []}
        stage["policy"] |= {"agent": "script"} if has_agent else {}
        stage["policy"] |= {"max_tokens": 128, "context_tokens": 2048}
        stage["algorithm"]["batch_episodes"] = 4
        stage["budget"] = {"evaluations": 8}
    return spec


def conversations(count):
    """Returns rows in the format of Dr. Kernel's cold-start data."""
    turn = [
        {"content": "n=16384", "role": "user"},
        {"content": "y[i] = x[i];", "role": "assistant"},
    ]
    return [
        {"messages": turn * (1 + number % 3), "uuid": number, "entry_point": "Model"}
        for number in range(count)
    ]


def judged_turns(cluster, run):
    records = warpsmith.records(cluster.client, run)
    return [one for one in records if "infrastructure" not in one.evaluation["outcome"]]


def test_full_dr_kernel(cluster):
    spec = scaled_down(cluster, "dr_kernel")
    start, trloo = spec["stages"]
    pq.write_table(pa.Table.from_pylist(conversations(6)), cluster.folder / start["demonstrations"])
    start["algorithm"] |= {"lr_warmup_steps": 2, "lr_decay_steps": 3}
    start["budget"]["evaluations"] = 12
    trloo["budget"]["evaluations"] = 36
    trloo["validation"] |= {"suites": ["held_out.yaml"], "samples": 1}
    runs = cluster.submit_recipe(spec)
    supervised, trained = (cluster.finish(run) for run in runs)

    assert supervised["status"]["conversations_trained"] == 12
    assert not supervised["evaluations"]
    assert sum(step["turns"] for step in supervised["steps"]) == 2 * 12  # two passes
    assert max(step["learning_rate"] for step in supervised["steps"]) == pytest.approx(2e-5)
    assert any(step["gradient_norm"] > 0 for step in trained["steps"])
    assert len(trained["validations"]) == 2
    assert trained["status"]["trajectories_consumed"] == 12
    for turn in judged_turns(cluster, runs[1]):
        correct = turn.evaluation["outcome"].get("correct")
        assert turn.reward == pytest.approx(1 + min(correct["speedup"], 3) / 2 if correct else 0)


@needs_sandbox
def test_full_cuda_agent(cluster):
    runs = cluster.submit_recipe(scaled_down(cluster, "cuda_agent"))
    histories = [cluster.finish(run) for run in runs]
    assert len(histories) == 4
    for history in histories:
        assert any(step["gradient_norm"] > 0 for step in history["steps"]), history["status"]
    turns = judged_turns(cluster, runs[-1])
    timed = [one.evaluation["outcome"]["correct"] for one in turns if one.reward > 0]
    assert timed
    assert all("compile" in {one["baseline"] for one in own["measurements"]} for own in timed)
    assert {turn.reward for turn in turns} <= {-1, 1, 2, 3}


def test_full_a_killed_learner_trains_each_conversation_once(cluster):
    lines = [*map(json.dumps, conversations(39)), "{not JSON"]
    (cluster.folder / "chats.jsonl").write_text("\n".join(lines))
    spec = yaml.safe_load((cluster.folder / cluster.run_file(480, checkpoint_steps=7)).read_text())
    spec["algorithm"]["objective"] = "supervised"
    [run] = cluster.submit_recipe(spec | {"demonstrations": "chats.jsonl"})
    await_("a checkpoint", lambda: cluster.client.run(run)["conversations_trained"])
    assert kill_at(cluster, "learner", None)
    assert cluster.client.run(run)["state"] == "running"
    steps = cluster.finish(run)["steps"]
    assert [step["step"] for step in steps] == list(range(1, 121))
    for first in range(0, 120, 10):  # Each pass takes ten steps.
        assert sum(step["episodes"] for step in steps[first : first + 10]) == 39
        assert sum(step["turns"] for step in steps[first : first + 10]) == 2 * 39
    assert steps[-1]["loss"] < steps[0]["loss"]
    assert "chats.jsonl:40: the line is not" in (cluster.state / "logs/learner.log").read_text()

    [absent] = cluster.submit_recipe(spec | {"demonstrations": "/absent/chats.jsonl"})
    await_("the run's end", lambda: cluster.client.run(absent)["state"] == "failed", 300)
    assert "cannot read the demonstrations" in cluster.client.run(absent)["problem"]
