"""The Python package builds the same prompts as a worker's policy, which is written in C++.

The package needs a builder of its own, because it can be installed without the programs.
"""

import json
import os
import pathlib

import pytest
from scripted_server import ScriptedServer
from test_archive import KERNEL, LEVELS, TASK

import warpsmith
from cluster import Cluster
from processes import await_
from warpsmith.prompts import Limits, prompt_of

BINARIES = pathlib.Path(os.environ["WARPSMITH_BIN"])
MAX_TOKENS = 4000
# The best kernel is not the last one, and the kernels before and after it fail.
REPLIES = [
    "```cuda\n__global__ void without_a_plan() {}\n```",
    KERNEL.format(*LEVELS[3], task="double", level=3),
    KERNEL.format(*LEVELS[0], task="double", level=0),
    KERNEL.format(*LEVELS[0], task="double", level=0).replace("block: 1024", "block: 4096"),
    KERNEL.format(*LEVELS[1], task="double", level=1),
]


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    folder = tmp_path_factory.mktemp("prompts")
    server = ScriptedServer(lambda *_: ("says", REPLIES[len(server.requests) - 1]))
    (folder / "mine.yaml").write_text("suite: mine\ntasks:\n" + TASK.format("double", 2))
    (folder / "models.toml").write_text(f"[scripted]\nurl = '{server.url}'\nmodel = 'm'\n")
    settings = {"coordinator": "", "worker": "models = 'models.toml'\ndrain_grace_s = 0\n"}
    with Cluster(folder, settings) as cluster:
        for name in settings:
            cluster.start(BINARIES, name)
        flags = ["--coordinator", cluster.address, "--listen", "127.0.0.1:0", "--directory", "http"]
        cluster.run("gateway", [str(BINARIES / "warpsmith-gateway"), *flags])
        address = folder / "http/address"
        url = await_("the gateway", lambda: address.exists() and address.read_text().strip())
        with warpsmith.Client(url) as client:
            yield cluster, server, client


@pytest.mark.parametrize("form", ["plan", "launcher"])
def test_every_turn_of_an_episode_has_the_same_prompt(served, form):
    cluster, server, client = served
    server.requests.clear()
    run = {
        "run": form,
        "suites": ["mine.yaml"],
        "policy": {"kind": "llm", "form": form, "max_tokens": MAX_TOKENS},
        "algorithm": {"turns": len(REPLIES), "group": 1, "batch_episodes": 2},
        "budget": {"evaluations": len(REPLIES)},
        "device": "simulated",
    }
    (cluster.house / "run.yaml").write_text(json.dumps(run))
    number = client.submit_run(cluster.house / "run.yaml")
    await_("the end of the run", lambda: client.run(number)["state"] in ("complete", "failed"))
    assert len(server.requests) == len(REPLIES), client.run(number)

    suite = (cluster.house / "mine.yaml").read_text()
    [task] = client.request("POST", "/v1/tasks", json={"suite": suite})
    attempts = []
    for turn, request in enumerate(server.requests):
        limits = Limits(turns_left=len(REPLIES) - turn, max_tokens=MAX_TOKENS)
        ours = prompt_of(task, client.device(), attempts, form=form, limits=limits)
        for message, theirs in zip(ours, request["messages"], strict=True):
            assert message["content"].splitlines() == theirs["content"].splitlines()
        record = client.request("GET", f"/v1/runs/{number}/evaluations/{turn + 1}")
        # The recorded seed makes the simulated device repeat its timings.
        options = {"suite": suite, "depth": "screen", "seed": record["evaluation"]["seed"]}
        [result] = client.evaluate(task["id"], [record["candidate"]], **options)
        attempts.append((record["candidate"], result.model_dump()))
