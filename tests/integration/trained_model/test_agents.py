"""A tiny model trains through agents, also while processes are killed."""

import contextlib
import random
import time

import psutil
from agents import MARK
from exactly_once import check_consumed_once
from test_kills import VICTIMS, newest

from agent_machine import needs_sandbox, sandboxed_processes
from processes import await_

pytestmark = needs_sandbox
SYNCHRONOUS = {"turns": 1, "staleness": 0}


def check_trained_exactly(cluster, run, history):
    check_consumed_once(cluster.state, run)
    trained = [step for step in history["steps"] if step["tokens"]]
    assert len(trained) >= 2, history["steps"]
    assert all(step["sampler_gap"] < 1e-4 for step in trained)
    assert all(step["gradient_norm"] > 0 for step in trained)
    assert "correct" in {one["outcome"] for one in history["evaluations"]}


def test_full_an_agents_calls_become_one_trajectory(cluster):
    run = cluster.submit(12, {"agent": "script"}, **SYNCHRONOUS)
    history = cluster.finish(run)
    check_trained_exactly(cluster, run, history)
    point = next(one for one in history["evaluations"] if one["outcome"] == "correct")
    path = f"/v1/runs/{run}/groups/{point['group']}/episodes/{point['episode']}"
    steps = cluster.client.request("GET", path)["steps"]
    calls = [one["tool_call"]["name"] for one in steps if "tool_call" in one]
    assert calls == ["shell", "measure", "shell", "shell"]
    first, extended, rewritten = (
        one["generation"] for one in steps if one.get("generation", {}).get("ids")
    )
    assert extended["prompt_shared"] == len(first["prompt"]) + len(first["ids"])
    assert (rewritten["prompt_shared"], rewritten["prompt"]) == (len(first["prompt"]), [])


def test_full_the_real_agent_has_no_sampler_gap(cluster, mini_policy):
    run = cluster.submit(12, mini_policy, **SYNCHRONOUS)
    check_trained_exactly(cluster, run, cluster.finish(run))


def test_full_random_kills_lose_nothing_and_leave_no_process(cluster, mini_policy):
    rng = random.Random(1)
    marks = [VICTIMS[name] for name in ("worker", "policy", "learner")]
    marks = 2 * [*marks, "bin/mini ", "bin/warpsmith-agent"]
    rng.shuffle(marks)
    run = cluster.submit(8 * len(marks), mini_policy, **SYNCHRONOUS)
    for mark in marks:
        step = cluster.client.run(run)["version"]["step"]
        await_("a step", lambda step=step: cluster.client.run(run)["version"]["step"] > step, 600)
        await_("an agent", lambda: sandboxed_processes(MARK))
        time.sleep(rng.uniform(0, 10))
        with contextlib.suppress(psutil.NoSuchProcess):
            await_(mark, lambda mark=mark: newest(cluster, mark)).kill()
    history = cluster.finish(run)
    check_trained_exactly(cluster, run, history)
    assert history["status"]["trajectories_consumed"] == 8 * len(marks)
    assert not sandboxed_processes(MARK)
    assert not newest(cluster, "bin/warpsmith-agent")
